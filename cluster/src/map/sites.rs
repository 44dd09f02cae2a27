//! Where nodes stand, which of them are absent or stand by, and the switch from one site to another.

use std::collections::BTreeSet;

use proto::log::v1 as pb;

use super::{Map, MapRejection, NodeEntry, NodeState};
use crate::level::{self, Level};
use crate::types::{GroupId, NodeId, Term};

/// Bytes of the name of a site or a zone.
const NAME_MAX: usize = 63;
/// Expelled folders that are remembered; the oldest go first.
const EXPELLED_MAX: usize = 256;

/// What the root group's leader has found out about a node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Description {
    /// As the node is configured; empty: not named.
    pub site: String,
    pub zone: String,
    /// The node was silent for too long, and is planned without until it answers again.
    pub is_absent: bool,
}

/// A forced takeover.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Seizure {
    /// The term in which the groups were taken; 0: there was none.
    pub term: Term,
    pub expelled: Vec<Expelled>,
}

/// The folder of a node that a forced takeover left behind.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Expelled {
    pub node: NodeId,
    /// 0 where memberships named none: then every folder of the node is meant.
    pub life: u64,
    pub peer_address: String,
}

impl Description {
    /// The log level from which on nodes are described and may stand by.
    pub const LEVEL: Level = level::SITES;

    pub fn put(&self, node_id: NodeId) -> pb::DescribeNode {
        pb::DescribeNode {
            node_id,
            site: self.site.clone(),
            zone: self.zone.clone(),
            is_absent: self.is_absent,
        }
    }
}

impl Expelled {
    pub(crate) fn put(&self) -> pb::ExpelledFolder {
        pb::ExpelledFolder {
            node_id: self.node,
            life: self.life,
            peer_address: self.peer_address.clone(),
        }
    }
}

impl Seizure {
    pub(crate) fn put(&self) -> pb::Seizure {
        pb::Seizure {
            term: self.term,
            expelled: self.expelled.iter().map(Expelled::put).collect(),
        }
    }

    pub(crate) fn read(put: &pb::Seizure) -> Seizure {
        let expelled = put.expelled.iter().map(|folder| Expelled {
            node: folder.node_id,
            life: folder.life,
            peer_address: folder.peer_address.clone(),
        });
        Seizure {
            term: put.term,
            expelled: expelled.collect(),
        }
    }

    /// Returns the fence of a restored cluster: this one, and the directories of the cluster that it replaces.
    pub fn with(&self, predecessors: &[Expelled]) -> Seizure {
        let mut seizure = self.clone();
        seizure.merge(&Seizure {
            // A map keeps a fence only from term 1 on.
            term: 1,
            expelled: predecessors.to_vec(),
        });
        seizure
    }

    /// Adds what another takeover has expelled.
    pub(crate) fn merge(&mut self, other: &Seizure) {
        self.term = self.term.max(other.term);
        for folder in &other.expelled {
            if !self.expelled.contains(folder) {
                self.expelled.push(folder.clone());
            }
        }
        let surplus = self.expelled.len().saturating_sub(EXPELLED_MAX);
        self.expelled.drain(..surplus);
    }

    pub(crate) fn expels(&self, node: NodeId, life: u64) -> bool {
        let mut expelled = self.expelled.iter();
        expelled.any(|folder| folder.node == node && [0, life].contains(&folder.life))
    }

    /// Returns whether no new folder can take a node's id, because it cannot be told from the expelled one.
    pub(crate) fn bars(&self, node: NodeId) -> bool {
        self.expels(node, 0)
    }
}

impl Map {
    /// Returns the site that a node has named; empty if none.
    pub fn site(&self, node: NodeId) -> &str {
        self.descriptions.get(&node).map_or("", |node| &node.site)
    }

    /// Returns the zone that a node has named; empty if none.
    pub fn zone(&self, node: NodeId) -> &str {
        self.descriptions.get(&node).map_or("", |node| &node.zone)
    }

    pub fn is_absent(&self, node: NodeId) -> bool {
        self.descriptions
            .get(&node)
            .is_some_and(|node| node.is_absent)
    }

