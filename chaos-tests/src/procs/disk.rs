//! A node's disk: an ext4 file system in a loop-mounted image. It can lose power, hang or fill up.

use std::ffi::CString;
use std::fs::File;
use std::io;
use std::os::fd::AsRawFd as _;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::MetadataExt as _;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::time::Duration;

use super::leftovers::{CleanupList, Leftover};
use super::{BoxError, shell};

pub struct Disk {
    image: PathBuf,
    /// The mount point.
    dir: PathBuf,
    cleanup: Arc<CleanupList>,
    /// A process that thaws the file system if this one dies.
    watchdog: Option<Child>,
}

/// `_IOR('X', 125, u32)`: shuts the file system down immediately, like a power cut.
const EXT4_IOC_SHUTDOWN: libc::c_ulong = 0x8004_587d;
/// The shutdown flag that discards everything not yet committed to the journal.
const NO_LOG_FLUSH: u32 = 2;
const FIFREEZE: libc::c_ulong = 0xc004_5877;
const FITHAW: libc::c_ulong = 0xc004_5878;

impl Disk {
    /// Creates a file system of `mib` MiB, and mounts it at `dir`.
    pub fn create(cleanup: &Arc<CleanupList>, dir: &Path, mib: u64) -> Result<Disk, BoxError> {
        let image = dir.with_extension("img");
        format_image(&image, mib)?;
        std::fs::create_dir_all(dir)?;
        cleanup.record(Leftover::Frozen(dir.to_owned()))?;
        cleanup.record(Leftover::Mount(dir.to_owned()))?;
        let disk = Disk { image, dir: dir.to_owned(), cleanup: Arc::clone(cleanup), watchdog: None };
        disk.mount()?;
        Ok(disk)
    }

    fn mount(&self) -> Result<(), BoxError> {
        let (image, dir) = (self.image.to_string_lossy(), self.dir.to_string_lossy());
        // The loop device is released on unmount.
        shell::run("mount", &["-o", "loop,noatime", &image, &dir])?;
        Ok(())
    }

    /// Simulates a power cut: unsynced data is lost, and all further writes fail.
    pub(crate) fn cut_power(&self) -> io::Result<()> {
        let mut flags = NO_LOG_FLUSH;
        ioctl(&self.dir, EXT4_IOC_SHUTDOWN, &raw mut flags)
    }

    /// Remounts the disk after a power cut. No process may have a file open on it.
    pub(crate) fn restore_power(&self) -> Result<(), BoxError> {
        unmount(&self.dir)?;
        self.mount()
    }

    /// Replaces the disk with an empty one.
    pub(crate) fn replace(&self, mib: u64) -> Result<(), BoxError> {
        unmount(&self.dir)?;
        std::fs::remove_file(&self.image)?;
        format_image(&self.image, mib)?;
        self.mount()
    }

    /// Makes writes block uninterruptibly until `thaw`. A watchdog thaws the disk after `limit`, even if this process
    /// has died.
    pub(crate) fn freeze(&mut self, limit: Duration) -> Result<(), BoxError> {
        let mut watchdog = Command::new("sh");
        watchdog
            .args(["-c", "sleep \"$1\" && exec fsfreeze --unfreeze \"$2\""])
            .arg("thaw")
            .arg(format!("{:.1}", limit.as_secs_f64()))
            .arg(&self.dir)
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .process_group(0);
        self.watchdog = Some(watchdog.spawn()?);
        self.cleanup.record(Leftover::Frozen(self.dir.clone()))?;
        ioctl(&self.dir, FIFREEZE, std::ptr::null_mut())?;
        Ok(())
    }

    /// Does nothing if the disk is not frozen.
    pub(crate) fn thaw(&mut self) -> Result<(), BoxError> {
        if let Some(mut watchdog) = self.watchdog.take() {
            // An error means that the watchdog has already thawed the disk.
            let _ = thaw(&self.dir);
            // Kill the whole process group, which includes the shell's `sleep`.
            // SAFETY: the child was not waited for, so the id is still its own.
            unsafe { libc::kill(-(watchdog.id() as libc::pid_t), libc::SIGKILL) };
            watchdog.wait()?;
        }
        Ok(())
    }

    /// Allocates all free space, and returns the number of bytes allocated.
    pub(crate) fn fill(&self) -> io::Result<u64> {
        let file = File::create(self.ballast())?;
        let mut size: u64 = 0;
        let mut step: i64 = 16 << 20;
        while step >= 4096 {
            // SAFETY: the descriptor is open for the length of the call.
            let errno = unsafe { libc::posix_fallocate(file.as_raw_fd(), size as i64, step) };
            match errno {
                0 => size += step as u64,
                libc::ENOSPC => step /= 2,
                other => return Err(io::Error::from_raw_os_error(other)),
            }
        }
        Ok(size)
    }

    pub(crate) fn remove_ballast(&self) -> io::Result<()> {
        std::fs::remove_file(self.ballast())
    }

    fn ballast(&self) -> PathBuf {
        self.dir.join("ballast")
    }

    /// `major:minor` of the loop device.
    pub(crate) fn device(&self) -> io::Result<String> {
        let device = std::fs::metadata(&self.dir)?.dev();
        Ok(format!("{}:{}", libc::major(device), libc::minor(device)))
    }
}

fn format_image(image: &Path, mib: u64) -> Result<(), BoxError> {
    File::create(image)?.set_len(mib << 20)?;
    let path = image.to_string_lossy();
    shell::run("mkfs.ext4", &["-q", "-F", "-m", "0", &path])?;
    Ok(())
}

pub(crate) fn thaw(dir: &Path) -> io::Result<()> {
    ioctl(dir, FITHAW, std::ptr::null_mut())
}

pub(crate) fn unmount(dir: &Path) -> io::Result<()> {
    let path = CString::new(dir.as_os_str().as_bytes())?;
    // SAFETY: the path is a NUL-terminated string.
    match unsafe { libc::umount2(path.as_ptr(), 0) } {
        0 => Ok(()),
        _ => Err(io::Error::last_os_error()),
    }
}

fn ioctl(dir: &Path, request: libc::c_ulong, argument: *mut u32) -> io::Result<()> {
    let dir = File::open(dir)?;
    // SAFETY: the three requests take a pointer to an integer, or none.
    match unsafe { libc::ioctl(dir.as_raw_fd(), request as _, argument) } {
        0 => Ok(()),
        _ => Err(io::Error::last_os_error()),
    }
}
