//! `ExpireInvoices`: deletes a batch of documents whose retention has ended, and erases their customers.

use std::sync::Arc;

use crate::command::service::{CommandResult, success};
use crate::orders::vault::ENVELOPES_PER_COMMAND_MAX;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn expire_invoices(&mut self, before_day: u32) -> CommandResult {
        let invoices = Arc::make_mut(&mut self.organiser_mut()?.invoices);
        let expired = core::iter::from_fn(|| invoices.pop_before(before_day));
        let customers = Vec::from_iter(expired.take(ENVELOPES_PER_COMMAND_MAX).flatten());
        let count = self.vault.erase(&customers);
        let header = self.vault.header_mut();
        header.expired = header.expired.saturating_add(count);
        success()
    }
}
