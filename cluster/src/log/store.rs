//! Implements openraft's storage traits for one group of the shared log.
//!
//! An append returns once it is queued, and is acknowledged after its sync. A vote or a truncation returns once it is
//! durable, because openraft may install a snapshot after truncating, and snapshots are synced separately. A purge
//! returns once it is queued: the log is sequential, so any later acknowledgement implies that the purge is durable.

use std::fmt::{self, Debug};
use std::io;
use std::marker::PhantomData;
use std::ops::{Bound, RangeBounds, RangeInclusive};

use futures::stream::{self, Stream};
use onsale_map::GroupId;
use openraft::AsyncRuntime;
use openraft::storage::{IOFlushed, LogState, RaftLogReader, RaftLogStorage};
use tokio::sync::oneshot;

use super::Log;
use super::codec::entry_len;
use super::request::{EntryRef, Read, Request, completion};
use super::state::Lookup;
use crate::types::{Entry, LogId, Types, Vote};

/// The maximum size of the entries in one message to a peer.
const MESSAGE_BYTES_MAX: usize = 1 << 20;

/// A handle to one group's log. Clones serve as openraft's log readers.
pub struct GroupLog<R> {
    log: Log,
    group: GroupId,
    _runtime: PhantomData<fn() -> R>,
}

impl<R> Clone for GroupLog<R> {
    fn clone(&self) -> Self {
        Self::new(self.log.clone(), self.group)
    }
}

impl<R> Debug for GroupLog<R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "GroupLog({})", self.group)
    }
}

impl<R> GroupLog<R> {
    pub(super) fn new(log: Log, group: GroupId) -> Self {
        GroupLog { log, group, _runtime: PhantomData }
    }

    /// Reads as many live entries in `from..to` as fit in `bytes_max`, but at least one if any exists.
    pub(super) async fn read(&self, from: u64, to: u64, bytes_max: usize) -> io::Result<Vec<Entry>> {
        let inner = &self.log.inner;
        let mut refs = Vec::new();
        let mut cached = Vec::new();
        {
            let state = inner.shared.lock();
            let Some(group) = state.groups.get(&self.group) else {
                return Ok(Vec::new());
            };
            for lookup in group.look_up(from, to, bytes_max) {
                match lookup {
                    Lookup::Cached(entry) => cached.push(entry),
                    Lookup::Stored { location, index, term } => {
                        let used = state.segments.get(&location.segment);
                        let used = used.ok_or_else(|| io::Error::other("a log segment is missing"))?;
                        refs.push(EntryRef { file: used.segment.file.clone(), location, index, term });
                    }
                }
            }
        }
        if refs.is_empty() {
            return Ok(cached);
        }
        let (reply, response) = oneshot::channel();
        let read = Read::Entries { group: self.group, refs, reply };
        let failure = || self.log.failure();
        inner.reads.send(read).await.map_err(|_| failure())?;
        let mut entries = response.await.map_err(|_| failure())??;
        // The cache holds the newest entries, so they follow those from disk.
        entries.append(&mut cached);
        Ok(entries)
    }
}

impl<R: AsyncRuntime> RaftLogReader<Types<R>> for GroupLog<R> {
    async fn try_get_log_entries<RB: RangeBounds<u64> + Clone + Debug + Send>(
        &mut self,
        range: RB,
    ) -> io::Result<Vec<Entry>> {
        let (from, to) = bounds(&range);
        self.read(from, to, usize::MAX).await
    }

    async fn limited_get_log_entries(&mut self, from: u64, to: u64) -> io::Result<Vec<Entry>> {
        self.read(from, to, MESSAGE_BYTES_MAX).await
    }

    /// Reads in chunks, because the entries to apply may not fit in memory.
    async fn entries_stream<RB>(&mut self, range: RB) -> impl Stream<Item = io::Result<Entry>> + Send
    where
        RB: RangeBounds<u64> + Clone + Debug + Send,
    {
        let (from, to) = bounds(&range);
        let log = self.clone();
        let chunk = Vec::new().into_iter();
        stream::try_unfold((log, from, chunk), move |(log, mut from, mut chunk)| async move {
            loop {
                if let Some(entry) = chunk.next() {
                    let entry: Entry = entry;
                    from = entry.log_id.index + 1;
                    return Ok(Some((entry, (log, from, chunk))));
                }
                let entries = log.read(from, to, MESSAGE_BYTES_MAX).await?;
                if entries.is_empty() {
                    return Ok(None);
                }
                chunk = entries.into_iter();
            }
        })
    }

