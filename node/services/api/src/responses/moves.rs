//! Responses about moving an event from one Raft group to another.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The result of moving an event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "EventMoved")]
pub struct Moved {
    pub event_id: u64,
    /// Equal to `to_group` if the event was there already.
    pub from_group: u32,
    pub to_group: u32,
    /// How long the sale was paused. Absent if nothing moved, or until the new group reports it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pause_ms: Option<u64>,
    pub copied_bytes: u64,
    /// The number of bytes copied during the pause.
    pub paused_bytes: u64,
}

/// A move that is in progress or is still being cleaned up.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "EventMoving")]
pub struct Moving {
    pub from_group: u32,
    pub to_group: u32,
    /// copying, committed or undone.
    pub stage: String,
}
