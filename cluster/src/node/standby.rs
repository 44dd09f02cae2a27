//! Standby nodes: making one, and measuring up to which moment its copies are complete. That moment is what a forced
//! takeover may go back to.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use proto::cluster::v1 as pb;
use tokio::time::Instant;

use super::{AdminFailure, Cluster, Inner, MapFailure};
use crate::map::{Description, Map, MapRejection, NodeState};
use crate::metrics::ClusterMetrics;
use crate::snapshot::SnapshotStore;
use crate::types::{GroupId, NodeId, ROOT_GROUP};

/// The file beside the snapshots. It has a line for each group: its id and the moment, Unix milliseconds.
const NOTE: crate::restore::Note = crate::restore::Note::Complete;
/// Periods of the gossip between two writes of it.
const NOTE_PERIODS: u32 = 10;

pub(super) struct Completeness {
    known: Mutex<Known>,
    metrics: ClusterMetrics,
}

#[derive(Default)]
struct Known {
    groups: BTreeMap<GroupId, Progress>,
    noted: Option<Instant>,
    /// Since when this process is a standby, Unix milliseconds.
    standby_since_ms: Option<u64>,
}

#[derive(Clone, Copy, Default)]
struct Progress {
    /// The copy has all that was committed before this moment, Unix milliseconds; 0: not known.
    until_ms: u64,
    /// A moment, and the index that was committed then and is not applied here yet.
    goal: Option<(u64, u64)>,
}

impl Progress {
    /// Takes note of how far the copy is, and of the leader's latest word: a moment and what was committed then.
    fn advance(&mut self, applied: u64, latest: Option<(u64, u64)>) {
        // A busy group is always ahead of its latest word, so an earlier one is kept until it is reached.
        for (at_ms, index) in [self.goal.take(), latest].into_iter().flatten() {
            if applied >= index {
                self.until_ms = self.until_ms.max(at_ms);
            } else {
                self.goal.get_or_insert((at_ms, index));
            }
        }
    }
}

impl Completeness {
    /// Reads what an earlier process knew. A file that cannot be read means that nothing is known.
    pub(super) async fn open(store: &SnapshotStore, metrics: ClusterMetrics) -> Completeness {
        let note = store.read_note(NOTE).await.unwrap_or_default();
        let line = |line: &str| {
            let (group, until_ms) = line.split_once(' ')?;
            let until_ms = until_ms.parse().ok()?;
            Some((
                group.parse().ok()?,
                Progress {
                    until_ms,
                    goal: None,
                },
            ))
        };
        let known = Known {
            groups: String::from_utf8_lossy(&note)
                .lines()
                .filter_map(line)
                .collect(),
            ..Known::default()
        };
        Completeness {
            known: Mutex::new(known),
            metrics,
        }
    }

    /// Forgets how far an earlier copy of a group had come, on the disk too.
    pub(super) async fn withdraw(
        &self,
        group: GroupId,
        store: &SnapshotStore,
    ) -> std::io::Result<()> {
        let note = {
            let mut known = self.lock();
            let Some(progress) = known.groups.get_mut(&group) else {
                return Ok(());
            };
            *progress = Progress::default();
            known.note()
        };
        store.write_note(NOTE, note).await
    }

    pub(super) fn until_ms(&self, group: GroupId) -> u64 {
        self.lock().until_ms(group)
    }

    fn lock(&self) -> MutexGuard<'_, Known> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Known {
    fn until_ms(&self, group: GroupId) -> u64 {
        self.groups.get(&group).map_or(0, |copy| copy.until_ms)
    }

    /// Returns how old the oldest copy is. One that was never complete counts from the standby's beginning.
    fn lag(&mut self, map: &Map, now_ms: u64) -> Duration {
        let since_ms = *self.standby_since_ms.get_or_insert(now_ms);
        let groups = map.groups.keys().copied().chain([ROOT_GROUP]);
        let moments = groups.map(|group| self.until_ms(group));
        let oldest_ms = moments.map(|ms| if ms == 0 { since_ms } else { ms }).min();
        Duration::from_millis(now_ms.saturating_sub(oldest_ms.unwrap_or(now_ms)))
    }

    fn note(&self) -> String {
        let lines = self.groups.iter();
        lines
            .map(|(group, copy)| format!("{group} {}\n", copy.until_ms))
            .collect()
    }
}

impl Cluster {
    /// Has a node that carries nothing receive every group's log without a vote.
    pub async fn stand_by(&self, node: NodeId) -> Result<(), AdminFailure> {
        // Its site may not have reached the map yet, if it has just joined.
        let mut versions = self.map_version();
        let is_new = |map: &Map| {
            let entry = map.nodes.get(&node);
            entry.is_some_and(|entry| entry.state == NodeState::Learner)
                && map.site(node).is_empty()
        };
        let named = versions.wait_for(|_| !is_new(&self.map()));
        tokio::time::timeout(self.inner.gossip_period() * 3, named)
            .await
            .ok();
        let map = self.map();
        if !map.nodes.contains_key(&node) {
            return Err(MapFailure::Rejected(MapRejection::UnknownNode).into());
        }
        may_stand_by(&map, node).map_err(AdminFailure::Refused)?;
        self.set_node_state(node, NodeState::Standby).await
    }
}

