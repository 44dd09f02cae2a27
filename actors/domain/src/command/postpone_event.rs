//! `PostponeEvent`: tickets stay good and nothing is refunded unasked. `SweepOrders` tells the buyers, who may return their
//! tickets for all that they cost until the given time.

use super::service::{Served, served};
use crate::after_sale::EventStatus;
use crate::features::Feature;
use crate::rejection::Rejection;
use crate::sale::Sale;

impl Sale {
    pub(super) fn postpone_event(&mut self, starts_at_ms: u64, answer_until_ms: u64) -> Served {
        match self.desk().fate {
            EventStatus::Cancelled => return Err(Rejection::EventCancelled),
            EventStatus::Postponed {
                starts_at_ms: start,
                answer_until_ms: until,
                ..
            } if (start, until) == (starts_at_ms, answer_until_ms) => return served(),
            _ => {}
        }

        self.changing = true;
        self.offer_refunds(starts_at_ms, answer_until_ms);
        if self.has(Feature::Schedules) {
            let schedule = self.after_sale.desk.schedule.get_or_insert_default();
            schedule.starts_at_ms = Some(starts_at_ms);
        }
        served()
    }

    /// Has every order so far notified, and lets it be returned in full.
    pub(super) fn offer_refunds(&mut self, starts_at_ms: u64, answer_until_ms: u64) {
        let orders = self.orders_placed();
        self.after_sale.desk.fate = EventStatus::Postponed {
            starts_at_ms,
            answer_until_ms,
            orders,
            at_ms: self.now_ms,
        };
        self.after_sale.desk.swept = 0;
    }
}
