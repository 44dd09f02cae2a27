//! One write-ahead log per node for all its Raft groups: segments of a [`Disk`](crate::disk::Disk),
//! one writer, one sync for everything that waits. Knows openraft's storage traits and nothing of
//! what an entry means.
//!
//! [`Log::open`] reads the log back and starts three lanes: the writer, the keeper of the files and
//! the reader of old entries. [`Log::group`] gives a group's view to openraft. The bytes are told
//! in `format.rs`, what is cut and what is refused in `recover.rs`.
//!
//! What cannot be told apart: if whole sectors of the last writes are lost although the disk said
//! they were synced, and no mark reached the disk since (`Config::mark_after_ms`), the log looks as
//! if those writes had never come to their end. No flipped bit and no cut file looks so.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc;

use crate::bugs::{Bug, planted};
use crate::components::{Halt, Lanes};
use crate::disk::Disk;
use crate::types::{Entry, GroupId, LogId, Vote};
use files::Files;
use read::Reader;
use recover::{Recovered, recover};
use request::{Read, Request};
use state::{Shared, State};
use writer::Writer;

mod batch;
mod codec;
mod files;
mod format;
mod mark;
mod metrics;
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

/// Requests that may wait for the writer.
const QUEUE: usize = 4096;
/// Reads that may wait for the reader.
const READS: usize = 64;
const LANES: usize = 3;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Config {
    /// Length of a segment file, in bytes. An entry must fit one.
    pub segment_bytes: u64,
    /// Recent entries kept in memory, over all groups, in bytes.
    pub cache_bytes: usize,
    /// How soon after a sync it is written down beside the log that it happened, in milliseconds.
    pub mark_after_ms: u64,
}

impl Default for Config {
    fn default() -> Self {
        Config {
            segment_bytes: 64 << 20,
            cache_bytes: 64 << 20,
            mark_after_ms: 50,
        }
    }
}

