//! Reports: tables that are worked out from a sale's orders, and their forms as JSON, CSV, NDJSON and XLSX. All forms are
//! written from the same rows, so a screen and its export cannot differ. `serve::admin` reads the sales.

pub mod export;
mod facts;
pub mod lists;
pub mod needle;
mod table;
pub mod tallies;
mod xlsx;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use self::facts::{EventFacts, OrderFacts, section_counts};
pub use self::table::{About, Cell, Column, Kind, Row, Table, Totals};

/// The reports about one event.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Report {
    /// Orders, tickets and money over time.
    Sales,
    Channels,
    Sections,
    /// By category, ticket type and price.
    Prices,
    /// The share sold by weeks before the event, beside earlier events.
    Pace,
    /// From joining the waiting room to passing a gate.
    Funnel,
    /// How fast each row sold.
    Heat,
    Refunds,
    Settlement,
    /// Passages by quarter of an hour and gate.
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
