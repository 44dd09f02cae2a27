//! Zones, and how far the standbys have come.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A zone without which some groups have no majority.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FatalZone {
    pub site: String,
    pub zone: String,
    pub groups: Vec<u32>,
}

/// The copies that the nodes of a site have.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Standby {
    /// Empty where the cluster has no standbys.
    pub site: String,
    pub nodes: Vec<u64>,
    /// The nodes among them that did not answer.
    pub silent_nodes: Vec<u64>,
    pub groups: Vec<StandbyGroup>,
    /// The groups of which no node has a copy.
    pub missing_groups: Vec<u32>,
    /// A forced takeover loses nothing that was sold before this moment, except in `endangered_events`. 1970 where that is
    /// not known.
    pub complete_until: String,
    /// Events that the map lists and no group is known to have with all orders from before that moment. Absent while a
    /// copy is still applying its log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub endangered_events: Option<Vec<String>>,
    /// Whether a forced takeover has begun and must be repeated.
    pub unfinished: bool,
}

/// The most advanced copy of a group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StandbyGroup {
    pub group_id: u32,
    pub node_id: u64,
    /// The index of its last entry.
    pub last_log: u64,
    /// It has all that was committed before this moment; absent: it was never known to have caught up.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub complete_until: Option<String>,
    /// Seconds from then to now.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub age_s: Option<u64>,
}

/// What a takeover has done.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TakenOver {
    /// The copies from which the groups go on; absent unless this call has taken them by force.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub forced_from: Option<Standby>,
    /// Events that their group has and the map had lost. They are listed again, under a name made of their id.
    pub relisted_events: Vec<String>,
    /// Events that the map lists and no group has.
    pub lost_events: Vec<String>,
}
