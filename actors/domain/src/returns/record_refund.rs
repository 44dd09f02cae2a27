//! `RecordRefund`: records a refund's result as reported by the payment provider. A failed refund is owed again.
//!
//! A charge is *lost* if its dispute was lost.

use onsale_core::change::Change;
use onsale_core::features::Feature;
use onsale_core::ids::OrderId;
use onsale_core::orders::ChargeName;
use onsale_core::outcome::{Done, SeatRuns};
use onsale_core::rejection::Rejection;

use crate::money::ledger::Cause;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn record_refund(
        &mut self,
        order: OrderId,
        name: &ChargeName,
        number: u16,
        is_done: bool,
        changes: &mut Vec<Change>,
    ) -> Result<Done, Rejection> {
        let (index, charge) = self.orders.payments_mut()?.charge(order, name)?;
        let is_lost = charge.is_lost();
        let is_failure = !is_done && charge.refunds().any(|it| it.number == number);
        let is_lost_refund = charge.lost_refund(number).is_some();

        self.checks_passed = true;
        let now_ms = self.now_ms;
        let is_new = self.update_payment_and_draft(order, |orders| {
            orders.payments_mut()?.record_refund(order, name, number, is_done, now_ms)
        });
        if is_lost {
            self.after_sale.ledger.draft_loss();
        }
        self.post(Cause::Refund, order);
        let mut seats = SeatRuns::default();
        // After a lost dispute, a failed refund is forgotten, so that stale webhooks about it are ignored.
        if is_lost && !is_done && self.has(Feature::RefundFailures) {
            self.change_charge(order, index, |charge| charge.remove_part(number));
        }
        if is_new? {
            if is_failure && self.has(Feature::RefundFailures) {
                self.change_charge(order, index, |charge| charge.count_failure(number, now_ms));
            }
            if is_lost_refund && !is_done {
                self.change_charge(order, index, |charge| charge.retry_lost_refund(number, now_ms));
            }
            seats = self.assign_advance(order, index, changes)?;
            self.announce_payment_change(order);
        }
        Ok(self.done(0, seats))
    }
}
