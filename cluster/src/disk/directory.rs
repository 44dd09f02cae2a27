//! Implements [`Disk`] on a real directory. Its calls block, so only dedicated threads may use it. Errors preserve the
//! operating system's error code.

use std::fs;
use std::io;
use std::num::NonZeroU64;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use async_trait::async_trait;
use rustix::fs::{Advice, FallocateFlags, FlockOperation};

use super::direct::Appender;
use super::{Disk, File};

const LOCK: &str = "lock";

/// An exclusively locked directory. No other process can open it until this one releases it.
pub struct DirectoryDisk {
    path: PathBuf,
    /// The lock is held for as long as this file is open.
    _lock: Arc<fs::File>,
    dir: fs::File,
}

impl DirectoryDisk {
    /// Opens the directory, creating it if necessary. Fails with `WouldBlock` if another process holds the lock.
    pub fn open(path: &Path) -> io::Result<DirectoryDisk> {
        create_dir_durably(path)?;
        let lock = fs::OpenOptions::new().create(true).truncate(false).write(true).open(path.join(LOCK))?;
        rustix::fs::flock(&lock, FlockOperation::NonBlockingLockExclusive)?;
        Ok(DirectoryDisk { path: path.to_owned(), _lock: Arc::new(lock), dir: fs::File::open(path)? })
    }

    /// Resolves a file name, and rejects any that could leave the directory or touch the lock file.
    fn path(&self, name: &str) -> io::Result<PathBuf> {
        let is_plain = !name.is_empty() && !name.contains('/') && !name.starts_with('.');
        if !is_plain || name == LOCK {
            let reason = format!("{name:?} is not a valid file name");
            return Err(io::Error::new(io::ErrorKind::InvalidInput, reason));
        }
        Ok(self.path.join(name))
    }
}

/// Creates a directory and its missing ancestors. Each parent is synced, or a power failure could lose the directory
/// along with the acknowledged writes in it.
fn create_dir_durably(path: &Path) -> io::Result<()> {
    if path.is_dir() {
        return Ok(());
    }
    let parent = path.parent().ok_or(io::ErrorKind::NotFound)?;
    let parent = if parent.as_os_str().is_empty() { Path::new(".") } else { parent };
    create_dir_durably(parent)?;
    match fs::create_dir(path) {
        // Another node on this machine may have just created it.
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => return Err(error),
        _ => {}
    }
    fs::File::open(parent)?.sync_all()
}

#[async_trait]
impl Disk for DirectoryDisk {
    async fn create(&self, name: &str) -> io::Result<Arc<dyn File>> {
        let file = fs::OpenOptions::new().create_new(true).read(true).write(true).open(self.path(name)?)?;
        Ok(Arc::new(OsFile(file)))
    }

    async fn open(&self, name: &str) -> io::Result<Arc<dyn File>> {
        let file = fs::OpenOptions::new().read(true).write(true).open(self.path(name)?)?;
        Ok(Arc::new(OsFile(file)))
    }

    async fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        fs::rename(self.path(from)?, self.path(to)?)
    }

    async fn remove(&self, name: &str) -> io::Result<()> {
        fs::remove_file(self.path(name)?)
    }

    async fn list(&self) -> io::Result<Vec<String>> {
        let mut names = Vec::new();
        for entry in fs::read_dir(&self.path)? {
            let entry = entry?;
            if let Ok(name) = entry.file_name().into_string()
                && name != LOCK
                && entry.file_type()?.is_file()
            {
                names.push(name);
            }
        }
        names.sort_unstable();
        Ok(names)
    }

    async fn sync_dir(&self) -> io::Result<()> {
        Ok(rustix::fs::fsync(&self.dir)?)
    }

    fn uploads(&self) -> io::Result<Option<Arc<dyn Disk>>> {
        // In another layout than that of `production`, the parent may not belong to this node.
        if !self.path.ends_with("snapshots") {
            return Ok(None);
        }
        let path = self.path.with_file_name(crate::uploads::DIRECTORY);
        create_dir_durably(&path)?;
        Ok(Some(Arc::new(DirectoryDisk { dir: fs::File::open(&path)?, _lock: self._lock.clone(), path })))
    }

    fn available_bytes(&self) -> Option<u64> {
        let stats = rustix::fs::fstatvfs(&self.dir).ok()?;
        Some(stats.f_bavail.saturating_mul(stats.f_frsize))
    }
}

struct OsFile(fs::File);

#[async_trait]
impl File for OsFile {
    async fn write_at(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        self.0.write_all_at(bytes, offset)
    }

    async fn read_at(&self, offset: u64, len: usize) -> io::Result<Vec<u8>> {
        let mut bytes = vec![0; len];
        let mut filled = 0;
        while filled < len {
            match self.0.read_at(&mut bytes[filled..], offset + filled as u64) {
                Ok(0) => break,
                Ok(read) => filled += read,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        bytes.truncate(filled);
        Ok(bytes)
    }

    async fn sync(&self) -> io::Result<()> {
        Ok(rustix::fs::fdatasync(&self.0)?)
    }

    async fn preallocate(&self, len: u64) -> io::Result<()> {
        // A signal may interrupt a long reservation, which is then retried.
        let reserve = || rustix::fs::fallocate(&self.0, FallocateFlags::empty(), 0, len);
        match rustix::io::retry_on_intr(reserve) {
            Ok(()) => Ok(()),
            // Some file systems cannot reserve space, so only set the length.
            Err(rustix::io::Errno::OPNOTSUPP) => self.0.set_len(len),
            Err(error) => Err(error.into()),
        }
    }

    async fn len(&self) -> io::Result<u64> {
        Ok(self.0.metadata()?.len())
    }

    /// Writes small pieces. The kernel would cache one large write as a unit, which would make
    /// every later write into that range slower.
    async fn zero_fill(&self, offset: u64, len: usize) -> io::Result<()> {
        let zeros = [0; 16 << 10];
        (0..len)
            .step_by(zeros.len())
            .try_for_each(|at| self.0.write_all_at(&zeros[..zeros.len().min(len - at)], offset + at as u64))
    }

    fn appender(&self, offset: u64) -> Option<Appender> {
        Appender::open(&self.0, offset)
    }

    fn data_end(&self) -> Option<u64> {
        use rustix::fs::{SeekFrom, seek};

        let mut end = 0;
        loop {
            match seek(&self.0, SeekFrom::Data(end)) {
                Ok(start) => {
                    let hole = seek(&self.0, SeekFrom::Hole(start));
                    end = hole.ok().filter(|hole| *hole > end)?;
                }
                Err(error) => return (error == rustix::io::Errno::NXIO).then_some(end),
            }
        }
    }

    /// Asks the kernel to drop the bytes before `end` from its page cache. An `end` of 0 means the whole file.
    fn uncache(&self, end: u64) {
        // A refused hint costs only memory.
        let _refused = rustix::fs::fadvise(&self.0, 0, NonZeroU64::new(end), Advice::DontNeed);
    }

    async fn truncate(&self, len: u64) -> io::Result<()> {
        self.0.set_len(len)
    }
}
