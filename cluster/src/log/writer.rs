//! The log's single writer, which implements group commit. All requests that arrive during a sync share the next write
//! and sync, and are then acknowledged together. The first error is fatal: waiting requests fail, the node halts, and
//! nothing is retried.
//!
//! `planted` enables a deliberate bug in mutation tests, and is otherwise false.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::sync::Arc;

use onsale_map::GroupId;
use tokio::sync::mpsc;
use tokio::time::Instant;

use super::batch::Batch;
use super::codec::{GroupMeta, VOTE_LEN, encode_meta, encode_vote, entry_body, log_id};
use super::format::{FRAME_HEADER, Kind, SECTOR};
use super::mark::Mark;
use super::recover::Position;
use super::request::{CompletionCallback, Request};
use super::segment::Segment;
use super::state::{Failure, Location, SegmentUse, Shared};
use crate::bugs::{Bug, planted};
use crate::disk::direct::Appender;
use crate::types::{LogId, Vote};

const RECV_MAX: usize = 1024;
/// The maximum size of one write's frames. A larger write would only delay its first requests.
const BATCH_BYTES_MAX: usize = 4 << 20;
/// Written bytes are dropped from the page cache in steps of this size, because the log has its own cache.
const UNCACHE_STEP: u64 = 2 << 20;
/// A small write that enters a chunk of this size zero-fills the rest of it (see `File::zero_fill`). Doing so for large
/// writes would double the disk's work.
const FILL_CHUNK: u64 = 256 << 10;
const SMALL_WRITE: usize = 16 << 10;
const VOTE_FRAME: usize = FRAME_HEADER + VOTE_LEN;

pub struct Writer {
    pub shared: Arc<Shared>,
    pub queue: mpsc::Receiver<Request>,
    pub prepared: mpsc::Receiver<Segment>,
    pub position: Position,
    /// Writes at `position` with direct I/O, where the disk allows it.
    pub appender: Option<Appender>,
    /// Each group's metadata as of the last frame written.
    pub meta: BTreeMap<GroupId, GroupMeta>,
    pub cache_bytes: usize,
}

/// A change to apply to the in-memory state once the write is durable.
enum Effect {
    Stored {
        group: GroupId,
        index: u64,
        /// Distinguishes the entry from a later one that replaces it at the same index.
        serial: u64,
        /// The frame's byte offset from the start of this write.
        at: usize,
        len: u32,
    },
    Truncated(GroupId, Option<LogId>),
    Purged(GroupId, LogId),
    Forgotten(GroupId),
    Rotated,
}

#[derive(Default)]
struct Write {
    batch: Batch,
    effects: Vec<Effect>,
    callbacks: Vec<CompletionCallback>,
}

impl Writer {
    /// Runs until all handles are gone, the log is closed, or it has failed.
    pub async fn run(mut self) {
        let mut received = Vec::with_capacity(RECV_MAX);
        let mut pending = VecDeque::with_capacity(RECV_MAX);
        let mut write = Write::default();
        let mut closing = false;
        while !closing && self.queue.recv_many(&mut received, RECV_MAX).await > 0 {
            pending.extend(received.drain(..));
            while !pending.is_empty() && !closing {
                match self.write(&mut pending, &mut write).await {
                    Ok(closed) => closing = closed,
                    Err((operation, error)) => {
                        self.fail(operation, &error, pending, write.callbacks).await;
                        return;
                    }
                }
            }
        }
        self.shared.lock().failure.get_or_insert_with(Failure::closed);
        self.refuse(pending).await;
    }

