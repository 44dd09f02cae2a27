//! Fetches chunks ahead of their reader, so that a store's latency is paid once for many objects.

use std::collections::VecDeque;
use std::io;
use std::thread::{Builder, JoinHandle};

use anyhow::anyhow;
use onsale_log::v1::BackupChunk;
use onsale_map::GroupId;

use crate::Store;
use crate::layout::{self, Chunk, Object};
use crate::store::PARALLEL_REQUESTS;

/// No further fetch begins while this many bytes are on their way or waiting.
const AHEAD_BYTES_MAX: u64 = 64 << 20;

type Fetch = io::Result<JoinHandle<anyhow::Result<BackupChunk>>>;

/// Yields the chunks in the order in which they were given, each with its content or its error.
pub(crate) struct ReadAhead {
    store: Store,
    group: GroupId,
    /// Each with its length in bytes.
    waiting: VecDeque<(Chunk, u64)>,
    in_flight: VecDeque<(Chunk, u64, Fetch)>,
}

impl ReadAhead {
    pub fn new(store: &Store, group: GroupId, chunks: Vec<(Chunk, u64)>) -> ReadAhead {
        ReadAhead { store: store.clone(), group, waiting: chunks.into(), in_flight: VecDeque::new() }
    }

    pub fn is_empty(&self) -> bool {
        self.waiting.is_empty() && self.in_flight.is_empty()
    }

    fn bytes_in_flight(&self) -> u64 {
        self.in_flight.iter().map(|(_, bytes, _)| bytes).sum()
    }

    pub fn stop(&mut self) {
        self.waiting.clear();
        self.in_flight.clear();
    }
}

impl Iterator for ReadAhead {
    type Item = (Chunk, anyhow::Result<BackupChunk>);

    fn next(&mut self) -> Option<Self::Item> {
        while self.in_flight.len() < PARALLEL_REQUESTS
            && self.bytes_in_flight() < AHEAD_BYTES_MAX
            && let Some((chunk, bytes)) = self.waiting.pop_front()
        {
            let (store, group) = (self.store.clone(), self.group);
            let thread = Builder::new().name("backup-read".into());
            let fetch = thread.spawn(move || read_chunk(&store, group, chunk));
            self.in_flight.push_back((chunk, bytes, fetch));
        }
        let (chunk, _, fetch) = self.in_flight.pop_front()?;
        let wait =
            || fetch?.join().map_err(|_| anyhow!("internal error: a thread panicked while reading the backup"))?;
        Some((chunk, wait()))
    }
}

pub(crate) fn read_chunk(store: &Store, group: GroupId, chunk: Chunk) -> anyhow::Result<BackupChunk> {
    let name = Object::Chunk(chunk).name(group);
    Ok(layout::decode(&name, &store.read(&name)?)?)
}
