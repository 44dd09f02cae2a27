//! A sorted copy-on-write set for large tables. A clone copies one pointer per chunk, and a shared chunk is copied when
//! it is first changed.

use std::ops::RangeInclusive;
use std::sync::Arc;

use crate::stored::Stored;

const HALF_CHUNK: usize = 64;
const CHUNK: usize = 2 * HALF_CHUNK;

#[derive(Clone, Debug)]
pub struct ChunkedSet<T> {
    /// No chunk is empty. Each but the first holds the items from its bound up to that of the next.
    chunks: Vec<(T, Arc<Vec<T>>)>,
}

impl<T> Default for ChunkedSet<T> {
    fn default() -> Self {
        ChunkedSet { chunks: Vec::new() }
    }
}

impl<T: Copy + Ord> ChunkedSet<T> {
    /// The items must be distinct and ascend.
    pub(super) fn from_sorted(items: &[T]) -> Self {
        let chunks = items.chunks(CHUNK).filter_map(|chunk| Some((*chunk.first()?, Arc::new(chunk.to_vec()))));
        ChunkedSet { chunks: chunks.collect() }
    }

    fn chunk_of(&self, item: &T) -> usize {
        let bounded = self.chunks.get(1..).unwrap_or_default();
        bounded.partition_point(|(bound, _)| bound <= item)
    }

    pub fn insert(&mut self, item: T) {
        let index = self.chunk_of(&item);
        let Some((_, chunk)) = self.chunks.get_mut(index) else {
            self.chunks.push((item, Arc::new(vec![item])));
            return;
        };
        let Err(at) = chunk.binary_search(&item) else {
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
        let index = self.chunk_of(item);
        if let Some((_, chunk)) = self.chunks.get_mut(index)
            && let Ok(at) = chunk.binary_search(item)
        {
            Arc::make_mut(chunk).remove(at);
            if chunk.is_empty() {
                self.chunks.remove(index);
            }
        }
    }

    pub fn range(&self, range: RangeInclusive<T>) -> impl DoubleEndedIterator<Item = T> {
        let (first, last) = range.into_inner();
        let chunks = self.chunks.get(self.chunk_of(&first)..=self.chunk_of(&last));
        chunks.into_iter().flatten().flat_map(move |(_, chunk)| {
            let within = chunk.partition_point(|it| *it < first)..chunk.partition_point(|it| *it <= last);
            chunk.get(within).unwrap_or_default().iter().copied()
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
}
