//! The summary of an import, for people to read. Its lists are truncated, and come with counts.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::Serialize;

use super::stage::Stage;
use super::wheelchairs::Marked;

/// The most seats that a list names. Nobody would fix more by hand, and a badly broken file must not flood the output.
pub(super) const LISTED_MAX: usize = 1_000;
/// Further warnings are only counted.
const WARNINGS_MAX: usize = 20;

#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Report {
    pub name: String,
    pub sections: u32,
    pub rows: u32,
    /// Seats in rows.
    pub seats: u32,
    /// Places in standing areas.
    pub standing: u32,
    /// The point that the best seats are closest to.
    pub stage: Stage,
    pub categories: u32,
    /// Gaps within rows that separate neighbouring seats.
    pub aisles: u32,
    /// Rows that were reordered, because their seats were not listed in physical order.
    #[serde(rename = "rows_put_in_sequence")]
    pub reordered_rows: u32,
    pub accessible: u32,
    pub companion: u32,
    pub restricted_view: u32,
    pub blocked: u32,
    /// IDs that more than one seat has. Without `dedupe`, these fail the import instead.
    pub duplicate_ids: u32,
    pub duplicate_seats: u32,
    pub duplicates: Vec<Duplicate>,
    /// Seats whose ID differs from their `seat_guid`, because that was not unique.
    pub renamed_seats: u32,
    pub renamed: Vec<Renamed>,
    /// Problems that did not prevent the import.
    pub warnings: Vec<String>,
    pub warnings_left_out: u32,
}

#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Duplicate {
    /// `seat_guid` or `uuid`.
    pub field: &'static str,
    pub id: String,
    pub seats: u32,
    /// The JSON paths of the first two seats with this ID.
    pub places: Vec<String>,
}

impl fmt::Display for Duplicate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (field, id) = (self.field, &self.id);
        let (seats, places) = (self.seats, self.places.join(", "));
        let is_partial = seats as usize > self.places.len();
        let more = if is_partial { ", …" } else { "" };
        write!(f, "{field} {id:?} on {seats} seats ({places}{more})")
    }
}

#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Renamed {
    pub place: String,
    pub from: String,
    pub to: String,
}

/// The subject of a warning, in descending order of importance.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Topic {
    Wheelchair(String),
    SamePosition,
    Category(String),
    Shape,
    TooManyShapes,
    Colour,
    Field(String),
}

/// The warnings of an import, as one message and a count for each topic. When full, it drops the least important.
#[derive(Clone, Debug, Default)]
pub(super) struct Warnings {
    topics: BTreeMap<Topic, (String, u32)>,
    pub left_out: u32,
    /// The objects whose unknown fields mark wheelchair places.
    pub marked: BTreeSet<Marked>,
}

impl Warnings {
    pub fn drop_wheelchair_topics(&mut self) {
        self.topics.retain(|topic, _| !matches!(topic, Topic::Wheelchair(_)));
    }

    /// Counts a warning. Only the first one of each topic is formatted.
    pub fn add(&mut self, topic: Topic, warning: impl FnOnce() -> String) {
        self.topics.entry(topic).or_insert_with(|| (warning(), 0)).1 += 1;
        if self.topics.len() > WARNINGS_MAX
            && let Some((_, (_, count))) = self.topics.pop_last()
        {
            self.left_out += count;
        }
    }

    pub fn messages(&self) -> Vec<String> {
        let lines = self.topics.values().map(|(first, count)| match count {
            1 => first.clone(),
            _ => format!("{first} ({count} times in the plan)"),
        });
        lines.collect()
    }
}
