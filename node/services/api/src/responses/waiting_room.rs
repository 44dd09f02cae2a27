//! Responses with a waiting room's status, and the public keys that verify its admission passes.
//!
//! The API calls a waiting room a *queue*.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::requests::QueueLane;

/// An event's waiting room, as reported by its leader.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Queue {
    pub event_id: u64,
    /// gathering, awaits_beacon or open.
    pub phase: String,
    pub paused: bool,
    pub closed: bool,
    pub lobby_at: String,
    pub opens_at: String,
    /// The commitment to the seed that shuffles the lobby.
    pub commitment: String,
    pub beacon: bool,
    /// The total number of visitors who have joined.
    pub joined: u64,
    pub waiting: u64,
    /// The total number of visitors who have been admitted.
    pub released: u64,
    /// The number of admitted visitors with an unused pass.
    pub at_the_desk: u64,
    // The number of visitors who have used their pass.
    pub served: u64,
    /// The number of visitors whose pass expired unused.
    pub no_shows: u64,
    pub left: u64,
    pub removed: u64,
    /// The share of all visitors who left without buying. Absent until a visitor joins.
    pub abandonment: Option<f64>,
    /// Visitors joining per second, over the last few seconds.
    pub inflow_per_s: f64,
    pub outflow_per_s: f64,
    pub outflow_target_per_s: f64,
    /// The passes per second that the sale can serve. Absent if unknown.
    pub capacity_per_s: Option<f64>,
    /// The share of visitors who bought, among those whose pass was used or has expired.
    pub conversion: Option<f64>,
    pub free: u64,
    pub held: u64,
    pub sold: u64,
    /// Seconds until the event sells out at the current rate. Absent while nothing is selling.
    pub sell_out_in_s: Option<u64>,
    pub pass_life_s: u32,
    pub pass_tickets: u16,
    pub per_minute: Option<u32>,
    pub at_the_desk_max: Option<u32>,
    // The hold latency above which admission slows down.
    pub hold_ms: u32,
    pub lanes: Vec<QueueLaneView>,
    /// The visitors in the slow lane that a fair room adds to `lanes`. Absent if it has added none.
    #[serde(default)]
    pub slow_lane_waiting: Option<u64>,
    #[serde(default)]
    pub fair: bool,
    #[serde(default)]
    pub high_demand: bool,
    /// The organiser's message to visitors, by language.
    #[serde(default)]
    pub message: std::collections::BTreeMap<String, String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct QueueLaneView {
    #[serde(flatten)]
    pub rules: QueueLane,
    pub waiting: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PassKeyList {
    /// The keys, oldest first.
    pub keys: Vec<PassKeyView>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PassKeyView {
    pub key_id: String,
    /// An Ed25519 key, in hexadecimal.
    pub public_key: String,
    pub made_at: String,
}
