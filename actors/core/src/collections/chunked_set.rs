//! A sorted copy-on-write set for large tables. A clone copies one pointer per chunk, and a shared chunk is copied when
//! it is first changed.
//!
//! The methods `*_by_key` order the items by a key that is kept elsewhere, so that an index needs no copy of it. Such a
//! set must be changed and searched only through them, and an item's key must not change while the item is in the set.

use std::convert::identity;
use std::ops::RangeInclusive;
use std::sync::Arc;

use crate::stored::Stored;

const HALF_CHUNK: usize = 64;
const CHUNK: usize = 2 * HALF_CHUNK;

#[derive(Clone, Debug)]
pub struct ChunkedSet<T> {
    /// No chunk is empty. The *bound* beside each but the first is a copy of its first item.
    chunks: Vec<(T, Arc<Vec<T>>)>,
}

impl<T> Default for ChunkedSet<T> {
    fn default() -> Self {
        ChunkedSet { chunks: Vec::new() }
    }
}

impl<T: Copy + Ord> ChunkedSet<T> {
    /// The items must be distinct and ascend.
    pub fn from_sorted(items: &[T]) -> Self {
        let chunks = items.chunks(CHUNK).filter_map(|chunk| Some((*chunk.first()?, Arc::new(chunk.to_vec()))));
        ChunkedSet { chunks: chunks.collect() }
    }

    fn chunk_of<K: Ord>(&self, key: &K, key_of: &impl Fn(T) -> K) -> usize {
        let bounded = self.chunks.get(1..).unwrap_or_default();
        bounded.partition_point(|(bound, _)| key_of(*bound) <= *key)
    }

    pub fn insert(&mut self, item: T) {
        self.insert_by_key(item, identity::<T>);
    }

    pub fn insert_by_key<K: Ord>(&mut self, item: T, key_of: impl Fn(T) -> K) {
        let key = key_of(item);
        let index = self.chunk_of(&key, &key_of);
        let Some((_, chunk)) = self.chunks.get_mut(index) else {
            self.chunks.push((item, Arc::new(vec![item])));
            return;
        };
        let Err(at) = chunk.binary_search_by(|it| key_of(*it).cmp(&key)) else {
            return;
        };
        let chunk = Arc::make_mut(chunk);
        // Doubling would leave up to half of the memory unused.
        if chunk.len() == chunk.capacity() {
            chunk.reserve_exact(8);
        }
        chunk.insert(at, item);
        if chunk.len() >= CHUNK
            && let Some(&bound) = chunk.get(HALF_CHUNK)
        {
            let upper = Arc::new(chunk.split_off(HALF_CHUNK));
            *chunk = chunk.to_vec();
            self.chunks.insert(index.saturating_add(1), (bound, upper));
        }
    }

    pub fn remove(&mut self, item: &T) {
        self.remove_by_key(*item, identity::<T>);
    }

    pub fn remove_by_key<K: Ord>(&mut self, item: T, key_of: impl Fn(T) -> K) {
        let key = key_of(item);
        let index = self.chunk_of(&key, &key_of);
        if let Some((bound, chunk)) = self.chunks.get_mut(index)
            && let Ok(at) = chunk.binary_search_by(|it| key_of(*it).cmp(&key))
        {
            Arc::make_mut(chunk).remove(at);
            // A removed item must not stay as a bound, because its key may change.
            if let Some(&first) = chunk.first() {
                *bound = first;
            } else {
                self.chunks.remove(index);
            }
        }
    }

    pub fn range(&self, range: RangeInclusive<T>) -> impl DoubleEndedIterator<Item = T> {
        self.range_by_key(range, identity::<T>)
    }

    /// The key may be only the start of the one that orders the set, so that several items share it.
    pub fn range_by_key<K: Ord>(
        &self,
        range: RangeInclusive<K>,
        key_of: impl Fn(T) -> K,
    ) -> impl DoubleEndedIterator<Item = T> {
        let (first, last) = range.into_inner();
        let bounded = self.chunks.get(1..).unwrap_or_default();
        let first_chunk = bounded.partition_point(|(bound, _)| key_of(*bound) < first);
        let chunks = self.chunks.get(first_chunk..=self.chunk_of(&last, &key_of));
        chunks.into_iter().flatten().flat_map(move |(_, chunk)| {
            let start = chunk.partition_point(|it| key_of(*it) < first);
            let end = chunk.partition_point(|it| key_of(*it) <= last);
            chunk.get(start..end).unwrap_or_default().iter().copied()
        })
    }

    pub fn iter(&self) -> impl Iterator<Item = T> {
        self.chunks.iter().flat_map(|(_, chunk)| chunk.iter().copied())
    }
}

impl<T: Copy + Ord> PartialEq for ChunkedSet<T> {
    fn eq(&self, other: &Self) -> bool {
        self.iter().eq(other.iter())
    }
}

impl<T: Copy + Ord> Eq for ChunkedSet<T> {}

impl<T: Copy + Ord> FromIterator<T> for ChunkedSet<T> {
    fn from_iter<I: IntoIterator<Item = T>>(items: I) -> Self {
        let mut items = Vec::from_iter(items);
        items.sort_unstable();
        items.dedup();
        ChunkedSet::from_sorted(&items)
    }
}

impl<T: Copy + Ord + Stored> Stored for ChunkedSet<T> {
    fn put(&self, out: &mut Vec<u8>) {
        (self.iter().count() as u32).put(out);
        self.iter().for_each(|item| item.put(out));
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        let items = Vec::<T>::take(bytes)?;
        items.is_sorted_by(|a, b| a < b).then(|| ChunkedSet::from_sorted(&items))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn set_matches_btree_set_and_leaves_its_clone_unchanged() {
        let mut set = ChunkedSet::from_iter(500..800u32);
        let (copy, mut model) = (set.clone(), BTreeSet::from_iter(set.iter()));
        for step in 0..5_000u32 {
            let item = step.wrapping_mul(7_919) & 1_023;
            if step & 1_024 == 0 {
                set.insert(item);
                model.insert(item);
            } else {
                set.remove(&item);
                model.remove(&item);
            }
            let range = item.saturating_sub(150)..=item;
            assert!(set.range(range.clone()).eq(model.range(range).copied()));
        }
        assert!(copy.iter().eq(500..800));
        assert_eq!(ChunkedSet::from_bytes(&set.to_bytes()), Some(set));
    }

    #[test]
    fn index_follows_changed_keys_and_finds_shared_prefixes() {
        let mut keys = Vec::from_iter(0..600u32);
        let mut set = ChunkedSet::from_iter(0..keys.len());
        let key_in = |keys: &[u32], item: usize| (keys.get(item).copied(), item);
        for item in 0..keys.len() {
            set.remove_by_key(item, |it| key_in(&keys, it));
            if let Some(key) = keys.get_mut(item) {
                *key = 1_000 | (*key & 1);
            }
            set.insert_by_key(item, |it| key_in(&keys, it));
            assert!(set.iter().map(|it| key_in(&keys, it)).is_sorted_by(|a, b| a < b));
        }
        let odd = set.range_by_key(Some(1_001)..=Some(1_001), |it| key_in(&keys, it).0);
        assert!(odd.eq((1..600usize).step_by(2)));
    }
}
