//! A sorted map of small values that is cheap to clone.

use crate::collections::ChunkedSet;
use crate::stored::Stored;

/// The entries are sorted by key, so the set can be searched without knowing a value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Table<K: Copy + Ord, V: Copy + Ord>(ChunkedSet<((K, bool), Option<V>)>);

/// Every entry has this flag after its key.
const ENTRY: bool = false;
/// As the upper bound of a range, this flag sorts after the key's entry, whatever its value.
const AFTER_ENTRY: bool = true;

impl<K: Copy + Ord, V: Copy + Ord> Default for Table<K, V> {
    fn default() -> Self {
        Table(ChunkedSet::default())
    }
}

impl<K: Copy + Ord, V: Copy + Ord> Table<K, V> {
    pub fn get(&self, key: K) -> Option<V> {
        self.0.range(((key, ENTRY), None)..=((key, AFTER_ENTRY), None)).next()?.1
    }

    pub fn remove(&mut self, key: K) {
        self.0.remove(&((key, ENTRY), self.get(key)));
    }

    pub fn set(&mut self, key: K, value: V) {
        self.remove(key);
        self.0.insert(((key, ENTRY), Some(value)));
    }

    pub fn range(&self, first: K, last: K) -> impl DoubleEndedIterator<Item = (K, V)> {
        let entries = self.0.range(((first, ENTRY), None)..=((last, AFTER_ENTRY), None));
        entries.filter_map(|((key, _), value)| Some((key, value?)))
    }

    pub fn iter(&self) -> impl Iterator<Item = (K, V)> {
        self.0.iter().filter_map(|((key, _), value)| Some((key, value?)))
    }
}

impl<K: Copy + Ord + Stored, V: Copy + Ord + Stored> Stored for Table<K, V> {
    fn put(&self, out: &mut Vec<u8>) {
        Vec::from_iter(self.iter()).put(out);
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        let entries = Vec::<(K, V)>::take(bytes).filter(|it| it.is_sorted_by(|a, b| a.0 < b.0))?;
        let items = Vec::from_iter(entries.into_iter().map(|(key, value)| ((key, ENTRY), Some(value))));
        Some(Table(ChunkedSet::from_sorted(&items)))
    }
}
