//! Reconciles the local replicas with the cluster map. It starts the groups placed here, initialises new ones, and
//! deletes a moved replica once its group has removed it from the membership. Until the map is known to be current,
//! only replicas with a local log start, because an old map has outdated placements.
//!
//! Two kinds of node keep groups that are not placed on them. A *standby* replicates every group without voting. And
//! during a *forced takeover*, in which the survivors expel a lost site, every survivor keeps every group until the map
//! records the takeover.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use onsale_map::{GroupId, Map, NodeId, Placement, ROOT_GROUP, Term};
use tokio::time::Instant;

use super::{Node, ticker};
use crate::bugs::{Bug, planted};
use crate::types::{Peer, Vote};

/// A leader's report that this node is no longer a member of its group.
pub(super) struct Removal {
    term: Term,
    leader: NodeId,
    /// The log index of the leader's membership at that time.
    members_index: u64,
}

impl Removal {
    /// Returns whether a replica with this term and membership index may have rejoined after the report. Gossip lags,
    /// and a replica that is a member again must keep its log.
    fn is_outdated_for(&self, term: Term, members_index: u64) -> bool {
        // A higher index from an earlier term does not count, because that membership was never committed.
        self.members_index < members_index && self.term <= term
    }
}

impl Node {
    pub(super) async fn reconcile_loop(self: Arc<Self>) {
        let mut version = self.shared_map.version();
        let mut tick = ticker(self.gossip_period());
        let mut leftovers = self.find_leftovers().await;
        loop {
            tokio::select! {
                biased;
                changed = version.changed() => if changed.is_err() { return },
                _ = tick.tick() => {}
            }
            self.stop_diverged().await;
            self.start_missing().await;
            if self.has_current_map() {
                self.clear_stopped().await;
                self.initialise_new().await;
                self.stop_moved().await;
                self.remove_leftovers(&mut leftovers).await;
            }
        }
    }

    /// Returns the groups with snapshots but no log, as a crash in `delete_group_data` leaves them. Call it only at
    /// startup: later, a log that was dropped from memory may still be on the disk.
    async fn find_leftovers(&self) -> BTreeSet<GroupId> {
        let mut groups = self.snapshots.groups().await.unwrap_or_else(|error| {
            tracing::warn!(%error, "cannot list the snapshots");
            BTreeSet::new()
        });
        groups.retain(|group| !self.log.has_entries(*group));
        groups
    }

    /// Deletes the leftover snapshots of groups that are placed elsewhere. The removal of erased personal data
    /// (`scrub.rs`) waits until all older snapshots are gone, so it would otherwise never finish.
    async fn remove_leftovers(&self, leftovers: &mut BTreeSet<GroupId>) {
        for group in std::mem::take(leftovers) {
            let is_elsewhere = (self.map().groups.get(&group))
                .is_some_and(|placement| !placement.replicas.contains(&self.config.node_id))
                && !self.map().is_standby(self.config.node_id);
            // A replica that was stopped because its state diverged from its peers' keeps its files.
            let is_in_use = self.replicas.get(group).is_some()
                || self.log.has_entries(group)
                || self.digest_check.is_stopped(group);
            if !is_elsewhere || is_in_use {
                continue;
            }
            if let Err(error) = self.snapshots.remove(group).await {
                tracing::warn!(group, %error, "cannot delete the snapshots of a moved group");
                leftovers.insert(group);
            }
        }
    }

    /// Starts the replicas that should run here but do not, except those that were stopped because they diverged.
    pub(super) async fn start_missing(&self) {
        for group in self.own_groups() {
            let is_running = self.replicas.get(group).is_some();
            let may_start = self.log.has_entries(group) || self.has_current_map();
            if is_running || !may_start || self.digest_check.is_stopped(group) || self.is_stopping() {
                continue;
            }
            if !self.log.has_entries(group)
                && let Err(error) = self.prepare_replica(group).await
            {
                tracing::error!(group, %error, "cannot start a replica");
                continue;
            }
            match (self.start_sale_replica)(group).await {
                Ok(replica) => self.replicas.insert(group, replica),
                // The next tick retries. Until then, the node is not ready.
                Err(failure) => tracing::error!(group, %failure, "cannot start a replica"),
            }
        }
    }

    /// Resets the progress recorded for an earlier replica of a group, before a new one starts. Also persists the last
    /// forced takeover, because after a restart the replica may lead while the local map is still outdated.
    async fn prepare_replica(&self, group: GroupId) -> std::io::Result<()> {
        self.fence.extend(&self.map().fencing).await?;
        self.standby_progress.reset(group, &self.snapshots).await?;
        self.erasures.reset(group).await
    }

