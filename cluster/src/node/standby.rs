//! Makes a node a standby, which replicates every group without voting, and tracks the time up to which each of its
//! replicas is complete. A forced takeover may lose whatever was committed after that time.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use onsale_log::peer::v1 as pb;
use onsale_map::{CollectMap as _, GroupId, Map, MapRejection, NodeDescription, NodeId, NodeState, ROOT_GROUP};
use tokio::time::Instant;

use super::{AdminFailure, Cluster, MapFailure, Node};
use crate::metrics::ClusterMetrics;
use crate::mutex::lock;
use crate::restore::MetadataFile;
use crate::snapshot::SnapshotStore;

/// The file in the snapshot directory. Each line has a group's ID and its `until_ms`.
const PROGRESS_FILE: MetadataFile = MetadataFile::Complete;
/// The number of gossip periods between writes of that file.
const SAVE_PERIODS: u32 = 10;

pub(super) struct StandbyProgress {
    state: Mutex<State>,
    metrics: ClusterMetrics,
}

#[derive(Default)]
struct State {
    groups: BTreeMap<GroupId, Progress>,
    saved_at: Option<Instant>,
    /// When this process became a standby, in Unix milliseconds.
    standby_since_ms: Option<u64>,
}

#[derive(Clone, Copy, Default)]
struct Progress {
    /// The replica has everything that was committed before this Unix time. 0 means unknown.
    until_ms: u64,
    /// A report whose index this replica has yet to apply.
    goal: Option<CommitReport>,
}

/// A leader's commit index at a Unix time.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct CommitReport {
    at_ms: u64,
    index: u64,
}

impl Progress {
    fn advance(&mut self, applied: u64, latest: Option<CommitReport>) {
        // In a busy group, the latest report is always ahead, so keep an earlier one until it is reached.
        for report in [self.goal.take(), latest].into_iter().flatten() {
            if applied >= report.index {
                self.until_ms = self.until_ms.max(report.at_ms);
            } else {
                self.goal.get_or_insert(report);
            }
        }
    }
}

impl StandbyProgress {
    /// Loads the saved progress. An unreadable file counts as empty.
    pub(super) async fn open(store: &SnapshotStore, metrics: ClusterMetrics) -> StandbyProgress {
        let contents = store.read_metadata(PROGRESS_FILE).await.unwrap_or_default();
        let parse_line = |line: &str| {
            let (group, until_ms) = line.split_once(' ')?;
            let (until_ms, goal) = (until_ms.parse().ok()?, None);
            Some((group.parse().ok()?, Progress { until_ms, goal }))
        };
        let text = String::from_utf8_lossy(&contents);
        let state = State { groups: text.lines().filter_map(parse_line).collect_map(), ..State::default() };
        StandbyProgress { state: Mutex::new(state), metrics }
    }

    /// Durably resets the progress of a group's earlier replica.
    pub(super) async fn reset(&self, group: GroupId, store: &SnapshotStore) -> std::io::Result<()> {
        let contents = {
            let mut state = self.lock();
            let Some(progress) = state.groups.get_mut(&group) else {
                return Ok(());
            };
            *progress = Progress::default();
            state.encode()
        };
        store.write_metadata(PROGRESS_FILE, contents).await
    }

    pub(super) fn until_ms(&self, group: GroupId) -> u64 {
        self.lock().until_ms(group)
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        lock(&self.state)
    }
}

impl State {
    fn until_ms(&self, group: GroupId) -> u64 {
        self.groups.get(&group).map_or(0, |progress| progress.until_ms)
    }

    /// Returns the lag of the slowest replica. One that was never complete counts from when the node became a standby.
    fn lag(&mut self, map: &Map, now_ms: u64) -> Duration {
        let since_ms = *self.standby_since_ms.get_or_insert(now_ms);
        let times = map.groups.keys().copied().chain([ROOT_GROUP]).map(|group| self.until_ms(group));
        let oldest_ms = times.map(|ms| if ms == 0 { since_ms } else { ms }).min();
        Duration::from_millis(now_ms.saturating_sub(oldest_ms.unwrap_or(now_ms)))
    }

    fn encode(&self) -> String {
        self.groups.iter().map(|(group, progress)| format!("{group} {}\n", progress.until_ms)).collect()
    }
}

impl Cluster {
    /// Makes a node without replicas a standby.
    pub async fn make_standby(&self, node: NodeId) -> Result<(), AdminFailure> {
        // A node that has just joined may not have its site in the map yet, so wait briefly for that.
        let mut versions = self.map_version();
        let is_new = |map: &Map| {
            let entry = map.nodes.get(&node);
            entry.is_some_and(|entry| entry.state == NodeState::Learner) && map.site(node).is_empty()
        };
        let has_site = versions.wait_for(|_| !is_new(&self.map()));
        tokio::time::timeout(self.inner.gossip_period() * 3, has_site).await.ok();
        let map = self.map();
        if !map.nodes.contains_key(&node) {
            return Err(MapFailure::Rejected(MapRejection::UnknownNode).into());
        }
        check_can_stand_by(&map, node).map_err(AdminFailure::Refused)?;
        self.set_node_state(node, NodeState::Standby).await
    }
}

