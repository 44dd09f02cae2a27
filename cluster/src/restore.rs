//! Makes a node's folder out of states, without a cluster: what a restore from a backup needs of this crate.
//!
//! The folder has a new life, and it alone is a member of each group. So no node of the cluster that the states came from
//! is listened to, and other nodes come in as they do into any cluster of one. Those that the map expels are stopped.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;

use bytes::Bytes;
use openraft::storage::RaftLogStorage as _;

use crate::components::Components;
use crate::folder::Found;
use crate::level::Reached;
use crate::log::{self, Log, LogMetrics};
use crate::machine::Machine;
use crate::map::machine::{Published, RootMachine};
use crate::map::{Map, NodeEntry, Placement, Trail};
use crate::network::fence::Fence;
use crate::snapshot::{SnapshotStore, format};
use crate::types::{
    CommittedLeaderId, GroupId, LogId, Membership, Peer, ROOT_GROUP, SnapshotMeta,
    StoredMembership, Vote,
};

/// The file beside the snapshots that tells a restored folder from one that has founded a cluster.
pub(crate) const NOTE: Note = Note::Restored;

/// The file that is not empty until a start has found none of the expelled nodes running.
pub(crate) const UNCHECKED_NOTE: Note = Note::Unchecked;

/// The small files beside the snapshots. They describe one data directory, and are not in a backup.
#[derive(Clone, Copy)]
pub(crate) enum Note {
    Restored,
    Unchecked,
    Expelled,
    Scrubbed,
    Complete,
    Clock,
}

impl Note {
    /// The arms also declare what a restore does with each file.
    pub(crate) fn name(self) -> &'static str {
        match self {
            // Written by `make_folder`.
            Note::Restored => "restored",
            Note::Unchecked => "predecessors-unchecked",
            Note::Expelled => "expelled",
            // Dropped: the new directory has nothing to scrub, is not a standby, and checks its clock against the events.
            Note::Scrubbed => "scrubbed",
            Note::Complete => "complete",
            Note::Clock => "clock",
        }
    }
}

/// A restored cluster's logs begin at a multiple of this, so it never uses an index that its predecessor may have used.
const INDEX_STEP: u64 = 1 << 32;

/// Returns the index at which the logs of a restored cluster begin, if its backup ends before `end`.
pub fn first_index_after(end: u64) -> u64 {
    // The predecessor went on a little beyond its backup.
    (end + INDEX_STEP / 2).next_multiple_of(INDEX_STEP)
}

/// Returns the index at which the last restore began all logs, or 0. The root group's log is far shorter than a step.
pub(crate) fn first_index(root_index: u64) -> u64 {
    root_index / INDEX_STEP * INDEX_STEP
}

/// Checks a snapshot file. Returns the index of its last entry and the state in it.
pub fn unpack_snapshot(group: GroupId, file: &[u8]) -> io::Result<(u64, Bytes)> {
    let (meta, state) = format::decode(group, file).map_err(io::Error::other)?;
    Ok((meta.last_log_id.map_or(0, |last| last.index), state.into()))
}

/// The root group's machine without a group.
pub struct LoneRoot(Arc<Published>);

impl Default for LoneRoot {
    fn default() -> Self {
        LoneRoot(Published::new(Reached::default()))
    }
}

impl LoneRoot {
    pub fn machine(&self) -> Arc<dyn Machine> {
        Arc::new(RootMachine::new(self.0.clone()))
    }

    /// Returns the map and the audit trail after what was delivered.
    pub fn state(&self) -> (Map, Trail) {
        (Map::clone(&self.0.map()), self.0.trail().clone())
    }
}

/// Everything that a new folder is to hold.
pub struct Contents {
    /// The one node of the new cluster.
    pub node: NodeEntry,
    /// Its nodes and placements are replaced. Its fence stays.
    pub map: Map,
    pub trail: Trail,
    /// The state of each sale group of the map, as its machine's snapshot has it.
    pub states: BTreeMap<GroupId, Bytes>,
    /// The index at which all logs go on: beyond every index that a state mentions.
    pub index: u64,
}

/// Writes the contents into empty disks. Returns when they are durable.
pub async fn make_folder(
    components: &Components,
    config: log::Config,
    contents: Contents,
) -> io::Result<()> {
    let Contents {
        node,
        mut map,
        trail,
        mut states,
        index,
    } = contents;
    if !map.groups.keys().eq(states.keys()) {
        return Err(io::Error::other(
            "the groups to restore do not match the cluster map",
        ));
    }
    let id = node.id;
    let found = Found::look(components, id).await;
    let found = found.map_err(io::Error::other)?;
    let metrics = LogMetrics::unregistered().map_err(io::Error::other)?;
    let (halt, lanes) = (components.halt.clone(), components.lanes.clone());
    let log = Log::open(components.log_disk.clone(), config, halt, lanes, metrics).await;
    let log = log.map_err(io::Error::other)?;

    let written = async {
        if !log.groups().is_empty() {
            return Err(io::Error::other(
                "the data directory already contains data: restore into an empty one",
            ));
        }
        let level = Reached::default();
        level.reach(map.log_level());
        let snapshots = SnapshotStore::open(components, level).await?;
        let folder = found.take(components, false).await;
        snapshots
            .write_note(NOTE, format!("at index {index}\n"))
            .await?;
        let peer = Peer {
            address: node.peer_address.clone(),
            life: folder.map_err(io::Error::other)?.name.life,
        };
        let members = Membership::new(vec![BTreeSet::from([id])], BTreeMap::from([(id, peer)]));
        let last = LogId::new(CommittedLeaderId::new(1), index);
        let meta = SnapshotMeta {
            last_log_id: Some(last),
            last_membership: StoredMembership::new(Some(last), members.map_err(io::Error::other)?),
        };

        map.nodes = BTreeMap::from([(id, node)]);
        map.descriptions.clear();
        Fence::open(&snapshots).await?.extend(&map.seizure).await?;
        if !map.seizure.expelled.is_empty() {
            snapshots.write_note(UNCHECKED_NOTE, "yes\n".into()).await?;
        }
        for placement in map.groups.values_mut() {
            // Under its first epoch a group would be founded anew.
            *placement = Placement {
                replicas: vec![id],
                epoch: placement.epoch.max(1).saturating_add(1),
            };
        }
        states.insert(ROOT_GROUP, trail.encode_behind(map.encode()));
        for (group, state) in states {
            snapshots.save(group, &meta, state).await?;
            let mut log = log.group::<openraft::TokioRuntime>(group);
            log.purge(last).await?;
            // A vote returns when it is durable, and with it the purge.
            log.save_vote(&Vote::new(1, id)).await?;
        }
        Ok(())
    };
    let written = written.await;
    log.close().await;
    written
}
