//! Which report a request asks for, with which filter and in which format.

use std::ops::Range;

use domain::order::OrderState;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The reports about one event.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Report {
    /// Orders, tickets and revenue over time.
    Sales,
    Channels,
    Sections,
    /// Sales by category, ticket type and price.
    Prices,
    /// The share sold in each week before the event, compared with earlier events.
    Pace,
    /// Conversion from joining the waiting room to check-in.
    Funnel,
    /// Sell-through by row.
    Heat,
    Refunds,
    Settlement,
    /// Scans by 15-minute interval and gate.
    Entries,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Step {
    Minute,
    Hour,
    Day,
    Week,
}

pub const XLSX: &str = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet";

pub const CSV: &str = "text/csv";

pub const NDJSON: &str = "application/x-ndjson";

/// The export format: xlsx for spreadsheets, or csv or ndjson for programs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Format {
    Xlsx,
    Csv,
    Ndjson,
}

impl Format {
    /// Returns the content type, and the end of a file's name.
    pub fn names(self) -> (&'static str, &'static str) {
        match self {
            Format::Xlsx => (XLSX, "xlsx"),
            Format::Csv => ("text/csv; charset=utf-8", "csv"),
            Format::Ndjson => (NDJSON, "ndjson"),
        }
    }
}

/// Everything that is given must match.
#[derive(Clone, Debug)]
pub struct Filter {
    pub words: String,
    pub state: Option<OrderState>,
    pub partner: Option<u32>,
    pub placed_ms: Range<u64>,
}

impl Filter {
    /// Returns whether the words may be a seat's name, which takes the event's plan to find.
    pub fn may_name_seats(&self) -> bool {
        self.words.contains('/')
    }
}
