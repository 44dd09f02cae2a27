//! `RecordInvoices`: stores an event's copy of the documents that its organiser has filed.

use crate::command::service::{CommandResult, success};
use crate::money::invoicing::FiledInvoices;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn record_invoices(&mut self, resets: u32, orders: &FiledInvoices) -> CommandResult {
        // Test documents must not outlive a reset of their orders.
        if resets == self.reset_count() {
            self.checks_passed = true;
            self.merge_filed_invoices(orders);
        }
        success()
    }
}
