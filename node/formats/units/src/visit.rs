//! Derives when a ticket's holder is expected, for the shop, emails, PDFs, wallet passes and calendars.
//!
//! Times are Unix milliseconds, and 0 is unset.

use std::collections::BTreeMap;

const DAY_MS: i64 = 24 * 3_600_000;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Visit {
    pub starts_ms: i64,
    pub ends_ms: i64,
    /// The section that has these times, or `None` if they are those of the event itself.
    pub section: Option<u32>,
}

/// What a sale knows about a ticket's times.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TicketTimes {
    pub section: u32,
    /// The start of its time slot, trip or day.
    pub own_start_ms: u64,
    /// Whether that is a time slot or a departure, which ends only with an arrival.
    pub is_timed: bool,
    pub last_entry_ms: u64,
    pub arrives_ms: u64,
    /// Whether an end of its own gives it a calendar ID of its own. Up to release 0.4, only a start did.
    pub has_id_by_end: bool,
}

impl Visit {
    pub fn of_event(starts_ms: i64, ends_ms: i64) -> Visit {
        Visit { starts_ms, ends_ms: if ends_ms > starts_ms { ends_ms } else { 0 }, section: None }
    }

    /// Narrows an event's times to those of a ticket.
    pub fn of_ticket(self, ticket: TicketTimes) -> Visit {
        let has_own_start = ticket.own_start_ms > 0;
        let starts_ms = if has_own_start { ticket.own_start_ms as i64 } else { self.starts_ms };
        let ends = [self.ends_ms, ticket.last_entry_ms as i64];
        let is_one_day = ends.iter().all(|end| end.saturating_sub(starts_ms) <= DAY_MS);
        let ends_ms = if ticket.is_timed {
            ticket.arrives_ms as i64
        } else if starts_ms == self.starts_ms && is_one_day {
            // An evening keeps its end, although entry closes earlier.
            self.ends_ms
        } else {
            ends.into_iter().filter(|end| *end > starts_ms).min().unwrap_or(0)
        };
        // The first day of a festival starts with the event, but must not replace a pass in its holder's calendar.
        let has_own_end = ticket.has_id_by_end && ends_ms != 0 && ends_ms != self.ends_ms;
        Visit { starts_ms, ends_ms, section: (has_own_start || has_own_end).then_some(ticket.section) }
    }

    /// Returns a visit for each distinct start, in order. Without tickets, that is the event's start, if it has one.
    pub fn of_tickets(self, tickets: &[TicketTimes]) -> Vec<Visit> {
        let mut visits = BTreeMap::new();
        let has_id_by_end = tickets.iter().any(|ticket| ticket.has_id_by_end);
        let own = tickets.iter().map(|ticket| self.of_ticket(*ticket));
        for visit in own.chain(tickets.is_empty().then_some(self)) {
            let merged = visits.entry(visit.starts_ms).or_insert(visit);
            if !has_id_by_end || visit.ends_ms == merged.ends_ms {
                // Calendar entries that were already sent depend on this choice: the event, or else the last section.
                merged.section = merged.section.zip(visit.section).map(|(a, b)| a.max(b));
            } else if visit.ends_ms > merged.ends_ms {
                merged.section = visit.section;
            }
            merged.ends_ms = merged.ends_ms.max(visit.ends_ms);
        }
        visits.remove(&0);
        visits.into_values().collect()
    }

    pub fn end_ms(&self) -> Option<i64> {
        (self.ends_ms != 0).then_some(self.ends_ms)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR_MS: i64 = DAY_MS / 24;

    fn ticket(section: u32, start: i64, last_entry: i64) -> TicketTimes {
        TicketTimes {
            section,
            own_start_ms: (start * HOUR_MS) as u64,
            last_entry_ms: (last_entry * HOUR_MS) as u64,
            ..TicketTimes::default()
        }
    }

    #[test]
    fn entry_times_narrow_a_festival_but_not_an_evening() {
        let slot = TicketTimes { is_timed: true, ..ticket(0, 36, 37) };
        // All times are in hours, and the event starts at 12.
        for (case, event_end, ticket, expected) in [
            ("evening", 15, ticket(0, 0, 13), (12, 15)),
            ("evening without an end", 0, ticket(0, 0, 13), (12, 0)),
            ("first day", 72, ticket(0, 0, 26), (12, 26)),
            ("second day", 72, ticket(0, 36, 50), (36, 50)),
            ("pass", 72, ticket(0, 0, 74), (12, 72)),
            ("no rules", 72, ticket(0, 0, 0), (12, 72)),
            ("slot", 72, slot, (36, 0)),
            ("trip", 0, TicketTimes { arrives_ms: 40 * HOUR_MS as u64, ..slot }, (36, 40)),
        ] {
            let visit = Visit::of_event(12 * HOUR_MS, event_end * HOUR_MS).of_ticket(ticket);
            assert_eq!((visit.starts_ms / HOUR_MS, visit.ends_ms / HOUR_MS), expected, "{case}");
        }
    }

    #[test]
    fn first_day_and_pass_have_their_own_calendar_entries() {
        for (event_end, has_id_by_end, expected) in [
            (72, true, ["x-1-1", "x-0-1", "x-0-1"]),
            (0, true, ["x-0-1", "x-4-1", "x-4-1"]),
            // Buyers have saved these IDs from release 0.4.
            (72, false, ["x-0-1"; 3]),
            (0, false, ["x-0-1"; 3]),
        ] {
            let [day, pass] = [ticket(0, 0, 26), ticket(3, 0, 74)].map(|it| TicketTimes { has_id_by_end, ..it });
            let event = Visit::of_event(12 * HOUR_MS, event_end * HOUR_MS);
            let id = |tickets: &[TicketTimes]| crate::calendar::entries("x", &event.of_tickets(tickets)).remove(0).0;
            assert_eq!([id(&[day]), id(&[pass]), id(&[day, pass])], expected);
        }
    }

    #[test]
    fn calendar_ids_are_those_of_released_emails() {
        let tickets = [(4, 36), (2, 36), (4, 40), (1, 12), (0, 0)].map(|(section, start)| ticket(section, start, 0));
        let visits = Visit::of_event(12 * HOUR_MS, 0).of_tickets(&tickets);
        let entries = crate::calendar::entries("x", &visits);
        assert_eq!(Vec::from_iter(entries.iter().map(|it| it.0.as_str())), ["x-0-1", "x-5-1", "x-5-2"]);
        assert!(Visit::default().of_tickets(&[]).is_empty());
    }
}
