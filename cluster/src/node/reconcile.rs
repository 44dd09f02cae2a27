//! Keeps the replicas that run here in line with the map: starts what is placed here, initialises
//! new groups, stops what was moved away once its group does without it. Only a replica whose log is
//! here starts before the map is known to be new: an old map places groups where they are no more.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use tokio::time::{Instant, MissedTickBehavior, interval};

use super::Inner;
use crate::bugs::{Bug, planted};
use crate::map::{Map, Placement};
use crate::types::{GroupId, NodeId, Peer, ROOT_GROUP, Term, Vote};

/// What a group's leader said when it did without this node.
pub(super) struct LetGo {
    term: Term,
    leader: NodeId,
    /// The log index of the members it had then.
    members_index: u64,
}

impl LetGo {
    /// Returns whether a replica in this term, whose newest membership is at this index, may have joined the group
    /// after the leader spoke. Gossip lags, and a replica that the group counts on again must keep its log.
    fn is_outdated_for(&self, term: Term, members_index: u64) -> bool {
        self.members_index < members_index && self.term <= term
    }
}

impl Inner {
    pub(super) async fn reconcile_loop(self: Arc<Self>) {
        let mut version = self.published.version();
        let mut tick = interval(self.gossip_period());
        tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut leftovers = self.leftovers().await;
        loop {
            tokio::select! {
                biased;
                changed = version.changed() => if changed.is_err() { return },
                _ = tick.tick() => {}
            }
            self.stop_differing().await;
            self.start_missing().await;
            if self.knows_the_map() {
                self.clear_stopped().await;
                self.initialise_new().await;
                self.stop_moved().await;
                self.remove_leftovers(&mut leftovers).await;
            }
        }
    }

    /// Returns the groups with snapshots but no log, as a crash in `forget` leaves them. Only at the start is it certain
    /// that a log which is forgotten in memory is gone from the disk too.
    async fn leftovers(&self) -> BTreeSet<GroupId> {
        let mut groups = self.snapshots.groups().await.unwrap_or_else(|error| {
            tracing::warn!(%error, "cannot list the snapshots");
            BTreeSet::new()
        });
        groups.retain(|group| !self.log.holds(*group));
        groups
    }

    /// Removes the snapshots of those that the map places elsewhere. They would keep every scrub from ending.
    async fn remove_leftovers(&self, leftovers: &mut BTreeSet<GroupId>) {
        for group in std::mem::take(leftovers) {
            let is_elsewhere = (self.published.map().groups.get(&group))
                .is_some_and(|placement| !placement.replicas.contains(&self.config.node_id))
                && !self.published.map().is_standby(self.config.node_id);
            let is_in_use = self.replicas.get(group).is_some()
                || self.log.holds(group)
                || self.check.is_stopped(group);
            if !is_elsewhere || is_in_use {
                continue;
            }
            if let Err(error) = self.snapshots.remove(group).await {
                tracing::warn!(group, %error, "cannot delete the snapshots of a moved group");
                leftovers.insert(group);
            }
        }
    }

    pub(super) async fn start_missing(&self) {
        for group in self.own_groups() {
            let runs = self.replicas.get(group).is_some();
            let may_start = self.log.holds(group) || self.knows_the_map();
            if runs || !may_start || self.check.is_stopped(group) || self.is_stopping() {
                continue;
            }
            if !self.log.holds(group)
                && let Err(error) = self.prepare_copy(group).await
            {
                tracing::error!(group, %error, "cannot start a replica");
                continue;
            }
            match (self.start_sale)(group).await {
                Ok(replica) => self.replicas.insert(group, replica),
                // Tried again with the next tick; the node is not ready meanwhile.
                Err(failure) => tracing::error!(group, %failure, "cannot start a replica"),
            }
        }
    }

    /// Withdraws what this node has said of an earlier copy of a group, before a new one begins. Writes the last forced
    /// takeover down too: after a restart the copy may lead while the map is still an older one.
    async fn prepare_copy(&self, group: GroupId) -> std::io::Result<()> {
        self.fence.extend(&self.published.map().seizure).await?;
        self.completeness.withdraw(group, &self.snapshots).await?;
        self.erasures.withdraw(group).await
    }

    /// What is placed here, and what was and has not been let go: the group may still count on it.
    fn own_groups(&self) -> BTreeSet<GroupId> {
        let map = self.published.map();
        let mut groups = self.log.groups();
        groups.retain(|group| map.groups.contains_key(group) && self.log.holds(*group));
        groups.extend(map.holds(self.config.node_id));
        if self.fence.unfinished(&map).is_some() {
            // Any node of the site must be able to finish the takeover, for which it compares all groups with the map.
            groups.extend(map.groups.keys());
        }
        groups.into_iter().collect()
    }

