//! Ships one group while this node leads it: committed entries in chunks, and a snapshot now and then.
//!
//! It keeps nothing but its place, which it finds again in the store. Two leaders may overlap: they write the same
//! entries. Its memory is one chunk, however long the store is away.

use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Instant;

use anyhow::{Context as _, bail};
use cluster::GroupStatus;
use cluster::machine::Committed;
use cluster::node::LogPiece;
use cluster::types::GroupId;
use proto::log::v1::{BackupChunk, BackupDigest, BackupEntry, BackupMark};

use super::{Shared, lock};
use crate::claim::Claim;
use crate::layout::{self, Base, Chunk, Damage, Mark, Object};
use crate::read_ahead::read_chunk;
use crate::reader::read_heads;
use crate::{History, moment};

const LOG_TARGET: &str = "onsale::backup::shipper";

const CHUNK_BYTES: usize = 4 << 20;
/// A new leader first lists the chunks of so many of the last entries.
const LISTED_ENTRIES: u64 = 4;
/// A snapshot that the node has taken anyway is shipped after so many bytes of entries. It shortens a restore.
const BASE_AFTER_BYTES: u64 = 128 << 20;
/// A group that has changed gets a new snapshot this often, so that retention can delete what is before it.
const BASE_EVERY_MS: u64 = 86_400_000;

pub struct Shipper {
    shared: Arc<Shared>,
    group: GroupId,
    place: Option<Place>,
    /// A snapshot on its way. The log does not wait for it.
    upload: Option<JoinHandle<anyhow::Result<Base>>>,
}

/// How far the store has the group.
struct Place {
    /// The first index that it lacks.
    next: u64,
    as_of_ms: u64,
    /// The monotonic time of `as_of_ms`, if this process has proved it.
    proven: Option<Instant>,
    /// The newest snapshot; without one, the beginning of the log.
    base: Base,
    bytes_since_base: u64,
    /// The index that a snapshot which was asked for must reach.
    asked: Option<u64>,
}

impl Shipper {
    pub fn new(shared: Arc<Shared>, group: GroupId) -> Shipper {
        Shipper {
            shared,
            group,
            place: None,
            upload: None,
        }
    }

    /// Ships what is committed now. `may_prove`: it also proves that nothing else was acknowledged, as only a leader can.
    pub fn round(&mut self, may_prove: bool) -> anyhow::Result<()> {
        let claim = self.shared.claim()?;
        let mut place = match self.place.take() {
            Some(place) => place,
            None => match self.find_place(&claim)? {
                Some(place) => place,
                None => return Ok(()),
            },
        };
        // The place outlasts a failure. A write that has arrived all the same is only repeated.
        let shipped = self.ship(&claim, &mut place, may_prove);
        self.place = Some(place);
        shipped
    }

    fn ship(&mut self, claim: &Claim, place: &mut Place, may_prove: bool) -> anyhow::Result<()> {
        let begun = Instant::now();
        let proof = may_prove.then(|| self.prove()).flatten();
        self.ship_log(claim, place, proof)?;
        // The newest proof counts even if its time is lower: the clock may have been ahead.
        if let Some(proof) = proof.filter(|proof| proof.index < place.next) {
            (place.as_of_ms, place.proven) = (proof.as_of_ms, Some(begun));
        }
        if let Some(index) = place.next.checked_sub(1) {
            let digests = self.shared.cluster.digests_from(self.group, index);
            let mark = BackupMark {
                group_id: self.group,
                index,
                as_of_ms: place.as_of_ms,
                digest: digests.get(&index).copied(),
            };
            self.shared.note(mark, place.proven);
        }
        if may_prove {
            self.keep_bases(claim, place)?;
        }
        Ok(())
    }

    fn prove(&self) -> Option<Mark> {
        let (as_of_ms, replica) = (self.shared.now_ms(), self.shared.cluster.group(self.group)?);
        let index = self.shared.runtime.block_on(replica.read_barrier()).ok()?;
        Some(Mark { index, as_of_ms })
    }

