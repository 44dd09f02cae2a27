//! `RecordReceipt`: stores a notification destination's latest receipt for an order, such as an invoice or tracking
//! number.

use onsale_core::ids::OrderId;
use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, check_texts, success};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn record_receipt(&mut self, order: OrderId, destination: &str, text: &String) -> CommandResult {
        check_texts([text])?;
        self.orders.get(order).ok_or(Rejection::UnknownOrder)?;
        self.after_sale.header.position_mut(destination)?;

        self.checks_passed = true;
        self.change_after_sale_record(order, |record| {
            record.receipts.retain(|(name, _)| name != destination);
            record.receipts.push((destination.to_owned(), text.clone()));
        });
        success()
    }
}
