//! Responses about availability zones, the replication progress of a standby site, and takeovers.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A zone without which some groups have no majority.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FatalZone {
    pub site: String,
    pub zone: String,
    pub groups: Vec<u32>,
}

/// The replication status of a site.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Standby {
    /// Empty if the cluster has no standby nodes.
    pub site: String,
    pub nodes: Vec<u64>,
    /// The site's nodes that did not respond.
    pub silent_nodes: Vec<u64>,
    pub groups: Vec<StandbyGroup>,
    /// The groups that have no replica at the site.
    pub missing_groups: Vec<u32>,
    /// A forced takeover keeps all sales made before this time, except in `endangered_events`. A date in 1970 means
    /// unknown.
    pub complete_until: String,
    /// Events in the cluster map for which no group is known to have all orders from before `complete_until`. Absent
    /// while a replica is still applying its log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub endangered_events: Option<Vec<String>>,
    /// Whether a forced takeover has begun and must be repeated.
    pub unfinished: bool,
}

/// The most up-to-date replica of a group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StandbyGroup {
    pub group_id: u32,
    pub node_id: u64,
    /// The index of its last entry.
    pub last_log: u64,
    /// The replica has everything committed before this time. Absent if it is not known to have ever caught up.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub complete_until: Option<String>,
    /// Seconds since `complete_until`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub age_s: Option<u64>,
}

/// The result of a takeover.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TakenOver {
    /// The replicas that the groups resumed from. Present only if this request forced the takeover.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub forced_from: Option<Standby>,
    /// Events that were found in a group but missing from the cluster map. They are listed again, with a name based on
    /// their ID.
    pub relisted_events: Vec<String>,
    /// Events that are in the cluster map but not in any group.
    pub lost_events: Vec<String>,
}
