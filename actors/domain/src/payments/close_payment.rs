//! `ClosePayment`: records that a provider has closed an order's payment without collecting anything. If the hold is
//! still active, it can be paid in another way.

use onsale_core::change::Change;
use onsale_core::ids::OrderId;
use onsale_core::orders::Payment;
use onsale_core::outcome::{Done, SeatRuns};
use onsale_core::price::ShortString;
use onsale_core::rejection::Rejection;

use crate::sale::Sale;

impl Sale {
    pub(crate) fn close_payment(
        &mut self,
        order: OrderId,
        provider: ShortString,
        changes: &mut Vec<Change>,
    ) -> Result<Done, Rejection> {
        self.checks_passed = true;
        let was_processing = self.payment(order).is_some_and(Payment::is_processing);
        self.orders.payments_mut()?.close(order, provider);
        self.update_slow_payment_wait(order, was_processing, changes);
        self.drop_if_abandoned(order);
        Ok(self.done(0, SeatRuns::default()))
    }
}