    /// Writes, syncs and acknowledges one batch of pending requests. Returns whether the log was closed.
    async fn write(
        &mut self,
        pending: &mut VecDeque<Request>,
        write: &mut Write,
    ) -> Result<bool, (&'static str, io::Error)> {
        if matches!(pending.front(), Some(Request::Close)) {
            return Ok(true);
        }
        {
            let mut state = self.shared.lock();
            if let Some(failure) = &state.failure {
                return Err(("working", failure.error()));
            }
            state.writing_since = Some(Instant::now());
        }
        self.begin(write);
        // Rotate on request only if the current segment has been written to and the next is ready. Waiting for one on a
        // full disk would block all other writes.
        let is_rotation_requested = matches!(pending.front(), Some(Request::Rotate { .. }))
            && !self.position.is_unused
            && !self.prepared.is_empty();
        if is_rotation_requested || !self.fits(write, first_len(pending)) {
            self.shared.lock().wants_segment = true;
            let rotated = self.rotate().await;
            {
                let mut state = self.shared.lock();
                state.wants_segment = false;
                state.writing_since = Some(Instant::now());
            }
            rotated.map_err(|e| ("switching to a new segment", e))?;
            self.begin(write);
            if !self.fits(write, first_len(pending)) {
                let reason = "an entry is larger than a segment";
                let error = io::Error::new(io::ErrorKind::InvalidInput, reason);
                return Err(("writing", error));
            }
        }
        // Fill the batch with as many requests as fit.
        let mut closed = false;
        while let Some(request) = pending.pop_front() {
            if matches!(request, Request::Close) {
                closed = true;
                break;
            }
            if let Some(rest) = self.put(write, request) {
                pending.push_front(rest);
                break;
            }
        }
        if write.effects.is_empty() && write.callbacks.is_empty() {
            self.shared.lock().writing_since = None;
            return Ok(closed);
        }
        // Write the batch, sync it, and only then acknowledge its requests.
        self.put_committed(write);
        let frames = write.batch.frames();
        let (bytes, chain) = write.batch.finish();
        let len = bytes.len();
        // A direct write already waits for the disk, so it counts as part of the sync.
        let sync_began = Instant::now();
        self.append(bytes).await.map_err(|e| ("writing", e))?;
        let file = &self.position.segment.file;
        if planted(Bug::AckBeforeSync) {
            for done in write.callbacks.drain(..) {
                done(Ok(()));
            }
        }
        if !planted(Bug::SyncSkipped) {
            let mut synced = file.sync().await;
            if planted(Bug::SyncRetried) && synced.is_err() {
                synced = file.sync().await;
            }
            synced.map_err(|e| ("syncing", e))?;
        }
        let metrics = &self.shared.metrics;
        metrics.observe_batch(frames, len, sync_began.elapsed());
        let sequence = self.position.last.sequence + 1;
        self.apply_effects(write, Mark { sequence, chain });
        self.position.offset += len as u64;
        for done in write.callbacks.drain(..) {
            done(Ok(()));
        }
        // If this write crossed a multiple of `UNCACHE_STEP`, drop everything before that from the page cache.
        let remainder = self.position.offset % UNCACHE_STEP;
        if remainder < len as u64 {
            let end = self.position.offset - remainder;
            self.position.segment.file.uncache(end);
        }
        Ok(closed)
    }

