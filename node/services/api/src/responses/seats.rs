//! Responses with seating plans, seat availability and the feed of seat changes.
//!
//! *House seats* are blocked seats that the box office may still sell. A *purpose* is the reason for blocking.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::requests::Span;

/// The blocked seats of an event.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Blocked {
    pub event_id: u64,
    /// The total number of blocked seats.
    pub seats: u64,
    /// The number of seats blocked without a reason.
    pub without_purpose: u64,
    /// The blocked seats for each reason, sorted by reason.
    pub purposes: Vec<Kept>,
    /// Like `purposes`, with the house seats that are held or sold. Omitted if none is.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub including_sold: Vec<Kept>,
}

/// Seats that are blocked for one reason.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Kept {
    pub purpose: String,
    /// Whether the box office can sell them. It cannot if they are kept for a buyer.
    #[serde(default)]
    pub house_seats: bool,
    pub seats: u64,
    pub spans: Vec<Span>,
    /// The same seats by name.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub places: Vec<Place>,
}

/// Adjacent seats, with their names from the plan. Standing tickets have only a section and a count.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Place {
    pub section: String,
    pub row: String,
    /// The number of the first seat.
    pub first: String,
    pub last: String,
    pub count: u32,
    /// The name in the form that `block` and `unblock` accept.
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
    /// The stage, pitch or screen, if the plan has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stage: Option<PlanShape>,
    /// Everything else that the plan draws, such as walls, bars and labels.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub shapes: Vec<PlanShape>,
}

/// A part of the seating plan that is not for sale.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct PlanShape {
    /// Alternating x and y coordinates. Empty for a label alone.
    pub outline: Vec<f32>,
    /// The text that is centred on `x` and `y`.
    pub label: String,
    pub x: f32,
    pub y: f32,
    /// The fill colour in the form `#rrggbb`, or empty.
    pub color: String,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Category {
    pub name: String,
    pub color: String,
}

/// A section. Other requests identify it by its index in the layout.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Section {
    pub name: String,
    /// The capacity of a general admission section. Otherwise 0.
    pub capacity: u32,
    pub category: u32,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub outline: Vec<f64>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rows: Vec<Row>,
    /// Replaces the rows when `form=positions`. Lists x, y and category for each seat, with x and y in tenths of the
    /// plan's unit.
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

/// Bitmaps in base64: seat n is bit n % 8 (least significant first) of byte n / 8. A seat in no bitmap is available.
/// General admission has only counts.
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

/// One message of the change feed: the changes in order, and the resulting revision.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Changes {
    pub revision: u64,
    pub changes: Vec<SeatsChange>,
}

/// A state change of seats `first` to `first + count - 1`. For general admission, only the count is meaningful. The
/// states are `free`, `held`, `sold` and `blocked`.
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