fn check_can_stand_by(map: &Map, node: NodeId) -> Result<(), String> {
    if map.log_level() < NodeDescription::LEVEL {
        return Err("standbys need log level 2: wait for the migration, which `onsale ctl upgrade` shows".into());
    }
    let is_active = |node: &NodeId| map.nodes[node].state == NodeState::Active;
    if is_active(&node) || map.groups_on(node).next().is_some() {
        return Err(format!("node {node} may hold replicas: drain it first"));
    }
    let site = map.site(node);
    if site.is_empty() {
        return Err(format!("node {node} has no site: set node.site and restart it"));
    }
    if let Some(other) = map.nodes.keys().copied().filter(is_active).find(|other| map.site(*other) == site) {
        return Err(format!("node {other} sells at site {site}: a standby must be at a different site"));
    }
    match map.standbys().find(|other| map.site(*other) != site) {
        Some(other) => Err(format!(
            "node {other} is a standby at site {:?}, but node {node} is at {site}: all \
             standbys must share one site",
            map.site(other)
        )),
        None => Ok(()),
    }
}

impl Node {
    /// Returns the commit index of each group that this node leads with a quorum. Empty if there are no standbys.
    pub(super) fn leader_commit_indexes(&self) -> Vec<pb::Acknowledged> {
        if self.map().standbys().next().is_none() {
            return Vec::new();
        }
        let led = self.replicas.all().into_iter().filter(|(group, _)| self.leader(*group) == Some(self.config.node_id));
        led.map(|(group_id, replica)| pb::Acknowledged { group_id, index: replica.status().committed }).collect()
    }

    /// Returns the Unix time with which progress is dated, capped by the peers' clocks. Progress never decreases, so
    /// one reading of a fast clock would make a replica look complete long after the clock was corrected.
    pub(super) fn confirmed_now_ms(&self) -> u64 {
        let peers = self.gossip.clocks().into_values();
        let peers = peers.map(|(ms, at)| ms.saturating_add(at.elapsed().as_millis() as u64));
        super::clocks::confirmed_ms(self.components.wall.now_ms(), peers)
    }

    /// Compares the local replicas with the commit indexes that their leaders reported in the last gossip round.
    pub(super) async fn measure_standby_progress(&self) {
        let (map, standby) = (self.map(), &self.standby_progress);
        let is_standby = map.is_standby(self.config.node_id);
        if !is_standby {
            standby.lock().standby_since_ms = None;
            standby.metrics.set_standby_lag(Duration::ZERO);
        }
        // During an unfinished takeover, progress must not advance: the new leaders do not know what the lost site had
        // committed.
        if map.standbys().next().is_none() || self.fence.pending_fencing(&map).is_some() {
            return;
        }
        let now_ms = self.confirmed_now_ms();
        // Find each group's newest report. A report is dated when it was requested.
        let mut latest = BTreeMap::<GroupId, CommitReport>::new();
        let own = (Instant::now(), self.outlook());
        for (polled_at, report) in self.gossip.outlooks().into_values().chain([own]) {
            let at_ms = now_ms.saturating_sub(polled_at.elapsed().as_millis() as u64);
            for committed in report.committed {
                let newest = latest.entry(committed.group_id).or_default();
                *newest = CommitReport { at_ms, index: committed.index }.max(*newest);
            }
        }
        // Advance each replica's progress. Only a standby saves it, and only every `SAVE_PERIODS`.
        let contents = {
            let mut state = standby.lock();
            for (group, replica) in self.replicas.all() {
                if group == ROOT_GROUP && self.is_behind_on_uploads() {
                    continue;
                }
                let progress = state.groups.entry(group).or_default();
                progress.advance(replica.status().applied, latest.get(&group).copied());
            }
            if is_standby {
                let lag = state.lag(&map, now_ms);
                standby.metrics.set_standby_lag(lag);
            }
            let interval = self.gossip_period() * SAVE_PERIODS;
            let was_just_saved = state.saved_at.is_some_and(|at| at.elapsed() < interval);
            if !is_standby || was_just_saved {
                return;
            }
            state.saved_at = Some(Instant::now());
            state.encode()
        };
        // Spawn the write, so that a busy snapshot thread cannot stall gossip.
        let store = self.snapshots.clone();
        self.components.spawn(async move {
            if let Err(error) = store.write_metadata(PROGRESS_FILE, contents).await {
                tracing::warn!(%error, "cannot save this standby's replication progress");
            }
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn progress_advances_only_to_reports_that_were_applied() {
        let mut progress = Progress::default();
        let mut until_ms = |applied, latest: Option<(u64, u64)>| {
            progress.advance(applied, latest.map(|(at_ms, index)| CommitReport { at_ms, index }));
            progress.until_ms
        };
        // The arguments are the applied index and the leader's (time, commit index). Index 10 stays the goal until the
        // third call passes it, which proves completeness up to time 1,000.
        assert_eq!(until_ms(5, Some((1_000, 10))), 0);
        assert_eq!(until_ms(9, Some((2_000, 20))), 0);
        assert_eq!(until_ms(15, Some((3_000, 30))), 1_000);
        assert_eq!(until_ms(30, None), 3_000);
        assert_eq!(until_ms(40, Some((4_000, 40))), 4_000);
        assert_eq!(until_ms(40, None), 4_000, "silence proves nothing");
    }
}
