//! Detects diverged replicas by comparing state digests, which peers exchange through gossip. A replica that differs
//! from a majority of voters at the same log index stops, even if it leads, and stays stopped across restarts until an
//! operator rebuilds it. Without such a majority, the replicas report the dispute and continue.
//!
//! To rebuild a replica, the leader removes it from the membership. It then deletes its log and snapshots, and rejoins
//! as a learner from a snapshot.
//!
//! `planted` enables a deliberate bug in mutation tests, and is otherwise false.

mod verdict;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

use onsale_log::peer::v1 as pb;
use onsale_map::{CollectMap as _, GroupId, NodeId, ROOT_GROUP};
use tokio::time::{Instant, timeout};
use verdict::{Verdict, verdict};

use super::Node;
use crate::bugs::{Bug, planted};
use crate::metrics::ClusterMetrics;
use crate::mutex::lock;
use crate::replica::registry::Replicas;

/// The root group's digest encodes the whole map. To keep its share of the CPU constant, the idle root group waits one
/// more round for each this many events.
const EVENTS_PER_ROUND: usize = 500;

/// The result of comparing a local replica's digests with those of its group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DigestStatus {
    /// The replica last agreed with a majority at this log index.
    Agrees { index: u64 },
    /// Another replica's digest differs at this log index, and neither has a majority.
    Disputed { index: u64 },
    /// The replica differed from a majority, and is stopped until it is rebuilt.
    Stopped,
    /// The replica is stopped, and waits for the leader to remove it from the membership.
    Rebuilding,
}

impl DigestStatus {
    pub fn is_stopped(self) -> bool {
        matches!(self, DigestStatus::Stopped | DigestStatus::Rebuilding)
    }
}

pub(crate) struct CrossCheck {
    metrics: ClusterMetrics,
    inner: Mutex<State>,
}

#[derive(Default)]
struct State {
    peers: BTreeMap<NodeId, BTreeMap<GroupId, PeerDigests>>,
    statuses: BTreeMap<GroupId, DigestStatus>,
    rebuilding: BTreeMap<GroupId, Instant>,
}

/// A peer's reported digests for one group, by log index.
#[derive(Default)]
struct PeerDigests {
    /// Identifies one run of the peer's replica, and is sent as `incarnation`. An earlier run's digests are discarded.
    run_id: u64,
    digests: BTreeMap<u64, u64>,
    rebuilding: bool,
}

impl CrossCheck {
    /// `stopped` lists the replicas that were stopped before this process started.
    pub(crate) fn new(metrics: ClusterMetrics, stopped: Vec<GroupId>) -> Self {
        let stopped = stopped.into_iter().map(|group| (group, DigestStatus::Stopped));
        let state = State { statuses: stopped.collect_map(), ..State::default() };
        CrossCheck { metrics, inner: Mutex::new(state) }
    }

    pub(crate) fn statuses(&self) -> BTreeMap<GroupId, DigestStatus> {
        lock(&self.inner).statuses.clone()
    }

    pub(crate) fn is_stopped(&self, group: GroupId) -> bool {
        let status = lock(&self.inner).statuses.get(&group).copied();
        status.is_some_and(DigestStatus::is_stopped)
    }

    /// Returns this node's digests for a peer, omitting those that it already has.
    pub(crate) fn report(&self, replicas: &Replicas, known: &[pb::KnownDigests]) -> Vec<pb::GroupDigests> {
        let running = replicas.all().into_iter().map(|(group, replica)| {
            let digests = replica.digests();
            let run_id = digests.run_id;
            // The peer's position counts only if it refers to this run of the replica.
            let known = known.iter().find(|known| known.group_id == group && known.incarnation == run_id);
            let fresh = match known {
                Some(known) => digests.after(known.index),
                None => digests.all(),
            };
            pb::GroupDigests {
                group_id: group,
                incarnation: run_id,
                digests: fresh.into_iter().map(|(index, digest)| pb::Digest { index, digest }).collect(),
                rebuilding: false,
            }
        });
        let state = lock(&self.inner);
        let rebuilding = state.rebuilding.keys().map(|group| pb::GroupDigests {
            group_id: *group,
            rebuilding: true,
            ..pb::GroupDigests::default()
        });
        running.chain(rebuilding).collect()
    }

