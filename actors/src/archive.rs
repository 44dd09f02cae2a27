//! Storage for finished sales that are offloaded from memory. The node provides it. No log, snapshot or digest shows
//! whether a sale is archived.

use std::any::Any;
use std::io;
use std::sync::{Arc, OnceLock};

use domain::Sale;

pub trait Archive: std::fmt::Debug + Send + Sync {
    /// Keeps bytes for as long as the result lives, and no longer. Blocks.
    fn put(&self, bytes: Vec<u8>) -> io::Result<Box<dyn ArchivedBytes>>;

    /// Writes down what those need to know who look at every sale again and again. See `SaleHandle::read_or_note`.
    fn note(&self, sale: &Sale, now_ms: u64) -> Note;
}

pub trait ArchivedBytes: Send + Sync {
    /// Returns the bytes as they were put, or fails. Blocks.
    fn read(&self) -> io::Result<Vec<u8>>;
}

pub struct Note {
    pub content: Box<dyn Any + Send + Sync>,
    /// From then on it is written again before it is read, Unix milliseconds.
    pub until_ms: u64,
}

/// Set once, before the node's groups start.
pub(crate) type Known = Arc<OnceLock<Arc<dyn Archive>>>;
