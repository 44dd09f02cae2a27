//! Nodes and Raft groups.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::standby::FatalZone;

/// What a node logs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LogFilter {
    /// Level, then target=level, as in tracing's EnvFilter.
    pub filter: String,
}

/// Which share of calls a node traces beside those whose caller asks.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Sampling {
    /// From 0 to 1.
    pub ratio: f64,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NodeView {
    pub node_id: u64,
    pub peer_address: String,
    pub partner_address: String,
    pub http_address: String,
    /// learner, active, draining or standby.
    pub state: String,
    /// Where it stands, if it has named that.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub site: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub zone: String,
    /// Whether it was silent for so long that the cluster does without it.
    #[serde(default)]
    pub absent: bool,
    /// Whether it did not answer the last request of the answering node.
    #[serde(default)]
    pub silent: bool,
    /// Sale groups it carries a replica of.
    pub groups: u32,
    /// Groups it leads, as far as the answering node knows.
    pub leads: u32,
    /// Whether it answered this request.
    pub answering: bool,
    /// Whether it runs on another folder than the cluster counts on: lost, or not mounted.
    #[serde(default)]
    pub lost_folder: bool,
    /// The highest log level that its version of onsale knows; absent: it has not said so lately.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub knows_log_level: Option<u32>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NodeList {
    /// The groups on the answering node that tolerate fewer failures than `cluster.replicas` promises.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub underreplicated_groups: Vec<u32>,
    pub nodes: Vec<NodeView>,
    /// The zones whose loss would stop groups.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub fatal_zones: Vec<FatalZone>,
    /// That of the cluster: see `/v1/upgrade`.
    #[serde(default)]
    pub log_level: u32,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct GroupView {
    pub group_id: u32,
    /// Where the map wants replicas.
    pub replicas: Vec<u64>,
    pub epoch: u64,
    pub leader: Option<u64>,
    pub term: u64,
    pub voters: Vec<u64>,
    pub learners: Vec<u64>,
    /// Whether a change of members is under way. `voters` then lists the old and the new, and may need both majorities.
    #[serde(default)]
    pub members_changing: bool,
    pub sales: u64,
    /// One per replica that answered.
    pub members: Vec<MemberView>,
}

/// One replica of a group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct MemberView {
    pub node_id: u64,
    /// leader, follower, learner, candidate or stopped.
    pub state: String,
    /// How its digest compares: agrees, disputed (nobody knows who is right), differs (stopped
    /// until it is rebuilt) or rebuilding; empty before it was compared.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub digest: String,
    /// The log index at which it agreed or was disputed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub digest_index: Option<u64>,
    pub last_log: u64,
    pub committed: u64,
    pub applied: u64,
    pub snapshot: u64,
    /// Entries behind the leader's log, as the leader sees it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lag: Option<u64>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct GroupList {
    pub groups: Vec<GroupView>,
    /// Nodes that did not answer in time: their replicas are missing above.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub silent_nodes: Vec<u64>,
}
