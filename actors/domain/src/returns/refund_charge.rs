//! `RefundCharge`: refunds an unmatched charge, one that pays for no order, after staff have reviewed it.

use onsale_core::ids::OrderId;
use onsale_core::outcome::{Done, SeatRuns};
use onsale_core::payment_reference::PaymentReference;
use onsale_core::rejection::Rejection;

use crate::money::ledger::Cause;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn refund_charge(&mut self, order: OrderId, reference: &PaymentReference) -> Result<Done, Rejection> {
        self.checks_passed = true;
        let now_ms = self.now_ms;
        let refunded =
            self.update_payment_and_draft(order, |orders| orders.payments_mut()?.refund(order, reference, now_ms));
        self.post(Cause::Stray, order);
        refunded?;
        Ok(self.done(0, SeatRuns::default()))
    }
}
