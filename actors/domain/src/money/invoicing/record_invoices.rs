//! `RecordInvoices`: stores an event's copy of the documents that its organiser has filed.

use crate::command::service::{SeatsResult, no_seats};
use crate::money::invoicing::FiledInvoices;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn record_invoices(&mut self, resets: u32, orders: &FiledInvoices) -> SeatsResult {
        // Test documents must not outlive a reset of their orders.
        if resets == self.reset_count() {
            self.changing = true;
            self.merge_filed_invoices(orders);
        }
        no_seats()
    }
}
