//! When the event, a section and a ticket start and end, in Unix milliseconds.

use crate::check_in::Bearer;
use crate::sale::Sale;
use crate::ticket::Ticket;

impl Sale {
    /// Returns `None` for an event without a date. Until the first `SetSchedule`, only a policy knows the start.
    pub fn event_starts_ms(&self) -> Option<u64> {
        match self.desk().schedule {
            Some(schedule) => schedule.starts_at_ms,
            None => Some(self.policy().starts_at_ms).filter(|at_ms| *at_ms > 0),
        }
    }

    /// Returns the end of the last slot or entry rule, or else a day after the start. `None`: the event never ends.
    pub fn event_ends_ms(&self) -> Option<u64> {
        self.after_sale
            .timetable
            .event_ends_ms(self.event_starts_ms())
    }

    /// Returns the time from which deadlines count back: the section's slot, or else the event's last known start, or 0.
    pub fn section_starts_ms(&self, section: u16) -> u64 {
        match self.after_sale.timetable.slot(section) {
            Some(slot) => slot.starts_ms,
            None => self.event_starts_ms().unwrap_or(self.policy().starts_at_ms),
        }
    }

    pub fn ticket_starts_ms(&self, ticket: &Ticket) -> u64 {
        self.section_starts_ms(ticket.place.section)
    }

    /// Returns the end of the ticket's slot or entry rules, or else that of the event.
    pub fn ticket_ends_ms(&self, ticket: &Ticket) -> Option<u64> {
        self.entry_ends_ms(self.bearer(ticket))
            .or(self.event_ends_ms())
    }

    /// Returns the time from which no gate admits a ticket.
    pub(crate) fn entry_ends_ms(&self, ticket: Bearer<'_>) -> Option<u64> {
        self.after_sale
            .timetable
            .entry_ends_ms(self.policy(), ticket)
    }
}
