//! `SweepOrders`: the next piece of work that is too large for one command: refunds of a cancelled event, notices of a
//! postponed one, reminders, groups that stayed too small. The sale keeps how far it has come, so any leader goes on.

use super::service::{Served, served};
use crate::after_sale::{EventStatus, LeaseStage, OutboxTopic, ReversalReason};
use crate::bugs::{Bug, planted};
use crate::change::Change;
use crate::features::Feature;
use crate::ids::OrderId;
use crate::ledger::Cause;
use crate::sale::Sale;

/// The orders and the reminders of one command.
const PIECE: u32 = 250;

impl Sale {
    pub(super) fn sweep_orders(&mut self, changes: &mut Vec<Change>) -> Served {
        self.changing = true;
        let first = self.desk().swept;
        let end = first.saturating_add(self.unswept().min(PIECE));
        for number in (first..end).skip(planted(Bug::SweepSkipsOne).into()) {
            match self.nth_order(number) {
                Some(order) if self.is_paid(order) => self.sweep(order, changes),
                Some(order) => {
                    self.sweep_premium(order);
                    if self.desk().fate == EventStatus::Cancelled {
                        self.release_withheld(order);
                    }
                }
                None => {}
            }
        }
        self.after_sale.desk.swept = end;
        for _ in 0..PIECE {
            if self.has_reminders_at(self.now_ms) {
                let number = self.desk().reminded;
                self.after_sale
                    .tell(self.level, self.now_ms, number, OutboxTopic::Reminder);
                self.after_sale.desk.reminded = number.saturating_add(1);
            }
        }
        self.sweep_slow_payments(PIECE, changes);
        self.notify_waitlist();
        self.let_groups_go(PIECE, changes);
        served()
    }

    /// Refunds the premium of a resold ticket that has moved on since, so that a cancellation undoes a whole chain of resales.
    fn sweep_premium(&mut self, order: OrderId) {
        let premium = self.premium(order);
        if self.has(Feature::ResalePremiums)
            && self.desk().fate == EventStatus::Cancelled
            && premium > 0
        {
            let mut reversing = self.begin_reversal(order, ReversalReason::Imposed);
            reversing.repay_premium(premium);
            self.reverse(reversing);
            self.post(Cause::Return, order);
        }
    }

    fn sweep(&mut self, order: OrderId, changes: &mut Vec<Change>) {
        if self.desk().fate != EventStatus::Cancelled {
            self.notify_recipients(order, |place| OutboxTopic::GiftMoved { place });
            return self.tell(order, OutboxTopic::EventMoved);
        }
        self.notify_recipients(order, |place| OutboxTopic::GiftCancelled { place });
        self.tell(order, OutboxTopic::EventCancelled);
        if self.check_unleased(order).is_err() {
            self.change_lease(order, |lease| lease.stage = LeaseStage::Forced);
            if self.has(Feature::UnsoldLeaseTickets) {
                // Unsold tickets leave first, because nobody is owed a refund for them.
                let _freed = self.close_lease(order, LeaseStage::Forced, changes);
            }
        }
        if let Ok(leaving) = self.check_take_back(order, &[]) {
            self.refund(leaving, changes);
        }
    }
}
