//! Shedding, breakers and releases as operators see them.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::breaker::Standing;
use crate::release::Side;
use crate::shed::Class;

/// The last class of calls that is shed; absent: none is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Shedding {
    /// On all nodes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub by_hand: Option<Class>,
    /// The end of that, RFC 3339.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub until: Option<String>,
    /// The node that answers.
    pub node_id: u64,
    /// On that node.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub by_pressure: Option<Class>,
}

/// The breakers of the node that answers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BreakerList {
    pub node_id: u64,
    pub breakers: Vec<BreakerView>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BreakerView {
    pub name: String,
    pub state: Standing,
    /// The time until which it is held open, RFC 3339.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub until: Option<String>,
    /// Failures in a row.
    pub failures: u32,
    /// Calls that were put off since the node started.
    pub deferred: u64,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ReleaseList {
    /// The node that answers.
    pub node_id: u64,
    pub releases: Vec<ReleaseView>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ReleaseView {
    pub name: String,
    /// `on`, `off` or `returned`.
    pub state: String,
    /// Of a release that was returned: the share that it had.
    pub percent: f64,
    pub value: u32,
    /// Empty: all.
    pub channels: Vec<u32>,
    pub event_ids: Vec<u64>,
    pub tolerance: u32,
    /// The finding for which it was returned.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub returned: Option<String>,
    /// The calls of buyers with the behaviour, in the last window that this node has judged.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub on: Option<Side>,
    /// Those of the other buyers.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub off: Option<Side>,
}
