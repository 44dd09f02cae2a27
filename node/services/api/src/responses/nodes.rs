//! Responses that describe the cluster's nodes and Raft groups.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::standby::FatalZone;

/// A node's log filter.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LogFilter {
    /// A default level followed by target=level pairs, in the syntax of tracing's EnvFilter.
    pub filter: String,
}

/// The share of requests that a node traces, in addition to those whose callers request tracing.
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
    /// The node's site, if configured.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub site: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub zone: String,
    /// Whether the node has been unreachable for so long that the cluster no longer relies on it.
    #[serde(default)]
    pub absent: bool,
    /// Whether the node failed to answer the responding node's last request.
    #[serde(default)]
    pub silent: bool,
    /// The number of sale groups with a replica on the node.
    pub groups: u32,
    /// The number of groups that the node leads, as far as the responding node knows.
    pub leads: u32,
    /// Whether this is the node that responded.
    pub answering: bool,
    /// Whether the node's data directory differs from the registered one, which is lost or not mounted.
    #[serde(default, rename = "lost_folder")]
    pub has_lost_data_dir: bool,
    /// The highest log level that the node's version supports. Absent if it has not reported recently.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub knows_log_level: Option<u32>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NodeList {
    /// The groups that tolerate fewer failures than the number of replicas implies.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub underreplicated_groups: Vec<u32>,
    /// The groups of which this node cannot reach a majority. Their events do not sell.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub stopped_groups: Vec<u32>,
    pub nodes: Vec<NodeView>,
    /// The zones whose loss would leave a group without a majority.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub fatal_zones: Vec<FatalZone>,
    /// The cluster's log level. See `/v1/upgrade`.
    #[serde(default)]
    pub log_level: u32,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct GroupView {
    pub group_id: u32,
    /// The nodes that the cluster map assigns replicas to.
    pub replicas: Vec<u64>,
    pub epoch: u64,
    pub leader: Option<u64>,
    pub term: u64,
    pub voters: Vec<u64>,
    pub learners: Vec<u64>,
    /// Whether a membership change is in progress. If so, `voters` lists old and new members, and both majorities may
    /// be required.
    #[serde(default)]
    pub members_changing: bool,
    pub sales: u64,
    /// One entry for each replica that responded.
    pub members: Vec<MemberView>,
}

/// One replica of a group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct MemberView {
    pub node_id: u64,
    /// leader, follower, learner, candidate or stopped.
    pub state: String,
    /// The result of the digest comparison: agrees, disputed (the correct replica is unknown), differs (stopped until
    /// rebuilt) or rebuilding. Empty before the first comparison.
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
    /// Nodes that did not respond in time. Their replicas are not listed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub silent_nodes: Vec<u64>,
}
