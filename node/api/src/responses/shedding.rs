//! Shedding, breakers and releases as operators see them.

use onsale_auth::breaker::Standing;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::shedding::Class;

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
