//! Each group's leader changes its Raft membership to match the cluster map, one step at a time.
//!
//! A member is a node ID together with the incarnation ID of its data directory. Every node is in the root group, whose
//! membership decides which incarnation is current.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use onsale_map::{GroupId, Map, NodeId, NodeState, ROOT_GROUP};
use tokio::time::timeout;

use super::{Node, ticker};
use crate::data_dir::NO_INCARNATION;
use crate::placement::{MemberStep, Members, lacks_founders, member_step, sale_members, spread_root_members};
use crate::replica::{GroupStatus, Replica, ReplicaState, TransferRefused};
use crate::types::Peer;

#[derive(PartialEq)]
struct Attempt {
    step: String,
    /// Empty if the step succeeded.
    error: String,
}

impl Node {
    pub(super) async fn members_loop(self: Arc<Self>) {
        let mut tick = ticker(self.gossip_period() / 2);
        // A node may be down for a long time, so repeated messages are suppressed.
        let mut logged = BTreeMap::new();
        // Steps run concurrently, because a group that has lost its majority never finishes one.
        let (mut busy, mut steps) = (BTreeSet::new(), FuturesUnordered::new());
        loop {
            tokio::select! {
                biased;
                Some((group, step)) = steps.next() => {
                    busy.remove(&group);
                    if let Some(step) = step {
                        log_attempt(&mut logged, group, step);
                    }
                }
                _ = tick.tick() => {
                    let map = self.map();
                    for (group, replica) in self.replicas.all() {
                        if busy.insert(group) {
                            let (node, map) = (&self, map.clone());
                            steps.push(async move {
                                (group, node.reconcile_members(&map, replica.as_ref()).await)
                            });
                        }
                    }
                }
            }
        }
    }

    /// Takes the next membership step of a group that this node leads, if it needs one.
    async fn reconcile_members(&self, map: &Map, replica: &dyn Replica) -> Option<Attempt> {
        let status = replica.status();
        if status.state != ReplicaState::Leader || self.is_stopping() {
            return None;
        }
        if self.fence.pending_fencing(map).is_some() {
            // A forced takeover is in progress, and the map still places the groups on the lost site.
            return None;
        }
        // Exclude the replicas that diverged and await a rebuild, and those whose data directory was replaced.
        let mut excluded = self.digest_check.rebuilding(status.group);
        excluded.extend(self.replaced_members(replica, &status).await);
        if status.group != ROOT_GROUP {
            // A new standby cannot be added until the root group lists it, and must not hold up the voters' changes.
            let root = self.root()?;
            let new = map.standbys().filter(|it| replica.member_incarnation(*it).is_none());
            excluded.extend(new.filter(|node| root.committed_incarnation(*node).is_none()));
        }
        let step = next_step(map, self.config.node_id, status, &excluded, &self.alive())?;
        // A failed or unfinished step is planned again on the next tick.
        let result = timeout(self.leader_timeout(), self.execute(replica, map, &step)).await;
        let result = result.unwrap_or_else(|_| Err("the request timed out".to_owned()));
        Some(Attempt { step: format!("{step:?}"), error: result.err().unwrap_or_default() })
    }

    /// Returns the members that are listed with a data directory which they no longer have. They are removed and then
    /// added as new members, because the old directory's votes and acknowledgements are lost.
    async fn replaced_members(&self, replica: &dyn Replica, status: &GroupStatus) -> BTreeSet<NodeId> {
        let members = status.voters.iter().chain(&status.learners).copied();
        if status.group != ROOT_GROUP {
            let Some(root) = self.root() else {
                return BTreeSet::new();
            };
            // Other groups follow the root group.
            let is_replaced = |node: &NodeId| {
                let current = root.committed_incarnation(*node).unwrap_or(NO_INCARNATION);
                current != NO_INCARNATION && replica.member_incarnation(*node) != Some(current)
            };
            return members.filter(is_replaced).collect();
        }
        // In the root group, an operator requests each replacement. The request is dropped once the old incarnation is
        // no longer a member.
        let mut excluded: BTreeSet<NodeId> = {
            let mut replacing = self.replacing();
            replacing.retain(|node, new| {
                replica.committed_incarnation(*node).is_some_and(|incarnation| incarnation != *new)
            });
            replacing.keys().copied().collect()
        };
        // A membership from the first release may list a learner without its incarnation ID. On a new data directory,
        // such a learner rejects every call, and so has promised nothing.
        for node in &status.learners {
            if replica.committed_incarnation(*node) == Some(NO_INCARNATION)
                && !excluded.contains(node)
                && self.is_unrecognised_learner(*node).await
            {
                excluded.insert(*node);
            }
        }
        excluded
    }

    /// Returns whether a learner runs on a new data directory, which is not the one that the cluster expects.
    async fn is_unrecognised_learner(&self, node: NodeId) -> bool {
        if !self.gossip.unrecognised().contains(&node) {
            return false;
        }
        let map = self.map();
        let Some(entry) = map.nodes.get(&node) else {
            return false;
        };
        let response = self.peers.handshake(&entry.peer_address, &self.dir).await;
        let is_new = response.is_ok_and(|peer| peer.node_id == node && !peer.is_member);
        is_new && entry.state == NodeState::Learner
    }

