//! Adjusts the deadlines of awaited bank transfers and debits when an event is rescheduled, and notifies the buyers.

use onsale_core::change::Change;
use onsale_core::features::Feature;
use onsale_core::hold::Hold;
use onsale_core::ids::OrderId;
use onsale_core::orders::{Payment, Payments, WaitStage};

use crate::command::Message;
use crate::event::policy::Policy;
use crate::orders::outbox::{OutboxTopic, SlowPaymentStage};
use crate::sale::Sale;
use crate::sale::after_sale::EventStatus;

impl Sale {
    /// Returns the deadline for a full refund if the event has moved since `since_ms`. It may have passed.
    pub fn refund_deadline_if_moved(&self, since_ms: u64) -> Option<u64> {
        match self.after_sale_header().status {
            EventStatus::Postponed { answer_until_ms, at_ms, .. } if since_ms < at_ms => Some(answer_until_ms),
            _ => None,
        }
    }

    /// Fits the deadlines of slow payments to a new schedule. A buyer gets new payment instructions if the event has
    /// moved, or their deadline has.
    pub(crate) fn reschedule_payments(&mut self, has_moved: bool, changes: &mut Vec<Change>) {
        if !self.has(Feature::AwaitedBuyers) {
            return;
        }
        let open = self.orders.payments().into_iter().flat_map(Payments::open);
        let waits = open.filter(|it| it.allows_slow()).filter_map(|payment| {
            let latest_ms = self.pay_by_ms(self.seating.hold(payment.hold)?);
            let wanted_ms = if has_moved { self.policy().full_wait_ms(payment) } else { payment.keep_until_ms() };
            Some((payment.order, wanted_ms.min(latest_ms)))
        });
        for (order, until_ms) in Vec::from_iter(waits) {
            self.move_wait(order, until_ms, has_moved, changes);
        }
        self.send_basket_deadlines();
        for (order, _) in Vec::from_iter(self.awaited_basket_parts().filter(|_| has_moved)) {
            self.notify_payer(order, SlowPaymentStage::Started);
        }
    }

    /// Tells the first event of each basket if its bank transfer would come too late for this one.
    pub(crate) fn send_basket_deadlines(&mut self) {
        let late = self.awaited_basket_parts().filter_map(|(order, hold)| {
            let (hold, first) = (self.seating.hold(hold)?, self.basket(order)?.first());
            let until_ms = self.pay_by_ms(hold);
            (until_ms < hold.deadline_ms).then_some((first, Message::PayBy { order, until_ms }))
        });
        for (first, message) in Vec::from_iter(late) {
            self.send(first, message);
        }
    }

    pub(crate) fn receive_pay_by(&mut self, order: OrderId, until_ms: u64, changes: &mut Vec<Change>) {
        if self.payment(order).is_some_and(|it| it.is_processing() && until_ms < it.keep_until_ms()) {
            self.move_wait(order, until_ms, false, changes);
        }
    }

    /// Returns the time by which the money for all tickets of a hold must have arrived.
    pub(crate) fn pay_by_ms(&self, hold: &Hold) -> u64 {
        let runs = hold.seats.as_slice().iter();
        // A hold's lifetime must fit in 32 bits.
        runs.map(|run| self.calendar().latest_wait_ms(self.section_starts_ms(run.section), self.now_ms))
            .fold(hold.placed_at_ms.saturating_add(u32::MAX.into()), u64::min)
    }

    fn move_wait(&mut self, order: OrderId, until_ms: u64, has_moved: bool, changes: &mut Vec<Change>) {
        let Some(payment) = self.payment(order) else {
            return;
        };
        let is_changed = until_ms != payment.keep_until_ms();
        let held = self.seating.check_hold(payment.hold, payment.partner);
        let held = held.ok().filter(|_| payment.is_processing());
        let (now_ms, until_ms) = (self.now_ms, until_ms.max(self.now_ms.saturating_add(1)));
        if is_changed {
            let terms = self.policy().bank_transfer.clone().unwrap_or_default();
            // The buyer gets at least half of the remaining time, and the bank statement gets the rest.
            let due_ms = until_ms.saturating_sub(terms.grace_ms.min(until_ms.saturating_sub(now_ms).div_ceil(2)));
            let remind_at_ms =
                Some(due_ms.saturating_sub(terms.remind_before_ms)).filter(|it| now_ms < *it && *it < due_ms);
            self.edit_orders().change_payment(order, |payment| {
                let details = payment.details.get_or_insert_default();
                details.keep_until_ms = until_ms;
                if let Some(transfer) = &mut details.transfer {
                    (transfer.due_ms, details.wait) = (due_ms, WaitStage::Running { remind_at_ms });
                }
            });
        }
        if let Some(held) = held.filter(|_| is_changed || has_moved) {
            self.move_deadline(held, until_ms, changes);
            self.notify_payer(order, SlowPaymentStage::Started);
        }
    }

    /// Notifies a new order if the event moved while its buyer was on the provider's page.
    pub(crate) fn notify_if_moved(&mut self, order: OrderId, checked_out_ms: u64) {
        if self.refund_deadline_if_moved(checked_out_ms).is_some()
            && self.has(Feature::AwaitedBuyers)
            && !self.payment(order).is_some_and(Payment::was_processing)
        {
            self.notify(order, OutboxTopic::EventMoved);
        }
    }
}

impl Policy {
    /// Returns the end of the wait regardless of the event's date, so that correcting a mistyped date restores it.
    fn full_wait_ms(&self, payment: &Payment) -> u64 {
        let wait_ms = match (payment.transfer(), &self.bank_transfer) {
            // Another event of the basket may have shortened it.
            _ if payment.spans_events() => 0,
            (Some(_), terms) => terms.as_ref().map_or(0, |it| it.keep_ms()),
            (None, _) => self.slow_payment_ms,
        };
        payment.asked_at_ms.saturating_add(wait_ms).max(payment.keep_until_ms())
    }
}
