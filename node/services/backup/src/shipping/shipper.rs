//! Uploads one group's committed entries in chunks, and an occasional snapshot (a *base*), while this node leads it.
//!
//! The only state is a cursor, which can be recovered from the store. Two leaders may overlap, because they write the
//! same entries. At most one chunk is held in memory, however long the store is unavailable.
//!
//! A [`Mark`] states that everything acknowledged before a time is at or before a log index. A *proof* is a new mark
//! that the leader gets from a Raft read barrier. The store's *heads* are small objects with the latest marks. The
//! [`Claim`] shows that the store belongs to this cluster.

use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Instant;

use anyhow::{Context as _, Result, bail};
use futures::StreamExt as _;
use onsale_cluster::GroupStatus;
use onsale_cluster::machine::Committed;
use onsale_cluster::node::LogPiece;
use onsale_log::v1::{BackupChunk, BackupDigest, BackupEntry, BackupMark};
use onsale_map::{GroupId, ROOT_GROUP};
use onsale_units::lock;

use super::Shared;
use crate::claim::Claim;
use crate::layout::{self, BaseSnapshot, Chunk, Damage, Mark, Object};
use crate::read_ahead::read_chunk;
use crate::reader::read_heads;
use crate::{History, base, format_time};

const CHUNK_BYTES: usize = 4 << 20;
/// A new leader first lists the chunks of this many recent entries.
const LISTED_ENTRIES: u64 = 4;
/// After this many bytes of entries, a snapshot that the node has taken anyway is shipped to speed up restores.
const BASE_AFTER_BYTES: u64 = 128 << 20;
/// A group that has changed gets a new snapshot this often, so that retention can delete what is before it.
const BASE_INTERVAL_MS: u64 = 86_400_000;

pub struct Shipper {
    shared: Arc<Shared>,
    group: GroupId,
    cursor: Option<Cursor>,
    /// The snapshot upload in progress. Log shipping does not wait for it.
    upload: Option<JoinHandle<Result<BaseSnapshot>>>,
}

struct Cursor {
    /// The first index that the store lacks.
    next: u64,
    /// The time up to which the backup is complete.
    as_of_ms: u64,
    /// The monotonic time of `as_of_ms`, if this process has proved it.
    proved_at: Option<Instant>,
    /// The newest snapshot, or else the beginning of the log.
    base: BaseSnapshot,
    bytes_since_base: u64,
    /// The index that a requested snapshot must include.
    requested: Option<u64>,
}

impl Shipper {
    pub fn new(shared: Arc<Shared>, group: GroupId) -> Shipper {
        Shipper { shared, group, cursor: None, upload: None }
    }

    /// Ships the committed entries. A leader also proves that nothing else has been acknowledged.
    pub(crate) fn ship_committed(&mut self, is_leader: bool) -> Result<()> {
        let claim = self.shared.claim()?;
        let mut cursor = match self.cursor.take() {
            Some(cursor) => cursor,
            None => match self.find_cursor(&claim)? {
                Some(cursor) => cursor,
                None => return Ok(()),
            },
        };
        // The cursor survives a failure. A write that succeeded despite an error is simply repeated.
        let result = self.ship(&claim, &mut cursor, is_leader);
        self.cursor = Some(cursor);
        result
    }

    fn ship(&mut self, claim: &Claim, cursor: &mut Cursor, is_leader: bool) -> Result<()> {
        if self.group == ROOT_GROUP {
            self.shared.ship_missing_uploads(claim)?;
        }
        let start = Instant::now();
        let proof = is_leader.then(|| self.prove()).flatten();
        self.ship_log(claim, cursor, proof)?;
        // The newest proof counts even if its time is lower: the clock may have been ahead.
        if let Some(proof) = proof.filter(|proof| proof.index < cursor.next) {
            (cursor.as_of_ms, cursor.proved_at) = (proof.as_of_ms, Some(start));
        }
        if let Some(index) = cursor.next.checked_sub(1) {
            let digests = self.shared.cluster.digests_from(self.group, index);
            let mark = BackupMark {
                group_id: self.group,
                index,
                as_of_ms: cursor.as_of_ms,
                digest: digests.get(&index).copied(),
            };
            self.shared.set_mark(mark, cursor.proved_at);
        }
        if is_leader {
            self.ship_snapshot_if_due(claim, cursor)?;
        }
        Ok(())
    }

    /// Uses a read barrier to find an index that covers everything acknowledged until now.
    fn prove(&self) -> Option<Mark> {
        let (as_of_ms, replica) = (self.shared.now_ms(), self.shared.cluster.group(self.group)?);
        let index = self.shared.runtime.block_on(replica.read_barrier()).ok()?;
        Some(Mark { index, as_of_ms })
    }

