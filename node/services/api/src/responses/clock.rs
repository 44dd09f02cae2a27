//! A node's clock.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// How far a node trusts its system clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum ClockState {
    /// The node has not compared its clock with its log or its peers yet.
    Starting,
    /// The node uses its system clock.
    Confirmed,
    /// The clock has jumped. Deadlines and schedules ignore the gap until it is confirmed.
    Provisional,
    /// The system clock differs from those of the other nodes, so the node uses their time.
    Disagrees,
}

/// A node's clock. Times are in RFC 3339 format.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ClockStatus {
    pub node_id: u64,
    pub state: ClockState,
    /// The time of the node's operating system.
    pub system_time: String,
    /// The time that a confirmation would set.
    pub proposed_time: String,
    /// The time by which sales open and close, holds expire, and data is erased.
    pub confirmed_time: String,
    /// The system time minus the confirmed time.
    pub offset_ms: i64,
}