    /// Returns the incarnation ID under which a node should join a group.
    async fn incarnation_to_add(&self, group: GroupId, node: NodeId, address: &str) -> Result<u64, String> {
        if group != ROOT_GROUP {
            let root = self.root().ok_or("the node is shutting down")?;
            let incarnation = root.committed_incarnation(node);
            return incarnation.ok_or_else(|| format!("the root group does not list node {node} yet"));
        }
        // Compare incarnations, because the cluster from which this one was restored also knows this node's ID.
        let is_own = |incarnation| self.dir.matches(incarnation);
        match self.peers.handshake(address, &self.dir).await {
            Ok(peer) if peer.node_id != node => Err(format!("the address {address} belongs to node {}", peer.node_id)),
            Ok(peer) if peer.is_member && !peer.known_incarnation.is_some_and(is_own) => Err(format!(
                "node {node} at {address} belongs to another cluster: empty its data \
                     directory first"
            )),
            Ok(peer) => Ok(peer.incarnation),
            Err(reason) => Err(format!("node {node} does not answer at {address}: {reason}")),
        }
    }

    async fn execute(&self, replica: &dyn Replica, map: &Map, step: &MemberStep) -> Result<(), String> {
        match step.clone() {
            MemberStep::AddLearner(node) => {
                let entry = map.nodes.get(&node).ok_or("the node is no longer in the cluster")?;
                let address = entry.peer_address.clone();
                let group = replica.handle().id();
                let incarnation = self.incarnation_to_add(group, node, &address).await?;
                replica.add_learner(node, Peer { address, incarnation }).await.map_err(|failure| failure.to_string())
            }
            MemberStep::SetVoters(voters) => {
                // A newcomer's last known lag says nothing about whether it still runs.
                for node in voters.difference(&replica.status().voters) {
                    if !self.is_reachable(*node).await {
                        return Err(format!("node {node} does not answer, so it cannot become a voter"));
                    }
                }
                replica.set_voters(voters).await.map_err(|failure| failure.to_string())
            }
            MemberStep::RemoveLearners(nodes) => {
                replica.remove_learners(nodes).await.map_err(|failure| failure.to_string())
            }
            MemberStep::HandOver(to) => {
                let describe = |error: TransferRefused| error.to_string();
                let group = replica.handle().id();
                self.check_successor(to, group).await.map_err(describe)?;
                replica.transfer_to(to).await.map_err(describe)
            }
        }
    }
}

/// Logs an attempt, unless it repeats the group's previous one.
fn log_attempt(logged: &mut BTreeMap<GroupId, Attempt>, group: GroupId, attempt: Attempt) {
    if logged.get(&group) == Some(&attempt) {
        return;
    }
    let Attempt { step, error } = &attempt;
    if error.is_empty() {
        tracing::info!(group, step, "members");
    } else {
        tracing::info!(group, step, why = error, "the membership change is not complete yet");
    }
    logged.insert(group, attempt);
}

/// Plans the next membership change of a group that `node` leads. The `excluded` nodes must not be members.
fn next_step(
    map: &Map,
    node: NodeId,
    status: GroupStatus,
    excluded: &BTreeSet<NodeId>,
    alive: &BTreeSet<NodeId>,
) -> Option<MemberStep> {
    let mut wanted = if status.group == ROOT_GROUP {
        if lacks_founders(map, &status.voters) {
            return None;
        }
        spread_root_members(map, &status.voters, alive)?
    } else {
        sale_members(map, status.group)?
    };
    // A replica that is rebuilt or replaced is removed first, and is later added like any missing one.
    wanted.voters.retain(|node| !excluded.contains(node));
    wanted.learners.retain(|node| !excluded.contains(node));
    let is_root = status.group == ROOT_GROUP;
    let members = Members {
        leader: node,
        voters: status.voters,
        learners: status.learners,
        lag: status.lag,
        settled: status.settled,
        entries_since_membership: status.last_log.saturating_sub(status.members_index),
        pending_voters: status.pending_voters,
    };
    member_step(&members, &wanted).or_else(|| {
        // There is no membership step to take. If this node leads the root group and is being drained for maintenance,
        // hand over to an active voter that has caught up, once the membership is committed (`settled`). The controller
        // moves the other groups' leaders.
        let has_state = |node: &NodeId, state| map.nodes.get(node).is_some_and(|it| it.state == state);
        let is_ready = |it: &&NodeId| has_state(it, NodeState::Active) && members.has_caught_up(it);
        let successor = members.voters.intersection(alive).find(is_ready)?;
        let is_draining = has_state(&node, NodeState::Draining);
        (is_root && members.settled && is_draining).then_some(MemberStep::HandOver(*successor))
    })
}
