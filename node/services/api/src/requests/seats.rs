//! Requests that list seats to block or unblock, and notes for staff.

use onsale_core::ids::SeatRef;
use onsale_proto::channel::v1::SeatMap;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::require_text;
use crate::problem::{Problem, Reason, invalid};
use crate::sets::set_of;

pub const SEATS_MAX: usize = 1_000_000;
/// The number of seats that fit in one command record. A longer list is sent as a separate document.
pub const RECORD_SEATS_MAX: usize = 10_000;

/// The maximum number of names in one request. Each needs a search of the whole seating plan.
const NAMES_MAX: usize = 1_000;

/// A purpose's length is stored in one byte.
const PURPOSE_BYTES_MAX: usize = 255;
/// About a page of text, which fits in one command record.
const NOTE_BYTES_MAX: usize = 8_000;

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SeatList {
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub seats: Vec<Span>,
    /// Additional seats by name, such as `Stalls/A/5-8`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub names: Vec<String>,
    /// The reason for blocking. To unblock all seats with this reason, send it instead of `seats`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub purpose: Option<String>,
}

/// One seat, or `count` consecutive seats starting with it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Span {
    pub section: u16,
    pub seat: u32,
    #[serde(default = "one")]
    pub count: u32,
}

fn one() -> u32 {
    1
}

impl SeatList {
    pub fn purpose(&self) -> Result<Option<String>, Problem> {
        if let Some(purpose) = &self.purpose {
            require_text("purpose", purpose)?;
            if purpose.len() > PURPOSE_BYTES_MAX {
                return invalid(onsale_units::message!("input.bytes", PURPOSE_BYTES_MAX).prefixed("purpose"));
            }
        }
        Ok(self.purpose.clone())
    }

    pub fn is_empty(&self) -> bool {
        self.seats.is_empty() && self.names.is_empty()
    }

    /// Runs the checks that do not need the event's seating plan.
    pub fn check(&self) -> Result<(), Problem> {
        let count: u64 = self.seats.iter().map(|span| u64::from(span.count)).sum();
        if count == 0 && self.names.is_empty() {
            return invalid("seats: must list at least one seat");
        }
        if count > SEATS_MAX as u64 {
            let detail = "a request can list at most 1,000,000 seats: send several requests";
            return Err(Problem::new(Reason::TooLarge, detail).with("asked", count).with("max", SEATS_MAX));
        }
        if self.names.len() > NAMES_MAX {
            let detail = "names: a request can have at most 1,000 names: name whole rows, or send several requests";
            return Err(Problem::new(Reason::TooLarge, detail).with("max", NAMES_MAX));
        }
        match self.seats.iter().find(|span| span.end().is_none()) {
            Some(span) => invalid(format!("seats: no section has a seat {}", span.seat)),
            None => Ok(()),
        }
    }

    /// Resolves the names against the seat map, and returns every seat in the list.
    pub fn into_domain(mut self, map: &SeatMap) -> Result<Vec<SeatRef>, Problem> {
        // Consecutive seat numbers need not be adjacent. `resolve` returns one adjacent run; these are the other seats.
        let mut non_adjacent = std::collections::BTreeSet::new();
        let mut ranges = Vec::new();
        for name in &self.names {
            let parts = onsale_plan::names::resolve_parts(map, name);
            ranges.extend(parts.map_err(|error| Problem::bad_request(format!("names: {error}")))?);
        }
        for range in ranges {
            self.seats.push(Span { section: range.section, seat: range.first, count: range.count });
            let (section, more) = (range.section, onsale_plan::names::rest_of_range(map, range));
            non_adjacent.extend(more.into_iter().map(|seat| SeatRef { section, seat }));
        }
        self.check()?;
        let mut seats = Vec::new();
        for span in &self.seats {
            let (section, end) = (span.section, span.end().unwrap_or(span.seat));
            seats.extend((span.seat..end).map(|seat| SeatRef { section, seat }));
        }
        // In a row with odd numbers on one side and even ones on the other, the request may already list the rest.
        for seat in &seats {
            non_adjacent.remove(seat);
        }
        seats.extend(non_adjacent);
        // A named row or range may span retired seats.
        if !self.names.is_empty() {
            let retired = set_of(onsale_plan::revision::retired(map));
            seats.retain(|seat| !retired.contains(seat));
        }
        Ok(seats)
    }
}

impl Span {
    /// Reads `2:15` or `2:15-18`.
    pub fn read(text: &str) -> Result<Span, String> {
        let parse = || {
            let (section, seats) = text.split_once(':')?;
            let (first, last) = seats.split_once('-').unwrap_or((seats, seats));
            let (first, last) = (first.parse::<u32>().ok()?, last.parse::<u32>().ok()?);
            Some(Span {
                section: section.parse().ok()?,
                seat: first,
                count: last.checked_sub(first)?.saturating_add(1),
            })
        };
        parse().ok_or_else(|| format!("{text:?} is not SECTION/ROW/SEAT, SECTION:SEAT or SECTION:FIRST-LAST"))
    }

    fn end(&self) -> Option<u32> {
        self.seat.checked_add(self.count)
    }
}

/// A note for staff, about an event or a refund.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Note {
    /// An empty string removes the note.
    pub note: String,
}

impl Note {
    pub fn into_text(self) -> Result<String, Problem> {
        let is_control = |letter: char| onsale_units::text::is_forbidden(letter) && letter != '\n';
        if self.note.len() > NOTE_BYTES_MAX {
            return invalid(onsale_units::message!("input.bytes", NOTE_BYTES_MAX).prefixed("note"));
        }
        if self.note.chars().any(is_control) {
            return invalid("note: must not contain control characters other than line breaks");
        }
        Ok(self.note)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn too_many_names_are_refused_before_lookup() {
        let list = |count| SeatList { names: vec!["Stalls/A".into(); count], ..SeatList::default() };
        assert!(list(NAMES_MAX).check().is_ok());
        let error = list(NAMES_MAX + 1).check().expect_err("too many");
        assert_eq!(error.reason, "TOO_LARGE");
    }
}
