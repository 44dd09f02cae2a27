//! Tracks erasures: the last one of each group, and up to which one each node has scrubbed its files.
//!
//! Machines report erasures and gossip spreads them, so a node that has given a replica up hears of them too. Only this
//! node's own progress is kept on disk: everything else is reported again after a restart. `scrub.rs` does the work.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::{Mutex, MutexGuard, PoisonError};

use proto::cluster::v1 as pb;

use super::Cluster;
use crate::snapshot::SnapshotStore;
use crate::types::{GroupId, NodeId, ROOT_GROUP};

/// A log index for each of some groups.
pub type Indexes = BTreeMap<GroupId, u64>;

/// The file beside the snapshots. It has a line for each group: its id and the index up to which it is scrubbed.
const NOTE: crate::restore::Note = crate::restore::Note::Scrubbed;

/// The nodes of the cluster, by whether their files may still hold what was erased.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ScrubReport {
    pub scrubbed: Vec<NodeId>,
    pub pending: Vec<NodeId>,
}

pub(crate) struct Erasures {
    known: Mutex<Known>,
    /// Held while the file is written.
    writing: tokio::sync::Mutex<()>,
    store: SnapshotStore,
}

#[derive(Default)]
struct Known {
    erased: Indexes,
    scrubbed: Indexes,
    /// The groups that came to this node since the present scrub began.
    arrived: BTreeSet<GroupId>,
    /// The progress that each peer reported last.
    peers: BTreeMap<NodeId, Indexes>,
}

fn reaches(scrubbed: &Indexes, (group, index): (&GroupId, &u64)) -> bool {
    scrubbed.get(group).copied().unwrap_or(0) >= *index
}

impl Erasures {
    pub(super) async fn open(store: SnapshotStore) -> io::Result<Erasures> {
        let note = store.read_note(NOTE).await?;
        let line = |line: &str| {
            let (group, index) = line.split_once(' ')?;
            Some((group.parse().ok()?, index.parse().ok()?))
        };
        // A file that cannot be read costs one more scrub.
        let lines: Option<Indexes> = String::from_utf8_lossy(&note).lines().map(line).collect();
        let scrubbed = lines.unwrap_or_default();
        let known = Known {
            erased: scrubbed.clone(),
            scrubbed,
            ..Known::default()
        };
        Ok(Erasures {
            known: Mutex::new(known),
            writing: tokio::sync::Mutex::default(),
            store,
        })
    }

    pub(super) fn note(&self, group: GroupId, index: u64) {
        if index > 0 {
            let mut known = self.lock();
            let erased = known.erased.entry(group).or_default();
            *erased = index.max(*erased);
        }
    }

    pub(crate) fn tell(&self) -> Vec<pb::Erasure> {
        let known = self.lock();
        let erasures = known.erased.iter().map(|(group, index)| pb::Erasure {
            group_id: *group,
            erased_index: *index,
            scrubbed_index: known.scrubbed.get(group).copied().unwrap_or(0),
        });
        erasures.collect()
    }

    pub(super) fn hear(&self, node: NodeId, told: &[pb::Erasure]) {
        for erasure in told {
            self.note(erasure.group_id, erasure.erased_index);
        }
        let scrubbed = told.iter().map(|one| (one.group_id, one.scrubbed_index));
        self.lock().peers.insert(node, scrubbed.collect());
    }

    /// Forgets the erasures that are not scrubbed here, as a restart does: a forced takeover may have lost their entries.
    /// The replicas report the others again.
    pub(super) fn forget_hearsay(&self) {
        let mut known = self.lock();
        known.erased = known.scrubbed.clone();
    }

    /// Returns the erasures that this node has not scrubbed, and begins to watch for groups that arrive.
    pub(super) fn owed(&self) -> Indexes {
        let mut known = self.lock();
        known.arrived.clear();
        let mut owed = known.erased.clone();
        owed.retain(|group, index| !reaches(&known.scrubbed, (group, index)));
        owed
    }

    /// Records a scrub that has ended.
    pub(super) async fn settle(&self, mut done: Indexes) -> io::Result<()> {
        let _writing = self.writing.lock().await;
        let mut scrubbed = {
            let known = self.lock();
            done.retain(|group, _| !known.arrived.contains(group));
            known.scrubbed.clone()
        };
        scrubbed.extend(done);
        self.write(scrubbed).await
    }

    /// Withdraws this node's word about a group before a new replica of it starts: a leader that has not scrubbed yet
    /// sends it everything again.
    pub(super) async fn withdraw(&self, group: GroupId) -> io::Result<()> {
        let _writing = self.writing.lock().await;
        let mut scrubbed = {
            let mut known = self.lock();
            known.arrived.insert(group);
            known.scrubbed.clone()
        };
        match scrubbed.remove(&group) {
            Some(_) => self.write(scrubbed).await,
            None => Ok(()),
        }
    }

    async fn write(&self, scrubbed: Indexes) -> io::Result<()> {
        let lines = scrubbed.iter();
        let lines = lines.map(|(group, index)| format!("{group} {index}\n"));
        self.store.write_note(NOTE, lines.collect()).await?;
        self.lock().scrubbed = scrubbed;
        Ok(())
    }

    fn lock(&self) -> MutexGuard<'_, Known> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Cluster {
    /// Returns the last erasure of each group that this node has heard of.
    pub fn erasures(&self) -> Indexes {
        self.inner.note_erasures();
        self.inner.erasures.lock().erased.clone()
    }

    /// Returns whether a receipt is older than a restore, which may have undone its erasure.
    pub fn predates_restore(&self, erasures: &Indexes) -> bool {
        let root = self.inner.replicas.get(ROOT_GROUP);
        let first = crate::restore::first_index(root.map_or(0, |root| root.status().applied));
        erasures.values().any(|index| (1..first).contains(index))
    }

    /// Returns which nodes have scrubbed up to these erasures, by their last words.
    pub fn scrub_report(&self, erasures: &Indexes) -> ScrubReport {
        let (map, none) = (self.map(), Indexes::new());
        let known = self.inner.erasures.lock();
        let (scrubbed, pending) = map.nodes.keys().partition(|node| {
            let scrubbed = if **node == self.node_id() {
                &known.scrubbed
            } else {
                known.peers.get(node).unwrap_or(&none)
            };
            erasures.iter().all(|erasure| reaches(scrubbed, erasure))
        });
        ScrubReport { scrubbed, pending }
    }
}
