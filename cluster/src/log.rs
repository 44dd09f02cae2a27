//! The node's write-ahead log, shared by all its Raft groups. One writer appends to segment files on a [`Disk`], and
//! one sync covers all waiting requests. The log implements openraft's storage traits, and does not interpret entries.
//!
//! [`Log::open`] recovers the log and starts three workers: the writer, the file manager, and the reader of old
//! entries. [`Log::group`] returns one group's view for openraft. `format.rs` describes the bytes, and `recover.rs`
//! explains which damage is repaired. An entry is *live* until it is purged or truncated.
//!
//! One failure is undetectable. If the disk loses whole sectors of the last writes after reporting them synced, and no
//! acknowledgement mark was written since (`Config::mark_after_ms`), those writes look as if they had never finished.
//! Flipped bits and truncated files are always detected.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use files::FileManager;
use onsale_map::GroupId;
use read::Reader;
use recover::{Recovered, recover};
use request::{Read, Request};
use state::{Shared, State};
use tokio::sync::mpsc;
use writer::Writer;

use crate::bugs::{Bug, planted};
use crate::components::{Halt, WorkerSpawner};
use crate::disk::Disk;
use crate::types::{Entry, LogId, Vote};

mod batch;
mod codec;
mod files;
mod format;
mod mark;
mod metrics;
pub(crate) mod peek;
mod read;
mod recover;
mod replay;
mod request;
mod scan;
mod segment;
mod state;
mod store;
mod writer;

pub use metrics::LogMetrics;
pub use store::GroupLog;

const WRITE_QUEUE_LEN: usize = 4096;
const READ_QUEUE_LEN: usize = 64;
const WORKERS: usize = 3;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Config {
    /// The length of a segment file. An entry must fit into one segment.
    pub segment_bytes: u64,
    /// The size of the cache of recent entries, which all groups share.
    pub cache_bytes: usize,
    /// The delay between a sync and recording it in the acknowledgement mark (see `mark.rs`).
    pub mark_after_ms: u64,
}

impl Default for Config {
    fn default() -> Self {
        Config { segment_bytes: 64 << 20, cache_bytes: 64 << 20, mark_after_ms: 50 }
    }
}

