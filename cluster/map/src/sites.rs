//! Each node's site and zone, absent and standby nodes, and the switch from the active site to a standby site.
//!
//! A forced takeover switches sites without the old site's agreement. It *expels* the old nodes' data directories, so
//! that they can never rejoin with their outdated state.

use std::collections::BTreeSet;

use onsale_log::v1 as pb;

use super::{Map, MapRejection, NodeEntry, NodeState};
use crate::level::{self, Level};
use crate::{GroupId, NodeId, Term};

/// The maximum length of a site or zone name, in bytes.
const NAME_MAX: usize = 63;
/// The number of expelled data directories to remember. The oldest are dropped first.
const EXPELLED_MAX: usize = 256;

/// A node's location and presence, as recorded by the root group's leader.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NodeDescription {
    /// The site in the node's configuration, or empty if it has none.
    pub site: String,
    pub zone: String,
    /// Whether the node was silent for too long. Placement ignores it until it responds again.
    pub is_absent: bool,
}

/// The loss that an operator accepts in a forced takeover.
#[derive(Clone, Debug, Default)]
pub struct AcceptedLoss {
    /// Anything committed from this Unix time on may be lost.
    pub since_ms: u64,
    /// These sales may also lose earlier orders.
    pub sales: BTreeSet<u64>,
    /// The lost nodes are switched off, so the takeover needs no witness and does not wait for their lease.
    pub is_primary_off: bool,
}

/// The data directories that forced takeovers and restores have fenced off.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Fencing {
    /// The Raft term of the latest takeover, or 0 if there was none.
    pub term: Term,
    pub expelled: Vec<ExpelledDir>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExpelledDir {
    pub node: NodeId,
    /// The directory's random incarnation ID. If the Raft memberships had none, it is 0 and matches every directory of
    /// the node.
    pub incarnation: u64,
    pub peer_address: String,
}

impl NodeDescription {
    /// The first log level that supports node descriptions and standbys.
    pub const LEVEL: Level = level::SITES;

    pub fn to_proto(&self, node_id: NodeId) -> pb::DescribeNode {
        pb::DescribeNode { node_id, site: self.site.clone(), zone: self.zone.clone(), is_absent: self.is_absent }
    }
}

impl ExpelledDir {
    pub fn to_proto(&self) -> pb::ExpelledFolder {
        pb::ExpelledFolder {
            node_id: self.node,
            incarnation: self.incarnation,
            peer_address: self.peer_address.clone(),
        }
    }
}

impl Fencing {
    pub fn to_proto(&self) -> pb::Seizure {
        pb::Seizure { term: self.term, expelled: self.expelled.iter().map(ExpelledDir::to_proto).collect() }
    }

    pub fn from_proto(put: &pb::Seizure) -> Fencing {
        let expelled = put.expelled.iter().map(|dir| ExpelledDir {
            node: dir.node_id,
            incarnation: dir.incarnation,
            peer_address: dir.peer_address.clone(),
        });
        Fencing { term: put.term, expelled: expelled.collect() }
    }

    /// Returns the fencing for a restored cluster, which also expels the nodes of the cluster that it replaces.
    pub fn with_expelled(&self, predecessors: &[ExpelledDir]) -> Fencing {
        let mut fencing = self.clone();
        fencing.merge(&Fencing {
            // The map treats term 0 as no fencing.
            term: 1,
            expelled: predecessors.to_vec(),
        });
        fencing
    }

    /// Adds the directories that another takeover has expelled.
    pub fn merge(&mut self, other: &Fencing) {
        self.term = self.term.max(other.term);
        for dir in &other.expelled {
            if !self.expelled.contains(dir) {
                self.expelled.push(dir.clone());
            }
        }
        let surplus = self.expelled.len().saturating_sub(EXPELLED_MAX);
        self.expelled.drain(..surplus);
    }

    pub fn is_expelled(&self, node: NodeId, incarnation: u64) -> bool {
        self.expelled.iter().any(|dir| dir.node == node && [0, incarnation].contains(&dir.incarnation))
    }

    pub fn expelled_dirs(&self) -> crate::DataDirs {
        self.expelled.iter().map(|dir| (dir.node, dir.incarnation)).collect()
    }

    /// Returns whether a node ID can never be reused, because a new directory would look like the expelled one.
    pub fn bans_id(&self, node: NodeId) -> bool {
        self.is_expelled(node, 0)
    }
}

impl Map {
    /// Returns a node's site, or an empty string if it has none.
    pub fn site(&self, node: NodeId) -> &str {
        self.descriptions.get(&node).map_or("", |node| &node.site)
    }

