//! Seating plans, the state of seats, and its changes.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::requests::Span;

/// The blocked seats of an event.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Blocked {
    pub event_id: u64,
    /// In all.
    pub seats: u64,
    /// Of these, those that are kept for nothing that was said.
    pub without_purpose: u64,
    /// By name.
    pub purposes: Vec<Kept>,
}

/// Seats that are kept for one purpose.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Kept {
    pub purpose: String,
    pub seats: u64,
    pub spans: Vec<Span>,
    /// The same seats by name.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub places: Vec<Place>,
}

/// Seats side by side as the plan names them; standing places have a section and a count.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Place {
    pub section: String,
    pub row: String,
    /// The number of the first, and of the last.
    pub first: String,
    pub last: String,
    pub count: u32,
    /// The name as `block` and `unblock` take it.
    pub name: String,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Layout {
    pub event_id: u64,
    pub name: String,
    pub width: f64,
    pub height: f64,
    pub categories: Vec<Category>,
    pub sections: Vec<Section>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Category {
    pub name: String,
    pub color: String,
}

/// A section's number everywhere else is its index in the layout.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Section {
    pub name: String,
    /// Of general admission, else 0.
    pub capacity: u32,
    pub category: u32,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub outline: Vec<f64>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rows: Vec<Row>,
    /// Instead of rows when `form=positions`: x, y and category of each seat in turn, x and y in
    /// tenths of the plan's unit. For drawing.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub positions: Vec<i64>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Row {
    pub label: String,
    pub seats: Vec<Seat>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Seat {
    pub guid: String,
    pub number: String,
    pub x: f64,
    pub y: f64,
    pub category: u32,
    #[serde(default, skip_serializing_if = "is_false")]
    pub accessible: bool,
    #[serde(default, skip_serializing_if = "is_false")]
    pub companion: bool,
    #[serde(default, skip_serializing_if = "is_false")]
    pub restricted_view: bool,
    #[serde(default, skip_serializing_if = "is_false")]
    pub aisle_after: bool,
}

fn is_false(value: &bool) -> bool {
    !value
}

/// The state of every seat at one revision.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Seats {
    pub event_id: u64,
    pub revision: u64,
    pub applied_index: u64,
    pub sections: Vec<SectionSeats>,
}

/// Bit planes in base64: seat n is bit n % 8 (least significant first) of byte n / 8. A seat in no
/// plane is free. General admission has counts alone.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SectionSeats {
    pub section: u32,
    pub seat_count: u32,
    pub held: String,
    pub sold: String,
    pub blocked: String,
    pub capacity: u32,
    pub held_count: u32,
    pub sold_count: u32,
    pub blocked_count: u32,
}

/// One message of the change feed: the revision after it, and the changes in sequence.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Changes {
    pub revision: u64,
    pub changes: Vec<SeatsChange>,
}

/// Seats `first` to `first + count - 1` went from one state to another; in general admission only
/// the count means something. States: free, held, sold, blocked.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SeatsChange {
    pub revision: u64,
    pub at_ms: u64,
    pub section: u16,
    pub first: u32,
    pub count: u16,
    pub from: String,
    pub to: String,
}
