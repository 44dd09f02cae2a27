//! The dates of a notice, in the venue's time, and its calendar entries.

use std::collections::BTreeMap;

use post::{Calendar, CalendarEntry};

use super::facts::{Occasion, Terms};
use super::{Format, Writer};

/// A ticket with more periods of entry lists none.
const PERIODS_MAX: usize = 4;

impl Writer<'_> {
    /// Returns `None` for UTC, which is also the zone of an event that has none. Each time then names it.
    pub(super) fn zone_name(&self) -> Option<&str> {
        Some(self.head.performance.zone.name()).filter(|name| *name != "UTC")
    }

    pub(super) fn date(&self, pattern: &str, at_ms: u64) -> String {
        let text = self
            .language
            .date(pattern, self.head.performance.zone.civil(at_ms as i64));
        if self.zone_name().is_some() {
            text
        } else {
            text + " UTC"
        }
    }

    /// Writes a time for use in a sentence.
    pub(super) fn time(&self, at_ms: u64) -> String {
        self.date(
            if self.format == Format::Sms {
                "date.short"
            } else {
                "date.long"
            },
            at_ms,
        )
    }

    /// Writes a time that is often minutes away. It names the zone, because the visitor may be in another.
    pub(super) fn end_of_turn(&self, until_ms: u64) -> String {
        let time = self.end_after(self.facts.at_ms, until_ms);
        match self.zone_name() {
            Some(zone) => format!("{time} ({zone})"),
            None => time,
        }
    }

    /// Writes the end of a period, without the date if the period began on that day.
    fn end_after(&self, from_ms: u64, until_ms: u64) -> String {
        let day = |at_ms: u64| self.head.performance.zone.civil(at_ms as i64).date();
        self.date(
            if day(from_ms) == day(until_ms) {
                "date.time"
            } else {
                "date.short"
            },
            until_ms,
        )
    }

    fn period(&self, pattern: &str, from_ms: u64, until_ms: Option<u64>) -> String {
        let from = self.date(pattern, from_ms);
        match until_ms {
            Some(until_ms) => format!("{from} – {}", self.end_after(from_ms, until_ms)),
            None => from,
        }
    }

    /// Returns each time at which the recipient is expected, with its section unless it is the event's start.
    pub(super) fn starts(&self) -> BTreeMap<u64, Option<u16>> {
        let facts = self.facts;
        let own = facts
            .own_starts_ms
            .iter()
            .map(|(section, at_ms)| (*at_ms, Some(*section)));
        let mut starts = BTreeMap::from_iter(own);
        // A ticket with no times at all, such as an add-on, goes with the others. A pass does not.
        let mut terms = facts.tickets.iter().map(|one| &one.terms);
        if starts.is_empty()
            || terms.any(|terms| {
                terms.own_start_ms.is_none() && (terms.is_pass || terms.has_entry_times())
            })
        {
            let listed_ms = self
                .head
                .performance
                .starts_at_ms
                .and_then(|at_ms| u64::try_from(at_ms).ok());
            starts.extend(facts.starts_at_ms.or(listed_ms).map(|at_ms| (at_ms, None)));
        }
        starts
    }

    pub(super) fn first_start_ms(&self) -> Option<u64> {
        self.starts().into_keys().next()
    }

    fn end_ms(&self, start_ms: u64, section: Option<u16>) -> Option<u64> {
        let end_ms = u64::try_from(self.head.performance.ends_at_ms?).ok()?;
        (section.is_none() && end_ms > start_ms).then_some(end_ms)
    }

    pub(super) fn dates(&self) -> Vec<String> {
        let starts = self.starts().into_iter();
        Vec::from_iter(
            starts.map(|(at_ms, section)| {
                self.period("date.long", at_ms, self.end_ms(at_ms, section))
            }),
        )
    }

    pub(super) fn short_date(&self) -> String {
        self.first_start_ms()
            .map(|at_ms| self.date("date.short", at_ms))
            .unwrap_or_default()
    }

    pub(super) fn entry(&self, terms: &Terms) -> String {
        if !terms.has_entry_times() || terms.entry_ms.len() > PERIODS_MAX {
            return String::new();
        }
        let open = |key: &str, at_ms: u64| {
            self.language
                .fill(key, &[("time", &self.date("date.short", at_ms))])
        };
        let periods = terms.entry_ms.iter().map(|period| match *period {
            (0, until_ms) => open("ticket.until", until_ms),
            (from_ms, 0) => open("ticket.from", from_ms),
            (from_ms, until_ms) => self.period("date.short", from_ms, Some(until_ms)),
        });
        self.language.list(&Vec::from_iter(periods))
    }

    pub(super) fn calendar(&self) -> Calendar {
        let is_cancelled = matches!(self.facts.occasion, Occasion::Cancelled);
        if !is_cancelled && !self.facts.occasion.has_codes() {
            return Calendar::default();
        }
        // An ID must survive a move, so it has the section and not the time. Ticket types may differ within a section.
        let mut counts: BTreeMap<u32, u32> = BTreeMap::new();
        let mut id = |section: Option<u16>| {
            let section = section.map_or(0, |section| u32::from(section) + 1);
            let count = counts.entry(section).or_default();
            *count += 1;
            format!("{:032x}-{section}-{count}", self.head.calendar_id)
        };
        let entries = self
            .starts()
            .into_iter()
            .map(|(at_ms, section)| CalendarEntry {
                id: id(section),
                starts_at_ms: at_ms as i64,
                ends_at_ms: self.end_ms(at_ms, section).map(|end_ms| end_ms as i64),
            });
        let moves = self
            .head
            .performance
            .last_move
            .as_ref()
            .map_or(0, |last| last.number);
        Calendar {
            entries: entries.collect(),
            revision: moves + u32::from(is_cancelled),
            written_at_ms: self.facts.at_ms as i64,
        }
    }
}
