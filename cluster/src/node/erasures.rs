//! Tracks erasures of personal data: the log index of each group's last one, and the index up to which each node has
//! *scrubbed* the old copies from its files. `scrub.rs` does the scrubbing.
//!
//! State machines report erasures and gossip spreads them, so they also reach nodes that no longer hold the replica.
//! Only this node's own progress is persisted, because everything else is reported again after a restart.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::{Mutex, MutexGuard};

use onsale_log::peer::v1 as pb;
use onsale_map::{CollectMap as _, GroupId, Indexes, NodeId};

use super::Cluster;
use crate::mutex::lock;
use crate::restore::MetadataFile;
use crate::snapshot::SnapshotStore;

/// The file beside the snapshots. It has a line for each group: its id and the index up to which it is scrubbed.
const PROGRESS_FILE: MetadataFile = MetadataFile::Scrubbed;

/// The nodes of the cluster, by whether their files may still hold what was erased.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ScrubReport {
    pub scrubbed: Vec<NodeId>,
    pub pending: Vec<NodeId>,
}

pub(crate) struct Erasures {
    state: Mutex<State>,
    /// Held while the file is written.
    writing: tokio::sync::Mutex<()>,
    store: SnapshotStore,
}

#[derive(Default)]
struct State {
    erased: Indexes,
    scrubbed: Indexes,
    /// The groups that started a new replica on this node during the current scrub.
    restarted_groups: BTreeSet<GroupId>,
    /// The progress that each peer reported last.
    peers: BTreeMap<NodeId, Indexes>,
}

fn covers(scrubbed: &Indexes, group: GroupId, index: u64) -> bool {
    scrubbed.get(&group).copied().unwrap_or(0) >= index
}

impl Erasures {
    pub(super) async fn open(store: SnapshotStore) -> io::Result<Erasures> {
        let contents = store.read_metadata(PROGRESS_FILE).await?;
        let parse_line = |text: &str| {
            let (group, index) = text.split_once(' ')?;
            Some((group.parse().ok()?, index.parse().ok()?))
        };
        // A malformed file counts as no progress, which only causes one extra scrub.
        let lines: Option<Indexes> = String::from_utf8_lossy(&contents).lines().map(parse_line).collect();
        let scrubbed = lines.unwrap_or_default();
        let state = State { erased: scrubbed.clone(), scrubbed, ..State::default() };
        Ok(Erasures { state: Mutex::new(state), writing: tokio::sync::Mutex::default(), store })
    }

    pub(super) fn record(&self, group: GroupId, index: u64) {
        if index > 0 {
            let mut state = self.lock();
            let erased = state.erased.entry(group).or_default();
            *erased = index.max(*erased);
        }
    }

    pub(crate) fn report(&self) -> Vec<pb::Erasure> {
        let state = self.lock();
        let erasures = state.erased.iter().map(|(group, index)| pb::Erasure {
            group_id: *group,
            erased_index: *index,
            scrubbed_index: state.scrubbed.get(group).copied().unwrap_or(0),
        });
        erasures.collect()
    }

    pub(super) fn record_peer(&self, node: NodeId, report: &[pb::Erasure]) {
        for erasure in report {
            self.record(erasure.group_id, erasure.erased_index);
        }
        let scrubbed = report.iter().map(|it| (it.group_id, it.scrubbed_index));
        self.lock().peers.insert(node, scrubbed.collect_map());
    }

    /// Forgets the erasures that this node has not scrubbed yet, because a forced takeover may have lost their log
    /// entries. Those that survived are reported again by their replicas.
    pub(super) fn forget_unscrubbed(&self) {
        let mut state = self.lock();
        state.erased = state.scrubbed.clone();
    }

    /// Returns the erasures that this node has not scrubbed, and starts tracking the replicas that start from now on.
    pub(super) fn prepare_scrub(&self) -> Indexes {
        let mut state = self.lock();
        state.restarted_groups.clear();
        let mut pending = state.erased.clone();
        pending.retain(|group, index| !covers(&state.scrubbed, *group, *index));
        pending
    }

    pub(super) async fn finish_scrub(&self, mut done: Indexes) -> io::Result<()> {
        let _writing = self.writing.lock().await;
        let mut scrubbed = {
            let state = self.lock();
            // A replica that started during the scrub may have received the erased data again.
            done.retain(|group, _| !state.restarted_groups.contains(group));
            state.scrubbed.clone()
        };
        scrubbed.extend(done);
        self.write(scrubbed).await
    }

    /// Resets a group's scrub progress before a new replica of it starts here, because a leader that has not scrubbed
    /// yet may send the erased data again.
    pub(super) async fn reset(&self, group: GroupId) -> io::Result<()> {
        let _writing = self.writing.lock().await;
        let mut scrubbed = {
            let mut state = self.lock();
            state.restarted_groups.insert(group);
            state.scrubbed.clone()
        };
        match scrubbed.remove(&group) {
            Some(_) => self.write(scrubbed).await,
            None => Ok(()),
        }
    }

    async fn write(&self, scrubbed: Indexes) -> io::Result<()> {
        let lines = scrubbed.iter().map(|(group, index)| format!("{group} {index}\n"));
        self.store.write_metadata(PROGRESS_FILE, lines.collect()).await?;
        self.lock().scrubbed = scrubbed;
        Ok(())
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        lock(&self.state)
    }
}

impl Cluster {
    /// Returns the index of each group's last erasure, as far as this node knows.
    pub fn erasures(&self) -> Indexes {
        self.inner.collect_erasures();
        self.inner.erasures.lock().erased.clone()
    }

    /// Returns whether any of these erasures is older than a restore, which may have undone it. A restored log starts
    /// above all earlier indexes.
    pub fn predates_restore(&self, erasures: &Indexes) -> bool {
        let root = self.inner.root();
        let first = crate::restore::first_index(root.map_or(0, |root| root.status().applied));
        erasures.values().any(|index| (1..first).contains(index))
    }

    /// Returns which nodes have scrubbed up to these erasures, according to their latest reports.
    pub fn scrub_report(&self, erasures: &Indexes) -> ScrubReport {
        let (map, no_progress) = (self.map(), Indexes::new());
        let state = self.inner.erasures.lock();
        let (scrubbed, pending) = map.nodes.keys().partition(|node| {
            let scrubbed =
                if **node == self.node_id() { &state.scrubbed } else { state.peers.get(node).unwrap_or(&no_progress) };
            erasures.iter().all(|(group, index)| covers(scrubbed, *group, *index))
        });
        ScrubReport { scrubbed, pending }
    }
}
