//! Records the holders and fees of the payments that earlier releases took, before their accounts can change.

use onsale_api::operation::Answer;
use onsale_domain::Sale;
use onsale_engine::archive::ArchiveSummary;

use crate::Admin;
use crate::money::ledger::holders::accounts_awaiting_first_money;

impl Admin {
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
