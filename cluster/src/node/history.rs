//! Reads a node's committed entries and snapshots for a backup, and holds purges back until it has had time to.
//!
//! The wait is by time alone: no store, however slow, keeps a log from being shortened.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use tokio::time::Instant;

use super::{Cluster, Inner};
use crate::machine::Committed;
use crate::types::{EntryPayload, GroupId, NodeId, Payload, ROOT_GROUP, Term};

/// What a group's log has from an index on.
#[derive(Debug)]
pub enum LogPiece {
    /// Nothing from there on is applied yet.
    Nothing,
    /// The entry is gone: only a snapshot stands for it.
    Purged,
    /// All entries up to `last_index`, without Raft's own.
    Entries {
        entries: Vec<Committed>,
        last_index: u64,
        last_term: Term,
    },
}

impl Cluster {
    /// Reads committed entries of the local replica from an index on: about `bytes_max` of them, and at least one.
    pub async fn committed(
        &self,
        group: GroupId,
        from: u64,
        bytes_max: usize,
    ) -> io::Result<LogPiece> {
        let inner = &self.inner;
        let replica = inner.replicas.get(group).ok_or_else(|| no_replica(group))?;
        let applied = replica.status().applied;
        if applied == 0 || from > applied {
            return Ok(LogPiece::Nothing);
        }
        let read = inner.log.read(group, from..applied + 1, bytes_max).await?;
        let (Some(first), Some(last)) = (read.first(), read.last()) else {
            return Ok(LogPiece::Purged);
        };
        if first.log_id.index != from {
            return Ok(LogPiece::Purged);
        }
        let (last_index, last_term) = (last.log_id.index, last.log_id.leader_id.term);
        let entries = read.into_iter().filter_map(|entry| match entry.payload {
            EntryPayload::Normal(Payload(payload)) => Some(Committed {
                group,
                term: entry.log_id.leader_id.term,
                index: entry.log_id.index,
                payload,
            }),
            EntryPayload::Blank | EntryPayload::Membership(_) => None,
        });
        Ok(LogPiece::Entries {
            entries: entries.collect(),
            last_index,
            last_term,
        })
    }

    /// Returns the recent digests of the local replica from an index on, by index.
    pub fn digests_from(&self, group: GroupId, index: u64) -> BTreeMap<u64, u64> {
        let replica = self.inner.replicas.get(group);
        let known = replica.map(|replica| replica.digests().all());
        known.unwrap_or_default().split_off(&index)
    }

    /// Returns the newest snapshot file of the local replica, checked, with the index of its last entry.
    pub async fn snapshot_file(&self, group: GroupId) -> io::Result<Option<(u64, Vec<u8>)>> {
        let Some((meta, file)) = self.inner.snapshots.newest(group).await? else {
            return Ok(None);
        };
        let length = usize::try_from(file.length()).map_err(io::Error::other)?;
        let bytes = file.read(0, length).await?;
        Ok(meta.last_log_id.map(|last| (last.index, bytes)))
    }

    /// Returns the term of the last forced takeover that has begun, or 0: each begins another history of the logs. A node
    /// knows it before it leads a group or applies an entry of that history. The map has it once the takeover is finished.
    pub fn seizure_term(&self) -> Term {
        self.inner.fence.seizure().term.max(self.map().seizure.term)
    }

    /// Returns the folders of the cluster's nodes, each as its node and its life. No other cluster has one of them.
    pub async fn folders(&self) -> BTreeSet<(NodeId, u64)> {
        let inner = &self.inner;
        let mut folders = BTreeSet::from([(inner.folder.name.node, inner.folder.name.life)]);
        if let Some(root) = inner.replicas.get(ROOT_GROUP) {
            let status = root.status();
            let members = status.voters.iter().chain(&status.learners);
            folders.extend(members.filter_map(|node| Some((*node, root.surely_listed(*node)?))));
        }
        // Memberships of the first release name no lives: those nodes are asked.
        if folders.iter().any(|(_, life)| *life == 0) {
            let met = inner.components.enter(inner.meet_members()).await;
            let ours = met.iter().filter(|met| met.known_life.is_some());
            folders.extend(ours.map(|met| (met.node_id, met.life)));
        }
        folders.retain(|(_, life)| *life != 0);
        folders
    }
}

fn no_replica(group: GroupId) -> io::Error {
    io::Error::other(format!("this node has no replica of group {group}"))
}

/// How far each group's log has waited long enough to be purged.
#[derive(Default)]
pub(super) struct Lingering(Mutex<BTreeMap<GroupId, Linger>>);

#[derive(Default)]
struct Linger {
    ripe: u64,
    /// An index that was applied at that moment.
    waiting: Option<(u64, Instant)>,
}

impl Linger {
    fn allow(&mut self, upto: u64, applied: u64, delay: Duration, now: Instant) -> u64 {
        if let Some((index, _)) = self.waiting.take_if(|(_, since)| now - *since >= delay) {
            self.ripe = index;
        }
        if upto > self.ripe {
            self.waiting.get_or_insert((applied, now));
        }
        upto.min(self.ripe)
    }
}

impl Inner {
    /// Returns how far a group's log may be purged now, on the way to `upto`.
    pub(super) fn purgeable(&self, group: GroupId, upto: u64, applied: u64) -> u64 {
        if self.config.purge_delay_ms == 0 {
            return upto;
        }
        let delay = Duration::from_millis(self.config.purge_delay_ms);
        let groups = self.lingering.0.lock();
        let mut groups = groups.unwrap_or_else(PoisonError::into_inner);
        let linger = groups.entry(group).or_default();
        linger.allow(upto, applied, delay, Instant::now())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_are_purged_only_after_they_have_waited() {
        let (mut linger, start) = (Linger::default(), Instant::now());
        let mut allow = |upto, applied, after_s| {
            let now = start + Duration::from_secs(after_s);
            linger.allow(upto, applied, Duration::from_secs(60), now)
        };
        assert_eq!(allow(90, 100, 0), 0);
        assert_eq!(allow(90, 150, 59), 0);
        assert_eq!(allow(90, 160, 60), 90);
        assert_eq!(allow(200, 210, 61), 100);
        assert_eq!(allow(200, 300, 121), 200);
    }
}
