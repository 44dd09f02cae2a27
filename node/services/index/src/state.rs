//! The index's state on top of a store: each sale's watermark, the live holds, and the archive of orders and ended
//! holds.
//!
//! Archived rows are not deleted individually. They become *stale* when their counters no longer match the sale's
//! watermark, and a background *sweep* later compacts their chunks.

use std::collections::{BTreeMap, HashMap};

use onsale_core::ids::SaleId;

use super::archive::Archive;
use super::chunk::StoredRow;
use super::coalesce::Writes;
use super::keys;
use super::live::Live;
use super::row::{Row, RowState};
use super::store::{Batch, IndexStore, StoreError, damaged, load_prefix};

/// Records how far a sale is indexed. A sale without a watermark is hidden from searches.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Watermark {
    /// Everything up to this revision is in the index.
    pub revision: u64,
    /// Identifies the sale's latest rebuild. Rows with another epoch are stale.
    pub epoch: u32,
    /// Counts the resets of the sale. Orders that were stored with another count are stale.
    pub reopened: u32,
    /// The number of cancellations and partial refunds of orders that were already stored.
    pub cancellations: u64,
}

impl Watermark {
    pub fn encode(&self) -> Vec<u8> {
        let mut bytes = self.revision.to_le_bytes().to_vec();
        bytes.extend(self.epoch.to_le_bytes());
        bytes.extend(self.reopened.to_le_bytes());
        bytes.extend(self.cancellations.to_le_bytes());
        bytes
    }

    fn decode(bytes: &[u8]) -> Option<Watermark> {
        let (revision, rest) = bytes.split_first_chunk()?;
        let (epoch, rest) = rest.split_first_chunk()?;
        let (reopened, rest) = rest.split_first_chunk()?;
        Some(Watermark {
            revision: u64::from_le_bytes(*revision),
            epoch: u32::from_le_bytes(*epoch),
            reopened: u32::from_le_bytes(*reopened),
            cancellations: u64::from_le_bytes(rest.try_into().ok()?),
        })
    }
}

pub(super) struct IndexState {
    pub store: Box<dyn IndexStore>,
    pub archive: Archive,
    pub live: Live,
    watermarks: HashMap<u64, Watermark>,
    next_epoch: u32,
    /// The sales whose watermark was removed from memory, but may still be in the store.
    invalidated: Vec<SaleId>,
    /// The next chunk to sweep, or `None` if no rows have become stale since the last pass.
    sweep_from: Option<u64>,
    /// Whether rows became stale during the current pass.
    sweep_again: bool,
}

impl IndexState {
    /// Loads the state. Returns `None` if the store has another format version.
    pub fn open(mut store: Box<dyn IndexStore>) -> Result<Option<IndexState>, StoreError> {
        match store.get(keys::FORMAT_KEY)? {
            Some(format) if format == keys::FORMAT => {}
            Some(_) => return Ok(None),
            None => {
                // Only an empty store may lack a format version. Returning false stops the scan at the first key.
                let mut empty = true;
                store.scan(&[], None, &mut |_, _| {
                    empty = false;
                    false
                })?;
                if !empty {
                    return Ok(None);
                }
                let mut batch = Batch::default();
                batch.put(keys::FORMAT_KEY.to_vec(), keys::FORMAT.to_vec());
                store.apply(batch)?;
            }
        }
        let next_epoch = match store.get(keys::NEXT_EPOCH)? {
            Some(bytes) => u32::from_le_bytes(bytes.try_into().map_err(|_| damaged())?),
            None => 0,
        };
        // A sweep reads every chunk, so only an interrupted one is repeated.
        let sweep_from = store.get(keys::UNFINISHED_SWEEP)?.map(|_| 0);
        Ok(Some(IndexState {
            archive: Archive::open(&*store)?,
            live: Live::open(&*store)?,
            watermarks: load_watermarks(&*store)?,
            store,
            next_epoch,
            invalidated: Vec::new(),
            sweep_from,
            sweep_again: false,
        }))
    }

    pub(crate) fn watermark(&self, sale: SaleId) -> Option<Watermark> {
        self.watermarks.get(&sale.0).copied()
    }

    pub(crate) fn indexed_sales(&self) -> impl Iterator<Item = u64> {
        self.watermarks.keys().copied()
    }

    /// Hides a sale from searches until it has been rebuilt.
    pub(crate) fn invalidate(&mut self, sale: SaleId) {
        if self.watermarks.remove(&sale.0).is_some() {
            self.invalidated.push(sale);
            self.schedule_sweep();
        }
    }

    /// Starts a sweep. If one is running, another follows it, because the chunks already visited may now have stale
    /// rows.
    fn schedule_sweep(&mut self) {
        self.sweep_again = self.sweep_from.is_some();
        self.sweep_from = self.sweep_from.or(Some(0));
    }

    pub fn is_current(&self, stored: &StoredRow) -> bool {
        is_current(&self.watermarks, stored)
    }