fn may_stand_by(map: &Map, node: NodeId) -> Result<(), String> {
    if map.log_level() < Description::LEVEL {
        return Err(
            "standbys need log level 2: run `onsale ctl upgrade finish` to raise it".into(),
        );
    }
    let is_active = |node: &NodeId| map.nodes[node].state == NodeState::Active;
    if is_active(&node) || map.carries(node).next().is_some() {
        return Err(format!("node {node} may hold replicas: drain it first"));
    }
    let site = map.site(node);
    if site.is_empty() {
        return Err(format!(
            "node {node} has no site: set node.site and restart it"
        ));
    }
    let mut active = map.nodes.keys().copied().filter(is_active);
    if let Some(other) = active.find(|other| map.site(*other) == site) {
        return Err(format!(
            "node {other} sells at site {site}: a standby must be at a different site"
        ));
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

impl Inner {
    /// Returns how far the groups are committed that this node leads with a quorum, if any standby wants to know.
    pub(super) fn committed_here(&self) -> Vec<pb::Acknowledged> {
        if self.published.map().standbys().next().is_none() {
            return Vec::new();
        }
        let replicas = self.replicas.all().into_iter();
        let led = replicas.filter(|(group, _)| self.leader(*group) == Some(self.config.node_id));
        led.map(|(group_id, replica)| pb::Acknowledged {
            group_id,
            index: replica.status().committed,
        })
        .collect()
    }

    /// Returns the time by which copies are dated, Unix milliseconds. A copy's moment never goes back, so one reading of
    /// a fast clock would make it pass for complete long after the clock was corrected.
    pub(super) fn confirmed_now_ms(&self) -> u64 {
        let peers = self.gossip.clocks().into_values();
        let peers = peers.map(|(ms, at)| ms.saturating_add(at.elapsed().as_millis() as u64));
        super::clocks::confirmed_ms(self.components.wall.now_ms(), peers)
    }

    /// Compares the copies here with what their leaders said in the last round of gossip.
    pub(super) async fn measure_completeness(&self) {
        let (map, completeness) = (self.published.map(), &self.completeness);
        let is_standby = map.is_standby(self.config.node_id);
        if !is_standby {
            completeness.lock().standby_since_ms = None;
            completeness.metrics.set_standby_lag(Duration::ZERO);
        }
        // Leaders that an unfinished takeover has made know nothing of what the lost site had.
        if map.standbys().next().is_none() || self.fence.unfinished(&map).is_some() {
            return;
        }
        let now_ms = self.confirmed_now_ms();
        let mut latest = BTreeMap::new();
        let own = (Instant::now(), self.outlook());
        for (asked_at, outlook) in self.gossip.outlooks().into_values().chain([own]) {
            let at_ms = now_ms.saturating_sub(asked_at.elapsed().as_millis() as u64);
            for committed in outlook.committed {
                let word = latest.entry(committed.group_id).or_insert((0, 0));
                *word = (at_ms, committed.index).max(*word);
            }
        }
        let note = {
            let mut known = completeness.lock();
            for (group, replica) in self.replicas.all() {
                let progress = known.groups.entry(group).or_default();
                progress.advance(replica.status().applied, latest.get(&group).copied());
            }
            if is_standby {
                completeness
                    .metrics
                    .set_standby_lag(known.lag(&map, now_ms));
            }
            let pause = self.gossip_period() * NOTE_PERIODS;
            if !is_standby || known.noted.is_some_and(|noted| noted.elapsed() < pause) {
                return;
            }
            known.noted = Some(Instant::now());
            known.note()
        };
        // The snapshots' lane may be busy for long, and the gossip must go on.
        let store = self.snapshots.clone();
        self.components.spawn(async move {
            if let Err(error) = store.write_note(NOTE, note).await {
                tracing::warn!(%error, "cannot save this standby's replication progress");
            }
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_is_complete_only_up_to_a_word_that_it_has_reached() {
        let mut copy = Progress::default();
        let mut until_ms = |applied, latest| {
            copy.advance(applied, latest);
            copy.until_ms
        };
        assert_eq!(until_ms(5, Some((1_000, 10))), 0);
        assert_eq!(until_ms(9, Some((2_000, 20))), 0);
        assert_eq!(until_ms(15, Some((3_000, 30))), 1_000);
        assert_eq!(until_ms(30, None), 3_000);
        assert_eq!(until_ms(40, Some((4_000, 40))), 4_000);
        assert_eq!(until_ms(40, None), 4_000, "silence proves nothing");
    }
}
