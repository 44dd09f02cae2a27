//! Formats the dates of an email or SMS in the venue's time zone, and builds its calendar entries.

use onsale_post::{Calendar, CalendarEntry};
use onsale_units::calendar;
use onsale_units::visit::{TicketTimes, Visit};

use super::Writer;
use super::facts::{Occasion, Terms, TicketFacts};

/// A ticket with more entry periods than this lists none of them.
const PERIODS_MAX: usize = 4;

impl Writer<'_> {
    /// Returns `None` for UTC, which is also the zone of an event that has none. `date` then appends `UTC` to each
    /// time.
    pub(super) fn zone_name(&self) -> Option<&str> {
        Some(self.context.performance.zone.name()).filter(|name| *name != "UTC")
    }

    pub(super) fn date(&self, pattern: &str, at_ms: u64) -> String {
        let local_time = self.context.performance.zone.civil(at_ms as i64);
        let text = self.language.date(pattern, local_time);
        if self.zone_name().is_some() { text } else { text + " UTC" }
    }

    /// Writes a time for use in a sentence.
    pub(super) fn time(&self, at_ms: u64) -> String {
        self.date(if self.format.is_sms() { "date.short" } else { "date.long" }, at_ms)
    }

    /// Writes the deadline of an admitted visitor, which is often minutes away. It names the time zone, because the
    /// visitor may be in another.
    pub(super) fn deadline(&self, until_ms: u64) -> String {
        let time = self.period_end("date.short", self.facts.at_ms, until_ms);
        match self.zone_name() {
            Some(zone) => format!("{time} ({zone})"),
            None => time,
        }
    }

    /// Writes the end of a period, without the date if the period began on that day.
    fn period_end(&self, pattern: &str, from_ms: u64, until_ms: u64) -> String {
        let day = |at_ms: u64| self.context.performance.zone.civil(at_ms as i64).date();
        self.date(if day(from_ms) == day(until_ms) { "date.time" } else { pattern }, until_ms)
    }

    fn period(&self, pattern: &str, from_ms: u64, until_ms: Option<u64>) -> String {
        let from = self.date(pattern, from_ms);
        match until_ms {
            Some(until_ms) => format!("{from} – {}", self.period_end(pattern, from_ms, until_ms)),
            None => from,
        }
    }

    fn event_visit(&self) -> Visit {
        let listed = self.context.performance.visit();
        let starts_ms = self.facts.starts_at_ms.map_or(listed.starts_ms, |at_ms| at_ms as i64);
        Visit::of_event(starts_ms, listed.ends_ms)
    }

    /// Returns each time at which the recipient is expected.
    pub(super) fn visits(&self) -> Vec<Visit> {
        let facts = self.facts;
        // Held, refunded and cancelled seats have no tickets, so only their starts are known.
        let starts = facts.own_starts_ms.iter().map(|&(section, own_start_ms)| TicketTimes {
            section: section.into(),
            own_start_ms,
            is_timed: true,
            last_entry_ms: 0,
        });
        let tickets = facts.tickets.iter().filter(|_| !facts.is_section_cancelled);
        let times = Vec::from_iter(tickets.filter_map(TicketFacts::times).chain(starts));
        let mut visits = self.event_visit().of_tickets(&times);
        for item in &facts.tickets {
            self.extend_to_arrival(&mut visits, item);
        }
        visits
    }

    fn extend_to_arrival(&self, visits: &mut [Visit], item: &TicketFacts) {
        if let Some(arrival_ms) = self.facts.arrivals_ms.get(&item.ticket.number)
            && let Some(visit) = visits.iter_mut().find(|it| Some(it.starts_ms as u64) == item.terms.own_start_ms)
        {
            visit.ends_ms = visit.ends_ms.max(*arrival_ms as i64);
        }
    }

    pub(super) fn first_start_ms(&self) -> Option<u64> {
        self.visits().first().map(|it| it.starts_ms as u64)
    }

    fn visit_text(&self, visit: &Visit) -> String {
        let end_ms = visit.end_ms().map(|at_ms| at_ms as u64);
        self.period("date.long", visit.starts_ms as u64, end_ms)
    }

    pub(super) fn dates(&self) -> Vec<String> {
        Vec::from_iter(self.visits().iter().map(|it| self.visit_text(it)))
    }

    pub(super) fn ticket_date(&self, item: &TicketFacts) -> Option<String> {
        let mut visits = self.event_visit().of_tickets(&[item.times()?]);
        self.extend_to_arrival(&mut visits, item);
        visits.first().map(|it| self.visit_text(it))
    }

    pub(super) fn short_date(&self) -> String {
        self.first_start_ms().map(|at_ms| self.date("date.short", at_ms)).unwrap_or_default()
    }

    pub(super) fn entry_times(&self, terms: &Terms) -> String {
        if !terms.has_entry_times() || terms.entry_ms.len() > PERIODS_MAX {
            return String::new();
        }
        let open_ended = |key: &str, at_ms: u64| self.language.fill(key, &[("time", &self.date("date.short", at_ms))]);
        // A bound of 0 leaves that side of the period open.
        let periods = terms.entry_ms.iter().map(|period| match *period {
            (0, until_ms) => open_ended("ticket.until", until_ms),
            (from_ms, 0) => open_ended("ticket.from", from_ms),
            (from_ms, until_ms) => self.period("date.short", from_ms, Some(until_ms)),
        });
        self.language.list(&Vec::from_iter(periods))
    }

    pub(super) fn calendar(&self) -> Calendar {
        let is_cancelled = matches!(self.facts.occasion, Occasion::Cancelled);
        if !is_cancelled && !self.facts.occasion.has_codes() {
            return Calendar::default();
        }
        let entries = calendar::entries(&self.context.calendar_id, &self.visits());
        let entries = entries.into_iter().map(|(id, visit)| CalendarEntry {
            id,
            starts_at_ms: visit.starts_ms,
            ends_at_ms: visit.end_ms(),
        });
        let reschedule_count = self.context.performance.last_move.as_ref().map_or(0, |last| last.number);
        Calendar {
            entries: entries.collect(),
            revision: calendar::revision(reschedule_count, is_cancelled),
            written_at_ms: self.facts.at_ms as i64,
        }
    }
}
