//! Formats the dates of an email or SMS in the venue's time zone, and builds its calendar entries.

use std::collections::BTreeMap;

use post::{Calendar, CalendarEntry};

use super::facts::{Occasion, Terms};
use super::{Format, Writer};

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
        if self.zone_name().is_some() {
            text
        } else {
            text + " UTC"
        }
    }

    /// Writes a time for use in a sentence.
    pub(super) fn time(&self, at_ms: u64) -> String {
        match self.format {
            Format::Sms => self.date("date.short", at_ms),
            Format::Email | Format::Text => self.date("date.long", at_ms),
        }
    }

    /// Writes the deadline of an admitted visitor, which is often minutes away. It names the time zone, because the
    /// visitor may be in another.
    pub(super) fn deadline(&self, until_ms: u64) -> String {
        let time = self.period_end(self.facts.at_ms, until_ms);
        match self.zone_name() {
            Some(zone) => format!("{time} ({zone})"),
            None => time,
        }
    }

    /// Writes the end of a period, without the date if the period began on that day.
    fn period_end(&self, from_ms: u64, until_ms: u64) -> String {
        let day = |at_ms: u64| self.context.performance.zone.civil(at_ms as i64).date();
        let is_same_day = day(from_ms) == day(until_ms);
        let pattern = if is_same_day {
            "date.time"
        } else {
            "date.short"
        };
        self.date(pattern, until_ms)
    }

    fn period(&self, pattern: &str, from_ms: u64, until_ms: Option<u64>) -> String {
        let from = self.date(pattern, from_ms);
        match until_ms {
            Some(until_ms) => format!("{from} – {}", self.period_end(from_ms, until_ms)),
            None => from,
        }
    }

    /// Returns each time at which the recipient is expected. The value is the section that starts then, such as a time
    /// slot, or `None` for the start of the event itself.
    pub(super) fn starts(&self) -> BTreeMap<u64, Option<u16>> {
        let facts = self.facts;
        let own = facts.own_starts_ms.iter();
        let mut starts = BTreeMap::from_iter(own.map(|(section, at_ms)| (*at_ms, Some(*section))));
        // A festival pass or a ticket with entry times refers to the event's start, unless it has its own. A ticket
        // without any times, such as an add-on, contributes no date.
        let uses_event_start =
            |it: &Terms| it.own_start_ms.is_none() && (it.is_pass || it.has_entry_times());
        let mut tickets = facts.tickets.iter().filter(|_| !facts.is_section_cancelled);
        if starts.is_empty() || tickets.any(|it| uses_event_start(&it.terms)) {
            let listed_ms = self.context.performance.starts_at_ms;
            let listed_ms = listed_ms.and_then(|at_ms| u64::try_from(at_ms).ok());
            starts.extend(facts.starts_at_ms.or(listed_ms).map(|at_ms| (at_ms, None)));
        }
        starts
    }

    pub(super) fn first_start_ms(&self) -> Option<u64> {
        self.starts().into_keys().next()
    }

    /// Returns the event's end time, which does not apply to a section with its own start.
    fn end_ms(&self, start_ms: u64, section: Option<u16>) -> Option<u64> {
        let end_ms = u64::try_from(self.context.performance.ends_at_ms?).ok()?;
        (section.is_none() && end_ms > start_ms).then_some(end_ms)
    }

    pub(super) fn dates(&self) -> Vec<String> {
        let show = |(at_ms, section)| self.period("date.long", at_ms, self.end_ms(at_ms, section));
        self.starts().into_iter().map(show).collect()
    }

    pub(super) fn short_date(&self) -> String {
        self.first_start_ms()
            .map(|at_ms| self.date("date.short", at_ms))
            .unwrap_or_default()
    }

    pub(super) fn entry_times(&self, terms: &Terms) -> String {
        if !terms.has_entry_times() || terms.entry_ms.len() > PERIODS_MAX {
            return String::new();
        }
        let open_ended = |key: &str, at_ms: u64| {
            self.language
                .fill(key, &[("time", &self.date("date.short", at_ms))])
        };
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
        // An ID must survive rescheduling, so it has the section (from 1, or 0 for the whole event) instead of the
        // time. The counter distinguishes ticket types that start at different times in one section.
        let mut counts: BTreeMap<u32, u32> = BTreeMap::new();
        let mut id = |section: Option<u16>| {
            let section = section.map_or(0, |section| u32::from(section) + 1);
            let count = counts.entry(section).or_default();
            *count += 1;
            format!("{:032x}-{section}-{count}", self.context.calendar_id)
        };
        let starts = self.starts().into_iter();
        let entries = starts.map(|(at_ms, section)| CalendarEntry {
            id: id(section),
            starts_at_ms: at_ms as i64,
            ends_at_ms: self.end_ms(at_ms, section).map(|end_ms| end_ms as i64),
        });
        let last_move = self.context.performance.last_move.as_ref();
        let reschedule_count = last_move.map_or(0, |last| last.number);
        Calendar {
            entries: entries.collect(),
            revision: reschedule_count + u32::from(is_cancelled),
            written_at_ms: self.facts.at_ms as i64,
        }
    }
}
