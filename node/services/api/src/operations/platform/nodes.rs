//! The cluster's nodes and Raft groups.

use onsale_auth::role::Right::*;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::operation::{PUBLIC, needs, operations};
use crate::requests::{Invite, Join, Replace, SetAddresses, Transfer};
use crate::responses::{GroupList, LogFilter, NodeList, Sampling};

operations! {
    /// Returns an invitation's encrypted certificates to a joining node. An invitation can be used once.
    AcceptInvitation: POST "/invitations/{id}" {
        policy: PUBLIC,
        path: { id: String },
        output: Reply,
        docs: |docs| docs.file_response("application/octet-stream"),
    }

    /// Lists the nodes.
    ListNodes: GET "/v1/nodes" {
        policy: needs(ReadNodes),
        response: NodeList,
    }

    /// Adds a node as a learner.
    AddNode: POST "/v1/nodes" {
        policy: needs(ManageNodes).or_new_node(),
        body: Join,
    }

    /// Removes a drained node.
    RemoveNode: DELETE "/v1/nodes/{node_id}" {
        policy: needs(ManageNodes),
        path: { node_id: u64 },
        query: RemoveQuery,
    }

    /// Promotes a node, so that it can host replicas and vote.
    PromoteNode: POST "/v1/nodes/{node_id}/promote" {
        policy: needs(ManageNodes),
        path: { node_id: u64 },
    }

    /// Drains a node by moving its replicas to other nodes.
    DrainNode: POST "/v1/nodes/{node_id}/drain" {
        policy: needs(ManageNodes),
        path: { node_id: u64 },
    }

    /// Accepts a node's current data directory in place of a lost one.
    ReplaceNode: POST "/v1/nodes/{node_id}/replace" {
        policy: needs(ManageNodes),
        path: { node_id: u64 },
        body: Replace,
    }

    /// Updates a node's addresses.
    SetNodeAddresses: PUT "/v1/nodes/{node_id}/addresses" {
        policy: needs(ManageNodes),
        path: { node_id: u64 },
        body: SetAddresses,
    }

    /// Returns the number of replicas that each group should have.
    GetReplicas: GET "/v1/replicas" {
        policy: needs(ReadNodes),
        response: Replicas,
    }

    /// Sets the number of replicas for the whole cluster. The groups follow one replica at a time, while they sell.
    SetReplicas: PUT "/v1/replicas" {
        policy: needs(ManageNodes),
        body: ReplicasChange,
        response: Replicas,
    }

    /// Returns a node's log filter.
    GetLogFilter: GET "/v1/nodes/{node_id}/log-filter" {
        policy: needs(ReadNodes),
        path: { node_id: u64 },
        response: LogFilter,
    }

    /// Sets a node's log filter.
    SetLogFilter: PUT "/v1/nodes/{node_id}/log-filter" {
        policy: needs(ManageNodes),
        path: { node_id: u64 },
        body: LogFilter,
        response: LogFilter,
    }

    /// Returns a node's trace sampling ratio.
    GetSampling: GET "/v1/nodes/{node_id}/sampling" {
        policy: needs(ReadNodes),
        path: { node_id: u64 },
        response: Sampling,
    }

    /// Sets a node's trace sampling ratio.
    SetSampling: PUT "/v1/nodes/{node_id}/sampling" {
        policy: needs(ManageNodes),
        path: { node_id: u64 },
        body: Sampling,
        response: Sampling,
    }

    /// Stores encrypted certificates for a joining node.
    InviteNode: POST "/v1/invitations" {
        policy: needs(ManageNodes),
        body: Invite,
    }

    /// Lists the Raft groups with their leaders, members and lag.
    ListGroups: GET "/v1/groups" {
        policy: needs(ReadNodes),
        query: GroupsQuery,
        response: GroupList,
        output: Reply,
    }

    /// Transfers a group's leadership to another node.
    TransferLeadership: POST "/v1/groups/{group_id}/transfer" {
        policy: needs(ManageNodes),
        path: { group_id: u32 },
        body: Transfer,
    }

    /// Takes a snapshot of a group on this node.
    TakeSnapshot: POST "/v1/groups/{group_id}/snapshot" {
        policy: needs(ManageNodes),
        path: { group_id: u32 },
    }

    /// Rebuilds this node's replica from the other members of the group.
    RebuildReplica: POST "/v1/groups/{group_id}/rebuild" {
        policy: needs(ManageNodes),
        path: { group_id: u32 },
    }
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct RemoveQuery {
    /// Removes the node even if the cluster then tolerates fewer failures.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schemars(!skip_serializing_if)]
    pub accept_reduced_redundancy: bool,
}

#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReplicasChange {
    /// 1, 3, 5 or 7. Raising the number needs as many active nodes.
    pub replicas: u32,
    /// Allows a lower number, with which the cluster tolerates fewer failures.
    #[serde(default)]
    pub accept_reduced_redundancy: bool,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct Replicas {
    /// The number of replicas that each group should have. A cluster with fewer nodes keeps a replica on each.
    pub replicas: u32,
    /// Whether the number was set for the whole cluster. If not, it is the responding node's `cluster.replicas`.
    pub is_set: bool,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct GroupsQuery {
    /// Returns only the responding node's own information.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schemars(!skip_serializing_if)]
    pub local: bool,
}