    /// Returns the latest digests received from a peer, so that it does not have to repeat them.
    fn latest_from(&self, node: NodeId) -> Vec<pb::KnownDigests> {
        let state = lock(&self.inner);
        let groups = state.peers.get(&node).into_iter().flatten();
        groups
            .filter_map(|(group, peer)| {
                Some(pb::KnownDigests {
                    group_id: *group,
                    incarnation: peer.run_id,
                    index: *peer.digests.last_key_value()?.0,
                })
            })
            .collect()
    }

    fn record(&self, node: NodeId, groups: Vec<pb::GroupDigests>, digests_max: usize) {
        let mut state = lock(&self.inner);
        let by_group = state.peers.entry(node).or_default();
        // A replica that is missing from the report no longer runs, so its digests no longer count.
        by_group.retain(|group, _| groups.iter().any(|report| report.group_id == *group));
        for report in groups {
            let peer = by_group.entry(report.group_id).or_default();
            if peer.run_id != report.incarnation {
                *peer = PeerDigests { run_id: report.incarnation, ..PeerDigests::default() };
            }
            peer.rebuilding = report.rebuilding;
            peer.digests.extend(report.digests.into_iter().map(|digest| (digest.index, digest.digest)));
            while peer.digests.len() > digests_max {
                peer.digests.pop_first();
            }
        }
    }

    pub(super) fn retain(&self, nodes: &[NodeId]) {
        lock(&self.inner).peers.retain(|node, _| nodes.contains(node));
    }

    /// Returns the peers whose replica of a group waits to be removed for a rebuild.
    pub(crate) fn rebuilding(&self, group: GroupId) -> BTreeSet<NodeId> {
        let state = lock(&self.inner);
        let nodes = state.peers.iter().filter(|(_, groups)| groups.get(&group).is_some_and(|peer| peer.rebuilding));
        nodes.map(|(node, _)| *node).collect()
    }

    /// Returns the stopped local replicas, each with the time at which its rebuild was requested, if it was.
    fn stopped_here(&self) -> Vec<(GroupId, Option<Instant>)> {
        let state = lock(&self.inner);
        let stopped = state.statuses.iter().filter(|(_, it)| it.is_stopped());
        stopped.map(|(group, _)| (*group, state.rebuilding.get(group).copied())).collect()
    }

    pub(crate) fn rebuild(&self, group: GroupId) {
        let mut state = lock(&self.inner);
        state.rebuilding.entry(group).or_insert_with(Instant::now);
        state.statuses.insert(group, DigestStatus::Rebuilding);
    }

    /// Records that a stopped replica's log and snapshots were deleted, so that a new replica may start.
    pub(crate) fn clear(&self, group: GroupId) {
        let mut state = lock(&self.inner);
        state.rebuilding.remove(&group);
        state.statuses.remove(&group);
    }

    /// Records a verdict, and returns whether the replica must stop.
    fn apply_verdict(&self, group: GroupId, verdict: Verdict) -> bool {
        let mut state = lock(&self.inner);
        let before = state.statuses.get(&group).copied();
        let status = match verdict {
            Verdict::Unknown => return false,
            Verdict::Agrees { index } => {
                self.metrics.group(group).set_digest_agreed(index);
                DigestStatus::Agrees { index }
            }
            Verdict::Disputed { index } => {
                if !matches!(before, Some(DigestStatus::Disputed { .. })) {
                    tracing::error!(
                        group,
                        index,
                        "replicas differ and no majority shows which is correct: compare \
                         them before rebuilding one"
                    );
                    self.metrics.group(group).count_digest_mismatch();
                }
                DigestStatus::Disputed { index }
            }
            Verdict::Differs { index } => {
                tracing::error!(
                    group,
                    index,
                    "this replica's digest differs from the majority's: it is stopped until \
                     you run `onsale ctl groups rebuild`"
                );
                self.metrics.group(group).count_digest_mismatch();
                if planted(Bug::DifferenceUnheeded) {
                    return false;
                }
                DigestStatus::Stopped
            }
        };
        state.statuses.insert(group, status);
        status == DigestStatus::Stopped
    }