    /// Returns the groups placed here, and those that still have a local log, since they may still depend on this node.
    fn own_groups(&self) -> BTreeSet<GroupId> {
        let map = self.map();
        let mut groups = self.log.groups();
        groups.retain(|group| map.groups.contains_key(group) && self.log.has_entries(*group));
        groups.extend(map.replicated_groups(self.config.node_id));
        if self.fence.pending_fencing(&map).is_some() {
            // Any node of the site must be able to finish the takeover, for which it compares all groups with the map.
            groups.extend(map.groups.keys());
        }
        groups.into_iter().collect()
    }

    /// Writes the first membership of each new group whose first replica is here. A placement's epoch counts its
    /// changes, so a group is new only in epoch 1. All later replicas are added by the group's leader.
    async fn initialise_new(&self) {
        let map = self.map();
        for (group, placement) in &map.groups {
            let first = placement.replicas.first() == Some(&self.config.node_id);
            if !first || placement.epoch != 1 {
                continue;
            }
            let Some(replica) = self.replicas.get(*group) else {
                continue;
            };
            // A replica that has voters is already initialised.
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

    /// Deletes the replicas that the map has placed elsewhere and their leaders have removed.
    async fn stop_moved(&self) {
        let map = self.map();
        let node = self.config.node_id;
        let holds_all = map.is_standby(node) || self.fence.pending_fencing(&map).is_some();
        for (group, replica) in self.replicas.all() {
            let placed_here = map.groups.get(&group).is_some_and(|it| it.replicas.contains(&node));
            if group == ROOT_GROUP || placed_here || holds_all {
                continue;
            }
            let Some(removal) = self.removal(group, None) else {
                if self.never_joined(group) {
                    // Nothing is deleted. If an entry arrives meanwhile, the next tick starts the replica again.
                    self.replicas.remove(group);
                    replica.shutdown().await;
                    tracing::info!(group, "a move to this node was cancelled");
                }
                continue;
            };
            let is_outdated = || {
                let status = replica.status();
                removal.is_outdated_for(status.term, status.members_index)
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
            self.digest_check.clear(group);
            self.delete_group_data(group, removal).await;
        }
    }

    /// Returns whether the local replica is empty, and its leader does not list it. If the group still has its first
    /// membership, at log index 0, such a replica never gets a `Removal`.
    fn never_joined(&self, group: GroupId) -> bool {
        let report = self.gossip.leader_report(group, None);
        report.is_some_and(|(_, it)| !it.lists(self.config.node_id)) && !self.log.has_entries(group)
    }

    /// Returns a placement's nodes with their addresses and incarnation IDs, or `None` while any is unknown.
    fn members_of(&self, map: &Map, placement: &Placement) -> Option<BTreeMap<NodeId, Peer>> {
        let root = self.root()?;
        let peer = |id: &NodeId| {
            let peer = Peer {
                address: map.nodes.get(id)?.peer_address.clone(),
                incarnation: root.committed_incarnation(*id)?,
            };
            Some((*id, peer))
        };
        placement.replicas.iter().map(peer).collect()
    }

    /// Returns the report of another node that leads the group without this one as a member.
    pub(super) fn removal(&self, group: GroupId, since: Option<Instant>) -> Option<Removal> {
        let node = self.config.node_id;
        let (leader, report) = self.gossip.leader_report(group, since)?;
        // The membership must be committed and not joint (`settled`). Its log index is needed too, for the replica to
        // return safely later.
        let is_final = report.settled && report.members_index > 0;
        (leader != node && !report.lists(node) && is_final).then_some(Removal {
            term: report.term,
            leader,
            members_index: report.members_index,
        })
    }

    /// Deletes a group's log and snapshots, and returns whether that succeeded. It first records the removal, which a
    /// replica needs if the group ever returns.
    pub(super) async fn delete_group_data(&self, group: GroupId, removal: Removal) -> bool {
        // Mutation tests can enable a deliberate bug that skips the record.
        let saved = if planted(Bug::LeaveUnnoted) {
            Ok(())
        } else {
            self.snapshots.save_removal(group, removal.members_index).await
        };
        if let Err(error) = saved {
            tracing::warn!(group, %error, "keeping a moved group's data: cannot record that it left this node");
            return false;
        }
        // Keep a vote for the leader that removed this replica, so that it cannot go back to an earlier term if the
        // group returns.
        let vote = Vote::new_committed(removal.term, removal.leader);
        if let Err(error) = self.log.remove_group(group, Some(vote)).await {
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
    use super::Removal;

    const REMOVAL: Removal = Removal { term: 3, leader: 1, members_index: 10 };

    #[test]
    fn removal_is_outdated_if_the_replica_rejoined() {
        assert!(REMOVAL.is_outdated_for(3, 11));
        assert!(REMOVAL.is_outdated_for(4, 14), "it has led since");
    }

    #[test]
    fn removal_applies_without_a_newer_membership() {
        assert!(!REMOVAL.is_outdated_for(3, 10));
        assert!(!REMOVAL.is_outdated_for(3, 9));
        assert!(!REMOVAL.is_outdated_for(7, 9), "its elections failed");
        assert!(!REMOVAL.is_outdated_for(2, 11), "never committed");
    }
}