    /// Lists the end of the group's history, and takes the log before it as whole: all of it may be a million objects.
    fn recent_history(&self) -> anyhow::Result<History> {
        let (store, group) = (&self.shared.store, self.group);
        let (heads, _) = read_heads(store)?;
        let (end, mut window) = (History::new(group, &[], &heads).end(), LISTED_ENTRIES);
        loop {
            let from = end.saturating_sub(window);
            let listed = store.list_after(&layout::folder(group), &layout::before_chunk(from))?;
            let mut history = History::new(group, &listed, &heads);
            match history.chunks.first() {
                _ if from == 0 => return Ok(history),
                Some((chunk, _)) if chunk.first < end => {
                    let earlier = Chunk {
                        first: 0,
                        last: chunk.first - 1,
                        as_of_ms: 0,
                    };
                    history.chunks.insert(0, (earlier, 0));
                    return Ok(history);
                }
                _ => window = window.saturating_mul(16),
            }
        }
    }

    /// Returns `None` while it cannot tell whether the store continues this replica's log.
    fn find_place(&self, claim: &Claim) -> anyhow::Result<Option<Place>> {
        let history = self.recent_history()?;
        if let Some((newest, _)) = history.chunks.iter().max_by_key(|(chunk, _)| chunk.last)
            && !self.is_same_log(*newest)?
        {
            return Ok(None);
        }
        let start = history.starts().pop();
        let next = start.map_or(0, |start| start.end);
        let beginning = Base {
            index: 0,
            at_ms: claim.begun_ms(),
        };
        let base = start.and_then(|start| start.base).unwrap_or(beginning);
        let since = history.chunks.iter();
        let since = since.filter(|(chunk, _)| chunk.last > base.index);
        Ok(Some(Place {
            next,
            proven: None,
            as_of_ms: history.as_of_ms(next),
            base,
            bytes_since_base: since.map(|(_, bytes)| bytes).sum(),
            asked: None,
        }))
    }

    /// Refuses to continue a log that went another way: that of a cluster on older copies of its data. The claim keeps
    /// out a site that has taken over by force. Returns false while the entry to compare is not applied here.
    fn is_same_log(&self, newest: Chunk) -> anyhow::Result<bool> {
        let (store, group) = (&self.shared.store, self.group);
        // The store was listed before this proof, so a leader has applied all that it has.
        let proof = self.prove();
        let is_same = match self.read(newest.last, 1)? {
            LogPiece::Nothing if proof.is_none_or(|proof| proof.index >= newest.last) => {
                return Ok(false);
            }
            LogPiece::Nothing => false,
            LogPiece::Purged => true,
            LogPiece::Entries {
                entries, last_term, ..
            } => match read_chunk(store, group, newest) {
                Ok(chunk) => {
                    let stored = chunk.entries.last().filter(|one| one.index == newest.last);
                    chunk.last_term == last_term
                        && stored.map(|one| &one.payload) == entries.first().map(|one| &one.payload)
                }
                Err(error) => {
                    error.downcast::<Damage>()?;
                    self.shared.ask_for_snapshot(group);
                    true
                }
            },
        };
        if !is_same {
            let why = format!(
                "the backup contains log entry {}, which this cluster does not have",
                newest.last
            );
            return Err(self.shared.note_divergence(why));
        }
        Ok(true)
    }

    fn ship_log(
        &self,
        claim: &Claim,
        place: &mut Place,
        proof: Option<Mark>,
    ) -> anyhow::Result<()> {
        let goal = self.status()?.applied.max(proof.map_or(0, |it| it.index));
        while place.next <= goal {
            match self.read(place.next, CHUNK_BYTES)? {
                LogPiece::Nothing => break,
                LogPiece::Purged => self.bridge(claim, place)?,
                LogPiece::Entries {
                    entries,
                    last_index,
                    last_term,
                } => {
                    let chunk = Chunk {
                        first: place.next,
                        last: last_index,
                        as_of_ms: proof
                            .filter(|it| it.index <= last_index)
                            .map_or(place.as_of_ms, |it| it.as_of_ms),
                    };
                    place.bytes_since_base += self.put_chunk(claim, chunk, last_term, entries)?;
                    place.next = last_index + 1;
                }
            }
        }
        Ok(())
    }

