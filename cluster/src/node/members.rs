//! The leader of each group brings its members in line with the map, a step at a time.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use tokio::time::{MissedTickBehavior, interval, timeout};

use super::Inner;
use crate::map::{Map, NodeState};
use crate::network::peers::NotMet;
use crate::placement::{
    MemberStep, Members, lacks_founders, member_step, sale_members, spread_root_members,
};
use crate::replica::{GroupStatus, HandOverRefused, Replica, ReplicaState};
use crate::types::{GroupId, NodeId, Peer, ROOT_GROUP};

impl Inner {
    pub(super) async fn members_loop(self: Arc<Self>) {
        let mut tick = interval(self.gossip_period() / 2);
        tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
        // A node may be away for long: the same words are not said again.
        let mut said = BTreeMap::new();
        // A group that has lost its majority finishes no step: the others do not wait for it.
        let (mut busy, mut steps) = (BTreeSet::new(), FuturesUnordered::new());
        loop {
            tokio::select! {
                biased;
                Some((group, step)) = steps.next() => {
                    busy.remove(&group);
                    if let Some(step) = step {
                        say(&mut said, group, step);
                    }
                }
                _ = tick.tick() => {
                    let map = self.published.map();
                    for (group, replica) in self.replicas.all() {
                        if busy.insert(group) {
                            let (node, map) = (&self, map.clone());
                            steps.push(async move {
                                (group, node.bring_in_line(&map, replica.as_ref()).await)
                            });
                        }
                    }
                }
            }
        }
    }

    /// Takes the next step of a group that is led here, if there is one: what it was, and why it failed.
    async fn bring_in_line(&self, map: &Map, replica: &dyn Replica) -> Option<(String, String)> {
        let status = replica.status();
        if status.state != ReplicaState::Leader || self.is_stopping() {
            return None;
        }
        if self.fence.unfinished(map).is_some() {
            // The map still places the groups on the lost site.
            return None;
        }
        let mut leaving = self.check.rebuilding(status.group);
        leaving.extend(self.replaced(replica, &status).await);
        if status.group != ROOT_GROUP {
            // A standby that cannot be added must not hold up the voters' changes.
            let root = self.replicas.get(ROOT_GROUP)?;
            let new = map
                .standbys()
                .filter(|node| replica.listed(*node).is_none());
            leaving.extend(new.filter(|node| root.surely_listed(*node).is_none()));
        }
        let step = next_step(map, self.config.node_id, status, &leaving, &self.alive())?;
        // Refused or unfinished: seen and planned again with the next tick.
        let taken = timeout(self.patience(), self.take(replica, map, &step)).await;
        let taken = taken.unwrap_or_else(|_| Err("the request timed out".to_owned()));
        Some((format!("{step:?}"), taken.err().unwrap_or_default()))
    }

    /// Members that were listed with a folder that is theirs no more. They leave first, and come in
    /// again as somebody new: whatever the old folder had promised is gone with it.
    async fn replaced(&self, replica: &dyn Replica, status: &GroupStatus) -> BTreeSet<NodeId> {
        let members = status.voters.iter().chain(&status.learners).copied();
        if status.group != ROOT_GROUP {
            let Some(root) = self.replicas.get(ROOT_GROUP) else {
                return BTreeSet::new();
            };
            let other = |node: &NodeId| {
                let known = root.surely_listed(*node).unwrap_or(0);
                known != 0 && replica.listed(*node) != Some(known)
            };
            return members.filter(other).collect();
        }
        let mut leaving: BTreeSet<NodeId> = {
            let mut replacing = self.replacing();
            replacing.retain(|node, new| {
                let listed = replica.surely_listed(*node);
                listed.is_some_and(|life| life != *new)
            });
            replacing.keys().copied().collect()
        };
        // Taken in by a leader of an older version, which did not ask for its folder: it can hear
        // nobody, and has promised nothing.
        for node in &status.learners {
            if replica.surely_listed(*node) == Some(0)
                && !leaving.contains(node)
                && self.is_new_and_unheard(*node).await
            {
                leaving.insert(*node);
            }
        }
        leaving
    }

    async fn is_new_and_unheard(&self, node: NodeId) -> bool {
        if !self.gossip.strangers().contains(&node) {
            return false;
        }
        let map = self.published.map();
        let Some(entry) = map.nodes.get(&node) else {
            return false;
        };
        let met = self.peers.meet(&entry.peer_address, &self.folder);
        let is_new = met
            .await
            .is_ok_and(|met| met.node_id == node && !met.is_member);
        is_new && entry.state == NodeState::Learner
    }

