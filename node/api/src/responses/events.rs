//! Events and the results of commands.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::Place;
use super::moves::Moving;
use crate::requests::Rules;

pub(super) fn is_none(count: &u32) -> bool {
    *count == 0
}

/// An event's entry in the cluster map.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EventEntry {
    pub event_id: u64,
    pub name: String,
    pub venue: String,
    pub organiser: String,
    /// The start time (RFC 3339), if set.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub starts_at: Option<String>,
    pub test_mode: bool,
    /// reserved, opened or closed. If it is reserved, creation did not finish: repeat the request.
    pub state: String,
    pub group: u32,
    /// The node that leads the event's group, as far as this node knows.
    pub leader: Option<u64>,
    /// Absent unless the event is being moved to another group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub moving: Option<Moving>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EventList {
    pub events: Vec<EventEntry>,
}

/// An event with the current state of its sale.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EventSummary {
    #[serde(flatten)]
    pub entry: EventEntry,
    /// announced, open, paused or closed.
    pub phase: String,
    pub seats: SeatCounts,
    pub holds: u64,
    /// The number of orders, including cancelled ones.
    pub orders: u64,
    pub rules: Rules,
    pub revision: u64,
    pub applied_index: u64,
    /// The digest of the sale, in hexadecimal.
    pub digest: String,
    /// Why the sale is frozen. Absent if it is not.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub frozen: Option<String>,
    /// The note for the box office.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub note: String,
    /// The focal point for best available seats. Returned only when the event is created.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stage: Option<String>,
    /// What the import of the seating plan ignored or assumed. Returned only when the event is created.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub plan_warnings: Vec<String>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SeatCounts {
    pub total: u64,
    pub free: u64,
    pub held: u64,
    pub sold: u64,
    pub blocked: u64,
}

/// The result of a successful command on an event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Applied {
    pub event_id: u64,
    pub revision: u64,
    pub log_index: u64,
    /// The idempotency key of the command. Use it for retries.
    pub idempotency_key: String,
    /// The number of seats that changed state, for commands that act on seats.
    #[serde(default, skip_serializing_if = "is_none")]
    pub seats: u32,
    /// The names of those seats, limited to the first 100 rows.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub places: Vec<Place>,
    /// Likely mistakes in the event's price list and policy, after either was set.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}
