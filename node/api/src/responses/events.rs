//! Events and the results of commands.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::Place;
use super::moves::Moving;
use crate::requests::Rules;

pub(super) fn is_none(count: &u32) -> bool {
    *count == 0
}

/// An event as the cluster map knows it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EventEntry {
    pub event_id: u64,
    pub name: String,
    pub venue: String,
    pub organiser: String,
    /// RFC 3339; absent when not said.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub starts_at: Option<String>,
    pub test_mode: bool,
    /// reserved (its creation is not finished: repeat it), opened or closed.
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

/// An event with what its sale says of itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EventSummary {
    #[serde(flatten)]
    pub entry: EventEntry,
    /// announced, open, paused or closed.
    pub phase: String,
    pub seats: SeatCounts,
    pub holds: u64,
    /// Cancelled ones included.
    pub orders: u64,
    pub rules: Rules,
    pub revision: u64,
    pub applied_index: u64,
    /// Hexadecimal.
    pub digest: String,
    /// Why the sale was frozen, when it is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub frozen: Option<String>,
    /// What the box office is to know.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub note: String,
    /// What best seats are close to: told when the event is created.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stage: Option<String>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SeatCounts {
    pub total: u64,
    pub free: u64,
    pub held: u64,
    pub sold: u64,
    pub blocked: u64,
}

/// A command on an event was applied.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Applied {
    pub event_id: u64,
    pub revision: u64,
    pub log_index: u64,
    /// The key it was done under: repeat it with this one.
    pub idempotency_key: String,
    /// Seats that changed their state, where that is what was asked for.
    #[serde(default, skip_serializing_if = "is_none")]
    pub seats: u32,
    /// These seats by name, the first hundred rows.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub places: Vec<Place>,
}
