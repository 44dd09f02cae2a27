//! The key-value store interface of the index.

#[cfg(test)]
mod memory;

#[cfg(test)]
pub(crate) use self::memory::MemoryStore;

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

pub(super) fn damaged() -> StoreError {
    StoreError("a row is missing or damaged".into())
}

/// Passes each value under a prefix to `load`, with the number in its key. `load` returns `None` if it is damaged.
pub(super) fn load_prefix(
    store: &dyn IndexStore,
    prefix: &[u8],
    mut load: impl FnMut(u64, &[u8]) -> Option<()>,
) -> Result<(), StoreError> {
    let mut is_valid = true;
    store.scan_prefix(prefix, &mut |key, value| {
        is_valid = crate::keys::number(key).and_then(|number| load(number, value)).is_some();
        is_valid
    })?;
    if is_valid { Ok(()) } else { Err(damaged()) }
}

/// A scan callback. It receives a key and a value, and returns false to stop.
pub type Visitor<'a> = &'a mut dyn FnMut(&[u8], &[u8]) -> bool;

/// An ordered map. All calls come from one thread, and may block.
pub trait IndexStore: Send {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError>;
    fn apply(&mut self, batch: Batch) -> Result<(), StoreError>;
    /// Visits the keys in `from..end` in order. `None` means no upper bound.
    fn scan(&self, from: &[u8], end: Option<&[u8]>, visit: Visitor<'_>) -> Result<(), StoreError>;

    fn scan_prefix(&self, prefix: &[u8], visit: Visitor<'_>) -> Result<(), StoreError> {
        self.scan(prefix, crate::keys::prefix_end(prefix).as_deref(), visit)
    }
}

/// Opens a store, or replaces it with an empty one.
pub trait Opener: Send {
    fn open(&mut self) -> Result<Box<dyn IndexStore>, StoreError>;
    /// Deletes the store and opens an empty one. The caller must have dropped the old store.
    fn renew(&mut self) -> Result<Box<dyn IndexStore>, StoreError>;
}
