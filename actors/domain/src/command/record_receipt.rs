//! `RecordReceipt`: the newest word of a destination about an order: an invoice's number, or where a parcel is.

use super::service::{Served, served, short};
use crate::ids::OrderId;
use crate::rejection::Rejection;
use crate::sale::Sale;

impl Sale {
    pub(super) fn record_receipt(
        &mut self,
        order: OrderId,
        destination: &str,
        text: &String,
    ) -> Served {
        short([text])?;
        self.orders.bill(order).ok_or(Rejection::UnknownOrder)?;
        self.position_mut(destination)?;

        self.changing = true;
        self.change_case(order, |case| {
            case.receipts.retain(|(known, _)| known != destination);
            case.receipts.push((destination.to_owned(), text.clone()));
        });
        served()
    }
}