    async fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        let (segment, offset) = (&self.position.segment, self.position.offset);
        let fill = zero_fill_range(offset, bytes.len(), segment.len);
        if let Some(appender) = &mut self.appender {
            return appender.append(bytes, fill.map_or(0, |(_, len)| len));
        }
        segment.file.write_at(offset, bytes).await?;
        if let Some((offset, len)) = fill {
            segment.file.zero_fill(offset, len).await?;
        }
        Ok(())
    }

    /// Starts a batch. A segment's first batch repeats every group's metadata, so that older segments can be removed.
    fn begin(&self, write: &mut Write) {
        let number = self.position.segment.number;
        let Mark { sequence, chain } = self.position.last;
        write.batch.begin(number, sequence + 1, chain);
        if self.position.is_unused {
            let groups = self.meta.len() as u64;
            write.batch.push_frame(Kind::Checkpoint, 0, groups, 0, &[]);
            for (group, meta) in &self.meta {
                let body = encode_meta(meta);
                write.batch.push_frame(Kind::GroupState, *group, 0, 0, &body);
            }
        }
    }

    /// Returns whether `len` more bytes fit into this write, leaving space for a `Committed` frame for each group.
    fn fits(&self, write: &Write, len: usize) -> bool {
        // The extra frame is for a group that this request may add. `BATCH_BYTES_MAX` does not apply to a batch's first
        // entry, or a larger entry could never be written.
        let reserved = (self.meta.len() + 1) * FRAME_HEADER;
        let file_len = Batch::file_len_of(write.batch.len() + len + reserved) as u64;
        self.position.offset + file_len <= self.position.segment.len
            && (write.effects.is_empty() || write.batch.len() + len <= BATCH_BYTES_MAX)
    }

    async fn rotate(&mut self) -> io::Result<()> {
        let segment = self.prepared.recv().await;
        let segment = segment.ok_or_else(|| io::Error::other("cannot prepare a log segment"))?;
        self.appender = segment.file.appender(SECTOR as u64);
        self.position.segment = segment;
        self.position.offset = SECTOR as u64;
        self.position.is_unused = true;
        Ok(())
    }

    /// Adds a request to the write, and returns the part that does not fit.
    fn put(&mut self, write: &mut Write, request: Request) -> Option<Request> {
        if !self.fits(write, min_len(&request)) {
            return Some(request);
        }
        match request {
            Request::Append { group, serial, entries, done } => {
                return self.put_entries(write, group, serial, entries, done);
            }
            Request::Vote { group, vote, done } => {
                self.put_vote(write, group, &vote);
                write.callbacks.push(done);
            }
            Request::TruncateAfter { group, after, done } => {
                let (kind, id) = match after {
                    Some(after) => (Kind::TruncateAfter, after),
                    None => (Kind::TruncateAll, log_id(0, 0)),
                };
                write.batch.push_frame(kind, group, id.index, *id.leader_id, &[]);
                self.meta.entry(group).or_default().truncate_after(after);
                self.shared.lock().dequeue_truncation(group);
                write.effects.push(Effect::Truncated(group, after));
                write.callbacks.push(done);
            }
            Request::Purge { group, upto } => {
                write.batch.push_frame(Kind::Purge, group, upto.index, *upto.leader_id, &[]);
                self.meta.entry(group).or_default().purge(upto);
                write.effects.push(Effect::Purged(group, upto));
            }
            Request::Forget { group, vote, done } => {
                write.batch.push_frame(Kind::Forget, group, 0, 0, &[]);
                self.meta.remove(&group);
                // Both frames share a write, so a power failure cannot separate them.
                if let Some(vote) = vote {
                    self.put_vote(write, group, &vote);
                }
                write.effects.push(Effect::Forgotten(group));
                write.callbacks.push(done);
            }
            // A rotation must come first in its batch, so defer it to the next. If it does come first, `Self::write`
            // has already switched to an unused segment, unless none was prepared.
            Request::Rotate { done } if !write.effects.is_empty() || !write.callbacks.is_empty() => {
                return Some(Request::Rotate { done });
            }
            Request::Rotate { done } if self.position.is_unused => {
                write.effects.push(Effect::Rotated);
                write.callbacks.push(done);
            }
            Request::Rotate { done } => done(Err(io::Error::other("the next log segment is not ready"))),
            Request::Close => {}
        }
        None
    }

    fn put_vote(&mut self, write: &mut Write, group: GroupId, vote: &Vote) {
        let (term, body) = (vote.leader_id.term, encode_vote(vote));
        write.batch.push_frame(Kind::Vote, group, 0, term, &body);
        self.meta.entry(group).or_default().vote = Some(*vote);
    }

    fn put_entries(
        &mut self,
        write: &mut Write,
        group: GroupId,
        serial: u64,
        mut entries: Vec<crate::types::Entry>,
        done: CompletionCallback,
    ) -> Option<Request> {
        let mut last = None;
        for (position, entry) in entries.iter().enumerate() {
            let (kind, body) = entry_body(entry);
            if !self.fits(write, FRAME_HEADER + body.len()) {
                let rest = entries.split_off(position);
                self.set_last(group, last);
                let serial = serial + position as u64;
                let request = Request::Append { group, serial, entries: rest, done };
                return Some(request);
            }
            let id = entry.log_id;
            let term = *id.leader_id;
            let at = write.batch.push_frame(kind, group, id.index, term, &body);
            write.effects.push(Effect::Stored {
                group,
                index: id.index,
                serial: serial + position as u64,
                at,
                len: body.len() as u32,
            });
            last = Some(id);
        }
        self.set_last(group, last);
        write.callbacks.push(done);
        None
    }

    fn set_last(&mut self, group: GroupId, last: Option<LogId>) {
        if last.is_some() {
            self.meta.entry(group).or_default().last = last;
        }
    }

    /// Piggybacks changed commit positions on this write.
    fn put_committed(&mut self, write: &mut Write) {
        let state = self.shared.lock();
        for (group, meta) in &mut self.meta {
            let committed = state.committed_on_disk(*group);
            let written = meta.last.map(|last| last.index);
            // Never record a commit position beyond the entries that have been written.
            if let Some(id) = committed.filter(|id| Some(id.index) <= written)
                && meta.committed != Some(id)
            {
                let term = *id.leader_id;
                write.batch.push_frame(Kind::Committed, *group, id.index, term, &[]);
                meta.committed = Some(id);
            }
        }
    }

    fn apply_effects(&mut self, write: &mut Write, mark: Mark) {
        let mut state = self.shared.lock();
        let segment = self.position.segment.number;
        if self.position.is_unused {
            let used = SegmentUse { segment: self.position.segment.clone(), highest: BTreeMap::new() };
            state.segments.insert(segment, used);
            self.position.is_unused = false;
        }
        let mut may_release_segments = false;
        for effect in write.effects.drain(..) {
            match effect {
                Effect::Stored { group, index, serial, at, len } => {
                    let offset = self.position.offset + at as u64;
                    let location = Location { segment, offset, len };
                    state.on_entry_synced(group, index, serial, location);
                }
                Effect::Truncated(group, after) => state.on_truncation_synced(group, after),
                Effect::Purged(group, upto) => {
                    state.on_purge_synced(group, upto);
                    may_release_segments = true;
                }
                Effect::Rotated => may_release_segments = true,
                Effect::Forgotten(group) => {
                    state.on_forget_synced(group);
                    may_release_segments = true;
                }
            }
        }
        if may_release_segments {
            state.release_segments();
        }
        self.position.last = mark;
        state.acknowledged = mark;
        state.writing_since = None;
        state.evict(self.cache_bytes);
        let metrics = &self.shared.metrics;
        metrics.set_cache_bytes(state.cached_bytes());
        metrics.set_segments(state.segments.len());
        drop(state);
        self.shared.changed.notify_one();
    }

    async fn fail(self, operation: &str, error: &io::Error, pending: VecDeque<Request>, done: Vec<CompletionCallback>) {
        let failure = self.shared.fail(operation, error);
        for callback in done {
            callback(Err(failure.error()));
        }
        let shared = self.shared.clone();
        self.refuse(pending).await;
        shared.halt.halt(&failure.reason);
    }

    /// Closes the queue, and fails all pending and queued requests.
    async fn refuse(mut self, mut pending: VecDeque<Request>) {
        self.queue.close();
        let failure = self.shared.lock().failure.clone();
        let failure = failure.unwrap_or_else(Failure::closed);
        while let Some(request) = self.queue.recv().await {
            pending.push_back(request);
        }
        for done in pending.into_iter().filter_map(Request::into_done) {
            done(Err(failure.error()));
        }
    }
}

