//! Stores queues, sets and maps as lists. Keys must ascend, so that each value has one encoding.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::{Stored, put_list};

impl<T: Stored> Stored for VecDeque<T> {
    fn put(&self, out: &mut Vec<u8>) {
        put_list(self.iter(), out);
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        Vec::<T>::take(bytes).map(VecDeque::from)
    }
}

impl<T: Stored + Ord> Stored for BTreeSet<T> {
    fn put(&self, out: &mut Vec<u8>) {
        put_list(self.iter(), out);
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        let items = Vec::<T>::take(bytes)?;
        items.is_sorted_by(|a, b| a < b).then(|| items.into_iter().collect())
    }
}

impl<K: Stored + Ord, V: Stored> Stored for BTreeMap<K, V> {
    fn put(&self, out: &mut Vec<u8>) {
        (self.len() as u32).put(out);
        for (key, value) in self {
            key.put(out);
            value.put(out);
        }
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        let rows = Vec::<(K, V)>::take(bytes)?;
        rows.is_sorted_by(|a, b| a.0 < b.0).then(|| rows.into_iter().collect())
    }
}
