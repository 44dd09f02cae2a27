//! Builds a node's data directory from the states in a backup, without a running cluster.
//!
//! The directory gets a new incarnation ID, and is the only member of each group. It therefore ignores the nodes of the
//! original cluster, and new nodes join it like any single-node cluster. Old nodes that the map expels are stopped.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;

use bytes::Bytes;
use onsale_map::{GroupId, Map, NodeEntry, Placement, ROOT_GROUP, RootAuditLog};
use openraft::storage::RaftLogStorage as _;

use crate::components::Components;
use crate::data_dir::Inspection;
use crate::log::{self, Log, LogMetrics};
use crate::machine::{Machine, in_one_piece};
use crate::network::fence::Fence;
use crate::root::machine::{RootMachine, SharedMap};
use crate::shared_level::SharedLevel;
use crate::snapshot::SnapshotStore;
pub use crate::snapshot::format::unpack as stream_snapshot;
use crate::types::{CommittedLeaderId, LogId, Membership, Peer, SnapshotMeta, StoredMembership, Vote};

/// The small files beside the snapshots. They describe one data directory, and are not in a backup.
#[derive(Clone, Copy)]
pub(crate) enum MetadataFile {
    /// Distinguishes a restored data directory from one that has founded a cluster.
    Restored,
    /// Not empty until a start has confirmed that no expelled node is running.
    Unchecked,
    /// The data directories of other nodes whose calls this node refuses.
    Expelled,
    /// How far erased personal data has been removed from the files.
    Scrubbed,
    /// A standby's replication progress.
    Complete,
    Clock,
    /// Not empty once the witness had a fence against this directory.
    Replaced,
}

impl MetadataFile {
    /// The comments say what a restore does with each file.
    pub(crate) fn name(self) -> &'static str {
        match self {
            // Written by `write_data_dir`.
            MetadataFile::Restored => "restored",
            MetadataFile::Unchecked => "predecessors-unchecked",
            MetadataFile::Expelled => "expelled",
            // Dropped: the new directory has nothing to scrub, is not a standby, and checks its clock against the events.
            MetadataFile::Scrubbed => "scrubbed",
            MetadataFile::Complete => "complete",
            MetadataFile::Clock => "clock",
            // Dropped: the new directory is the replacement.
            MetadataFile::Replaced => "replaced",
        }
    }
}

/// A restored cluster's logs begin at a multiple of this, so it never uses an index that its predecessor may have used.
const INDEX_STEP: u64 = 1 << 32;

/// Returns the index at which the logs of a restored cluster begin, if its backup ends before `end`.
pub fn first_index_after(end: u64) -> u64 {
    // The original cluster may have continued a little beyond its backup.
    (end + INDEX_STEP / 2).next_multiple_of(INDEX_STEP)
}

/// Returns the index at which the last restore began all logs, or 0. The root group's log is far shorter than a step.
pub(crate) fn first_index(root_index: u64) -> u64 {
    root_index / INDEX_STEP * INDEX_STEP
}

/// The root group's state machine on its own, without Raft, for replaying a backup.
pub struct StandaloneRoot(Arc<SharedMap>);

impl Default for StandaloneRoot {
    fn default() -> Self {
        StandaloneRoot(SharedMap::new(SharedLevel::default()))
    }
}

impl StandaloneRoot {
    pub fn machine(&self) -> Arc<dyn Machine> {
        Arc::new(RootMachine::new(self.0.clone()))
    }

    /// Returns the map and the audit log after the entries delivered so far.
    pub fn state(&self) -> (Map, RootAuditLog) {
        (Map::clone(&self.0.map()), self.0.audit_log().clone())
    }
}

pub struct Contents {
    /// The only node of the new cluster.
    pub node: NodeEntry,
    /// The cluster map. Its nodes and placements are replaced, but its list of expelled nodes is kept.
    pub map: Map,
    pub audit_log: RootAuditLog,
    /// The state machine snapshot of each sale group in the map.
    pub states: BTreeMap<GroupId, Bytes>,
    /// The index at which all logs continue. It must exceed every index that a state mentions.
    pub index: u64,
}

/// Writes the contents into empty disks. Returns when they are durable.
pub async fn write_data_dir(components: &Components, config: log::Config, contents: Contents) -> io::Result<()> {
    let Contents { node, mut map, audit_log, mut states, index } = contents;
    if !map.groups.keys().eq(states.keys()) {
        return Err(io::Error::other("the groups to restore do not match the cluster map"));
    }
    let id = node.id;
    let inspection = Inspection::read(components, id).await;
    let inspection = inspection.map_err(io::Error::other)?;
    let metrics = LogMetrics::unregistered().map_err(io::Error::other)?;
    let (halt, workers) = (components.halt.clone(), components.workers.clone());
    let log = Log::open(components.log_disk.clone(), config, halt, workers, metrics).await;
    let log = log.map_err(io::Error::other)?;

    let write = async {
        if !log.groups().is_empty() {
            return Err(io::Error::other("the data directory already contains data: restore into an empty one"));
        }
        let level = SharedLevel::default();
        level.raise(map.log_level());
        let snapshots = SnapshotStore::open(components, level).await?;
        let has_groups = false;
        let dir = inspection.claim(components, has_groups).await;
        snapshots.write_metadata(MetadataFile::Restored, format!("at index {index}\n")).await?;
        // Every group starts from a snapshot at `index` whose only member is this node.
        let peer =
            Peer { address: node.peer_address.clone(), incarnation: dir.map_err(io::Error::other)?.id.incarnation };
        let members = Membership::new(vec![BTreeSet::from([id])], BTreeMap::from([(id, peer)]));
        let last = LogId::new(CommittedLeaderId::new(1), index);
        let meta = SnapshotMeta {
            last_log_id: Some(last),
            last_membership: StoredMembership::new(Some(last), members.map_err(io::Error::other)?),
        };

        map.nodes = BTreeMap::from([(id, node)]);
        map.descriptions.clear();
        // The fence makes this node refuse the calls of expelled nodes.
        Fence::open(&snapshots).await?.extend(&map.fencing).await?;
        if !map.fencing.expelled.is_empty() {
            snapshots.write_metadata(MetadataFile::Unchecked, "yes\n".into()).await?;
        }
        for placement in map.groups.values_mut() {
            // In epoch 1, the group would be initialised again.
            *placement = Placement { replicas: vec![id], epoch: placement.epoch.max(1).saturating_add(1) };
        }
        states.insert(ROOT_GROUP, audit_log.encode_after(map.encode()));
        for (group, state) in states {
            snapshots.save(group, &meta, in_one_piece(|| state)).await?;
            let mut log = log.group::<openraft::TokioRuntime>(group);
            log.purge(last).await?;
            // Saving the vote waits for a sync, which also makes the purge durable.
            log.save_vote(&Vote::new(1, id)).await?;
        }
        Ok(())
    };
    let result = write.await;
    log.close().await;
    result
}
