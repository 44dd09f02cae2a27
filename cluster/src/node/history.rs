//! Reads committed entries and snapshots for backups, and delays log purges so that a backup has time to read them.
//!
//! The delay is fixed, so a slow backup store can never keep the log from shrinking.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Mutex;
use std::time::Duration;

use onsale_map::{GroupId, NodeId, Term};
use tokio::time::Instant;

use super::{Cluster, Node};
use crate::data_dir::NO_INCARNATION;
use crate::machine::{ByteStream, Committed};
use crate::mutex::lock;
use crate::types::{EntryPayload, Payload};

#[derive(Debug)]
pub enum LogPiece {
    /// The index has not been applied yet.
    Nothing,
    /// The entry was purged, and only a snapshot covers it.
    Purged,
    /// The entries up to `last_index`, except Raft's blank and membership entries.
    Entries { entries: Vec<Committed>, last_index: u64, last_term: Term },
}

impl Cluster {
    /// Reads committed entries of the local replica from an index on: about `bytes_max` of them, and at least one.
    pub async fn read_committed(&self, group: GroupId, from: u64, bytes_max: usize) -> io::Result<LogPiece> {
        let inner = &self.inner;
        let replica = inner.replicas.get(group);
        let replica = replica.ok_or_else(|| io::Error::other(format!("this node has no replica of group {group}")))?;
        let applied = replica.status().applied;
        if applied == 0 || from > applied {
            return Ok(LogPiece::Nothing);
        }
        let entries = inner.log.read(group, from..applied + 1, bytes_max).await?;
        let (Some(first), Some(last)) = (entries.first(), entries.last()) else {
            return Ok(LogPiece::Purged);
        };
        if first.log_id.index != from {
            return Ok(LogPiece::Purged);
        }
        let (last_index, last_term) = (last.log_id.index, last.log_id.leader_id.term);
        let entries = entries.into_iter().filter_map(|entry| match entry.payload {
            EntryPayload::Normal(Payload(payload)) => {
                Some(Committed { group, term: entry.log_id.leader_id.term, index: entry.log_id.index, payload })
            }
            EntryPayload::Blank | EntryPayload::Membership(_) => None,
        });
        Ok(LogPiece::Entries { entries: entries.collect(), last_index, last_term })
    }

    /// Returns the recent digests of the local replica from an index on, by index.
    pub fn digests_from(&self, group: GroupId, index: u64) -> BTreeMap<u64, u64> {
        let replica = self.inner.replicas.get(group);
        let digests = replica.map(|replica| replica.digests().all());
        digests.unwrap_or_default().split_off(&index)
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

    /// Like `snapshot_file`, but reads the file on demand, in parts of at most `bytes_max`.
    pub async fn snapshot_parts(&self, group: GroupId, bytes_max: usize) -> io::Result<Option<(u64, ByteStream)>> {
        let newest = self.inner.snapshots.newest(group).await?;
        Ok(newest.and_then(|(meta, file)| Some((meta.last_log_id?.index, file.stream(bytes_max)))))
    }

    /// Returns the term of the last forced takeover that has started, or 0. Each takeover forks the logs' history. A
    /// node knows the term before it leads a group or applies an entry of the new history; the map has it only once the
    /// takeover has finished.
    pub fn takeover_term(&self) -> Term {
        self.inner.fence.fencing().term.max(self.map().fencing.term)
    }

    /// Returns the index at which the last restore began the logs, and the takeover term. One of them changes whenever
    /// acknowledged entries may have been lost. Returns `None` until this node has loaded the root group.
    pub fn history(&self) -> Option<(u64, Term)> {
        let applied = self.inner.root()?.status().applied;
        (applied > 0).then(|| (crate::restore::first_index(applied), self.takeover_term()))
    }

    /// Returns the node ID and incarnation ID of each member's data directory. No other cluster shares any of them.
    pub async fn incarnations(&self) -> BTreeSet<(NodeId, u64)> {
        let inner = &self.inner;
        let mut ids = BTreeSet::from([(inner.dir.id.node, inner.dir.id.incarnation)]);
        if let Some(root) = inner.root() {
            let status = root.status();
            let members = status.voters.iter().chain(&status.learners);
            ids.extend(members.filter_map(|node| Some((*node, root.committed_incarnation(*node)?))));
        }
        // Memberships from the first release have no incarnation IDs, so ask those nodes.
        if ids.iter().any(|(_, incarnation)| *incarnation == NO_INCARNATION) {
            let responses = inner.components.enter(inner.handshake_with_members()).await;
            // `known_incarnation` is set if the peer knows this node as a member.
            let members = responses.iter().filter(|it| it.known_incarnation.is_some());
            ids.extend(members.map(|it| (it.node_id, it.incarnation)));
        }
        ids.retain(|(_, incarnation)| *incarnation != NO_INCARNATION);
        ids
    }
}

/// Tracks, for each group, which entries have waited long enough to be purged.
#[derive(Default)]
pub(super) struct PurgeDelays(Mutex<BTreeMap<GroupId, PurgeDelay>>);

#[derive(Default)]
struct PurgeDelay {
    purgeable: u64,
    /// An applied index, and the time at which its delay started.
    waiting: Option<(u64, Instant)>,
}

impl PurgeDelay {
    /// Returns how far a purge up to `upto` may go now. If that falls short, it starts the delay for everything applied
    /// so far.
    fn allow(&mut self, upto: u64, applied: u64, delay: Duration, now: Instant) -> u64 {
        if let Some((index, _)) = self.waiting.take_if(|(_, since)| now - *since >= delay) {
            self.purgeable = index;
        }
        if upto > self.purgeable {
            self.waiting.get_or_insert((applied, now));
        }
        upto.min(self.purgeable)
    }
}

impl Node {
    /// Returns the index, at most `upto`, up to which a group's log may be purged now.
    pub(super) fn purgeable(&self, group: GroupId, upto: u64, applied: u64) -> u64 {
        let backup_delay_s = self.map().active_backup().map_or(0, |it| it.patience_s);
        let delay = match self.config.purge_delay_ms {
            0 => Duration::from_secs(backup_delay_s.into()),
            delay_ms => Duration::from_millis(delay_ms),
        };
        if delay.is_zero() {
            return upto;
        }
        let mut groups = lock(&self.purge_delays.0);
        let state = groups.entry(group).or_default();
        state.allow(upto, applied, delay, Instant::now())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_are_purged_only_after_they_have_waited() {
        let (mut state, start) = (PurgeDelay::default(), Instant::now());
        let mut allow = |upto, applied, after_s| {
            let now = start + Duration::from_secs(after_s);
            state.allow(upto, applied, Duration::from_secs(60), now)
        };
        assert_eq!(allow(90, 100, 0), 0);
        assert_eq!(allow(90, 150, 59), 0);
        assert_eq!(allow(90, 160, 60), 90);
        assert_eq!(allow(200, 210, 61), 100);
        assert_eq!(allow(200, 300, 121), 200);
    }
}