    pub fn absent(&self) -> impl Iterator<Item = NodeId> + '_ {
        let described = self.descriptions.keys().copied();
        described.filter(|node| self.is_absent(*node))
    }

    pub fn is_standby(&self, node: NodeId) -> bool {
        let entry = self.nodes.get(&node);
        entry.is_some_and(|entry| entry.state == NodeState::Standby)
    }

    pub fn standbys(&self) -> impl Iterator<Item = NodeId> + '_ {
        let nodes = self.nodes.keys().copied();
        nodes.filter(|node| self.is_standby(*node))
    }

    /// Returns whether a node counts where a majority of all nodes is needed. Selling must go on without
    /// standbys and absent nodes.
    pub fn counts_on(&self, node: NodeId) -> bool {
        self.nodes.contains_key(&node) && !self.is_standby(node) && !self.is_absent(node)
    }

    /// Returns the groups of which a node keeps a copy: those that it carries, or all on a standby.
    pub fn holds(&self, node: NodeId) -> impl Iterator<Item = GroupId> + '_ {
        let is_standby = self.is_standby(node);
        let groups = self.groups.iter();
        groups
            .filter(move |(_, placement)| is_standby || placement.replicas.contains(&node))
            .map(|(group, _)| *group)
    }

    /// Checks a node's way into or out of standing by. A standby gets its vote only with its whole site.
    pub(super) fn check_standby(
        &self,
        entry: &NodeEntry,
        in_use: bool,
    ) -> Result<(), MapRejection> {
        match entry.state {
            NodeState::Standby if self.log_level() < Description::LEVEL => {
                Err(MapRejection::BadValue)
            }
            NodeState::Standby if in_use => Err(MapRejection::NodeInUse),
            NodeState::Active if self.is_standby(entry.id) => Err(MapRejection::BadValue),
            _ => Ok(()),
        }
    }

    pub(super) fn describe_node(&mut self, put: &pb::DescribeNode) -> Result<(), MapRejection> {
        let pb::DescribeNode {
            node_id,
            site,
            zone,
            is_absent,
        } = put;
        if self.log_level() < Description::LEVEL || site.len().max(zone.len()) > NAME_MAX {
            return Err(MapRejection::BadValue);
        }
        if !self.nodes.contains_key(node_id) {
            return Err(MapRejection::UnknownNode);
        }
        let description = Description {
            site: site.clone(),
            zone: zone.clone(),
            is_absent: *is_absent,
        };
        if description == Description::default() {
            self.descriptions.remove(node_id);
        } else {
            self.descriptions.insert(*node_id, description);
        }
        Ok(())
    }

    pub(super) fn switch_site(&mut self, switch: &pb::SwitchSite) -> Result<(), MapRejection> {
        let chosen: BTreeSet<NodeId> = switch.node_ids.iter().copied().collect();
        if self.log_level() < Description::LEVEL || chosen.is_empty() {
            return Err(MapRejection::BadValue);
        }
        if !chosen.iter().all(|node| self.nodes.contains_key(node)) {
            return Err(MapRejection::UnknownNode);
        }
        let mut next = self.clone();
        if let Some(seizure) = &switch.seizure {
            if seizure.term == 0 {
                return Err(MapRejection::BadValue);
            }
            next.seizure.merge(&Seizure::read(seizure));
            next.nodes.retain(|node, _| chosen.contains(node));
            next.descriptions.retain(|node, _| chosen.contains(node));
        }
        for node in next.nodes.values_mut() {
            if chosen.contains(&node.id) {
                node.state = NodeState::Active;
            } else if node.state == NodeState::Active {
                node.state = NodeState::Standby;
            }
        }
        for put in &switch.groups {
            next.put_group(put)?;
        }
        let mut replicas = next.groups.values().flat_map(|placed| &placed.replicas);
        if !replicas.all(|node| chosen.contains(node)) {
            return Err(MapRejection::BadPlacement);
        }
        *self = next;
        Ok(())
    }
}
