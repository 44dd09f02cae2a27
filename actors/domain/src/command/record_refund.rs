//! `RecordRefund`: a payment provider says how a refund went. One that failed is owed again.

use crate::after_sale::OutboxTopic;
use crate::ids::OrderId;
use crate::ledger::Cause;
use crate::orders::ChargeName;
use crate::outcome::{Done, SeatRuns};
use crate::rejection::Rejection;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn record_refund(
        &mut self,
        order: OrderId,
        name: &ChargeName,
        number: u16,
        is_done: bool,
    ) -> Result<Done, Rejection> {
        let is_lost = self.orders.payments_mut()?.charge(order, name)?.1.is_lost();

        self.changing = true;
        let now_ms = self.now_ms;
        let is_news = self.with_cash(order, |orders| {
            orders
                .payments_mut()?
                .record_refund(order, name, number, is_done, now_ms)
        });
        if is_lost {
            self.after_sale.ledger.draft_loss();
        }
        self.post(Cause::Refund, order);
        if is_news? {
            self.note_change(order);
            self.tell(order, OutboxTopic::PaymentChanged);
        }
        Ok(self.done(0, SeatRuns::default()))
    }
}
