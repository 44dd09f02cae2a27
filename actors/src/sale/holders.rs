//! Records in a sale who holds the payment accounts of the configuration file, before any call can start a payment.
//!
//! A change to that file has no timestamp, so its record applies only to the payments that follow it in the log. The
//! payment worker, which records account holders too, would be too late for the first of them.

use onsale_domain::command::Service;
use onsale_domain::money::ledger::Custodian;
use onsale_map::Term;

use super::owner::Owner;
use crate::payment_worker::unrecorded_holdings;

/// The leader's term and the sale's number of holder records. The accounts are compared again when either changes.
pub(super) type Comparison = (Term, usize);

impl Owner {
    pub(super) fn sync_holders(&mut self) {
        let (Some(providers), Ok(sale)) = (self.context.providers.get(), self.live()) else {
            return;
        };
        let holders = &sale.extensions().holders;
        let comparison = self.term.map(|term| (term, holders.records.len()));
        if comparison == self.holders_compared || self.stalled.is_some() || sale.price_list().is_none() {
            return;
        }
        let mut holdings = unrecorded_holdings(self.id, sale, &**providers);
        // Only accounts from the file have no `from_ms`. A first record without a fee can wait for a payment.
        holdings.retain(|it| {
            it.from_ms == 0 && (it.fee.is_some() || holders.holder(Custodian::Provider(it.provider)).is_some())
        });
        self.holders_compared = comparison;
        if !holdings.is_empty() {
            self.propose_internal(Service::RecordHolders { holdings }.into());
        }
    }
}