    /// A group's first replica writes its first membership. Later epochs never do: whoever carries
    /// the group then was brought in by its leader.
    async fn initialise_new(&self) {
        let map = self.published.map();
        for (group, placement) in &map.groups {
            let first = placement.replicas.first() == Some(&self.config.node_id);
            if !first || placement.epoch != 1 {
                continue;
            }
            let Some(replica) = self.replicas.get(*group) else {
                continue;
            };
            if !replica.status().voters.is_empty() {
                continue;
            }
            let Some(members) = self.members_of(&map, placement) else {
                continue;
            };
            if let Err(failure) = replica.initialize(members).await {
                tracing::warn!(group, %failure, "cannot initialise a group");
            }
        }
    }

    /// A replica goes when the map has placed the group elsewhere and its leader has let it go.
    async fn stop_moved(&self) {
        let map = self.published.map();
        let node = self.config.node_id;
        let holds_all = map.is_standby(node) || self.fence.unfinished(&map).is_some();
        for (group, replica) in self.replicas.all() {
            let placed_here = map
                .groups
                .get(&group)
                .is_some_and(|placement| placement.replicas.contains(&node));
            if group == ROOT_GROUP || placed_here || holds_all {
                continue;
            }
            let Some(by) = self.let_go(group, None) else {
                continue;
            };
            let is_outdated = || {
                let status = replica.status();
                by.is_outdated_for(status.term, status.members_index)
            };
            if is_outdated() {
                continue;
            }
            self.replicas.remove(group);
            replica.shutdown().await;
            if is_outdated() {
                // It joined while it was stopping. Its log stays, so the next tick starts it again.
                continue;
            }
            tracing::info!(group, "a replica was moved away");
            self.check.cleared(group);
            self.forget(group, by).await;
        }
    }

    /// The members with their addresses and folders; `None` while one of them is not known.
    fn members_of(&self, map: &Map, placement: &Placement) -> Option<BTreeMap<NodeId, Peer>> {
        let root = self.replicas.get(ROOT_GROUP)?;
        let peer = |id: &NodeId| {
            let peer = Peer {
                address: map.nodes.get(id)?.peer_address.clone(),
                life: root.surely_listed(*id)?,
            };
            Some((*id, peer))
        };
        placement.replicas.iter().map(peer).collect()
    }

    /// By whom this node was let go, when another leads the group without it among the members.
    pub(super) fn let_go(&self, group: GroupId, since: Option<Instant>) -> Option<LetGo> {
        let node = self.config.node_id;
        let (leader, led) = self.gossip.led(group, since)?;
        let among = led.voters.contains(&node) || led.learners.contains(&node);
        // A leader of an older version does not say where its members stand in the log. Without that
        // the replica could not come back safely, so it stays until another leads.
        let said = led.settled && led.members_index > 0;
        (leader != node && !among && said).then_some(LetGo {
            term: led.term,
            leader,
            members_index: led.members_index,
        })
    }

    /// Whether nothing of the group is left on the disks but what the replica must know should the
    /// group come back: that goes first.
    pub(super) async fn forget(&self, group: GroupId, by: LetGo) -> bool {
        let noted = match planted(Bug::LeaveUnnoted) {
            true => Ok(()),
            false => self.snapshots.note_let_go(group, by.members_index).await,
        };
        if let Err(error) = noted {
            tracing::warn!(group, %error, "keeping a moved group's data: cannot record that it left this node");
            return false;
        }
        let vote = Vote::new_committed(by.term, by.leader);
        if let Err(error) = self.log.forget(group, Some(vote)).await {
            tracing::warn!(group, %error, "cannot delete the log of a moved group");
            return false;
        }
        if let Err(error) = self.snapshots.remove(group).await {
            tracing::warn!(group, %error, "cannot delete the snapshots of a moved group");
            return false;
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use super::LetGo;

    const BY: LetGo = LetGo {
        term: 3,
        leader: 1,
        members_index: 10,
    };

    #[test]
    fn a_replica_that_joined_after_the_leader_spoke_stays() {
        assert!(BY.is_outdated_for(3, 11));
        assert!(BY.is_outdated_for(4, 14), "it has led the group since");
    }

    #[test]
    fn a_replica_that_knows_no_newer_membership_goes() {
        assert!(!BY.is_outdated_for(3, 10));
        assert!(!BY.is_outdated_for(3, 9));
        assert!(!BY.is_outdated_for(7, 9), "it has called elections in vain");
        assert!(!BY.is_outdated_for(2, 11), "its entry was never committed");
    }
}
