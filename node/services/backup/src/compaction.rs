//! Merges small log chunks. A group that sells steadily writes one in every shipping round, and each costs a restore
//! one request.
//!
//! A merged chunk is an ordinary one whose range contains others. Readers prefer it, and `maintenance` deletes the
//! others later.

use std::collections::BTreeMap;

use bytes::Bytes;
use onsale_log::v1::{BackupChunk, BackupDigest, BackupEntry};
use onsale_map::GroupId;

use crate::layout::{self, Chunk, Object};
use crate::read_ahead::read_chunk;
use crate::{Entries, History, Item, Store};

/// This many of the newest chunks are not merged. Under steady sales, they cover ten minutes.
const RECENT_CHUNKS: usize = 300;
/// Larger chunks are left as they are.
const SMALL_BYTES_MAX: u64 = 256 << 10;
const MERGED_BYTES_MAX: u64 = 4 << 20;
const MERGED_CHUNKS_MAX: usize = 1_000;
/// The newest run can still grow, so it is merged only once it has this many chunks. This avoids repeated rewrites.
const OPEN_RUN_MIN: usize = 100;

/// Returns the runs of consecutive chunks to merge, newest first, with each chunk's size in bytes. No run spans a
/// snapshot, because retention could then not delete the entries before that snapshot.
pub fn runs(history: &History) -> Vec<Vec<(Chunk, u64)>> {
    let mut chunks = history.outer_chunks();
    chunks.truncate(chunks.len().saturating_sub(RECENT_CHUNKS));
    let (mut runs, mut run, mut run_bytes) = (Vec::new(), Vec::<(Chunk, u64)>::new(), 0);
    for (chunk, bytes) in chunks {
        // A chunk extends the run if no entry is missing in between, both chunks are small, the run stays within its
        // limits, and no snapshot (`base`) falls inside them.
        let continues = run.last().is_some_and(|(last, last_bytes)| {
            chunk.first <= last.last + 1
                && bytes.max(*last_bytes) <= SMALL_BYTES_MAX
                && run_bytes + bytes <= MERGED_BYTES_MAX
                && run.len() < MERGED_CHUNKS_MAX
                && !history.bases.iter().any(|base| (last.first..chunk.last).contains(&base.index))
        });
        if !continues {
            runs.push(std::mem::take(&mut run));
            run_bytes = 0;
        }
        run.push((chunk, bytes));
        run_bytes += bytes;
    }
    if run.len() >= OPEN_RUN_MIN {
        runs.push(run);
    }
    runs.into_iter().filter(|run| run.len() > 1).rev().collect()
}

/// Reads a non-empty run, and returns the name and bytes of the merged chunk.
pub fn merge(store: &Store, group: GroupId, run: Vec<(Chunk, u64)>) -> anyhow::Result<(String, Bytes)> {
    let (Chunk { first, .. }, _) = run[0];
    let (newest, _) = run[run.len() - 1];
    let mut merged = BackupChunk {
        first_index: first,
        entries: Vec::new(),
        digests: Vec::new(),
        ..read_chunk(store, group, newest)?
    };
    for item in Entries::new(store, group, run, BTreeMap::new(), first..newest.last + 1) {
        match item? {
            Item::Entry { entry, written_ms } => merged.entries.push(BackupEntry {
                index: entry.index,
                term: entry.term,
                payload: entry.payload,
                written_ms,
            }),
            Item::Digest { index, digest } => merged.digests.push(BackupDigest { index, digest }),
        }
    }
    let name = Object::Chunk(Chunk { first, ..newest }).name(group);
    let bytes = layout::encode(&name, &merged);
    Ok((name, bytes))
}
