//! `SetSchedule`: copies the event's times from the cluster map into the sale's log, so that decisions can use them.
//! After a change of date or venue, it also notifies buyers and offers them a refund.

use onsale_core::change::Change;

use crate::command::service::{CommandResult, success};
use crate::event::schedule::Schedule;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn set_schedule(&mut self, schedule: Schedule, changes: &mut Vec<Change>) -> CommandResult {
        // An event that owns its date does not take it from the map.
        if self.extensions.directory_entry.is_some() {
            return success();
        }
        self.put_schedule(schedule, changes)
    }

    pub(crate) fn put_schedule(&mut self, schedule: Schedule, changes: &mut Vec<Change>) -> CommandResult {
        self.checks_passed = true;
        let before = self.after_sale.header.schedule.replace(schedule).unwrap_or_default();
        // `moves` counts the changes of date or venue.
        let has_moved = schedule.moves > before.moves;
        if has_moved && (self.orders_placed() > 0 || self.seating.holds_len() > 0) && !self.is_event_cancelled() {
            self.offer_refunds(schedule.starts_at_ms.unwrap_or(0), schedule.refund_until_ms);
        }
        if has_moved {
            self.feed_date_change(schedule.moves);
        }
        self.reschedule_payments(has_moved, changes);
        self.reschedule_reservations(before.starts_at_ms, changes);
        self.open_if_due(changes);
        success()
    }
}