#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    #[error("disk error: {0}")]
    Io(#[from] io::Error),
    /// The log is damaged. It is left untouched, and the node must be rebuilt from its peers.
    #[error("segment {segment} of the log is corrupt at byte {offset}: {why}")]
    Corrupt { segment: u64, offset: u64, why: &'static str },
    /// The file that records how much of the log was acknowledged is damaged.
    #[error("the log's acknowledgement mark is corrupt: {0}")]
    Mark(&'static str),
}

pub(crate) fn is_segment_file(name: &str) -> bool {
    segment::number(name).is_some()
}

/// Returns whether all segments below `number` have been durably removed.
pub(crate) async fn is_removed_below(disk: &dyn Disk, number: u64) -> io::Result<bool> {
    let names = disk.list().await?;
    let mut segments = names.iter().filter_map(|name| segment::number(name));
    if segments.any(|segment| segment < number) {
        return Ok(false);
    }
    disk.sync_dir().await.map(|()| true)
}

fn corrupt(segment: u64, offset: u64, reason: &'static str) -> OpenError {
    OpenError::Corrupt { segment, offset, why: reason }
}

/// A cheaply cloneable handle to the log. The log stops when the last handle is dropped, or on [`Log::close`].
#[derive(Clone)]
pub struct Log {
    inner: Arc<Inner>,
}

struct Inner {
    requests: mpsc::Sender<Request>,
    reads: mpsc::Sender<Read>,
    shared: Arc<Shared>,
    entry_bytes_max: u64,
}

impl Log {
    /// Recovers the log and starts its workers, which need a tokio runtime with timers.
    pub async fn open(
        disk: Arc<dyn Disk>,
        config: Config,
        halt: Arc<dyn Halt>,
        spawner: Arc<dyn WorkerSpawner>,
        metrics: LogMetrics,
    ) -> Result<Log, OpenError> {
        let Recovered { mut groups, segments, position, prepared, next_number, mark_file } =
            recover(&*disk, config.segment_bytes).await?;
        // A deliberate bug for mutation tests.
        if planted(Bug::VoteForgotten) {
            for group in groups.values_mut() {
                group.meta.vote = None;
            }
        }
        let meta = groups.iter().map(|(group, state)| (*group, state.meta)).collect();
        let mut state = State::new(groups, segments, position.last);
        let released = state.release_segments();
        let marked_sequence = position.last.sequence;
        let shared = Arc::new(Shared::new(state, metrics, halt));
        if released {
            shared.changed.notify_one();
        }
        let (requests, queue) = mpsc::channel(WRITE_QUEUE_LEN);
        let (reads, read_queue) = mpsc::channel(READ_QUEUE_LEN);
        let (ready, ready_queue) = mpsc::channel(1);
        if let Some(segment) = prepared {
            // This cannot fail, because the channel is empty.
            let _ = ready.try_send(segment);
        }
        let writer = Writer {
            shared: shared.clone(),
            queue,
            prepared: ready_queue,
            appender: position.segment.file.appender(position.offset),
            position,
            meta,
            cache_bytes: config.cache_bytes,
        };
        let files = FileManager {
            disk,
            shared: shared.clone(),
            prepared: ready,
            next_number,
            segment_bytes: config.segment_bytes,
            mark_file,
            marked_sequence,
            mark_after: Duration::from_millis(config.mark_after_ms),
        };
        let reader = Reader { shared: shared.clone(), queue: read_queue };
        spawn_worker(&*spawner, "log", &shared, writer.run());
        spawn_worker(&*spawner, "log-files", &shared, files.run());
        spawn_worker(&*spawner, "log-read", &shared, reader.run());
        Ok(Log { inner: Arc::new(Inner { requests, reads, shared, entry_bytes_max: config.segment_bytes / 2 }) })
    }

    /// Returns the maximum size of an entry. Proposers must check it, because appending a larger entry is a storage
    /// error that halts the node.
    pub(crate) fn entry_bytes_max(&self) -> usize {
        usize::try_from(self.inner.entry_bytes_max).unwrap_or(usize::MAX)
    }

    pub fn groups(&self) -> Vec<GroupId> {
        self.inner.shared.lock().groups.keys().copied().collect()
    }

    /// Returns whether the group has or had an entry. A vote alone does not count.
    pub(crate) fn has_entries(&self, group: GroupId) -> bool {
        let state = self.inner.shared.lock();
        let log = state.groups.get(&group);
        log.is_some_and(|state| state.meta.last.is_some())
    }

    pub(crate) fn last_index(&self, group: GroupId) -> u64 {
        let state = self.inner.shared.lock();
        let last = state.groups.get(&group).and_then(|state| state.meta.last);
        last.map_or(0, |last| last.index)
    }

    /// Returns a group's last entry that is known to be committed, and from there on the last one of each term.
    pub(crate) fn tail(&self, group: GroupId) -> (Option<LogId>, Vec<LogId>) {
        let state = self.inner.shared.lock();
        let Some(log) = state.groups.get(&group) else {
            return (None, Vec::new());
        };
        let meta = log.meta;
        // Purged entries were committed too, and the commit position may be ahead of this node's log.
        let committed = meta.committed.max(meta.purged).min(meta.last);
        let index = |id: Option<LogId>| id.map_or(0, |id| id.index);
        let mut term_ends: Vec<LogId> = committed.into_iter().collect();
        for id in (index(committed)..=index(meta.last)).filter_map(|index| log.id_at(index)) {
            term_ends.pop_if(|end| end.leader_id == id.leader_id);
            term_ends.push(id);
        }
        (committed, term_ends)
    }

    /// Returns the last entry that was purged because a snapshot covers it.
    pub(crate) fn purged(&self, group: GroupId) -> Option<LogId> {
        self.inner.shared.lock().groups.get(&group)?.meta.purged
    }

    /// Returns a group's log storage for openraft. Use only one at a time for each group.
    pub fn group<R>(&self, group: GroupId) -> GroupLog<R> {
        GroupLog::new(self.clone(), group)
    }

    pub async fn entries(&self, group: GroupId) -> io::Result<Vec<Entry>> {
        self.read(group, 0..u64::MAX, usize::MAX).await
    }

    /// Reads as many live entries in `range` as fit in `bytes_max`, but at least one if any exists.
    pub(crate) async fn read(
        &self,
        group: GroupId,
        range: std::ops::Range<u64>,
        bytes_max: usize,
    ) -> io::Result<Vec<Entry>> {
        let log = GroupLog::<()>::new(self.clone(), group);
        log.read(range.start, range.end, bytes_max).await
    }

    /// Returns the groups whose live entries prevent removing the oldest segment, each with the total size of its live
    /// entries. Returns nothing if there is only one segment.
    pub fn groups_pinning_oldest_segment(&self) -> Vec<(GroupId, u64)> {
        let state = self.inner.shared.lock();
        if state.segments.len() < 2 {
            return Vec::new();
        }
        let bytes = |group| state.groups.get(&group).map_or(0, |state| state.bytes);
        state.pinning_groups().map(|group| (group, bytes(group))).collect()
    }

    /// Returns the size of a group's live entries in bytes.
    pub fn size(&self, group: GroupId) -> u64 {
        let state = self.inner.shared.lock();
        state.groups.get(&group).map_or(0, |state| state.bytes)
    }

    pub fn segments(&self) -> usize {
        self.inner.shared.lock().segments.len()
    }

    /// Returns the elapsed time of the write in progress, including its sync and any wait for a segment. Waiting for
    /// space on a full disk does not count.
    pub fn write_elapsed(&self) -> Option<Duration> {
        let state = self.inner.shared.lock();
        if state.full && state.wants_segment {
            return None;
        }
        state.writing_since.map(|since| since.elapsed())
    }

    /// Returns whether the disk lacks space for the next segment, so that proposals can be refused before the current
    /// one fills up. The allocation is retried every second.
    pub fn is_full(&self) -> bool {
        self.inner.shared.lock().full
    }

    pub fn metrics(&self) -> &LogMetrics {
        &self.inner.shared.metrics
    }

    /// Drops all state of a group that has left this node, except its vote. That is raised to at least `vote`, which
    /// names the leader that removed the node. If the group returns, the node therefore neither follows an older leader
    /// nor votes twice in a term.
    pub async fn remove_group(&self, group: GroupId, vote: Option<Vote>) -> io::Result<()> {
        let permit = self.permit().await?;
        let vote = {
            let mut state = self.inner.shared.lock();
            let stored = state.groups.get(&group).and_then(|state| state.meta.vote);
            // The stored vote is kept only if its term is higher. In the same term, `vote` wins, as it names the
            // leader.
            let is_newer = |stored: &Vote| vote.is_none_or(|vote| vote.leader_id.term < stored.leader_id.term);
            let vote = stored.filter(is_newer).or(vote);
            state.forget(group, vote);
            vote
        };
        let (done, response) = request::completion();
        permit.send(Request::Forget { group, vote, done });
        response.await.map_err(|_| self.failure())?
    }

    /// Starts a new segment. Returns a number such that all earlier appends are in segments below it.
    pub(crate) async fn rotate(&self) -> io::Result<u64> {
        let (done, response) = request::completion();
        self.permit().await?.send(Request::Rotate { done });
        response.await.map_err(|_| self.failure())??;
        let state = self.inner.shared.lock();
        Ok(state.segments.keys().last().copied().unwrap_or(0))
    }

    /// Returns the groups with live entries in segments below a number, each with the index of its last one there.
    pub(crate) fn live_below(&self, segment: u64) -> std::collections::BTreeMap<GroupId, u64> {
        let state = self.inner.shared.lock();
        let stored = state.segments.range(..segment);
        let stored = stored.flat_map(|(_, used)| &used.highest);
        let live = stored.filter(|(group, index)| state.purged.get(group) < Some(index));
        // Segments are in ascending order, so the last index of each group wins.
        live.map(|(group, index)| (*group, *index)).collect()
    }

    /// Writes the queued requests and stops the log; later calls fail. Returns once no worker uses the disk.
    pub async fn close(&self) {
        let mut exited = self.inner.shared.exited.subscribe();
        // Sending fails only if the worker has already exited.
        let _ = self.inner.requests.send(Request::Close).await;
        let _ = self.inner.reads.send(Read::Close).await;
        let _ = exited.wait_for(|exited| *exited == WORKERS).await;
    }

    /// Reserves a slot in the writer's queue.
    async fn permit(&self) -> io::Result<mpsc::Permit<'_, Request>> {
        if let Some(failure) = &self.inner.shared.lock().failure {
            return Err(failure.error());
        }
        let permit = self.inner.requests.reserve().await;
        permit.map_err(|_| self.failure())
    }

    fn failure(&self) -> io::Error {
        let failure = self.inner.shared.lock().failure.clone();
        failure.unwrap_or_else(state::Failure::closed).error()
    }
}

/// Counts a worker's exit after it has released its resources, even if it panics.
struct ExitGuard(Arc<Shared>);

impl Drop for ExitGuard {
    fn drop(&mut self) {
        self.0.exited.send_modify(|exited| *exited += 1);
    }
}

fn spawn_worker(
    spawner: &dyn WorkerSpawner,
    name: &str,
    shared: &Arc<Shared>,
    worker: impl Future<Output = ()> + Send + 'static,
) {
    let guard = ExitGuard(shared.clone());
    let counted = async move {
        let _guard = guard;
        worker.await;
    };
    spawner.run(name, Box::pin(counted));
}