    /// Returns a node's zone, or an empty string if it has none.
    pub fn zone(&self, node: NodeId) -> &str {
        self.descriptions.get(&node).map_or("", |node| &node.zone)
    }

    pub fn is_absent(&self, node: NodeId) -> bool {
        self.descriptions.get(&node).is_some_and(|node| node.is_absent)
    }

    pub fn absent(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.descriptions.keys().copied().filter(|node| self.is_absent(*node))
    }

    pub fn is_standby(&self, node: NodeId) -> bool {
        let entry = self.nodes.get(&node);
        entry.is_some_and(|entry| entry.state == NodeState::Standby)
    }

    pub fn standbys(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.nodes.keys().copied().filter(|node| self.is_standby(*node))
    }

    /// Returns whether a node counts towards a majority of all nodes. Standbys and absent nodes do not, because sales
    /// must continue without them.
    pub fn counts_towards_majority(&self, node: NodeId) -> bool {
        self.nodes.contains_key(&node) && !self.is_standby(node) && !self.is_absent(node)
    }

    /// Returns the groups that a node replicates: those placed on it, or all groups if it is a standby.
    pub fn replicated_groups(&self, node: NodeId) -> impl Iterator<Item = GroupId> + '_ {
        let is_standby = self.is_standby(node);
        let groups = self.groups.iter();
        groups.filter(move |(_, placement)| is_standby || placement.replicas.contains(&node)).map(|(group, _)| *group)
    }

    /// Validates a change into or out of the standby state. A standby becomes a voter only through a site switch.
    pub(super) fn check_standby(&self, entry: &NodeEntry, in_use: bool) -> Result<(), MapRejection> {
        match entry.state {
            NodeState::Standby if self.log_level() < NodeDescription::LEVEL => Err(MapRejection::BadValue),
            NodeState::Standby if in_use => Err(MapRejection::NodeInUse),
            NodeState::Active if self.is_standby(entry.id) => Err(MapRejection::BadValue),
            _ => Ok(()),
        }
    }

    pub(super) fn describe_node(&mut self, put: &pb::DescribeNode) -> Result<(), MapRejection> {
        let pb::DescribeNode { node_id, site, zone, is_absent } = put;
        if self.log_level() < NodeDescription::LEVEL || site.len().max(zone.len()) > NAME_MAX {
            return Err(MapRejection::BadValue);
        }
        if !self.nodes.contains_key(node_id) {
            return Err(MapRejection::UnknownNode);
        }
        let description = NodeDescription { site: site.clone(), zone: zone.clone(), is_absent: *is_absent };
        if description == NodeDescription::default() {
            self.descriptions.remove(node_id);
        } else {
            self.descriptions.insert(*node_id, description);
        }
        Ok(())
    }

    /// Activates the given nodes and places all groups on them. The formerly active nodes become standbys, or are
    /// removed in a forced takeover.
    pub(super) fn switch_site(&mut self, switch: &pb::SwitchSite) -> Result<(), MapRejection> {
        let active: BTreeSet<NodeId> = switch.node_ids.iter().copied().collect();
        if self.log_level() < NodeDescription::LEVEL || active.is_empty() {
            return Err(MapRejection::BadValue);
        }
        if !active.iter().all(|node| self.nodes.contains_key(node)) {
            return Err(MapRejection::UnknownNode);
        }
        // Work on a copy, so that a rejection changes nothing.
        let mut next = self.clone();
        // `fencing` is present only in a forced takeover, and lists the directories to expel.
        if let Some(fencing) = &switch.fencing {
            if fencing.term == 0 {
                return Err(MapRejection::BadValue);
            }
            next.fencing.merge(&Fencing::from_proto(fencing));
            next.nodes.retain(|node, _| active.contains(node));
            next.descriptions.retain(|node, _| active.contains(node));
            // A repeated change must not begin the recovery again.
            if let Some(recovery) = switch.recovery.as_deref().filter(|_| fencing.term > self.fencing.term) {
                next.begin_recovery(recovery.clone());
            }
        }
        for node in next.nodes.values_mut() {
            if active.contains(&node.id) {
                node.state = NodeState::Active;
            } else if node.state == NodeState::Active {
                node.state = NodeState::Standby;
            }
        }
        for put in &switch.groups {
            next.put_group(put)?;
        }
        // The switch must have moved every group, or one would be left with voters at the old site.
        let mut replicas = next.groups.values().flat_map(|placed| &placed.replicas);
        if !replicas.all(|node| active.contains(node)) {
            return Err(MapRejection::BadPlacement);
        }
        *self = next;
        Ok(())
    }
}
