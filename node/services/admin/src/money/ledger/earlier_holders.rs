//! Records the holders and fees of the payments that earlier releases took, before their accounts can change.

use std::sync::Arc;
use std::time::Duration;

use onsale_actors::sales::sweep::{Scope, Sweep};
use onsale_api::operation::Answer;
use onsale_domain::Sale;
use onsale_engine::archive::ArchiveSummary;
use tokio::time::{sleep, timeout};

use super::holders::accounts_awaiting_first_money;
use crate::Admin;

const INTERVAL: Duration = Duration::from_secs(5);

impl Admin {
    /// Visits each event that this node leads once, including the archived ones.
    pub async fn run_earlier_holders(self: Arc<Self>) {
        let (cluster, sales) = (&self.parts.cluster, &self.router().sales);
        let mut sweep = Sweep::<bool>::default();
        loop {
            sleep(INTERVAL).await;
            if !cluster.ready() {
                continue;
            }
            let scope = Scope {
                includes_archived: true,
                ..Scope::led(cluster)
            };
            for (sale, mut is_done) in sweep.next_round(sales, scope) {
                is_done |= sale.id().is_organiser();
                // Loading archived events must not compete with an on-sale.
                if !is_done && !sales.peak_load().is_on() {
                    let result = timeout(INTERVAL, self.record_earlier_holders(sale.id().0)).await;
                    is_done = matches!(result, Ok(Ok(())));
                }
                sweep.put(&sale, is_done, is_done);
            }
        }
    }

    /// Like `record_holders`, but loads an archived event only if it lacks a record that would change its ledger.
    pub(crate) async fn record_earlier_holders(&self, event_id: u64) -> Answer<()> {
        let replica = self.replica(event_id)?;
        let read = replica.read_or_cached(
            |sale: &Sale, _| {
                let awaiting = accounts_awaiting_first_money(sale);
                [sale.accounts_without_holder(), awaiting].concat()
            },
            |it: &ArchiveSummary| Some(it.business()?.accounts_without_holder.clone()),
        );
        let names = read.await.map_err(|failure| self.read_failed(failure))?;
        let holding = |name: &str| self.providers().holding(replica.id(), name, "");
        let mut holdings = names.iter().filter_map(|it| holding(it.as_str()));
        if holdings.any(|it| !it.organiser.is_empty() || it.fee.is_some()) {
            self.record_holders(event_id).await?;
        }
        Ok(())
    }
}
