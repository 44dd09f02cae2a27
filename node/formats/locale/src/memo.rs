//! Remembers the results of a pure function. All buyers of an event see the same few dates, prices and headers.

use std::collections::HashMap;
use std::hash::Hash;
use std::sync::{PoisonError, RwLock};

use foldhash::fast::RandomState;

const ENTRIES_MAX: usize = 512;

/// A table of small values, which is emptied when it is full.
pub struct Memo<K, V>(RwLock<HashMap<K, V, RandomState>>);

impl<K, V> Default for Memo<K, V> {
    fn default() -> Self {
        Memo(RwLock::default())
    }
}

impl<K: Eq + Hash, V: Clone> Memo<K, V> {
    /// Returns the result of `compute`, which must depend only on the key.
    pub fn get(&self, key: K, compute: impl FnOnce() -> V) -> V {
        if let Ok(values) = self.0.read()
            && let Some(value) = values.get(&key)
        {
            return value.clone();
        }
        let value = compute();
        let mut values = self.0.write().unwrap_or_else(PoisonError::into_inner);
        if values.len() >= ENTRIES_MAX {
            values.clear();
        }
        values.insert(key, value.clone());
        value
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_computed_once_and_bounded() {
        let memo = Memo::default();
        for key in 0..3 * ENTRIES_MAX {
            assert_eq!(memo.get(key, || key + 1), key + 1);
            assert_eq!(memo.get(key, || 0), key + 1);
            assert!(memo.0.read().unwrap().len() <= ENTRIES_MAX);
        }
    }
}
