//! The key-value store interface of the index, and an in-memory implementation for tests.

use std::collections::BTreeMap;
use std::ops::Bound;

/// Writes that are applied atomically. The last write to a key wins.
#[derive(Clone, Debug, Default)]
pub struct Batch {
    pub(super) writes: Vec<(Vec<u8>, Option<Vec<u8>>)>,
}

impl Batch {
    pub fn put(&mut self, key: Vec<u8>, value: Vec<u8>) {
        self.writes.push((key, Some(value)));
    }

    pub fn remove(&mut self, key: Vec<u8>) {
        self.writes.push((key, None));
    }

    pub fn is_empty(&self) -> bool {
        self.writes.is_empty()
    }
}

/// A failure after which the store must be discarded.
#[derive(Debug, thiserror::Error)]
#[error("the index store failed: {0}")]
pub struct StoreError(pub String);

/// A scan callback. It receives a key and a value, and returns false to stop.
pub type Visitor<'a> = &'a mut dyn FnMut(&[u8], &[u8]) -> bool;

/// An ordered map. All calls come from one thread, and may block.
pub trait IndexStore: Send {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError>;
    /// Applies the batch atomically.
    fn apply(&mut self, batch: Batch) -> Result<(), StoreError>;
    /// Visits the keys in `from..end` in order. `None` means no upper bound.
    fn scan(&self, from: &[u8], end: Option<&[u8]>, visit: Visitor<'_>) -> Result<(), StoreError>;
}

/// Opens a store, or replaces it with an empty one.
pub trait Opener: Send {
    fn open(&mut self) -> Result<Box<dyn IndexStore>, StoreError>;
    /// Deletes the store and opens an empty one. The caller must have dropped the old store.
    fn renew(&mut self) -> Result<Box<dyn IndexStore>, StoreError>;
}

#[derive(Clone, Debug, Default)]
pub struct MemoryStore {
    map: BTreeMap<Vec<u8>, Vec<u8>>,
}

impl IndexStore for MemoryStore {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        Ok(self.map.get(key).cloned())
    }

    fn apply(&mut self, batch: Batch) -> Result<(), StoreError> {
        for (key, value) in batch.writes {
            match value {
                Some(value) => self.map.insert(key, value),
                None => self.map.remove(&key),
            };
        }
        Ok(())
    }

    fn scan(&self, from: &[u8], end: Option<&[u8]>, visit: Visitor<'_>) -> Result<(), StoreError> {
        if end.is_some_and(|end| end <= from) {
            return Ok(());
        }
        let end = end.map_or(Bound::Unbounded, Bound::Excluded);
        let range = self.map.range::<[u8], _>((Bound::Included(from), end));
        for (key, value) in range {
            if !visit(key, value) {
                break;
            }
        }
        Ok(())
    }
}

/// Opens an empty store every time.
impl Opener for MemoryStore {
    fn open(&mut self) -> Result<Box<dyn IndexStore>, StoreError> {
        Ok(Box::new(MemoryStore::default()))
    }

    fn renew(&mut self) -> Result<Box<dyn IndexStore>, StoreError> {
        self.open()
    }
}