/// Returns the offset and length of the range to zero-fill after a small write that reaches a new chunk. With chunks of
/// 256 KiB, a write from 255 to 257 KiB fills 257 to 512 KiB, and later writes within that range fill nothing.
fn zero_fill_range(offset: u64, len: usize, segment_len: u64) -> Option<(u64, usize)> {
    let end = offset + len as u64;
    let chunk = end / FILL_CHUNK;
    let chunk_end = ((chunk + 1) * FILL_CHUNK).min(segment_len);
    let rest = chunk_end.saturating_sub(end);
    (len <= SMALL_WRITE && chunk > offset / FILL_CHUNK && rest > 0).then_some((end, rest as usize))
}

/// Returns the minimum space that the first pending request needs.
fn first_len(pending: &VecDeque<Request>) -> usize {
    pending.front().map_or(0, min_len)
}

fn min_len(request: &Request) -> usize {
    match request {
        Request::Append { entries, .. } => entries.first().map_or(0, |entry| FRAME_HEADER + entry_body(entry).1.len()),
        Request::Vote { .. } => VOTE_FRAME,
        Request::Forget { .. } => FRAME_HEADER + VOTE_FRAME,
        _ => FRAME_HEADER,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn zero_fill_follows_only_small_writes_and_stays_within_the_segment() {
        let (border, chunk) = (FILL_CHUNK, FILL_CHUNK as usize);
        assert_eq!(zero_fill_range(border - 512, 512, 4 * border), Some((border, chunk)));
        assert_eq!(zero_fill_range(border - 512, 1024, border + 2048), Some((border + 512, 1536)));
        assert_eq!(zero_fill_range(border - 512, 512, border), None);
        assert_eq!(zero_fill_range(border, 512, 4 * border), None);
        assert_eq!(zero_fill_range(border - 512, 2 * SMALL_WRITE, 4 * border), None);
    }
}
