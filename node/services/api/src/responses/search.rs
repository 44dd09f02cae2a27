//! The paged results of searches for orders and holds.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::seats::Place;

/// An order from the search index.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OrderRow {
    pub order_id: String,
    pub event_id: u64,
    pub hold_id: String,
    pub partner_id: u32,
    pub channel: u16,
    pub buyer: String,
    /// The buyer key as text, if the partner chose one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub buyer_key: Option<String>,
    /// paid or cancelled.
    pub state: String,
    pub seats: u32,
    pub placed_at: String,
    /// The order's seats. Omitted in lists.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub places: Vec<Place>,
}

/// A hold from the search index.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HoldRow {
    pub hold_id: String,
    pub event_id: u64,
    pub partner_id: u32,
    pub channel: u16,
    pub buyer: String,
    /// The buyer key as text, if the partner chose one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub buyer_key: Option<String>,
    /// held, released, expired or confirmed.
    pub state: String,
    pub seats: u32,
    pub placed_at: String,
    pub deadline: String,
    /// The hold's seats. Omitted in lists, and after the hold has ended unpaid.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub places: Vec<Place>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OrderPage {
    pub orders: Vec<OrderRow>,
    /// Pass this as `page` to get the next page. Absent on the last page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_page: Option<String>,
    /// The number of events whose orders may be missing because the index is behind (at least 1 under heavy load).
    /// Absent if 0.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub events_missing: usize,
    /// The number of events whose orders are missing because no node could read them just now. Absent if 0.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub events_elsewhere: usize,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HoldPage {
    pub holds: Vec<HoldRow>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_page: Option<String>,
    #[serde(default, skip_serializing_if = "is_zero")]
    pub events_missing: usize,
    #[serde(default, skip_serializing_if = "is_zero")]
    pub events_elsewhere: usize,
}

fn is_zero(number: &usize) -> bool {
    *number == 0
}
