//! The storage interface of the log and the snapshots; all of a node's durable state goes through it. In production, it
//! is a directory whose calls block, so only dedicated threads use it. In simulation, it is memory with injected faults
//! and delays.

use std::io;
use std::sync::Arc;

use async_trait::async_trait;

pub mod direct;
pub mod directory;
pub mod memory;

/// One open file. All positions are bytes from the file's start.
#[allow(clippy::len_without_is_empty)] // no caller needs it
#[async_trait]
pub trait File: Send + Sync {
    async fn write_at(&self, offset: u64, bytes: &[u8]) -> io::Result<()>;

    /// Reads up to `len` bytes; fewer only at the end of the file.
    async fn read_at(&self, offset: u64, len: usize) -> io::Result<Vec<u8>>;

    /// Makes all writes to this file durable. After an error, the file's state is unknown and it must not be used
    /// again.
    async fn sync(&self) -> io::Result<()>;

    /// Extends the file to `len` with reserved space that reads as zeros, so that later writes neither run out of space
    /// nor change the length. The file system still has to record which extents were written. Writing zeros in advance
    /// would avoid that, but would write the whole log twice.
    async fn preallocate(&self, len: u64) -> io::Result<()>;

    async fn len(&self) -> io::Result<u64>;

    async fn truncate(&self, len: u64) -> io::Result<()>;

    /// Zero-fills reserved space that was never written, so that syncing small writes to it does not have to update the
    /// file's metadata. The contents do not change.
    async fn zero_fill(&self, _offset: u64, _len: usize) -> io::Result<()> {
        Ok(())
    }

    /// Returns a cheaper way to append from `offset` on, if there is one. The rest of the file must be reserved and
    /// unused, and nothing else may write to the file meanwhile.
    fn appender(&self, _offset: u64) -> Option<direct::Appender> {
        None
    }

    /// Returns the offset from which the file has only reserved space, if the file system reports that.
    fn data_end(&self) -> Option<u64> {
        None
    }

    /// Hints that the synced bytes before `end` are unlikely to be read, and can leave the page cache.
    fn uncache(&self, _end: u64) {}
}

/// A flat directory, without subdirectories.
#[async_trait]
pub trait Disk: Send + Sync + 'static {
    /// Creates a file that must not exist.
    async fn create(&self, name: &str) -> io::Result<Arc<dyn File>>;
    async fn open(&self, name: &str) -> io::Result<Arc<dyn File>>;
    async fn rename(&self, from: &str, to: &str) -> io::Result<()>;
    async fn remove(&self, name: &str) -> io::Result<()>;
    /// Returns the file names in sorted order.
    async fn list(&self) -> io::Result<Vec<String>>;
    /// Makes creations, renames and removals durable.
    async fn sync_dir(&self) -> io::Result<()>;

    /// Opens the directory for uploads that belongs to this snapshot directory. Without one, they share this one.
    fn uploads(&self) -> io::Result<Option<Arc<dyn Disk>>> {
        Ok(None)
    }

    fn available_bytes(&self) -> Option<u64> {
        None
    }
}

pub(crate) async fn remove_if_exists(disk: &dyn Disk, name: &str) -> io::Result<()> {
    match disk.remove(name).await {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        result => result,
    }
}

/// Durably creates or replaces a file, by renaming a temporary one.
pub(crate) async fn write_atomically(
    disk: &dyn Disk,
    temporary: &str,
    name: &str,
    bytes: &[u8],
) -> io::Result<Arc<dyn File>> {
    remove_if_exists(disk, temporary).await?;
    let file = disk.create(temporary).await?;
    file.write_at(0, bytes).await?;
    file.sync().await?;
    disk.rename(temporary, name).await?;
    disk.sync_dir().await?;
    Ok(file)
}

/// Returns whether a call failed for lack of space. Nothing is damaged then, and the call can be retried later.
pub(crate) fn is_full(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
}
