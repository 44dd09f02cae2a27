//! `SweepOrders`: the next piece of work that is too large for one command: refunds of a cancelled event, notices of a
//! postponed one, reminders, groups that stayed too small. The sale keeps how far it has come, so any leader goes on.

use super::service::{Served, served};
use crate::after_sale::{EventStatus, LeaseStage, OutboxTopic};
use crate::bugs::{Bug, planted};
use crate::change::Change;
use crate::ids::OrderId;
use crate::sale::{Rest, Sale};

/// The orders and the reminders of one command.
const PIECE: u32 = 250;

impl Sale {
    pub(super) fn sweep_orders(&mut self, changes: &mut Vec<Change>) -> Served {
        self.changing = true;
        let first = self.desk().swept;
        let end = first.saturating_add(self.unswept().min(PIECE));
        for number in (first..end).skip(planted(Bug::SweepSkipsOne).into()) {
            if let Some(order) = self.nth_order(number).filter(|order| self.is_paid(*order)) {
                self.sweep(order, changes);
            }
        }
        self.after_sale.desk.swept = end;
        for _ in 0..PIECE {
            if self.has_reminders_at(self.now_ms) {
                let number = self.desk().reminded;
                self.after_sale
                    .tell(self.now_ms, number, OutboxTopic::Reminder);
                self.after_sale.desk.reminded = number.saturating_add(1);
            }
        }
        self.let_groups_go(PIECE, changes);
        served()
    }

    fn sweep(&mut self, order: OrderId, changes: &mut Vec<Change>) {
        if self.desk().fate != EventStatus::Cancelled {
            return self.tell(order, OutboxTopic::EventMoved);
        }
        self.tell(order, OutboxTopic::EventCancelled);
        if self.check_unleased(order).is_err() {
            self.change_lease(order, |lease| lease.stage = LeaseStage::Forced);
        }
        if let Ok(leaving) = self.check_leaving(order, &[], Rest::AsItIs) {
            self.refund(leaving, changes);
        }
    }
}
