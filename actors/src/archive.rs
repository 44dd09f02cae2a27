//! Storage for finished sales that are offloaded from memory. The node provides it. No log, snapshot or digest shows
//! whether a sale is archived.

use std::any::Any;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};

use onsale_cluster::changed_ids::ChangedIds;
use onsale_core::ids::SaleId;
use onsale_domain::Sale;
use onsale_units::lock;

pub trait Archive: std::fmt::Debug + Send + Sync {
    /// Stores the bytes until the returned value is dropped. Blocks.
    fn put(&self, bytes: Vec<u8>) -> io::Result<Box<dyn ArchivedBytes>>;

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
