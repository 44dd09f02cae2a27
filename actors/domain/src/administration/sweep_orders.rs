//! `SweepOrders`: runs the next batch of background work: refunds for a cancelled event or section, notifications for a
//! postponed event, reminders, gift cards that are due, slow payments, the waiting list, and expired buying groups.
//! Progress is stored in the sale, so a new leader continues it.
//!
//! `swept` and `reminded` count the processed orders and reminders. `planted` is true only in mutation tests.

use onsale_core::bugs::{Bug, planted};
use onsale_core::change::Change;
use onsale_core::features::Feature;
use onsale_core::ids::OrderId;

use crate::command::service::{CommandResult, success};
use crate::money::ledger::Cause;
use crate::orders::outbox::OutboxTopic;
use crate::sale::Sale;
use crate::sale::after_sale::{LeaseStage, ReversalReason};

/// The most items of each kind that one command processes.
const BATCH_MAX: u32 = 250;

impl Sale {
    pub(crate) fn sweep_orders(&mut self, changes: &mut Vec<Change>) -> CommandResult {
        self.checks_passed = true;
        let first = self.after_sale_header().swept;
        let end = first.saturating_add(self.orders_to_sweep().min(BATCH_MAX));
        for number in (first..end).skip(planted(Bug::SweepSkipsOne).into()) {
            match self.nth_order(number) {
                Some(order) if self.is_paid(order) => self.sweep(order, changes),
                Some(order) => {
                    // An order that has ended may still hold money that cancelling the event refunds.
                    self.sweep_premium(order);
                    if self.is_event_cancelled() {
                        self.release_withheld(order);
                    }
                }
                None => {}
            }
        }
        self.after_sale.header.swept = end;
        self.sweep_sections(BATCH_MAX, changes);
        for _ in 0..BATCH_MAX {
            if self.has_reminders_at(self.now_ms) {
                let number = self.after_sale_header().reminded;
                self.after_sale.notify(self.level, self.now_ms, number, OutboxTopic::Reminder);
                self.after_sale.header.reminded = number.saturating_add(1);
            }
        }
        self.remind_members(BATCH_MAX);
        self.send_due_gift_cards();
        self.sweep_slow_payments(BATCH_MAX, changes);
        self.notify_waitlist();
        self.expire_groups(BATCH_MAX, changes);
        success()
    }

    /// Emails gift cards to their recipients, except those that have been refunded.
    fn send_due_gift_cards(&mut self) {
        for _ in 0..BATCH_MAX {
            let Some((order, place)) = self.vault.take_due_card(self.now_ms) else {
                return;
            };
            if self.tickets(order).unwrap_or_default().iter().any(|it| it.number.place == place) {
                self.notify(order, OutboxTopic::GiftCardSent { place });
            }
        }
    }

    /// Refunds what an ended order paid above face value, so that cancelling the event undoes a whole chain of resales.
    fn sweep_premium(&mut self, order: OrderId) {
        let premium = self.premium(order);
        if self.has(Feature::ResalePremiums) && self.is_event_cancelled() && premium > 0 {
            let mut reversal = self.begin_reversal(order, ReversalReason::Imposed);
            reversal.repay_premium(premium);
            self.reverse(reversal);
            self.post(Cause::Return, order);
        }
    }

    /// Notifies a paid order of the postponement or cancellation. A cancellation also refunds it.
    fn sweep(&mut self, order: OrderId, changes: &mut Vec<Change>) {
        let tickets = self.tickets(order).unwrap_or_default();
        if !self.is_event_cancelled() {
            self.notify_recipients(order, &tickets, |place| OutboxTopic::GiftMoved { place });
            return self.notify(order, OutboxTopic::EventMoved);
        }
        self.notify_recipients(order, &tickets, |place| OutboxTopic::GiftCancelled { place });
        self.notify(order, OutboxTopic::EventCancelled);
        self.force_lease_end(order, changes);
        if let Ok(plan) = self.check_take_back(order, &[]) {
            self.refund(plan, changes);
        }
    }

    /// Ends an offline box office's open lease, which would block a refund.
    pub(crate) fn force_lease_end(&mut self, order: OrderId, changes: &mut Vec<Change>) {
        if self.check_unleased(order).is_err() {
            self.edit_orders().change_lease(order, |lease| lease.stage = LeaseStage::Forced);
            if self.has(Feature::UnsoldLeaseTickets) {
                // Unsold tickets are removed first, because nobody is owed a refund for them.
                let _freed = self.close_lease(order, LeaseStage::Forced, changes);
            }
        }
    }
}
