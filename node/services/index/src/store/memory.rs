//! An in-memory store for tests.

use std::collections::BTreeMap;
use std::ops::Bound;

use super::{Batch, IndexStore, Opener, StoreError, Visitor};

#[derive(Clone, Debug, Default)]
pub(crate) struct MemoryStore {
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
