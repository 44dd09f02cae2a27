//! Storage for finished sales that are offloaded from memory. The node provides it. No log or digest, and no
//! snapshot's state, shows whether a sale is archived.
//!
//! An archive may keep its contents across restarts. They are then only a cache: a sale is found by its whole state, as
//! a snapshot has it, so the archive never decides what that state is.

use std::any::Any;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};

use onsale_cluster::changed_ids::ChangedIds;
use onsale_cluster::piece::Segment;
use onsale_core::ids::SaleId;
use onsale_domain::Sale;
use onsale_units::lock;

pub trait Archive: std::fmt::Debug + Send + Sync {
    /// Stores a sale's state, at least until the returned value is dropped. `resident` and `cached` are its summaries,
    /// which only `reopen` needs. Blocks.
    fn put(&self, state: Vec<u8>, resident: &[u8], cached: &CachedSummary) -> io::Result<Box<dyn ArchivedBytes>>;

    /// Returns what this version of the program has stored for exactly this state, if it is intact. Blocks.
    fn reopen(&self, _state: &[u8]) -> Option<Reopened> {
        None
    }

    /// Deletes what has been out of use since the previous call. Blocks.
    fn prune(&self) {}

    /// Summarises a sale for periodic scans, so that they need not load it. See `SaleHandle::read_or_cached`.
    fn note(&self, sale: &Sale, now_ms: u64) -> CachedSummary;

    /// Like `note`, with the sale's ID and its encoded seating plan.
    fn summarise(&self, _id: SaleId, sale: &Sale, _layout: &[u8], now_ms: u64) -> CachedSummary {
        self.note(sale, now_ms)
    }
}

pub trait ArchivedBytes: Send + Sync {
    /// Reads the stored bytes back. Blocks.
    fn read(&self) -> io::Result<Vec<u8>>;

    /// Keeps an *attachment*: data that is derived from this state alone, and may be lost. `name` is one word. Blocks.
    fn attach(&self, _name: &str, _bytes: Vec<u8>) {}

    /// Returns an attachment of this state, if it is intact. Blocks.
    fn attachment(&self, _name: &str) -> Option<Vec<u8>> {
        None
    }

    /// Like `read`, for a snapshot. Bytes that are stored compressed stay so.
    fn segment(&self) -> io::Result<Segment> {
        Ok(Segment::Plain(self.read()?.into()))
    }
}

/// A stored sale, with the summaries that `Archive::put` was given.
pub struct Reopened {
    pub stored: Box<dyn ArchivedBytes>,
    pub resident: Vec<u8>,
    pub cached: CachedSummary,
}

pub struct CachedSummary {
    pub content: Box<dyn Any + Send + Sync>,
    /// The Unix time at which the summary expires and must be recomputed.
    pub until_ms: u64,
}

/// Set once, before the node's groups start.
pub(crate) type ArchiveSlot = Arc<OnceLock<Arc<dyn Archive>>>;

/// A list of changed sales that a node's actors share.
#[derive(Clone, Default)]
pub(crate) struct ChangedSales(Arc<Mutex<ChangedIds>>);

impl ChangedSales {
    pub fn lock(&self) -> MutexGuard<'_, ChangedIds> {
        lock(&self.0)
    }
}
