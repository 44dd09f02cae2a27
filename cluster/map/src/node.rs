//! The cluster's nodes, with their addresses and states.

use onsale_log::v1 as pb;

use super::{Map, MapRejection};
use crate::{NodeId, level};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NodeState {
    /// Receives the root group's log, but holds no sale group.
    Learner,
    /// May hold replicas and vote.
    Active,
    /// Is moving its replicas to other nodes.
    Draining,
    /// Receives the log of every group and never votes.
    Standby,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeEntry {
    pub id: NodeId,
    pub peer_address: String,
    pub partner_address: String,
    pub http_address: String,
    pub state: NodeState,
}

impl NodeEntry {
    pub fn to_proto(&self) -> pb::PutNode {
        let NodeEntry { id, peer_address, partner_address, http_address, state } = self;
        pb::PutNode {
            node_id: *id,
            peer_address: peer_address.clone(),
            partner_address: partner_address.clone(),
            http_address: http_address.clone(),
            state: match state {
                NodeState::Learner => pb::NodeState::Learner,
                NodeState::Active => pb::NodeState::Active,
                NodeState::Draining => pb::NodeState::Draining,
                NodeState::Standby => pb::NodeState::Standby,
            } as i32,
        }
    }

    pub(super) fn from_proto(put: &pb::PutNode) -> Result<Self, MapRejection> {
        let pb::PutNode { node_id, peer_address, partner_address, http_address, state: _ } = put;
        if *node_id == 0 || peer_address.is_empty() {
            return Err(MapRejection::BadValue);
        }
        Ok(NodeEntry {
            id: *node_id,
            peer_address: peer_address.clone(),
            partner_address: partner_address.clone(),
            http_address: http_address.clone(),
            state: match put.state() {
                pb::NodeState::Learner => NodeState::Learner,
                pb::NodeState::Active => NodeState::Active,
                pb::NodeState::Draining => NodeState::Draining,
                pb::NodeState::Standby => NodeState::Standby,
                pb::NodeState::Unspecified => return Err(MapRejection::BadValue),
            },
        })
    }
}

impl Map {
    pub fn groups_on(&self, node: NodeId) -> impl Iterator<Item = u32> + '_ {
        self.groups.iter().filter(move |(_, placement)| placement.replicas.contains(&node)).map(|(group, _)| *group)
    }

    /// Returns whether a node was removed and has not returned. Its certificate is still valid, but must be refused.
    pub fn has_removed(&self, node: NodeId) -> bool {
        self.removed_nodes.contains(&node) && !self.nodes.contains_key(&node)
    }

    pub(super) fn put_node(&mut self, put: &pb::PutNode) -> Result<(), MapRejection> {
        let entry = NodeEntry::from_proto(put)?;
        let in_use = self.groups_on(entry.id).next().is_some();
        if entry.state == NodeState::Learner && in_use {
            return Err(MapRejection::NodeInUse);
        }
        self.check_standby(&entry, in_use)?;
        self.nodes.insert(entry.id, entry);
        Ok(())
    }

    pub(super) fn remove_node(&mut self, remove: &pb::RemoveNode) -> Result<(), MapRejection> {
        if !self.nodes.contains_key(&remove.node_id) {
            return Err(MapRejection::UnknownNode);
        }
        if self.groups_on(remove.node_id).next().is_some() {
            return Err(MapRejection::NodeInUse);
        }
        self.nodes.remove(&remove.node_id);
        self.descriptions.remove(&remove.node_id);
        if self.log_level() >= level::REMOVED_NODES {
            self.removed_nodes.insert(remove.node_id);
        }
        Ok(())
    }
}
