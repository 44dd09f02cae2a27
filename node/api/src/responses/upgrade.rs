//! How far the upgrade of a cluster has come.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Upgrade {
    /// What the cluster's logs and snapshots may hold now.
    pub log_level: u32,
    /// What they may hold once the upgrade is finished.
    pub highest_log_level: u32,
    /// Nothing is left to do.
    pub finished: bool,
    pub nodes: Vec<UpgradedNode>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UpgradedNode {
    pub node_id: u64,
    /// The highest log level that the node's version of onsale knows; absent: it does not answer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub knows_log_level: Option<u32>,
    /// What keeps the upgrade from being finished, if it is this node.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub missing: String,
}
