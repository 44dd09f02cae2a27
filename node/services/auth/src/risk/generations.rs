//! A bounded map that approximates an LRU cache with two generations. When the young one is full, it replaces the old
//! one, which evicts the entries that were not touched meanwhile. An access costs two lookups and needs no list.
//!
//! It uses `foldhash`, because every hold passes through such a map on every node, and SipHash dominated the cost.
//! Partners choose the keys, but can observe neither hashes nor lookup times.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::hash::Hash;

use foldhash::quality::RandomState;

pub struct GenerationalCache<K, V> {
    young: HashMap<K, V, RandomState>,
    old: HashMap<K, V, RandomState>,
    half: usize,
}

impl<K: Hash + Eq, V> GenerationalCache<K, V> {
    /// Creates a map of at most `capacity` entries, of which at least the most recently touched half is retained.
    pub fn new(capacity: usize) -> GenerationalCache<K, V> {
        GenerationalCache { young: HashMap::default(), old: HashMap::default(), half: (capacity / 2).max(1) }
    }

    /// Returns an entry without marking it as used.
    pub fn get(&self, key: &K) -> Option<&V> {
        self.young.get(key).or_else(|| self.old.get(key))
    }

    /// Returns an entry and marks it as used, creating it with `init` if it is absent.
    pub(crate) fn touch(&mut self, key: K, init: impl FnOnce() -> V) -> &mut V {
        if self.young.len() >= self.half && !self.young.contains_key(&key) {
            self.rotate();
        }
        match self.young.entry(key) {
            Entry::Occupied(existing) => existing.into_mut(),
            Entry::Vacant(vacant) => {
                let existing = self.old.remove(vacant.key());
                vacant.insert(existing.unwrap_or_else(init))
            }
        }
    }

    /// Inserts a key that must not be present yet.
    pub fn insert(&mut self, key: K, value: V) {
        if self.young.len() >= self.half {
            self.rotate();
        }
        self.young.insert(key, value);
    }

    /// Starts a new generation, reusing the memory of the evicted one.
    fn rotate(&mut self) {
        std::mem::swap(&mut self.old, &mut self.young);
        self.young.clear();
    }

    pub fn remove(&mut self, key: &K) -> Option<V> {
        self.young.remove(key).or_else(|| self.old.remove(key))
    }

    #[cfg(test)]
    pub fn size(&self) -> usize {
        self.young.len() + self.old.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_untouched_entries_are_evicted() {
        let mut table = GenerationalCache::new(8);
        for other in 1..100 {
            *table.touch(0, || 0) += 1;
            table.touch(other, || 0);
            assert!(table.size() <= 8);
        }
        assert_eq!(table.get(&0), Some(&99));
        assert_eq!(table.get(&1), None);
        assert_eq!(table.get(&99), Some(&0));
        assert_eq!(table.remove(&0), Some(99));
        assert_eq!(table.remove(&0), None);
    }

    #[test]
    fn newest_half_is_always_retained() {
        let mut table = GenerationalCache::new(8);
        for new in 0..100 {
            table.insert(new, new);
            assert!(table.size() <= 8);
            let last = new.min(3);
            assert!((new - last..=new).all(|key| table.get(&key) == Some(&key)));
        }
    }
}
