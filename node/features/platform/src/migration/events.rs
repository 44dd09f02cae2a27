//! Migrates one event. A sale adopts its group's log level only with its next command, so the last job sends
//! an idle one a command that changes nothing else.

use std::sync::Arc;
use std::time::Duration;

use onsale_actors::SaleHandle;
use onsale_actors::sale::ReadFailure;
use onsale_actors::sales::sweep::{Scope, Sweep};
use onsale_api::call::Answer;
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_domain::command::Command;
use onsale_map::level;
use tokio::time::{sleep, timeout};

use crate::PlatformAdmin;

const INTERVAL: Duration = Duration::from_secs(5);

impl PlatformAdmin {
    /// Runs an event's jobs if this node leads it. Returns whether the local replica has their results.
    pub(super) async fn migrate_event(&self, event_id: SaleId) -> Answer<bool> {
        let Some(replica) = self.node.router().assigned_replica(event_id) else { return Ok(true) };
        // The background jobs take care of it once it is unfrozen.
        if matches!(replica.level().await, Err(ReadFailure::Frozen)) {
            return Ok(true);
        }
        if self.leads_group(replica.group()) {
            let synced = self.repair_schedule(event_id).await;
            self.adopt_level(&replica).await?;
            // Once the dates are stored, what remains is the time zone and the test mode, which the background retries.
            if !self.has_schedule(event_id).await? {
                synced?;
            }
            // It may need a payment account that is unavailable. Sales do not depend on it, and the background retries.
            let _retried = self.money.record_earlier_holders(event_id).await;
        }
        Ok(self.has_served_level(&replica).await? && self.has_schedule(event_id).await?)
    }

    /// Visits each event that this node leads once at each log level, including the archived ones.
    pub(super) async fn run_event_jobs(self: Arc<Self>) {
        let (cluster, sales) = (&self.node.parts.cluster, &self.node.router().sales);
        let (mut sweep, mut swept_level) = (Sweep::<bool>::default(), 0);
        loop {
            sleep(INTERVAL).await;
            if !cluster.ready() {
                continue;
            }
            let log_level = self.node.map().log_level();
            if log_level != swept_level {
                (sweep, swept_level) = (Sweep::default(), log_level);
            }
            let scope = Scope { includes_archived: true, ..Scope::led(cluster) };
            for (sale, mut is_done) in sweep.next_round(sales, scope) {
                is_done |= sale.id().is_organiser();
                // Loading archived events must not compete with an on-sale.
                if !is_done && !sales.peak_load().is_on() {
                    let jobs = async {
                        self.adopt_level(&sale).await?;
                        self.events.sync_kind(sale.id()).await?;
                        self.close_empty_conditions(sale.id()).await?;
                        // Either may keep failing, which must not hold up the other.
                        let corrected = self.correct_stop_times(sale.id()).await;
                        self.money.record_earlier_holders(sale.id()).await.and(corrected)
                    };
                    is_done = matches!(timeout(INTERVAL, jobs).await, Ok(Ok(())));
                }
                sweep.put(&sale, is_done, is_done);
            }
        }
    }

    /// Earlier releases stored the differences of a line's clock times, which are wrong when the clocks change.
    async fn correct_stop_times(&self, event_id: SaleId) -> Answer<()> {
        let _guard = self.node.event_locks.lock(event_id).await;
        self.events.sync_stop_times(event_id).await
    }

    async fn has_served_level(&self, replica: &SaleHandle) -> Answer<bool> {
        Ok(replica.level().await.map_err(|failure| self.node.read_failed(failure))? >= level::SERVED)
    }

    async fn adopt_level(&self, replica: &SaleHandle) -> Answer<()> {
        if !self.has_served_level(replica).await? {
            self.node.command(replica.id(), IdempotencyKey::NONE, Command::ExpireHolds).await?;
        }
        Ok(())
    }
}
