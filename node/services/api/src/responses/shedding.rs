//! Responses with the status of load shedding and circuit breakers.

use onsale_auth::breaker::BreakerState;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::shedding::Class;

/// The load shedding status. Each class is the last one being shed, and is absent if none is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Shedding {
    /// Manual shedding, on all nodes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub by_hand: Option<Class>,
    /// When manual shedding ends (RFC 3339).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub until: Option<String>,
    /// The node that responded.
    pub node_id: u64,
    /// Automatic shedding, on the node that responded.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub by_pressure: Option<Class>,
}

/// The circuit breakers of the node that responded.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BreakerList {
    pub node_id: u64,
    pub breakers: Vec<BreakerView>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BreakerView {
    pub name: String,
    pub state: BreakerState,
    /// The time until which it is held open, RFC 3339.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub until: Option<String>,
    /// The number of consecutive failures.
    pub failures: u32,
    /// The number of calls deferred since the node started.
    pub deferred: u64,
}
