//! Pages of orders and holds.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::seats::Place;

/// An order, as this node's index has it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OrderRow {
    pub order_id: String,
    pub event_id: u64,
    pub hold_id: String,
    pub partner_id: u32,
    pub channel: u16,
    pub buyer: String,
    /// The same key as text, where the partner chose one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub buyer_key: Option<String>,
    /// paid or cancelled.
    pub state: String,
    pub seats: u32,
    pub placed_at: String,
    /// Which seats; told of one order, not in lists.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub places: Vec<Place>,
}

/// A hold, as this node's index has it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HoldRow {
    pub hold_id: String,
    pub event_id: u64,
    pub partner_id: u32,
    pub channel: u16,
    pub buyer: String,
    /// The same key as text, where the partner chose one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub buyer_key: Option<String>,
    /// held, released, expired or confirmed.
    pub state: String,
    pub seats: u32,
    pub placed_at: String,
    pub deadline: String,
    /// Which seats; told of one hold, not in lists, and not once it has ended unpaid.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub places: Vec<Place>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OrderPage {
    pub orders: Vec<OrderRow>,
    /// Give it back as `page` for more; absent on the last page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_page: Option<String>,
    /// Events whose orders may be missing, because the node's index is behind (in a rush: at least 1); absent when
    /// there are none.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub events_missing: usize,
    /// Events whose orders are missing, because they have no replica on the node that was asked;
    /// absent when there are none.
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