    fn verdict(&self, node: NodeId, group: GroupId, voters: &BTreeSet<NodeId>, own: &BTreeMap<u64, u64>) -> Verdict {
        let state = lock(&self.inner);
        let peers = state.peers.iter().filter_map(|(peer, groups)| {
            let reported = groups.get(&group)?;
            Some((*peer, &reported.digests))
        });
        verdict(node, voters, own, &peers.collect_map())
    }
}

impl Node {
    /// Takes a digest of each group that has applied nothing since the last round. All its replicas are then at the
    /// same index, and can be compared.
    pub(super) async fn digest_idle_groups(&self, round: u64, last_applied: &mut BTreeMap<GroupId, u64>) {
        let root_rounds = 1 + self.map().sales.len() / EVENTS_PER_ROUND;
        let mut now_applied = BTreeMap::new();
        for (group, replica) in self.replicas.all() {
            let applied = replica.status().applied;
            now_applied.insert(group, applied);
            let is_idle = last_applied.get(&group) == Some(&applied);
            let is_due = group != ROOT_GROUP || round.is_multiple_of(root_rounds as u64);
            if is_idle && is_due && !replica.digests().has(applied) {
                // If the digest times out, the replica's actors are still busy.
                timeout(self.config.heartbeat(), replica.request_digest()).await.ok();
            }
        }
        *last_applied = now_applied;
    }

    pub(super) async fn poll_with_digests(&self, node: NodeId) {
        let request = pb::ListDigestsRequest { known: self.digest_check.latest_from(node) };
        if let Some(response) = self.poll_peer(node, Some(request)).await {
            self.digest_check.record(node, response.groups, crate::replica::digests::RETAINED);
        }
    }

    pub(super) async fn stop_diverged(&self) {
        for (group, replica) in self.replicas.all() {
            let voters = replica.status().voters;
            let own = replica.digests().all();
            let node = self.config.node_id;
            let verdict = self.digest_check.verdict(node, group, &voters, &own);
            if !self.digest_check.apply_verdict(group, verdict) {
                continue;
            }
            // Persist this first, so that a restart does not resume the replica.
            if !planted(Bug::StopForgotten)
                && let Err(error) = self.snapshots.mark_stopped(group).await
            {
                tracing::error!(group, %error, "cannot record on disk that the replica has stopped");
            }
            self.replicas.remove(group);
            replica.shutdown().await;
        }
    }

    /// Deletes a stopped replica's data once the leader has removed it from the membership, either for a rebuild or
    /// because the map has placed it elsewhere.
    pub(super) async fn clear_stopped(&self) {
        let map = self.map();
        let node = self.config.node_id;
        for (group, rebuild_requested_at) in self.digest_check.stopped_here() {
            let placement = map.groups.get(&group);
            // A group without a placement counts as local. So does every group on a standby, which replicates all.
            let placed_here = placement.is_none_or(|it| it.replicas.contains(&node));
            let should_delete = rebuild_requested_at.is_some() || !(placed_here || map.is_standby(node));
            if !should_delete {
                continue;
            }
            // Wait for the leader's report that this replica is no longer a member.
            let Some(removal) = self.removal(group, rebuild_requested_at) else {
                continue;
            };
            tracing::info!(group, "removing a stopped replica");
            if self.delete_group_data(group, removal).await {
                self.digest_check.clear(group);
            }
        }
    }
}