    fn put_chunk(
        &self,
        claim: &Claim,
        chunk: Chunk,
        last_term: u64,
        entries: Vec<Committed>,
    ) -> anyhow::Result<u64> {
        let Shared { cluster, .. } = &*self.shared;
        let digests = cluster.digests_from(self.group, chunk.first.saturating_sub(1));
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
            digests: digests
                .map(|(&index, &digest)| BackupDigest { index, digest })
                .collect(),
        };
        let name = Object::Chunk(chunk).name(self.group);
        let bytes = layout::seal(&name, &message);
        let length = bytes.len() as u64;
        self.shared.put(claim, &name, bytes)?;
        self.shared.metrics.written.inc_by(length);
        Ok(length)
    }

    /// Goes on from a snapshot, because the log no longer has what the store lacks.
    fn bridge(&self, claim: &Claim, place: &mut Place) -> anyhow::Result<()> {
        let (group, as_of_ms) = (self.group, place.as_of_ms);
        let last = place.next.checked_sub(1);
        if let Some(index) = last {
            // The heads that say so now will be replaced.
            let name = Object::Mark(Mark { index, as_of_ms }).name(group);
            self.shared.put(claim, &name, bytes::Bytes::new())?;
        }
        let base = put_base(&self.shared, claim, group, place.next)?;
        if last.is_some() {
            self.shared.metrics.holes.inc();
            let (from, until) = (moment(as_of_ms), moment(base.at_ms));
            tracing::error!(
                target: LOG_TARGET,
                group,
                from,
                until,
                "the backup has a hole; no point in time within it can be restored"
            );
        }
        (place.next, place.base, place.bytes_since_base) = (base.index + 1, base, 0);
        Ok(())
    }

    /// Has a snapshot shipped when one is due.
    fn keep_bases(&mut self, claim: &Claim, place: &mut Place) -> anyhow::Result<()> {
        if let Some(upload) = self.upload.take_if(|upload| upload.is_finished()) {
            let Ok(base) = upload.join() else {
                bail!("internal error: a thread panicked while uploading a snapshot");
            };
            (place.base, place.bytes_since_base, place.asked) = (base?, 0, None);
        }
        let (status, group) = (self.status()?, self.group);
        if self.upload.is_some() {
            return Ok(());
        }
        // A snapshot whose time is far ahead was stamped by a wrong clock.
        let is_old = self.shared.now_ms().abs_diff(place.base.at_ms) >= BASE_EVERY_MS;
        if self.shared.take_snapshot_request(group) || (is_old && status.applied > place.base.index)
        {
            place.asked.get_or_insert(status.applied);
        }
        let least = if let Some(asked) = place.asked {
            asked
        } else if place.bytes_since_base >= BASE_AFTER_BYTES {
            place.base.index + 1
        } else {
            return Ok(());
        };
        if status.snapshot >= least {
            let (shared, claim) = (Arc::clone(&self.shared), claim.clone());
            let thread = std::thread::Builder::new().name("backup-snapshot".into());
            self.upload = Some(thread.spawn(move || put_base(&shared, &claim, group, least))?);
        } else if place.asked.is_some() {
            let taking = self.shared.cluster.snapshot(group);
            self.shared.runtime.block_on(taking)?;
        }
        Ok(())
    }

    fn read(&self, from: u64, bytes_max: usize) -> anyhow::Result<LogPiece> {
        let reading = self.shared.cluster.committed(self.group, from, bytes_max);
        Ok(self.shared.runtime.block_on(reading)?)
    }

    fn status(&self) -> anyhow::Result<GroupStatus> {
        let mut all = self.shared.cluster.status().into_iter();
        let status = all.find(|status| status.group == self.group);
        status.context("the group is no longer on this node")
    }
}

/// Ships the node's newest snapshot of a group, which must reach the index `least`.
fn put_base(shared: &Shared, claim: &Claim, group: GroupId, least: u64) -> anyhow::Result<Base> {
    let _only_one_in_memory = lock(&shared.uploading);
    let reading = shared.cluster.snapshot_file(group);
    let newest = shared.runtime.block_on(reading)?;
    let newest = newest.filter(|(index, _)| *index >= least);
    let (index, file) =
        newest.with_context(|| format!("no snapshot includes entry {least} yet"))?;
    let (at_ms, length) = (shared.now_ms(), file.len() as u64);
    let base = Base { index, at_ms };
    let name = Object::Base(base).name(group);
    shared.put(claim, &name, file.into())?;
    shared.metrics.written.inc_by(length);
    Ok(base)
}