    async fn read_vote(&mut self) -> io::Result<Option<Vote>> {
        let state = self.log.inner.shared.lock();
        Ok(state.groups.get(&self.group).and_then(|g| g.meta.vote))
    }

    /// Returns each leader's last log ID from the in-memory index. Openraft documents this method as returning the
    /// first IDs, but its own implementation, test suite and `LogIdList` use the last.
    async fn get_key_log_ids(&mut self, range: RangeInclusive<LogId>) -> io::Result<Vec<LogId>> {
        let state = self.log.inner.shared.lock();
        let Some(group) = state.groups.get(&self.group) else {
            return Ok(Vec::new());
        };
        let mut ids: Vec<LogId> = Vec::new();
        for index in range.start().index..=range.end().index {
            let Some(id) = group.id_at(index) else {
                continue;
            };
            match ids.last_mut() {
                Some(last) if last.leader_id == id.leader_id => *last = id,
                _ => ids.push(id),
            }
        }
        Ok(ids)
    }
}

impl<R: AsyncRuntime> RaftLogStorage<Types<R>> for GroupLog<R> {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> io::Result<LogState<Types<R>>> {
        let state = self.log.inner.shared.lock();
        let meta = state.groups.get(&self.group).map(|group| group.meta);
        let meta = meta.unwrap_or_default();
        Ok(LogState { last_purged_log_id: meta.purged, last_log_id: meta.last })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote) -> io::Result<()> {
        let (done, response) = completion();
        let (group, vote) = (self.group, *vote);
        let permit = self.log.permit().await?;
        {
            let mut state = self.log.inner.shared.lock();
            state.groups.entry(group).or_default().meta.vote = Some(vote);
        }
        permit.send(Request::Vote { group, vote, done });
        response.await.map_err(|_| self.log.failure())?
    }

    /// Updates only memory. The value reaches the disk with the next write.
    async fn save_committed(&mut self, committed: Option<LogId>) -> io::Result<()> {
        let mut state = self.log.inner.shared.lock();
        state.groups.entry(self.group).or_default().meta.committed = committed;
        Ok(())
    }

    async fn read_committed(&mut self) -> io::Result<Option<LogId>> {
        let state = self.log.inner.shared.lock();
        let meta = state.groups.get(&self.group).map(|group| group.meta);
        // The commit index may be ahead of the entries that this node has.
        Ok(meta.and_then(|meta| meta.committed.min(meta.last)))
    }

    async fn append<I>(&mut self, entries: I, callback: IOFlushed<Types<R>>) -> io::Result<()>
    where
        I: IntoIterator<Item = Entry> + Send,
        I::IntoIter: Send,
    {
        let entries: Vec<Entry> = entries.into_iter().collect();
        let longest = entries.iter().map(entry_len).max().unwrap_or(0);
        if longest as u64 > self.log.inner.entry_bytes_max {
            let reason = format!("an entry of {longest} bytes is too large for a segment");
            return Err(io::Error::new(io::ErrorKind::InvalidInput, reason));
        }
        let permit = self.log.permit().await?;
        let serial = self.log.inner.shared.lock().append(self.group, &entries)?;
        permit.send(Request::Append {
            group: self.group,
            serial,
            entries,
            done: Box::new(|result| callback.io_completed(result)),
        });
        Ok(())
    }

    async fn truncate_after(&mut self, after: Option<LogId>) -> io::Result<()> {
        let permit = self.log.permit().await?;
        let group = self.group;
        if !self.log.inner.shared.lock().truncate_after(group, after) {
            return Ok(());
        }
        let (done, response) = completion();
        permit.send(Request::TruncateAfter { group, after, done });
        response.await.map_err(|_| self.log.failure())?
    }

    async fn purge(&mut self, upto: LogId) -> io::Result<()> {
        let permit = self.log.permit().await?;
        self.log.inner.shared.lock().purge(self.group, upto);
        permit.send(Request::Purge { group: self.group, upto });
        Ok(())
    }
}

fn bounds(range: &impl RangeBounds<u64>) -> (u64, u64) {
    let from = match range.start_bound() {
        Bound::Included(from) => *from,
        Bound::Excluded(before) => before + 1,
        Bound::Unbounded => 0,
    };
    let to = match range.end_bound() {
        Bound::Included(last) => last + 1,
        Bound::Excluded(to) => *to,
        Bound::Unbounded => u64::MAX,
    };
    (from, to)
}
