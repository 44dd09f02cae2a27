//! Where finished sales rest outside memory. The node provides it; no log, snapshot or digest shows whether a sale rests.

use std::any::Any;
use std::io;
use std::sync::{Arc, OnceLock};

use domain::Sale;

pub trait Shelf: std::fmt::Debug + Send + Sync {
    /// Keeps bytes for as long as the result lives, and no longer. Blocks.
    fn put(&self, bytes: Vec<u8>) -> io::Result<Box<dyn Shelved>>;

    /// Writes down what those need to know who look at every sale again and again. See `SaleHandle::read_or_note`.
    fn note(&self, sale: &Sale, now_ms: u64) -> Note;
}

pub trait Shelved: Send + Sync {
    /// Returns the bytes as they were put, or fails. Blocks.
    fn read(&self) -> io::Result<Vec<u8>>;
}

pub struct Note {
    pub content: Box<dyn Any + Send + Sync>,
    /// From then on it is written again before it is read, Unix milliseconds.
    pub until_ms: u64,
}

/// Set once, before the node's groups start.
pub(crate) type Known = Arc<OnceLock<Arc<dyn Shelf>>>;
