//! Feature flags and how their buyers fare.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::feature_flags::Side;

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
