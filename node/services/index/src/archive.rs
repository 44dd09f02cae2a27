//! Stores orders and ended holds in chunks of rows.
//!
//! Each chunk holds one [`ChunkKind`] of rows: orders, released holds or expired holds.
//!
//! Each full chunk's metadata stays in memory, at about five bytes per row. Newer rows are written as *short chunks*,
//! and also stay in memory until there are enough for a full one. All writes go into the caller's batch. If it fails,
//! the store and this state are both discarded.

use std::collections::BTreeMap;

use super::chunk::{self, ChunkKind, Meta, StoredRow};
use super::keys;
use super::store::{Batch, IndexStore, StoreError, damaged, load_prefix};

/// The number of rows in a full chunk, which takes about 50 KB. Tests use a small number to get many chunks.
pub(super) const CHUNK_ROWS: usize = if cfg!(test) { 4 } else { 512 };
/// The number of rows in one stored value. sled puts 16 values in a page, and does not count a page above 128 KiB
/// against its cache's capacity, so whole chunks would stay in memory.
const PIECE_ROWS: usize = if cfg!(test) { 2 } else { 32 };

#[derive(Default)]
pub(super) struct Archive {
    pub metas: BTreeMap<u64, Meta>,
    tails: [Tail; ChunkKind::ALL.len()],
    next_number: u64,
}

/// The rows of one kind that do not yet fill a chunk.
#[derive(Default)]
struct Tail {
    rows: Vec<StoredRow>,
    /// The numbers of the short chunks that store these rows.
    numbers: Vec<u64>,
}

impl Archive {
    pub fn open(store: &dyn IndexStore) -> Result<Archive, StoreError> {
        let mut archive = Archive::default();
        load_prefix(store, keys::METAS, |number, value| {
            archive.metas.insert(number, Meta::decode(value)?);
            archive.next_number = archive.next_number.max(number + 1);
            Some(())
        })?;
        load_prefix(store, keys::SHORT_CHUNKS, |number, value| {
            let rows = chunk::decode(value)?;
            let tail = &mut archive.tails[ChunkKind::from_state(rows.first()?.row.state)? as usize];
            tail.rows.extend(rows);
            tail.numbers.push(number);
            archive.next_number = archive.next_number.max(number + 1);
            Some(())
        })?;
        Ok(archive)
    }

    /// Adds orders and ended holds. Live holds are ignored.
    pub fn insert(&mut self, rows: Vec<StoredRow>, batch: &mut Batch) {
        let mut by_kind: [Vec<StoredRow>; ChunkKind::ALL.len()] = Default::default();
        for stored in rows {
            if let Some(kind) = ChunkKind::from_state(stored.row.state) {
                by_kind[kind as usize].push(stored);
            }
        }
        for (kind, rows) in ChunkKind::ALL.into_iter().zip(by_kind) {
            if !rows.is_empty() {
                self.insert_kind(kind, rows, batch);
            }
        }
    }

    fn insert_kind(&mut self, kind: ChunkKind, rows: Vec<StoredRow>, batch: &mut Batch) {
        let tail = &mut self.tails[kind as usize];
        if tail.rows.len() + rows.len() < CHUNK_ROWS {
            let number = self.next_number;
            self.next_number += 1;
            batch.put(keys::short_chunk(number), chunk::encode(&rows));
            tail.rows.extend(rows);
            tail.numbers.push(number);
            return;
        }
        // Replace the short chunks with full ones. The remainder starts a new tail.
        let Tail { rows: mut all, numbers } = std::mem::take(tail);
        for number in numbers {
            batch.remove(keys::short_chunk(number));
        }
        all.extend(rows);
        all.sort_by_cached_key(|stored| stored.row.sort_key());
        let full = all.len() - all.len() % CHUNK_ROWS;
        let rest = all.split_off(full);
        for rows in all.chunks(CHUNK_ROWS) {
            let number = self.next_number;
            self.next_number += 1;
            if let Some(meta) = Meta::new(kind, rows) {
                for (piece, rows) in rows.chunks(PIECE_ROWS).enumerate() {
                    batch.put(keys::piece(number, piece), chunk::encode(rows));
                }
                batch.put(keys::meta(number), meta.encode());
                self.metas.insert(number, meta);
            }
        }
        if !rest.is_empty() {
            self.insert_kind(kind, rest, batch);
        }
    }

    /// Returns the rows that are not in a full chunk yet.
    pub fn tail(&self) -> impl Iterator<Item = &StoredRow> {
        self.tails.iter().flat_map(|tail| &tail.rows)
    }

    pub fn read(&self, store: &dyn IndexStore, number: u64) -> Result<Vec<StoredRow>, StoreError> {
        let mut bytes = store.get(&keys::chunk(number))?.unwrap_or_default();
        if bytes.is_empty() {
            // Each of the 256 shards of sled's cache evicts only after 64 accesses. A scan counts as one access to a
            // page, so it would leave several times as many pages in memory as these lookups do.
            for piece in 0..CHUNK_ROWS / PIECE_ROWS {
                bytes.extend(store.get(&keys::piece(number, piece))?.ok_or_else(damaged)?);
            }
        }
        chunk::decode(&bytes).filter(|rows| rows.len() == CHUNK_ROWS).ok_or_else(damaged)
    }

    /// Compacts a chunk. If fewer than half of its rows are current, deletes it and inserts those rows again.
    pub fn sweep(
        &mut self,
        store: &dyn IndexStore,
        number: u64,
        is_current: impl Fn(&StoredRow) -> bool,
        batch: &mut Batch,
    ) -> Result<(), StoreError> {
        let mut rows = self.read(store, number)?;
        let before = rows.len();
        rows.retain(is_current);
        if rows.len() * 2 < before {
            self.metas.remove(&number);
            batch.remove(keys::meta(number));
            batch.remove(keys::chunk(number));
            for piece in 0..CHUNK_ROWS / PIECE_ROWS {
                batch.remove(keys::piece(number, piece));
            }
            self.insert(rows, batch);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::MemoryStore;

    #[test]
    fn chunk_is_read_whole_or_from_all_its_pieces() {
        let rows = |count: usize| vec![0; count * chunk::ROW_BYTES];
        let (mut store, mut batch) = (MemoryStore::default(), Batch::default());
        batch.put(keys::chunk(0), rows(CHUNK_ROWS));
        for (number, piece) in [(1, 0), (1, 1), (2, 1)] {
            batch.put(keys::piece(number, piece), rows(PIECE_ROWS));
        }
        store.apply(batch).unwrap();
        let is_readable = |number| Archive::default().read(&store, number).is_ok();
        assert_eq!([0, 1, 2].map(is_readable), [true, true, false]);
    }
}
