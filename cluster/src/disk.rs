//! The disk as the log and the snapshots see it. Production: files of one folder, calls that
//! block, used only by the log's own thread. Simulation: bytes in memory with faults, calls that
//! sleep. Nothing else in the workspace touches a file that must survive.

use std::io;
use std::sync::Arc;

use async_trait::async_trait;

pub mod direct;
pub mod folder;
pub mod memory;

/// One open file. All positions are bytes from the file's start.
#[allow(clippy::len_without_is_empty)] // nobody asks a file whether it is empty
#[async_trait]
pub trait File: Send + Sync {
    async fn write_at(&self, offset: u64, bytes: &[u8]) -> io::Result<()>;

    /// Reads up to `len` bytes; fewer only at the end of the file.
    async fn read_at(&self, offset: u64, len: usize) -> io::Result<Vec<u8>>;

    /// Returns when everything written to this file is on the medium. After an error the state of
    /// the file is unknown: it is never called again.
    async fn sync(&self) -> io::Result<()>;

    /// Reserves space, so that writes below `len` find room and do not change the file's length; the file
    /// then has that length and reads as zeros. The file system still notes which places were written.
    /// Zeros written beforehand would spare that, and write the whole log twice.
    async fn preallocate(&self, len: u64) -> io::Result<()>;

    async fn len(&self) -> io::Result<u64>;

    /// Cuts the file.
    async fn truncate(&self, len: u64) -> io::Result<()>;

    /// Prepares reserved bytes that were never written for small writes: their syncs then need not change the file's
    /// metadata. The bytes read as zeros before and after.
    async fn pave(&self, _offset: u64, _len: usize) -> io::Result<()> {
        Ok(())
    }

    /// Returns a cheaper way to append from `offset` on, if there is one. The rest of the file must be reserved and
    /// unused, and nothing else may write to the file meanwhile.
    fn appender(&self, _offset: u64) -> Option<direct::Appender> {
        None
    }

    /// Hints that the synced bytes before `end` will hardly be read, so their cache may be reused.
    fn uncache(&self, _end: u64) {}
}

/// One folder (no sub-folders; names are plain).
#[async_trait]
pub trait Disk: Send + Sync + 'static {
    /// Creates a file that must not exist.
    async fn create(&self, name: &str) -> io::Result<Arc<dyn File>>;
    async fn open(&self, name: &str) -> io::Result<Arc<dyn File>>;
    async fn rename(&self, from: &str, to: &str) -> io::Result<()>;
    async fn remove(&self, name: &str) -> io::Result<()>;
    /// Names in the folder, sorted.
    async fn list(&self) -> io::Result<Vec<String>>;
    /// Makes creations, renames and removals durable.
    async fn sync_dir(&self) -> io::Result<()>;
}

/// Whether a call failed for want of room: nothing is broken, and it may be tried again later.
pub(crate) fn is_full(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded
    )
}