    /// Lists only the end of the group's history, which may have a million objects, and assumes that the rest is
    /// complete.
    fn recent_history(&self) -> Result<History> {
        let (store, group) = (&self.shared.store, self.group);
        let (heads, _) = read_heads(store)?;
        let (end, mut window) = (History::new(group, &[], &heads).end(), LISTED_ENTRIES);
        loop {
            let from = end.saturating_sub(window);
            let listing = store.list_after(&layout::group_dir(group), &layout::before_chunk(from))?;
            let mut history = History::new(group, &listing, &heads);
            match history.chunks.first() {
                _ if from == 0 => return Ok(history),
                Some((chunk, _)) if chunk.first < end => {
                    // A dummy chunk stands for the entries that were not listed, so that they do not look like a hole.
                    let earlier = Chunk { first: 0, last: chunk.first - 1, as_of_ms: 0 };
                    history.chunks.insert(0, (earlier, 0));
                    return Ok(history);
                }
                // The window does not reach back to the start of a chunk, so widen it.
                _ => window = window.saturating_mul(16),
            }
        }
    }

    /// Returns `None` while it cannot tell whether the store continues this replica's log.
    fn find_cursor(&self, claim: &Claim) -> Result<Option<Cursor>> {
        let history = self.recent_history()?;
        if let Some((newest, _)) = history.chunks.iter().max_by_key(|(chunk, _)| chunk.last)
            && !self.is_same_log(*newest)?
        {
            return Ok(None);
        }
        let start = history.starts().pop();
        let next = start.map_or(0, |start| start.end);
        let beginning = BaseSnapshot { index: 0, at_ms: claim.started_ms() };
        let base = start.and_then(|start| start.base).unwrap_or(beginning);
        let since = history.chunks.iter().filter(|(chunk, _)| chunk.last > base.index);
        Ok(Some(Cursor {
            next,
            proved_at: None,
            as_of_ms: history.as_of_ms(next),
            base,
            bytes_since_base: since.map(|(_, bytes)| bytes).sum(),
            requested: None,
        }))
    }

    /// Fails if the store's log has diverged, because the cluster runs on older copies of its data. (The claim handles
    /// forced takeovers.) Returns false while the entry to compare has not been applied here.
    fn is_same_log(&self, newest: Chunk) -> Result<bool> {
        let (store, group) = (&self.shared.store, self.group);
        // The store was listed before this proof, so a leader has applied every entry in the listing.
        let proof = self.prove();
        let is_same = match self.read(newest.last, 1)? {
            LogPiece::Nothing if proof.is_none_or(|proof| proof.index >= newest.last) => return Ok(false),
            // This node is the leader, yet its log ends before the backup's.
            LogPiece::Nothing => false,
            // The entry can no longer be compared, so it is assumed to match.
            LogPiece::Purged => true,
            LogPiece::Entries { entries, last_term, .. } => match read_chunk(store, group, newest) {
                Ok(chunk) => {
                    let stored = chunk.entries.last().filter(|it| it.index == newest.last);
                    chunk.last_term == last_term
                        && stored.map(|it| &it.payload) == entries.first().map(|it| &it.payload)
                }
                Err(error) => {
                    // A damaged chunk cannot be compared either. A new snapshot lets restores start after it.
                    error.downcast::<Damage>()?;
                    self.shared.request_snapshot(group);
                    true
                }
            },
        };
        if !is_same {
            let reason = format!("the backup contains log entry {}, which this cluster does not have", newest.last);
            return Err(self.shared.mark_diverged(reason));
        }
        Ok(true)
    }

    fn ship_log(&self, claim: &Claim, cursor: &mut Cursor, proof: Option<Mark>) -> Result<()> {
        let goal = self.status()?.applied.max(proof.map_or(0, |it| it.index));
        while cursor.next <= goal {
            match self.read(cursor.next, CHUNK_BYTES)? {
                LogPiece::Nothing => break,
                LogPiece::Purged => self.skip_hole(claim, cursor)?,
                LogPiece::Entries { entries, last_index, last_term } => {
                    let chunk = Chunk {
                        first: cursor.next,
                        last: last_index,
                        // The proof dates this chunk only if the chunk reaches the proof's index. Otherwise the
                        // previous time still applies.
                        as_of_ms: proof.filter(|it| it.index <= last_index).map_or(cursor.as_of_ms, |it| it.as_of_ms),
                    };
                    cursor.bytes_since_base += self.put_chunk(claim, chunk, last_term, entries)?;
                    cursor.next = last_index + 1;
                }
            }
        }
        Ok(())
    }

