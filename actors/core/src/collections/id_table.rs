//! A map from a 128-bit ID to a record, built from a slab and a seeded hash index. It stores holds, orders and buyers.
//!
//! A record keeps its slot until it is removed, and slots are reused. No decision may depend on slot order, because a
//! restored sale fills the slots differently.

use core::hint::black_box;

use crate::collections::prefetch::CacheLines;
use crate::collections::{ChunkedVec, TagIndex};
use crate::digest::hash_id;

/// The ID and record in each slot, or `None` if it is vacant.
pub type Slab<V> = ChunkedVec<Option<(u128, V)>>;

#[derive(Clone, Debug)]
pub struct IdTable<V> {
    seed: u64,
    index: TagIndex,
    slab: Slab<V>,
    vacant: Vec<u32>,
}

#[inline]
fn record<V>(slab: &Slab<V>, slot: u32, id: u128) -> Option<&V> {
    let (stored_id, value) = slab.get(slot as usize)?.as_ref()?;
    (*stored_id == id).then_some(value)
}

impl<V: Clone> IdTable<V> {
    pub fn new(seed: u64) -> IdTable<V> {
        IdTable { seed, index: TagIndex::default(), slab: Slab::default(), vacant: Vec::new() }
    }

    #[inline]
    pub fn prefetch(&self) {
        black_box(*self.index.first_bucket_word(0));
        black_box(self.slab.last().map(Option::is_some));
        black_box(self.vacant.last().copied());
    }

    /// Prefetches the index entry of a record that is about to be looked up.
    #[inline]
    pub(crate) fn prefetch_id<'a>(&'a self, id: u128, lines: &mut CacheLines<'a>) {
        lines.add(self.index.first_bucket_word(hash_id(self.seed, id)));
    }

    /// Returns the slot that probably has this ID, without reading it, so that it can be prefetched.
    #[inline]
    pub(crate) fn likely_slot(&self, id: u128) -> Option<&Option<(u128, V)>> {
        self.index.find_map(hash_id(self.seed, id), |slot| self.slab.get(slot as usize))
    }

    /// Prefetches the slots that the next `count` insertions will use.
    #[inline]
    pub(crate) fn prefetch_vacant(&self, count: usize) {
        let entries = self.vacant.iter().rev().take(count);
        let entries = entries.filter_map(|slot| self.slab.get(*slot as usize));
        black_box(entries.filter(|entry| entry.is_some()).count());
    }

    pub fn len(&self) -> usize {
        self.index.len()
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    #[inline]
    fn find(&self, id: u128) -> Option<u32> {
        self.index.find(hash_id(self.seed, id), |slot| record(&self.slab, slot, id).is_some())
    }

    #[inline]
    pub fn contains(&self, id: u128) -> bool {
        self.find(id).is_some()
    }

    #[inline]
    pub fn get(&self, id: u128) -> Option<&V> {
        if self.is_empty() {
            return None;
        }
        self.index.find_map(hash_id(self.seed, id), |slot| record(&self.slab, slot, id))
    }

    #[inline]
    pub fn get_mut(&mut self, id: u128) -> Option<&mut V> {
        let slot = self.find(id)?;
        let (_, value) = self.slab.get_mut(slot as usize)?.as_mut()?;
        Some(value)
    }

    /// Updates a record, inserting the default first if there is none.
    pub fn update(&mut self, id: u128, update: impl FnOnce(&mut V))
    where
        V: Default,
    {
        if !self.contains(id) {
            self.insert(id, V::default());
        }
        if let Some(value) = self.get_mut(id) {
            update(value);
        }
    }

    /// Returns a cheap copy-on-write snapshot of all records.
    pub fn slab(&self) -> Slab<V> {
        self.slab.clone()
    }

    /// Adds a record under an id that is not in use.
    #[inline]
    pub fn insert(&mut self, id: u128, value: V) {
        let slot = match self.vacant.pop() {
            Some(slot) => {
                if let Some(entry) = self.slab.get_mut(slot as usize) {
                    *entry = Some((id, value));
                }
                slot
            }
            None => {
                let slot = self.slab.len() as u32;
                self.slab.push(Some((id, value)));
                slot
            }
        };
        self.index.insert(hash_id(self.seed, id), slot);
    }

    #[inline]
    pub fn remove(&mut self, id: u128) -> Option<V> {
        let slot = self.index.take(hash_id(self.seed, id), |slot| record(&self.slab, slot, id).is_some())?;
        self.vacant.push(slot);
        let (_, value) = self.slab.get_mut(slot as usize)?.take()?;
        Some(value)
    }

    /// Removes all records, but keeps the capacity.
    pub fn clear(&mut self) {
        self.index.clear();
        self.slab.clear();
        self.vacant.clear();
    }

    /// Iterates in slot order. Callers must sort the result, unless no record is ever removed.
    pub fn iter(&self) -> impl Iterator<Item = &V> {
        self.slab.iter().flatten().map(|(_, value)| value)
    }

    /// Iterates from newest to oldest, provided that no record was removed individually.
    pub fn newest_first(&self) -> impl Iterator<Item = (u128, &V)> {
        let records = self.slab.iter().rev().flatten();
        records.map(|(id, value)| (*id, value))
    }

    /// Returns the nth record in insertion order, provided that no record was removed individually.
    pub fn nth(&self, number: u32) -> Option<(u128, &V)> {
        let (id, value) = self.slab.get(number as usize)?.as_ref()?;
        Some((*id, value))
    }

    /// Returns the number of slots, including vacant ones.
    pub fn slot_count(&self) -> u32 {
        self.slab.len() as u32
    }

    /// Like `iter`, but with the IDs.
    pub fn entries(&self) -> impl Iterator<Item = (u128, &V)> {
        self.slab.iter().flatten().map(|(id, value)| (*id, value))
    }
}
