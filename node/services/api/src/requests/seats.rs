//! Seats as bodies list them, and how many one call may name.

use domain::ids::SeatRef;
use proto::channel::v1::SeatMap;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::text;
use crate::problem::{Problem, Reason};

/// Seats one block or unblock may name.
pub const SEATS_MAX: usize = 1_000_000;
/// Seats that fit one command record; more of them travel as a document.
pub const RECORD_SEATS_MAX: usize = 10_000;

/// Names one call may give: each is looked for in the whole plan.
const NAMES_MAX: usize = 1_000;

/// Bytes of a purpose: as many as its length can say.
const PURPOSE_BYTES_MAX: usize = 255;
/// Bytes of a note: a page, and it fits one command record.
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
            text("purpose", purpose, true)?;
            if purpose.len() > PURPOSE_BYTES_MAX {
                let why = format!(
                    "purpose: {}",
                    units::message!("input.bytes", PURPOSE_BYTES_MAX)
                );
                return Err(Problem::bad_request(why));
            }
        }
        Ok(self.purpose.clone())
    }

    pub fn is_empty(&self) -> bool {
        self.seats.is_empty() && self.names.is_empty()
    }

    /// Checks what can be said without the event's plan.
    pub fn check(&self) -> Result<(), Problem> {
        let asked: u64 = self.seats.iter().map(|span| u64::from(span.count)).sum();
        if asked == 0 && self.names.is_empty() {
            return Err(Problem::bad_request("seats: must list at least one seat"));
        }
        if asked > SEATS_MAX as u64 {
            return Err(Problem::new(
                Reason::TooLarge,
                "a request can list at most 1,000,000 seats: send several requests",
            )
            .with("asked", asked)
            .with("max", SEATS_MAX));
        }
        if self.names.len() > NAMES_MAX {
            let why = "names: a request can have at most 1,000 names: name whole rows, or send \
                 several requests";
            let problem = Problem::new(Reason::TooLarge, why);
            return Err(problem.with("max", NAMES_MAX));
        }
        match self.seats.iter().find(|span| span.end().is_none()) {
            Some(span) => {
                let why = format!("seats: no section has a seat {}", span.seat);
                Err(Problem::bad_request(why))
            }
            None => Ok(()),
        }
    }

    /// Finds what is given by name in the event's plan.
    pub fn into_domain(mut self, map: &SeatMap) -> Result<Vec<SeatRef>, Problem> {
        let mut rest = std::collections::BTreeSet::new();
        for name in &self.names {
            let named = plan::names::numbered(map, name);
            let named = named.map_err(|fault| Problem::bad_request(format!("names: {fault}")))?;
            self.seats.push(Span {
                section: named.section,
                seat: named.first,
                count: named.count,
            });
            let (section, more) = (named.section, plan::names::rest_of_range(map, named));
            rest.extend(more.into_iter().map(|seat| SeatRef { section, seat }));
        }
        self.check()?;
        let mut seats = Vec::new();
        for span in &self.seats {
            let (section, end) = (span.section, span.end().unwrap_or(span.seat));
            seats.extend((span.seat..end).map(|seat| SeatRef { section, seat }));
        }
        // The request may also list the other side of an odd and even row.
        for seat in &seats {
            rest.remove(seat);
        }
        seats.extend(rest);
        Ok(seats)
    }
}

impl Span {
    /// Reads `2:15` or `2:15-18`.
    pub fn read(text: &str) -> Result<Span, String> {
        let wrong =
            || format!("{text:?} is not SECTION/ROW/SEAT, SECTION:SEAT or SECTION:FIRST-LAST");
        let (section, seats) = text.split_once(':').ok_or_else(wrong)?;
        let (first, last) = seats.split_once('-').unwrap_or((seats, seats));
        let section = section.parse().map_err(|_| wrong())?;
        let first: u32 = first.parse().map_err(|_| wrong())?;
        let last: u32 = last.parse().map_err(|_| wrong())?;
        let count = last.checked_sub(first).ok_or_else(wrong)?;
        Ok(Span {
            section,
            seat: first,
            count: count.saturating_add(1),
        })
    }

    /// The number behind its last.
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
        let is_control = |letter: char| units::text::is_forbidden(letter) && letter != '\n';
        if self.note.len() > NOTE_BYTES_MAX {
            let why = format!("note: {}", units::message!("input.bytes", NOTE_BYTES_MAX));
            return Err(Problem::bad_request(why));
        }
        if self.note.chars().any(is_control) {
            let why = "note: must not contain control characters other than line breaks";
            return Err(Problem::bad_request(why));
        }
        Ok(self.note)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_beyond_a_thousand_are_refused_before_any_is_looked_for() {
        let list = |count| SeatList {
            names: vec!["Stalls/A".into(); count],
            ..SeatList::default()
        };
        assert!(list(NAMES_MAX).check().is_ok());
        let refused = list(NAMES_MAX + 1).check().expect_err("too many");
        assert_eq!(refused.reason, "TOO_LARGE");
    }
}
