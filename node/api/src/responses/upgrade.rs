//! How far the upgrade of a cluster has come.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Upgrade {
    /// The current format level of the cluster's logs and snapshots.
    pub log_level: u32,
    /// The level after the upgrade is finished.
    pub highest_log_level: u32,
    /// Whether the upgrade is complete.
    pub finished: bool,
    pub nodes: Vec<UpgradedNode>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UpgradedNode {
    pub node_id: u64,
    /// The highest log level that the node's version supports. Absent if the node does not respond.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub knows_log_level: Option<u32>,
    /// Why this node prevents the upgrade from finishing, if it does.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub missing: String,
}
