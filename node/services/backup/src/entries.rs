//! Reads a group's log from its chunks: each entry once and in order, with the digests that were recorded among them.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;

use anyhow::{bail, ensure};
use onsale_cluster::machine::Committed;
use onsale_log::v1 as log;
use onsale_log::v1::BackupEntry;
use onsale_map::{GroupId, ROOT_GROUP};
use prost::Message as _;

use crate::Store;
use crate::layout::{Chunk, Object};
use crate::read_ahead::ReadAhead;

/// An iterator over a group's log, with bounded read-ahead. It ends after its first error.
pub struct Entries {
    group: GroupId,
    chunks: ReadAhead,
    /// Digests of indexes that are not reached yet.
    digests: BTreeMap<u64, u64>,
    /// `first..end` are the indexes to read, and `next` is the first that has not been read yet.
    first: u64,
    next: u64,
    end: u64,
    /// The entries that a later chunk may repeat.
    recent: VecDeque<BackupEntry>,
    ready: VecDeque<Item>,
}

impl Iterator for Entries {
    type Item = anyhow::Result<Item>;

    fn next(&mut self) -> Option<Self::Item> {
        while self.ready.is_empty() && (self.next < self.end || !self.chunks.is_empty()) {
            if let Err(error) = self.read_chunk() {
                self.chunks.stop();
                self.ready.clear();
                self.next = self.end;
                return Some(Err(error));
            }
        }
        if self.ready.is_empty() {
            self.emit_digests(self.next);
        }
        self.ready.pop_front().map(Ok)
    }
}

impl Entries {
    /// Reads a range of indexes from sorted chunks. `digests` adds to those that the chunks contain.
    pub(crate) fn new(
        store: &Store,
        group: GroupId,
        chunks: Vec<(Chunk, u64)>,
        digests: BTreeMap<u64, u64>,
        range: Range<u64>,
    ) -> Entries {
        Entries {
            group,
            chunks: ReadAhead::new(store, group, chunks),
            digests,
            first: range.start,
            next: range.start,
            end: range.end,
            recent: VecDeque::new(),
            ready: VecDeque::new(),
        }
    }

    fn read_chunk(&mut self) -> anyhow::Result<()> {
        let (group, next) = (self.group, self.next);
        let (name, chunk) = match self.chunks.next() {
            Some((name, chunk)) if name.first <= next => (name, chunk?),
            later => {
                let last = later.map_or(self.end, |(name, _)| name.first) - 1;
                bail!("the backup of group {group} has a hole: log entries {next} to {last} are missing");
            }
        };
        // Chunks may overlap. Where they do, they must contain the same entries.
        self.recent.retain(|entry| entry.index >= name.first);
        let is_repeated = |entry: &&BackupEntry| (self.first..next).contains(&entry.index) && entry.index <= name.last;
        let content = |entry: &BackupEntry| (entry.index, entry.term, entry.payload.clone());
        let previous = self.recent.iter().filter(is_repeated).map(content);
        ensure!(
            previous.eq(chunk.entries.iter().filter(is_repeated).map(content)),
            "{} contradicts the previous chunk: two clusters have written to this location",
            Object::Chunk(name).name(group)
        );
        self.digests.extend(chunk.digests.iter().map(|it| (it.index, it.digest)));
        // Earlier digests can no longer be checked, because the replay has passed them.
        self.digests = self.digests.split_off(&next.saturating_sub(1));
        let unread = next..self.end;
        for entry in chunk.entries {
            if unread.contains(&entry.index) {
                self.emit_digests(entry.index);
                self.ready.push_back(Item::Entry {
                    entry: Committed { group, term: entry.term, index: entry.index, payload: entry.payload.clone() },
                    // An entry without a time of its own takes its chunk's.
                    written_ms: if entry.written_ms == 0 { chunk.written_ms } else { entry.written_ms },
                });
                self.recent.push_back(entry);
            }
        }
        self.next = next.max(name.last + 1).min(self.end);
        self.emit_digests(self.next);
        Ok(())
    }

    /// Queues the digests of indexes below `before`. The earliest one that can be checked is that of the starting
    /// state, at `first - 1`.
    fn emit_digests(&mut self, before: u64) {
        let later = self.digests.split_off(&before);
        let due = std::mem::replace(&mut self.digests, later).into_iter().filter(|(index, _)| index + 1 >= self.first);
        self.ready.extend(due.map(|(index, digest)| Item::Digest { index, digest }));
    }
}

/// Returns an entry's latest timestamp, or 0 if it cannot be decoded. The state machine reports that error.
pub fn stamp_ms(entry: &Committed) -> u64 {
    let payload = entry.payload.clone();
    let latest = if entry.group == ROOT_GROUP {
        let changes = log::MapEntry::decode(payload).unwrap_or_default().changes;
        changes.iter().map(|change| change.at_ms).max()
    } else {
        let parts = log::Entry::decode(payload).unwrap_or_default().parts;
        parts.iter().map(|part| part.at_ms).max()
    };
    latest.unwrap_or(0)
}

/// One step through a group's log.
#[derive(Clone, Debug)]
pub enum Item {
    /// `written_ms` is the time at which it went into the backup.
    Entry { entry: Committed, written_ms: u64 },
    /// The digest that the cluster took of the state after all entries so far.
    Digest { index: u64, digest: u64 },
}
