//! Responses that list feature flags and their request counts. The API calls a flag a *release*.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::feature_flags::CohortCounts;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ReleaseList {
    /// The node that responded.
    pub node_id: u64,
    pub releases: Vec<ReleaseView>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ReleaseView {
    pub name: String,
    /// `on`, `off` or `returned` (rolled back).
    pub state: String,
    /// The percentage of buyers. After a rollback, the percentage before it.
    pub percent: f64,
    pub value: u32,
    /// The channels that the flag applies to. Empty means all.
    pub channels: Vec<u32>,
    pub event_ids: Vec<u64>,
    pub tolerance: u32,
    /// Why the flag was rolled back.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub returned: Option<String>,
    /// Requests from buyers with the feature, in the last window that this node evaluated.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub on: Option<CohortCounts>,
    /// Requests from the other buyers.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub off: Option<CohortCounts>,
}
