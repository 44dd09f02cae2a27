//! A folder of real files. Its calls block: only lanes that may block use it. Errors keep the
//! operating system's code.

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

/// One folder, held exclusively: a second process that opens it is refused until this one ends.
pub struct FolderDisk {
    path: PathBuf,
    /// The lock lives as long as this is open.
    _lock: fs::File,
    /// The folder itself, to sync it.
    folder: fs::File,
}

impl FolderDisk {
    /// Opens the folder, making it if need be. `WouldBlock` says that another process has it.
    pub fn open(path: &Path) -> io::Result<FolderDisk> {
        make(path)?;
        let lock = fs::OpenOptions::new()
            .create(true)
            .truncate(false)
            .write(true)
            .open(path.join(LOCK))?;
        rustix::fs::flock(&lock, FlockOperation::NonBlockingLockExclusive)?;
        Ok(FolderDisk {
            path: path.to_owned(),
            _lock: lock,
            folder: fs::File::open(path)?,
        })
    }

    fn path(&self, name: &str) -> io::Result<PathBuf> {
        let plain = !name.is_empty() && !name.contains('/') && !name.starts_with('.');
        if !plain || name == LOCK {
            let why = format!("{name:?} is not a valid file name");
            return Err(io::Error::new(io::ErrorKind::InvalidInput, why));
        }
        Ok(self.path.join(name))
    }
}

/// Makes a folder, and those above it that are missing. Each name must survive a power cut, or what
/// is acknowledged inside goes with it.
fn make(path: &Path) -> io::Result<()> {
    if path.is_dir() {
        return Ok(());
    }
    let Some(parent) = path.parent() else {
        return Err(io::ErrorKind::NotFound.into());
    };
    let parent = if parent.as_os_str().is_empty() {
        Path::new(".")
    } else {
        parent
    };
    make(parent)?;
    match fs::create_dir(path) {
        // Another node on this machine has just made it.
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => return Err(error),
        _ => {}
    }
    fs::File::open(parent)?.sync_all()
}

#[async_trait]
impl Disk for FolderDisk {
    async fn create(&self, name: &str) -> io::Result<Arc<dyn File>> {
        let file = fs::OpenOptions::new()
            .create_new(true)
            .read(true)
            .write(true)
            .open(self.path(name)?)?;
        Ok(Arc::new(FolderFile(file)))
    }

    async fn open(&self, name: &str) -> io::Result<Arc<dyn File>> {
        let file = fs::OpenOptions::new()
            .read(true)
            .write(true)
            .open(self.path(name)?)?;
        Ok(Arc::new(FolderFile(file)))
    }

    async fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        fs::rename(self.path(from)?, self.path(to)?)
    }

    async fn remove(&self, name: &str) -> io::Result<()> {
        fs::remove_file(self.path(name)?)
    }

    async fn list(&self) -> io::Result<Vec<String>> {
        let mut names = Vec::new();
        for item in fs::read_dir(&self.path)? {
            let item = item?;
            if let Ok(name) = item.file_name().into_string()
                && name != LOCK
                && item.file_type()?.is_file()
            {
                names.push(name);
            }
        }
        names.sort_unstable();
        Ok(names)
    }

    async fn sync_dir(&self) -> io::Result<()> {
        Ok(rustix::fs::fsync(&self.folder)?)
    }
}

struct FolderFile(fs::File);

#[async_trait]
impl File for FolderFile {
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
        // A signal may interrupt a long reservation, which is then begun anew.
        let reserve = || rustix::fs::fallocate(&self.0, FallocateFlags::empty(), 0, len);
        match rustix::io::retry_on_intr(reserve) {
            Ok(()) => Ok(()),
            // Some file systems cannot reserve: the length alone is kept then.
            Err(rustix::io::Errno::OPNOTSUPP) => self.0.set_len(len),
            Err(error) => Err(error.into()),
        }
    }

    async fn len(&self) -> io::Result<u64> {
        Ok(self.0.metadata()?.len())
    }

    async fn pave(&self, offset: u64, len: usize) -> io::Result<()> {
        // In small pieces, or the system caches them as one, and each later write pays for all of it.
        let zeros = [0; 16 << 10];
        (0..len).step_by(zeros.len()).try_for_each(|at| {
            self.0
                .write_all_at(&zeros[..zeros.len().min(len - at)], offset + at as u64)
        })
    }

    fn appender(&self, offset: u64) -> Option<Appender> {
        Appender::open(&self.0, offset)
    }

    fn uncache(&self, end: u64) {
        // A refused hint costs only memory.
        let _refused = rustix::fs::fadvise(&self.0, 0, NonZeroU64::new(end), Advice::DontNeed);
    }

    async fn truncate(&self, len: u64) -> io::Result<()> {
        self.0.set_len(len)
    }
}
