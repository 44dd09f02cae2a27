//! Sets and guards the number of failures that each group tolerates, and reports groups that tolerate too few.

use onsale_log::v1::PutGroup;
use onsale_log::v1::map_change::Change;
use onsale_map::{GroupId, Map, NodeId, NodeState};

use super::{AdminFailure, Cluster, Node};
use crate::placement::{active_nodes, tolerated_failures};

impl Cluster {
    /// Returns the number of replicas that each sale group should have.
    pub fn replica_count(&self) -> usize {
        self.map().replicas_or(self.inner.config.replicas)
    }

    /// Stores the number of replicas in the map. The placement controller then adds or removes them one at a time.
    pub async fn set_replica_count(&self, count: u32) -> Result<(), AdminFailure> {
        let active = active_nodes(&self.map()).count();
        // A cluster with fewer nodes than replicas may keep or lower its number.
        if count as usize > active.max(self.replica_count()) {
            return Err(AdminFailure::Refused(format!(
                "{count} replicas need {count} active nodes, and the cluster has {active}. Join and promote more \
                 nodes first"
            )));
        }
        self.change_map(Change::SetReplicas(count)).await?;
        Ok(())
    }

    /// Returns the groups known here that tolerate fewer failures than the number of replicas promises.
    pub fn underreplicated_groups(&self) -> Vec<GroupId> {
        self.inner.underreplicated_groups()
    }

    /// Returns whether a node has failed to answer this one's last request, or is not a member yet.
    pub fn is_silent(&self, node: NodeId) -> bool {
        !self.inner.alive().contains(&node) || self.inner.gossip.silent_peers().contains(&node)
    }

    /// Takes a drained node's replicas and its vote away although no other node can take them over.
    pub async fn reduce_redundancy(&self, node: NodeId) -> Result<(), AdminFailure> {
        let map = self.map();
        let state = map.nodes.get(&node).map(|entry| entry.state);
        if state == Some(NodeState::Active) {
            return Err(AdminFailure::Refused(format!("node {node} is active: drain it first")));
        }
        if state != Some(NodeState::Draining) {
            return Ok(());
        }
        let has_one_replica = |group: &GroupId| map.groups[group].replicas.len() == 1;
        if let Some(group) = map.groups_on(node).find(has_one_replica) {
            return Err(AdminFailure::Refused(format!(
                "node {node} has the only replica of group {group}: join and promote another node first"
            )));
        }
        for group in map.groups_on(node) {
            let mut placement = map.groups[&group].clone();
            placement.replicas.retain(|replica| *replica != node);
            let put = PutGroup { group_id: group, replicas: placement.replicas, expected_epoch: placement.epoch };
            self.change_map(Change::PutGroup(put)).await?;
        }
        self.set_node_state(node, NodeState::Learner).await
    }
}

impl Node {
    pub(super) fn underreplicated_groups(&self) -> Vec<GroupId> {
        let (map, alive) = (self.map(), self.alive());
        if is_single_node(&map) {
            return Vec::new();
        }
        let reduced = self.replicas.all().into_iter().filter(|(_, replica)| {
            let voters = replica.status().voters;
            // A majority must remain after the promised number of further failures.
            let needed = voters.len() / 2 + 1 + tolerated_failures(map.replicas_or(self.config.replicas));
            !voters.is_empty() && voters.intersection(&alive).count() < needed
        });
        reduced.map(|(group, _)| group).collect()
    }

    /// Refuses to remove a drained node that keeps a vote because no other node can take it over.
    pub(super) fn check_removable(&self, map: &Map, node: NodeId) -> Result<(), AdminFailure> {
        let state = |node: &NodeId| map.nodes.get(node).map(|entry| entry.state);
        if state(&node) != Some(NodeState::Draining) {
            return Ok(());
        }
        let alive = self.alive();
        let has_substitute = |group: &GroupId| {
            let lacks_replica = |other: &&NodeId| !map.groups[group].replicas.contains(other);
            alive.iter().filter(lacks_replica).any(|other| state(other) == Some(NodeState::Active))
        };
        // A group of even size tolerates as many failures with one replica fewer.
        let is_needed = |group: &GroupId| map.groups[group].replicas.len() % 2 == 1;
        let voters = self.root_voters();
        let wanted = crate::placement::spread_root_members(map, &voters, &alive);
        let keeps_vote = wanted.is_some_and(|wanted| wanted.voters.contains(&node));
        let mut needed = map.groups_on(node).filter(is_needed);
        if keeps_vote || needed.any(|group| !has_substitute(&group)) {
            return Err(AdminFailure::Refused(format!(
                "the cluster would tolerate fewer failures without node {node}. Join and promote another node \
                 first, or pass --accept-reduced-redundancy"
            )));
        }
        Ok(())
    }
}

/// Returns whether the cluster is one node by design, and not what a restore or a recovery has left of several.
fn is_single_node(map: &Map) -> bool {
    // A restore or a recovery records the former nodes as expelled. If those are all one node, there never were more.
    let mut expelled = map.fencing.expelled.iter();
    let first = expelled.next().map(|dir| dir.node);
    let non_standbys = map.nodes.len() - map.standbys().count();
    non_standbys <= 1 && expelled.all(|dir| Some(dir.node) == first)
}
