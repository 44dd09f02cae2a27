//! The kinds of report, the filter for orders, and the export formats.

use std::ops::Range;

use onsale_core::order::OrderState;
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
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Format {
    Xlsx,
    Csv,
    Ndjson,
}

impl Format {
    /// Returns the content type and the file extension.
    pub fn names(self) -> (&'static str, &'static str) {
        match self {
            Format::Xlsx => (XLSX, "xlsx"),
            Format::Csv => ("text/csv; charset=utf-8", "csv"),
            Format::Ndjson => (NDJSON, "ndjson"),
        }
    }
}

/// A filter for orders. An order must match every field that is set.
#[derive(Clone, Debug)]
pub struct Filter {
    pub words: String,
    pub state: Option<OrderState>,
    pub partner: Option<u32>,
    pub placed_ms: Range<u64>,
}

impl Filter {
    /// Returns whether the search text may be a seat name, which can only be resolved with the event's seating plan.
    pub fn may_name_seats(&self) -> bool {
        self.words.contains('/')
    }
}