    /// Which folder of a node is to become a member of a group.
    async fn life_to_add(
        &self,
        group: GroupId,
        node: NodeId,
        address: &str,
    ) -> Result<u64, String> {
        if group != ROOT_GROUP {
            let root = self
                .replicas
                .get(ROOT_GROUP)
                .ok_or("the node is shutting down")?;
            let life = root.surely_listed(node);
            return life.ok_or_else(|| format!("the root group does not list node {node} yet"));
        }
        // A node of the cluster that this one was restored from knows this node's number, too.
        let is_this_folder = |life| self.folder.is_meant_by(life);
        match self.peers.meet(address, &self.folder).await {
            Ok(met) if met.node_id != node => Err(format!(
                "the address {address} belongs to node {}",
                met.node_id
            )),
            Ok(met) if met.is_member && !met.known_life.is_some_and(is_this_folder) => {
                Err(format!(
                    "node {node} at {address} belongs to another cluster: empty its data \
                     directory first"
                ))
            }
            Ok(met) => Ok(met.life),
            // Its folder has no life that could be named.
            Err(NotMet::Older) => Ok(0),
            Err(NotMet::Nobody(why)) => {
                Err(format!("node {node} does not answer at {address}: {why}"))
            }
        }
    }

    async fn take(
        &self,
        replica: &dyn Replica,
        map: &Map,
        step: &MemberStep,
    ) -> Result<(), String> {
        match step.clone() {
            MemberStep::AddLearner(node) => {
                let entry = map
                    .nodes
                    .get(&node)
                    .ok_or("the node is no longer in the cluster")?;
                let address = entry.peer_address.clone();
                let group = replica.handle().id();
                let life = self.life_to_add(group, node, &address).await?;
                let added = replica.add_learner(node, Peer { address, life }).await;
                added.map_err(|failure| failure.to_string())
            }
            MemberStep::SetVoters(voters) => {
                // A newcomer's last known lag says nothing about whether it still runs.
                for node in voters.difference(&replica.status().voters) {
                    if !self.answers(*node).await {
                        return Err(format!(
                            "node {node} does not answer, so it cannot become a voter"
                        ));
                    }
                }
                let set = replica.set_voters(voters).await;
                set.map_err(|failure| failure.to_string())
            }
            MemberStep::RemoveLearners(nodes) => {
                let removed = replica.remove_learners(nodes).await;
                removed.map_err(|failure| failure.to_string())
            }
            MemberStep::HandOver(to) => {
                let refused = |refused: HandOverRefused| refused.to_string();
                let group = replica.handle().id();
                self.check_heir(to, group).await.map_err(refused)?;
                replica.hand_over(to).await.map_err(refused)
            }
        }
    }
}

/// Logs a step and why it failed, unless that was said of the group last.
fn say(said: &mut BTreeMap<GroupId, (String, String)>, group: GroupId, told: (String, String)) {
    if said.get(&group) == Some(&told) {
        return;
    }
    let (step, why) = &told;
    match why.is_empty() {
        true => tracing::info!(group, step, "members"),
        false => tracing::info!(
            group,
            step,
            why,
            "the membership change is not complete yet"
        ),
    }
    said.insert(group, told);
}

fn next_step(
    map: &Map,
    node: NodeId,
    status: GroupStatus,
    leaving: &BTreeSet<NodeId>,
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
    // A replica that begins anew is let go of first; it comes back as one that is missing.
    wanted.voters.retain(|node| !leaving.contains(node));
    wanted.learners.retain(|node| !leaving.contains(node));
    let is_root = status.group == ROOT_GROUP;
    let members = Members {
        leader: node,
        voters: status.voters,
        learners: status.learners,
        lag: status.lag,
        settled: status.settled,
        since_members: status.last_log.saturating_sub(status.members_index),
        pending_voters: status.pending_voters,
    };
    member_step(&members, &wanted).or_else(|| {
        // A draining node may keep its vote, but should not lead. The controller moves the other groups' leaders.
        let has = |node: &NodeId, state| map.nodes.get(node).is_some_and(|it| it.state == state);
        let mut heirs = members.voters.intersection(alive);
        let heir =
            heirs.find(|heir| has(heir, NodeState::Active) && members.has_caught_up(heir))?;
        (is_root && members.settled && has(&node, NodeState::Draining))
            .then_some(MemberStep::HandOver(*heir))
    })
}
