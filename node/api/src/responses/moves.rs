//! Moves of events between groups.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// An event is in the group that was asked for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "EventMoved")]
pub struct Moved {
    pub event_id: u64,
    /// Equal to `to_group` if the event was there already.
    pub from_group: u32,
    pub to_group: u32,
    /// The time in which neither group decided. Absent without a move, and while the new group has not reported.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pause_ms: Option<u64>,
    pub copied_bytes: u64,
    /// Those of the copied bytes that were sent in the pause.
    pub paused_bytes: u64,
}

/// A move after which its two groups have not tidied up yet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "EventMoving")]
pub struct Moving {
    pub from_group: u32,
    pub to_group: u32,
    /// copying, committed or undone.
    pub stage: String,
}
