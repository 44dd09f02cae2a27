//! `ExpireInvoices`: deletes a batch of documents whose retention has ended, and erases their customers.

use std::sync::Arc;

use super::service::{SeatsResult, no_seats};
use crate::sale::Sale;
use crate::vault::ENVELOPES_PER_COMMAND_MAX;

impl Sale {
    pub(super) fn expire_invoices(&mut self, before_day: u32) -> SeatsResult {
        let invoices = Arc::make_mut(&mut self.organiser_mut()?.invoices);
        let expired = core::iter::from_fn(|| invoices.pop_before(before_day));
        let customers = Vec::from_iter(expired.take(ENVELOPES_PER_COMMAND_MAX).flatten());
        let count = self.vault.erase(&customers);
        let header = self.vault.header_mut();
        header.expired = header.expired.saturating_add(count);
        no_seats()
    }
}
