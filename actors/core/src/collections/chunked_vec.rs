//! A chunked, copy-on-write vector, used by the tables of holds, orders and idempotency keys.
//!
//! A sale answers no requests while it is copied for a snapshot, so copies must be cheap. A clone copies one pointer
//! per full chunk, and the tail. A shared chunk is copied when it is first changed. A short list is a plain array.

use std::collections::VecDeque;
use std::sync::Arc;

/// The base-2 logarithm of the chunk length. The first change to a shared chunk copies about 100 KB.
const CHUNK_BITS: usize = 10;
const CHUNK: usize = 1 << CHUNK_BITS;

#[derive(Clone, Debug)]
pub struct ChunkedVec<T> {
    /// Each chunk was once the tail. Converting it to an `Arc<[T]>` would copy it.
    full: VecDeque<Arc<Vec<T>>>,
    /// The last items, which do not fill a chunk yet.
    tail: Vec<T>,
    /// The number of items removed from the front of the first chunk.
    dropped: usize,
}

impl<T> Default for ChunkedVec<T> {
    fn default() -> Self {
        ChunkedVec { full: VecDeque::new(), tail: Vec::new(), dropped: 0 }
    }
}

fn split(number: usize) -> (usize, usize) {
    (number >> CHUNK_BITS, number & (CHUNK - 1))
}

impl<T> ChunkedVec<T> {
    pub fn len(&self) -> usize {
        let all = (self.full.len() << CHUNK_BITS).saturating_add(self.tail.len());
        all.saturating_sub(self.dropped)
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    #[inline]
    pub fn get(&self, at: usize) -> Option<&T> {
        let (chunk, at) = split(at.checked_add(self.dropped)?);
        match self.full.get(chunk) {
            Some(full) => full.get(at),
            None if chunk == self.full.len() => self.tail.get(at),
            None => None,
        }
    }

    pub fn first(&self) -> Option<&T> {
        self.get(0)
    }

    pub fn last(&self) -> Option<&T> {
        let in_full = || self.full.back().and_then(|chunk| chunk.last());
        self.tail.last().or_else(in_full).filter(|_| !self.is_empty())
    }

    #[inline]
    pub fn push(&mut self, item: T) {
        self.tail.push(item);
        if self.tail.len() == CHUNK {
            self.seal_tail();
        }
    }

    #[cold]
    fn seal_tail(&mut self) {
        let mut full = core::mem::replace(&mut self.tail, Vec::with_capacity(CHUNK));
        full.shrink_to_fit();
        self.full.push_back(full.into());
    }

    /// Removes the first item. Its memory is freed only with the rest of its chunk.
    pub(crate) fn drop_first(&mut self) {
        if self.is_empty() {
            return;
        }
        self.dropped = self.dropped.saturating_add(1);
        if self.dropped == CHUNK {
            self.full.pop_front();
            self.dropped = 0;
        } else if self.full.is_empty() && self.dropped == self.tail.len() {
            self.clear();
        }
    }

    pub fn clear(&mut self) {
        self.full.clear();
        self.tail.clear();
        self.dropped = 0;
    }

    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &T> {
        // Slice the first chunk separately, so that dropped items need not be skipped one by one.
        let (first, others) = match self.full.front() {
            Some(first) => (first.get(self.dropped..), self.full.range(1..)),
            None => (self.tail.get(self.dropped..), self.full.range(..)),
        };
        let tail = if self.full.is_empty() { &[][..] } else { &self.tail };
        let others = others.flat_map(|chunk| chunk.iter());
        first.into_iter().flatten().chain(others).chain(tail)
    }
}

impl<T> FromIterator<T> for ChunkedVec<T> {
    fn from_iter<I: IntoIterator<Item = T>>(items: I) -> Self {
        let mut list = ChunkedVec::default();
        items.into_iter().for_each(|item| list.push(item));
        list
    }
}

impl<T: Clone> ChunkedVec<T> {
    /// Copies the item's chunk first if it is shared.
    #[inline]
    pub fn get_mut(&mut self, at: usize) -> Option<&mut T> {
        let (chunk, at) = split(at.checked_add(self.dropped)?);
        let is_in_tail = chunk == self.full.len();
        match self.full.get_mut(chunk) {
            Some(full) => Arc::make_mut(full).get_mut(at),
            None if is_in_tail => self.tail.get_mut(at),
            None => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn numbers(list: &ChunkedVec<u32>) -> Vec<u32> {
        list.iter().copied().collect()
    }

    #[test]
    fn list_matches_vec_across_chunk_boundaries() {
        for len in [0, 1, CHUNK - 1, CHUNK, CHUNK + 1, 3 * CHUNK, 3 * CHUNK + 7] {
            for dropped in [0, 1, CHUNK - 1, CHUNK, CHUNK + 1, 3 * CHUNK] {
                let mut list = ChunkedVec::from_iter(0..len as u32);
                (0..dropped).for_each(|_| list.drop_first());
                let expected: Vec<u32> = (dropped.min(len) as u32..len as u32).collect();
                assert_eq!(numbers(&list), expected, "{len} less {dropped}");
                let reversed: Vec<u32> = list.iter().rev().copied().collect();
                assert!(reversed.iter().eq(expected.iter().rev()));
                assert_eq!(list.len(), expected.len());
                assert_eq!(list.first(), expected.first());
                assert_eq!(list.last(), expected.last(), "{len} less {dropped}");
                for at in 0..=expected.len() {
                    assert_eq!(list.get(at), expected.get(at));
                    assert_eq!(list.get_mut(at).copied(), expected.get(at).copied());
                }
                list.push(77);
                assert_eq!(list.last(), Some(&77));
                assert_eq!(list.len(), expected.len() + 1);
            }
        }
    }

    #[test]
    fn clone_is_isolated_and_shares_unchanged_chunks() {
        let mut list = ChunkedVec::from_iter(0..3 * CHUNK as u32 + 5);
        let before = numbers(&list);
        let copy = list.clone();
        for (at, number) in [(CHUNK + 3, 1), (3 * CHUNK, 2)] {
            let item = list.get_mut(at);
            assert_eq!(item.map(|item| *item = number), Some(()));
        }
        (0..2 * CHUNK as u32).for_each(|number| list.push(number));
        list.drop_first();
        assert_eq!(numbers(&copy), before);
        let both = list.full.iter().zip(&copy.full);
        let shared = both.map(|(chunk, other)| Arc::ptr_eq(chunk, other));
        assert!(shared.eq([true, false, true]));
        assert_eq!(list.get(CHUNK + 2), Some(&1), "indexes shift by one");
        list.clear();
        assert_eq!(numbers(&copy), before);
        assert_eq!(list.len(), 0);
    }
}