/// Why a log cannot be opened.
#[derive(Debug, thiserror::Error)]
pub enum OpenFault {
    #[error("disk error: {0}")]
    Io(#[from] io::Error),
    /// The log is not what was written. It is left as it is: the node must be rebuilt from its
    /// peers.
    #[error("segment {segment} of the log is corrupt at byte {offset}: {why}")]
    Corrupt {
        segment: u64,
        offset: u64,
        why: &'static str,
    },
    /// The file that tells how far the log was acknowledged is not what was written.
    #[error("the log's acknowledgement mark is corrupt: {0}")]
    Mark(&'static str),
}

/// Whether a file of the log's folder belongs to the log itself.
pub(crate) fn is_part_of_log(name: &str) -> bool {
    segment::number(name).is_some()
}

/// Returns whether all segments below a number are durably gone from the log's folder.
pub(crate) async fn is_gone_below(disk: &dyn Disk, number: u64) -> io::Result<bool> {
    let names = disk.list().await?;
    let mut segments = names.iter().filter_map(|name| segment::number(name));
    if segments.any(|segment| segment < number) {
        return Ok(false);
    }
    disk.sync_dir().await.map(|()| true)
}

fn corrupt(segment: u64, offset: u64, why: &'static str) -> OpenFault {
    OpenFault::Corrupt {
        segment,
        offset,
        why,
    }
}

/// A handle to the log; cheap to clone. The log ends when all handles are gone, or by
/// [`Log::close`].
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
    /// Reads the log back and starts its lanes. The lanes need a tokio context with time.
    pub async fn open(
        disk: Arc<dyn Disk>,
        config: Config,
        halt: Arc<dyn Halt>,
        lanes: Arc<dyn Lanes>,
        metrics: LogMetrics,
    ) -> Result<Log, OpenFault> {
        let Recovered {
            mut groups,
            segments,
            position,
            prepared,
            next_number,
            mark_file,
        } = recover(&*disk, config.segment_bytes).await?;
        if planted(Bug::VoteForgotten) {
            for group in groups.values_mut() {
                group.marks.vote = None;
            }
        }
        let marks = groups.iter().map(|(group, state)| (*group, state.marks));
        let marks = marks.collect();
        let mut state = State::new(groups, segments, position.last);
        let released = state.release_segments();
        let marked = position.last.sequence;
        let shared = Arc::new(Shared::new(state, metrics, halt));
        if released {
            shared.changed.notify_one();
        }
        let (requests, queue) = mpsc::channel(QUEUE);
        let (reads, read_queue) = mpsc::channel(READS);
        let (ready, ready_queue) = mpsc::channel(1);
        if let Some(segment) = prepared {
            // The queue is empty and holds one.
            let _ = ready.try_send(segment);
        }
        let writer = Writer {
            shared: shared.clone(),
            queue,
            prepared: ready_queue,
            appender: position.segment.file.appender(position.offset),
            position,
            marks,
            cache_bytes: config.cache_bytes,
        };
        let files = Files {
            disk,
            shared: shared.clone(),
            prepared: ready,
            next_number,
            segment_bytes: config.segment_bytes,
            mark_file,
            marked,
            mark_after: Duration::from_millis(config.mark_after_ms),
        };
        let reader = Reader {
            shared: shared.clone(),
            queue: read_queue,
        };
        start(&*lanes, "log", &shared, writer.run());
        start(&*lanes, "log-files", &shared, files.run());
        start(&*lanes, "log-read", &shared, reader.run());
        Ok(Log {
            inner: Arc::new(Inner {
                requests,
                reads,
                shared,
                entry_bytes_max: config.segment_bytes / 2,
            }),
        })
    }

    /// Bytes an entry may have. Longer ones are a fault of the storage, which ends the node: who
    /// proposes looks here first.
    pub(crate) fn entry_bytes_max(&self) -> usize {
        usize::try_from(self.inner.entry_bytes_max).unwrap_or(usize::MAX)
    }

    /// Groups of which anything is known.
    pub fn groups(&self) -> Vec<GroupId> {
        self.inner.shared.lock().groups.keys().copied().collect()
    }

    /// Whether there is or was an entry of a group; a vote alone does not count.
    pub(crate) fn holds(&self, group: GroupId) -> bool {
        let state = self.inner.shared.lock();
        let known = state.groups.get(&group);
        known.is_some_and(|state| state.marks.last.is_some())
    }

    pub(crate) fn last_index(&self, group: GroupId) -> u64 {
        let state = self.inner.shared.lock();
        let last = state.groups.get(&group).and_then(|state| state.marks.last);
        last.map_or(0, |last| last.index)
    }

    /// Returns a group's last entry that is known to be committed, and from there on the last one of each term.
    pub(crate) fn tail(&self, group: GroupId) -> (Option<LogId>, Vec<LogId>) {
        let state = self.inner.shared.lock();
        let Some(known) = state.groups.get(&group) else {
            return (None, Vec::new());
        };
        let marks = known.marks;
        let committed = marks.committed.max(marks.purged).min(marks.last);
        let index = |id: Option<LogId>| id.map_or(0, |id| id.index);
        let mut ends: Vec<LogId> = committed.into_iter().collect();
        for id in (index(committed)..=index(marks.last)).filter_map(|index| known.id_at(index)) {
            ends.pop_if(|end| end.leader_id == id.leader_id);
            ends.push(id);
        }
        (committed, ends)
    }

    /// The last entry of a group that was let go because a snapshot stands for it.
    pub(crate) fn purged(&self, group: GroupId) -> Option<LogId> {
        let state = self.inner.shared.lock();
        state
            .groups
            .get(&group)
            .and_then(|state| state.marks.purged)
    }

    /// A group's log, as openraft sees it. One at a time per group.
    pub fn group<R>(&self, group: GroupId) -> GroupLog<R> {
        GroupLog::new(self.clone(), group)
    }

    /// All live entries of a group, as they can be read back.
    pub async fn entries(&self, group: GroupId) -> io::Result<Vec<Entry>> {
        let log = GroupLog::<()>::new(self.clone(), group);
        log.read(0, u64::MAX, usize::MAX).await
    }

    /// Reads live entries of a group in a range of indexes: as many as fit `bytes_max`, and at least one if there is one.
    pub(crate) async fn read(
        &self,
        group: GroupId,
        range: std::ops::Range<u64>,
        bytes_max: usize,
    ) -> io::Result<Vec<Entry>> {
        let log = GroupLog::<()>::new(self.clone(), group);
        log.read(range.start, range.end, bytes_max).await
    }

    /// Groups whose live entries keep the oldest segment, with the bytes of all their live
    /// entries. While there is but one segment nothing is kept needlessly.
    pub fn pinning(&self) -> Vec<(GroupId, u64)> {
        let state = self.inner.shared.lock();
        if state.segments.len() < 2 {
            return Vec::new();
        }
        let bytes = |group| state.groups.get(&group).map_or(0, |state| state.bytes);
        state.pins().map(|group| (group, bytes(group))).collect()
    }

    /// Bytes of a group's live entries.
    pub fn size(&self, group: GroupId) -> u64 {
        let state = self.inner.shared.lock();
        state.groups.get(&group).map_or(0, |state| state.bytes)
    }

    /// Segments in use.
    pub fn segments(&self) -> usize {
        self.inner.shared.lock().segments.len()
    }

    /// How long the present write has taken so far, if one is under way: waiting for a segment,
    /// writing, syncing. While the disk is full nothing is under way: room is waited for, and no sync.
    pub fn writing_for(&self) -> Option<Duration> {
        let state = self.inner.shared.lock();
        if state.full && state.wants_segment {
            return None;
        }
        state.writing_since.map(|since| since.elapsed())
    }

    /// The disk has no room for the next segment: proposals are refused before the present one is
    /// full. It is tried again every second.
    pub fn is_full(&self) -> bool {
        self.inner.shared.lock().full
    }

    pub fn metrics(&self) -> &LogMetrics {
        &self.inner.shared.metrics
    }

    /// Drops all that is known of a group that has left this node, but for a vote. It is at least
    /// `vote`: the leader that let the node go. Should the group come back to this node, no older
    /// leader is listened to, and no second vote is given in a term.
    pub async fn forget(&self, group: GroupId, vote: Option<Vote>) -> io::Result<()> {
        let permit = self.permit().await?;
        let vote = {
            let mut state = self.inner.shared.lock();
            let known = state.groups.get(&group).and_then(|state| state.marks.vote);
            // Of one term, the vote for the leader that came of it is the later one.
            let later =
                |known: &Vote| vote.is_none_or(|vote| vote.leader_id.term < known.leader_id.term);
            let vote = known.filter(later).or(vote);
            state.forget(group, vote);
            vote
        };
        let (reply, answer) = tokio::sync::oneshot::channel();
        permit.send(Request::Forget {
            group,
            vote,
            done: Box::new(|result| {
                let _ = reply.send(result);
            }),
        });
        answer.await.map_err(|_| self.failure())?
    }

    /// Begins a new segment. Returns a number such that all that was appended before is in segments below it.
    pub(crate) async fn turn(&self) -> io::Result<u64> {
        let (reply, answer) = tokio::sync::oneshot::channel();
        self.permit().await?.send(Request::Turn {
            done: Box::new(|result| {
                let _ = reply.send(result);
            }),
        });
        answer.await.map_err(|_| self.failure())??;
        let state = self.inner.shared.lock();
        Ok(state.segments.keys().last().copied().unwrap_or(0))
    }

    /// Returns the groups with live entries in segments below a number, each with the index of its last one there.
    pub(crate) fn live_below(&self, segment: u64) -> std::collections::BTreeMap<GroupId, u64> {
        let state = self.inner.shared.lock();
        let stored = state.segments.range(..segment);
        let stored = stored.flat_map(|(_, used)| &used.highest);
        let live = stored.filter(|(group, index)| state.purged.get(group) < Some(index));
        // Later segments come later and win.
        live.map(|(group, index)| (*group, *index)).collect()
    }

    /// Writes what is queued, then ends the log; later calls fail. Returns when nothing of it
    /// touches the disk any more.
    pub async fn close(&self) {
        let mut ended = self.inner.shared.ended.subscribe();
        // A queue that is closed belongs to a lane that has ended.
        let _ = self.inner.requests.send(Request::Close).await;
        let _ = self.inner.reads.send(Read::Close).await;
        let _ = ended.wait_for(|ended| *ended == LANES).await;
    }

    /// Room for one request to the writer.
    async fn permit(&self) -> io::Result<mpsc::Permit<'_, Request>> {
        if let Some(failure) = &self.inner.shared.lock().failure {
            return Err(failure.error());
        }
        let permit = self.inner.requests.reserve().await;
        permit.map_err(|_| self.failure())
    }

    /// Why a lane does not answer.
    fn failure(&self) -> io::Error {
        let failure = self.inner.shared.lock().failure.clone();
        failure.unwrap_or_else(state::Failure::closed).error()
    }
}

/// Counts the end of a lane, when it has let go of everything; also if it panics.
struct Ended(Arc<Shared>);

impl Drop for Ended {
    fn drop(&mut self) {
        self.0.ended.send_modify(|ended| *ended += 1);
    }
}

fn start(
    lanes: &dyn Lanes,
    name: &str,
    shared: &Arc<Shared>,
    lane: impl Future<Output = ()> + Send + 'static,
) {
    let ended = Ended(shared.clone());
    let counted = async move {
        let _ended = ended;
        lane.await;
    };
    lanes.run(name, Box::pin(counted));
}
