//! Records a change to the payment accounts in the configuration file, ahead of a term's first batch of calls.
//!
//! Such a change has no time, so its record applies only to the payments that follow it in the log. The payment worker
//! would be too late for the first of them.

use domain::command::Service;

use super::owner::Owner;
use crate::payment_worker::unrecorded_holdings;

impl Owner {
    pub(super) fn sync_holders(&mut self) {
        if self.holders_term != self.term
            && self.stalled.is_none()
            && let (Some(providers), Ok(sale)) = (self.context.providers.get(), self.live())
        {
            let mut holdings = unrecorded_holdings(self.id, sale, &**providers);
            // An account's first record, and a change with a time, also apply to earlier payments.
            let holders = &sale.extensions().holders;
            holdings.retain(|it| it.from_ms == 0 && holders.holder(it.provider).is_some());
            self.holders_term = self.term;
            if !holdings.is_empty() {
                self.propose_internal(Service::RecordHolders { holdings }.into());
            }
        }
    }
}