    #[tracing::instrument(
        target = "onsale::task",
        name = "back_up_log",
        skip_all,
        fields(onsale.group = i64::from(self.group))
    )]
    fn put_chunk(&self, claim: &Claim, chunk: Chunk, last_term: u64, entries: Vec<Committed>) -> Result<u64> {
        if self.group == ROOT_GROUP {
            self.shared.ship_added_uploads(claim, &entries)?;
        }
        let digests = self.shared.cluster.digests_from(self.group, chunk.first.saturating_sub(1));
        let digests = digests.range(..=chunk.last);
        let entries = entries.into_iter().map(|entry| BackupEntry {
            index: entry.index,
            term: entry.term,
            payload: entry.payload,
            written_ms: 0,
        });
        let message = BackupChunk {
            group_id: self.group,
            first_index: chunk.first,
            last_index: chunk.last,
            last_term,
            written_ms: self.shared.now_ms(),
            entries: entries.collect(),
            digests: digests.map(|(&index, &digest)| BackupDigest { index, digest }).collect(),
        };
        let name = Object::Chunk(chunk).name(self.group);
        let bytes = layout::encode(&name, &message);
        let length = bytes.len() as u64;
        self.shared.put(claim, &name, bytes)?;
        self.shared.metrics.written.inc_by(length);
        Ok(length)
    }

    /// Continues from a snapshot, because the entries that the store lacks were purged from the log.
    fn skip_hole(&self, claim: &Claim, cursor: &mut Cursor) -> Result<()> {
        let (group, as_of_ms) = (self.group, cursor.as_of_ms);
        let last = cursor.next.checked_sub(1);
        if let Some(index) = last {
            // The mark needs its own object, because the heads that contain it will be replaced.
            let name = Object::Mark(Mark { index, as_of_ms }).name(group);
            self.shared.put(claim, &name, bytes::Bytes::new())?;
        }
        let base = put_base(&self.shared, claim, group, cursor.next)?;
        if last.is_some() {
            self.shared.metrics.holes.inc();
            let (from, until) = (format_time(as_of_ms), format_time(base.at_ms));
            tracing::error!(group, from, until, "the backup has a hole; no point in time within it can be restored");
        }
        (cursor.next, cursor.base, cursor.bytes_since_base) = (base.index + 1, base, 0);
        Ok(())
    }

    fn ship_snapshot_if_due(&mut self, claim: &Claim, cursor: &mut Cursor) -> Result<()> {
        if let Some(upload) = self.upload.take_if(|upload| upload.is_finished()) {
            let Ok(base) = upload.join() else {
                bail!("internal error: a thread panicked while uploading a snapshot");
            };
            (cursor.base, cursor.bytes_since_base, cursor.requested) = (base?, 0, None);
        }
        let (status, group) = (self.status()?, self.group);
        if self.upload.is_some() {
            return Ok(());
        }
        // A snapshot whose time is far ahead was stamped by a wrong clock.
        let is_old = self.shared.now_ms().abs_diff(cursor.base.at_ms) >= BASE_INTERVAL_MS;
        if self.shared.take_snapshot_request(group) || (is_old && status.applied > cursor.base.index) {
            cursor.requested.get_or_insert(status.applied);
        }
        // A requested snapshot is taken if necessary. One that is due only to the log's size waits until the node takes
        // it anyway.
        let min_index = if let Some(requested) = cursor.requested {
            requested
        } else if cursor.bytes_since_base >= BASE_AFTER_BYTES {
            cursor.base.index + 1
        } else {
            return Ok(());
        };
        if status.snapshot >= min_index {
            let (shared, claim) = (Arc::clone(&self.shared), claim.clone());
            let thread = std::thread::Builder::new().name("backup-snapshot".into());
            self.upload = Some(thread.spawn(move || put_base(&shared, &claim, group, min_index))?);
        } else if cursor.requested.is_some() {
            self.shared.runtime.block_on(self.shared.cluster.snapshot(group))?;
        }
        Ok(())
    }

    fn read(&self, from: u64, bytes_max: usize) -> Result<LogPiece> {
        Ok(self.shared.runtime.block_on(self.shared.cluster.read_committed(self.group, from, bytes_max))?)
    }

    fn status(&self) -> Result<GroupStatus> {
        let status = self.shared.cluster.status().into_iter().find(|status| status.group == self.group);
        status.context("the group is no longer on this node")
    }
}

/// Ships the node's newest snapshot of a group, which must include `min_index`.
#[tracing::instrument(
    target = "onsale::task",
    name = "back_up_snapshot",
    skip_all,
    fields(onsale.group = i64::from(group))
)]
fn put_base(shared: &Shared, claim: &Claim, group: GroupId, min_index: u64) -> Result<BaseSnapshot> {
    let _only_one_in_memory = lock(&shared.uploading);
    // Nodes of earlier releases verify snapshots too, and read only one object.
    let has_parts = shared.cluster.map().log_level() >= onsale_map::level::SNAPSHOT_PARTS;
    let part_bytes = if has_parts { base::PART_BYTES } else { usize::MAX };
    let newest = shared.runtime.block_on(shared.cluster.snapshot_parts(group, part_bytes))?;
    let newest = newest.filter(|(index, _)| *index >= min_index);
    let (index, mut file) = newest.with_context(|| format!("no snapshot includes entry {min_index} yet"))?;
    let base = BaseSnapshot { index, at_ms: shared.now_ms() };
    let parts = std::iter::from_fn(|| shared.runtime.block_on(file.next()));
    let length = base::write(&shared.store, group, base, parts, |name, part| shared.put(claim, name, part))?;
    shared.metrics.written.inc_by(length);
    Ok(base)
}
