//! Keeps the stops of a line at their clock times when its event gets another date or time zone.

use std::sync::Arc;

use futures::future::BoxFuture;
use onsale_api::call::Answer;
use onsale_core::features::Feature;
use onsale_core::ids::SaleId;
use onsale_domain::command::Service;
use onsale_domain::event::policy::Policy;
use onsale_engine::archive::ArchiveSummary;
use onsale_map::SaleEntry;

use crate::{EventAdmin, timed_key};

fn has_timetable(policy: &Policy) -> bool {
    policy.inventory.line.as_ref().is_some_and(|line| !line.minutes.is_empty())
}

impl EventAdmin {
    fn has_local_stop_times(&self) -> bool {
        Feature::LocalStopTimes.is_active_at(self.node.map().log_level())
    }

    /// Asks no other node, and neither loads an archived event nor keeps an idle one in memory.
    async fn has_stale_stop_times(&self, event_id: SaleId) -> Answer<bool> {
        let replica = self.node.replica(event_id)?;
        let read = replica.read_or_cached(
            |sale, _| has_timetable(sale.policy()).then(|| Arc::clone(sale.policy())),
            |_: &ArchiveSummary| Some(None),
        );
        let Some(stored) = read.await.map_err(|failure| self.node.read_failed(failure))? else { return Ok(false) };
        let entry = self.node.event_entry(event_id)?;
        Ok(self.with_stop_times(&entry, Arc::clone(&stored)).await? != stored)
    }

    /// Returns the policy with the stop times for the start and the time zone of `entry`.
    pub(crate) async fn with_stop_times(&self, entry: &SaleEntry, policy: Arc<Policy>) -> Answer<Arc<Policy>> {
        if !self.has_local_stop_times() || entry.starts_at_ms <= 0 || !has_timetable(&policy) {
            return Ok(policy);
        }
        let (starts_ms, zone) = (entry.starts_at_ms.unsigned_abs(), self.node.zone_of(entry).unwrap_or_default());
        let retime = move || onsale_prices::policy::retime(&policy, starts_ms, zone.name()).map_or(policy, Arc::new);
        Ok(self.node.parse(SaleId(entry.sale_id), retime).await?)
    }

    /// Corrects stop times that were stored for another time zone, or by a release that ignored clock changes. It does
    /// not load an archived event. The caller holds the event's lock.
    pub fn sync_stop_times(&self, event_id: SaleId) -> BoxFuture<'_, Answer<()>> {
        Box::pin(async move {
            if !self.has_local_stop_times() || !self.has_stale_stop_times(event_id).await? {
                return Ok(());
            }
            // A new leader may not know the last change of zone or date yet, and must not undo it.
            self.await_latest_map().await?;
            self.flush_schedule(event_id).await?;
            let read = self.node.query(event_id, |sale, _| (Arc::clone(sale.policy()), sale.options().clone()));
            let ((stored, options), entry) = (read.await?, self.node.event_entry(event_id)?);
            let policy = self.with_stop_times(&entry, Arc::clone(&stored)).await?;
            if policy != stored {
                let minutes = policy.inventory.line.iter().flat_map(|line| &line.minutes);
                let nonce = minutes.fold(0_u64, |hash, it| hash.rotate_left(11) ^ u64::from(*it));
                let key = timed_key(self.node.confirmed_ms(), nonce);
                self.node.run_service(event_id, key, Service::for_policy(policy, options)).await?;
            }
            Ok(())
        })
    }
}