    /// Applies later cancellations and partial refunds to a stored row.
    pub(crate) fn amend(&self, row: &mut Row) -> Result<(), StoreError> {
        let cancellations = self.watermark(row.sale).map_or(0, |watermark| watermark.cancellations);
        // Skip both store lookups unless this is an order, and some stored order of its sale has changed.
        let Some(order) = row.order.filter(|_| cancellations > 0) else { return Ok(()) };
        let key = keys::cancellation(row.sale.0, order.0);
        if self.store.get(&key)?.is_some() {
            row.state = RowState::Cancelled;
        }
        let left = self.store.get(&keys::seats_left(row.sale.0, order.0))?;
        row.seats = left.and_then(|left| left.first_chunk().copied()).map_or(row.seats, u32::from_le_bytes);
        Ok(())
    }

    /// Stores coalesced changes in one batch.
    pub fn write(&mut self, writes: Writes) -> Result<(), StoreError> {
        let Writes { mut batch, archived, ended, live, watermarks, reopened, rows: _ } = writes;
        self.live.write(&*self.store, ended, &live, &mut batch)?;
        self.archive.insert(archived, &mut batch);
        for (sale, watermark) in &watermarks {
            batch.put(keys::watermark(*sale), watermark.encode());
        }
        if reopened {
            self.schedule_sweep();
        }
        self.watermarks.extend(watermarks);
        if batch.is_empty() { Ok(()) } else { self.store.apply(batch) }
    }

    /// Invalidates a sale, and returns the epoch for its new rows.
    pub(crate) fn begin_rebuild(&mut self, sale: SaleId) -> Result<u32, StoreError> {
        self.invalidate(sale);
        let epoch = self.next_epoch;
        self.next_epoch = self.next_epoch.wrapping_add(1);
        let mut batch = Batch::default();
        batch.remove(keys::watermark(sale.0));
        batch.put(keys::NEXT_EPOCH.to_vec(), self.next_epoch.to_le_bytes().to_vec());
        self.store.apply(batch)?;
        Ok(epoch)
    }

    /// Removes up to `max` live holds and cancellations of the sale.
    pub fn clear(&mut self, sale: SaleId, max: usize) -> Result<usize, StoreError> {
        let mut batch = Batch::default();
        let mut cleared = self.live.clear(sale, max, &mut batch);
        if cleared < max {
            let prefix = keys::cancellations(sale.0);
            self.store.scan_prefix(&prefix, &mut |key, _| {
                batch.remove(key.to_vec());
                cleared += 1;
                cleared < max
            })?;
        }
        self.store.apply(batch)?;
        Ok(cleared)
    }

    /// Adds rows of a sale that is being rebuilt.
    pub fn add(&mut self, rows: Vec<StoredRow>) -> Result<(), StoreError> {
        let mut batch = Batch::default();
        let held: Vec<Row> = rows.iter().map(|stored| stored.row).filter(|row| row.state == RowState::Held).collect();
        self.live.write(&*self.store, Vec::new(), &held, &mut batch)?;
        self.archive.insert(rows, &mut batch);
        self.store.apply(batch)
    }

    /// Stores the sale's watermark, which makes it searchable.
    pub(crate) fn finish_rebuild(&mut self, sale: SaleId, watermark: Watermark) -> Result<(), StoreError> {
        let mut batch = Batch::default();
        batch.put(keys::watermark(sale.0), watermark.encode());
        self.watermarks.insert(sale.0, watermark);
        self.store.apply(batch)
    }

    /// Examines one chunk, and compacts it if most of its rows are stale. Returns false if there is nothing to sweep.
    pub fn sweep(&mut self) -> Result<bool, StoreError> {
        let Some(from) = self.sweep_from else { return Ok(false) };
        let mut batch = Batch::default();
        let Some((&number, _)) = self.archive.metas.range(from..).next() else {
            self.sweep_from = self.sweep_again.then_some(0);
            self.sweep_again = false;
            if self.sweep_from.is_none() {
                batch.remove(keys::UNFINISHED_SWEEP.to_vec());
                self.store.apply(batch)?;
            }
            return Ok(self.sweep_from.is_some());
        };
        self.sweep_from = Some(number + 1);
        if from == 0 {
            batch.put(keys::UNFINISHED_SWEEP.to_vec(), Vec::new());
        }
        // A sale whose rows are deleted here must not appear to be indexed after a restart.
        for sale in self.invalidated.drain(..) {
            if !self.watermarks.contains_key(&sale.0) {
                batch.remove(keys::watermark(sale.0));
            }
        }
        let watermarks = &self.watermarks;
        let is_current = |stored: &StoredRow| is_current(watermarks, stored);
        self.archive.sweep(&*self.store, number, is_current, &mut batch)?;
        if batch.is_empty() { Ok(true) } else { self.store.apply(batch).map(|()| true) }
    }
}

fn is_current(watermarks: &HashMap<u64, Watermark>, stored: &StoredRow) -> bool {
    watermarks.get(&stored.row.sale.0).is_some_and(|watermark| {
        let was_reset = stored.row.order.is_some() && stored.reopened != watermark.reopened;
        stored.epoch == watermark.epoch && !was_reset
    })
}

fn load_watermarks(store: &dyn IndexStore) -> Result<HashMap<u64, Watermark>, StoreError> {
    let mut watermarks = HashMap::new();
    load_prefix(store, keys::WATERMARKS, |sale, value| {
        watermarks.insert(sale, Watermark::decode(value)?).is_none().then_some(())
    })?;
    Ok(watermarks)
}

pub(super) type Watermarks = BTreeMap<u64, Watermark>;
