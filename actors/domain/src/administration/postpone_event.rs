//! `PostponeEvent`: moves the event to another date. Tickets stay valid, and nothing is refunded automatically.
//! `SweepOrders` notifies the buyers, who can get a full refund until `answer_until_ms`.

use onsale_core::change::Change;
use onsale_core::features::Feature;
use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, success};
use crate::sale::Sale;
use crate::sale::after_sale::EventStatus;

impl Sale {
    pub(crate) fn postpone_event(
        &mut self,
        starts_at_ms: u64,
        answer_until_ms: u64,
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        match self.after_sale_header().status {
            EventStatus::Cancelled => return Err(Rejection::EventCancelled),
            EventStatus::Postponed { starts_at_ms: start, answer_until_ms: until, .. }
                if (start, until) == (starts_at_ms, answer_until_ms) =>
            {
                return success();
            }
            _ => {}
        }

        self.checks_passed = true;
        let old_start_ms = self.event_starts_ms();
        self.offer_refunds(starts_at_ms, answer_until_ms);
        if self.has(Feature::Schedules) {
            let schedule = self.after_sale.header.schedule.get_or_insert_default();
            schedule.starts_at_ms = Some(starts_at_ms);
        }
        let has_moved = true;
        self.reschedule_payments(has_moved, changes);
        self.reschedule_reservations(old_start_ms, changes);
        success()
    }

    /// Schedules a notification for every existing order, and makes these orders fully refundable.
    pub(crate) fn offer_refunds(&mut self, starts_at_ms: u64, answer_until_ms: u64) {
        let orders = self.orders_placed();
        self.after_sale.header.status =
            EventStatus::Postponed { starts_at_ms, answer_until_ms, orders, at_ms: self.now_ms };
        // Restart `SweepOrders` at the first order.
        self.after_sale.header.swept = 0;
    }
}
