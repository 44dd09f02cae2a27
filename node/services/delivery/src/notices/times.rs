//! Formats the dates of an email or SMS in the time zone of the venue or stop, and builds its calendar entries.

use std::collections::BTreeSet;

use onsale_api::description::ticket_times;
use onsale_api::time_zone::Zone;
use onsale_core::inventory::StopTime;
use onsale_domain::sale::after_sale::{EventStatus, ReversalReason};
use onsale_post::{Calendar, CalendarEntry};
use onsale_units::calendar;
use onsale_units::visit::{TicketTimes, Visit};

use super::Writer;
use super::facts::{Occasion, Terms, TicketFacts};

/// A ticket with more entry periods than this lists none of them.
const PERIODS_MAX: usize = 4;

fn own_zone(stop: &StopTime) -> Option<Zone> {
    Zone::find(stop.zone.as_deref()?)
}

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

    /// Writes a time at a stop. It names the stop's own zone, because the message says that its times are the venue's.
    fn stop_date(&self, pattern: &str, at_ms: i64, stop_zone: Option<&Zone>) -> String {
        match stop_zone {
            Some(zone) => format!("{} ({})", self.language.date(pattern, zone.civil(at_ms)), zone.name()),
            None => self.date(pattern, at_ms as u64),
        }
    }

    fn sentence_pattern(&self) -> &'static str {
        if self.format.is_sms() { "date.short" } else { "date.long" }
    }

    /// Writes a time for use in a sentence.
    pub(super) fn time(&self, at_ms: u64) -> String {
        self.date(self.sentence_pattern(), at_ms)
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

    fn period(&self, pattern: &str, from_ms: u64, until_ms: u64) -> String {
        format!("{} – {}", self.date(pattern, from_ms), self.period_end(pattern, from_ms, until_ms))
    }

    fn event_visit(&self) -> Visit {
        let listed = self.context.performance.visit();
        let starts_ms = self.facts.starts_at_ms.map_or(listed.starts_ms, |at_ms| at_ms as i64);
        Visit::of_event(starts_ms, listed.ends_ms)
    }

    /// Returns the times that the message is about: those of the returned places, or else each time at which the
    /// recipient is expected.
    pub(super) fn visits(&self) -> Vec<Visit> {
        let (facts, returned) = (self.facts, self.returned_visits());
        if !returned.is_empty() {
            return returned;
        }
        // Held seats have no tickets, so only their starts are known.
        let starts = facts.own_starts_ms.iter().map(|&(section, own_start_ms)| TicketTimes {
            section: section.into(),
            own_start_ms,
            is_timed: true,
            ..TicketTimes::default()
        });
        let times = Vec::from_iter(facts.tickets.iter().filter_map(TicketFacts::times).chain(starts));
        self.event_visit().of_tickets(&times)
    }

    fn returned_visits(&self) -> Vec<Visit> {
        let dated = self.facts.returned.iter().filter(|(_, it)| !it.times.is_undated);
        let times = Vec::from_iter(dated.map(|(_, it)| ticket_times(it)));
        if times.is_empty() { Vec::new() } else { self.event_visit().of_tickets(&times) }
    }

    /// Returns the visits of returned places for which the order has no other ticket.
    fn ended_visits(&self) -> Vec<Visit> {
        let (event, mut visits) = (self.event_visit(), self.returned_visits());
        let remaining = self.facts.tickets.iter().filter_map(TicketFacts::times);
        let starts = BTreeSet::from_iter(remaining.map(|it| event.of_ticket(it).starts_ms));
        visits.retain(|visit| !starts.contains(&visit.starts_ms));
        visits
    }

    fn departure_zone(&self, visit: &Visit) -> Option<Zone> {
        own_zone(self.facts.departures.get(&u16::try_from(visit.section?).ok()?)?)
    }

    fn first_start(&self, pattern: &str) -> String {
        let write = |visit: &Visit| self.stop_date(pattern, visit.starts_ms, self.departure_zone(visit).as_ref());
        self.visits().first().map(write).unwrap_or_default()
    }

    /// Writes the first start for use in a sentence.
    pub(super) fn start_time(&self) -> String {
        self.first_start(self.sentence_pattern())
    }

    fn visit_text(&self, visit: &Visit) -> String {
        let from_zone = self.departure_zone(visit);
        let from = self.stop_date("date.long", visit.starts_ms, from_zone.as_ref());
        let Some(ends_ms) = visit.end_ms() else {
            return from;
        };
        let mut arrivals = self.facts.tickets.iter().filter_map(|it| it.terms.arrival.as_ref());
        let to_zone = arrivals.find(|it| it.at_ms as i64 == ends_ms).and_then(own_zone);
        let day = |zone: Option<&Zone>, at_ms| zone.unwrap_or(&self.context.performance.zone).civil(at_ms).date();
        let is_one_day = day(from_zone.as_ref(), visit.starts_ms) == day(to_zone.as_ref(), ends_ms);
        let to = self.stop_date(if is_one_day { "date.time" } else { "date.long" }, ends_ms, to_zone.as_ref());
        format!("{from} – {to}")
    }

    pub(super) fn dates(&self) -> Vec<String> {
        Vec::from_iter(self.visits().iter().map(|it| self.visit_text(it)))
    }

    pub(super) fn ticket_date(&self, item: &TicketFacts) -> Option<String> {
        let visits = self.event_visit().of_tickets(&[item.times()?]);
        visits.first().map(|it| self.visit_text(it))
    }

    pub(super) fn short_date(&self) -> String {
        self.first_start("date.short")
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
            (from_ms, until_ms) => self.period("date.short", from_ms, until_ms),
        });
        self.language.list(&Vec::from_iter(periods))
    }

    pub(super) fn calendar(&self) -> Calendar {
        let facts = self.facts;
        let visits = match &facts.occasion {
            // A cancelled event has its own message, and the new order of an exchange may have the same entry.
            Occasion::Reversal(reversal, status)
                if *status != EventStatus::Cancelled
                    && reversal.credit == 0
                    && reversal.reason != ReversalReason::Goodwill =>
            {
                self.ended_visits()
            }
            Occasion::GiftCancelled => self.ended_visits(),
            Occasion::Cancelled => self.visits(),
            occasion if occasion.has_codes() => self.visits(),
            _ => return Calendar::default(),
        };
        // A returned visit can be bought again, and its entry must then come back. So it keeps its sequence number,
        // and the later timestamp decides (RFC 5546, section 2.1.5).
        let is_final = facts.is_section_cancelled || matches!(facts.occasion, Occasion::Cancelled);
        let entries = calendar::entries(&self.context.calendar_id, &visits);
        let entries = entries.into_iter().map(|(id, visit)| CalendarEntry {
            id,
            starts_at_ms: visit.starts_ms,
            ends_at_ms: visit.end_ms(),
        });
        let reschedule_count = self.context.performance.last_move.as_ref().map_or(0, |last| last.number);
        Calendar {
            entries: entries.collect(),
            revision: calendar::revision(reschedule_count + facts.revision, is_final),
            is_cancelled: !facts.occasion.has_codes(),
            written_at_ms: self.facts.at_ms as i64,
        }
    }
}
