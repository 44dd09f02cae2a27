//! Tracks and cleans up the system resources that a run creates: namespaces, mounts, cgroups, directories and
//! processes.
//!
//! Each resource is recorded in a file, the *cleanup list*, before it is created. A run cleans up when it ends. If it
//! is killed, the next run or `procs --cleanup` does so instead. Only recorded resources are touched, and a process is
//! killed only if its start time shows that its PID has not been reused.

use std::fs::{self, File};
use std::io::{self, BufRead as _, BufReader, Write as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use super::{shell, user_id};

/// A resource to clean up. The variants are in cleanup order.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Leftover {
    /// A file system that may be frozen. Until it is thawed, it cannot be unmounted, nor its users killed.
    Frozen(PathBuf),
    Process {
        pid: i32,
        /// The process's start time, in ticks since boot.
        began: u64,
    },
    Mount(PathBuf),
    Cgroup(PathBuf),
    Namespace(String),
    Directory(PathBuf),
}

/// The first line of a cleanup list: the PID and start time of the process that writes it.
#[derive(Serialize, Deserialize)]
struct Owner {
    pid: i32,
    began: u64,
}

/// The record of one cluster's resources. Dropping it cleans them up.
pub struct CleanupList {
    path: PathBuf,
    name: String,
    /// The list's file, which ends in `.ledger`, and a copy of its entries.
    state: Mutex<(File, Vec<Leftover>)>,
}

/// How long cleanup waits for busy resources.
const TIMEOUT: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

impl CleanupList {
    /// Creates a list with a name that is unique on this machine.
    pub fn open() -> io::Result<Arc<CleanupList>> {
        static NUMBER: AtomicU64 = AtomicU64::new(0);
        let pid = std::process::id() as i32;
        let number = NUMBER.fetch_add(1, Ordering::Relaxed);
        let name = format!("onsale-{pid}-{number}");
        let path = owned_cleanup_dir()?.join(format!("{name}.ledger"));
        let mut file = File::create(&path)?;
        let began = start_time(pid).unwrap_or(0);
        writeln!(file, "{}", serde_json::to_string(&Owner { pid, began })?)?;
        file.sync_data()?;
        Ok(Arc::new(CleanupList { path, name, state: Mutex::new((file, Vec::new())) }))
    }

    pub fn name(&self) -> &str {
        &self.name
    }

    /// Records a resource. Call this before creating it or, for a process, immediately afterwards.
    pub fn record(&self, leftover: Leftover) -> io::Result<()> {
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        let (file, entries) = &mut *state;
        writeln!(file, "{}", serde_json::to_string(&leftover)?)?;
        entries.push(leftover);
        Ok(())
    }
}

impl Drop for CleanupList {
    fn drop(&mut self) {
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        let left = clean_up(&mut state.1);
        for resource in &left {
            eprintln!("procs: cannot clean up {resource}; try `procs --cleanup`");
        }
        if left.is_empty() {
            // If the file remains, the next run merely finds nothing to clean up.
            let _ = fs::remove_file(&self.path);
        }
    }
}

/// Cleans up after runs that were killed. Returns one message per list.
pub fn sweep() -> io::Result<Vec<String>> {
    let mut messages = Vec::new();
    for entry in fs::read_dir(owned_cleanup_dir()?)? {
        let path = entry?.path();
        if path.extension().is_some_and(|it| it == "ledger") {
            messages.extend(sweep_one(&path)?);
        }
    }
    Ok(messages)
}

/// Cleans up the resources in one list, unless its owner is still running.
fn sweep_one(path: &Path) -> io::Result<Option<String>> {
    let mut lines = BufReader::new(File::open(path)?).lines();
    let first = lines.next().transpose()?.unwrap_or_default();
    if let Ok(Owner { pid, began }) = serde_json::from_str(&first)
        && start_time(pid) == Some(began)
    {
        return Ok(None);
    }
    // The last line may be torn, in which case its resource was never created.
    let mut leftovers: Vec<Leftover> =
        lines.map_while(Result::ok).filter_map(|line| serde_json::from_str(&line).ok()).collect();
    let count = leftovers.len();
    let left = clean_up(&mut leftovers);
    if !left.is_empty() {
        let left = left.join(", ");
        return Ok(Some(format!("{}: left: {left}", path.display())));
    }
    fs::remove_file(path)?;
    let message = format!("{}: {count} things taken back", path.display());
    Ok(Some(message))
}

/// Removes the resources, and describes those that could not be removed.
fn clean_up(leftovers: &mut Vec<Leftover>) -> Vec<String> {
    leftovers.sort();
    leftovers.dedup();
    let deadline = Instant::now() + TIMEOUT;
    let mut left = Vec::new();
    for leftover in leftovers.drain(..) {
        while !try_remove(&leftover) {
            if Instant::now() > deadline {
                left.push(format!("{leftover:?}"));
                break;
            }
            std::thread::sleep(POLL_INTERVAL);
        }
    }
    left
}

/// Returns whether the resource is gone.
fn try_remove(leftover: &Leftover) -> bool {
    match leftover {
        Leftover::Frozen(mount) => {
            if is_mounted(mount) {
                // It fails if the file system is not frozen any more.
                let _ = super::disk::thaw(mount);
            }
            true
        }
        Leftover::Process { pid, began } => {
            if start_time(*pid) != Some(*began) {
                return true;
            }
            // SAFETY: the call takes two integers; the process is the one that was started.
            unsafe { libc::kill(*pid, libc::SIGKILL) };
            // A child of this process remains a zombie until it is reaped, but holds no resources.
            is_zombie(*pid)
        }
        Leftover::Mount(mount) => {
            if is_mounted(mount) {
                // Busy until the last process in it has ended.
                let _ = super::disk::unmount(mount);
            }
            !is_mounted(mount)
        }
        Leftover::Cgroup(dir) => match fs::remove_dir(dir) {
            Ok(()) => true,
            Err(error) => error.kind() == io::ErrorKind::NotFound,
        },
        Leftover::Namespace(name) => {
            let path = Path::new("/run/netns").join(name);
            if path.exists() {
                let _ = shell::run("ip", &["netns", "delete", name]);
            }
            !path.exists()
        }
        Leftover::Directory(dir) => match fs::remove_dir_all(dir) {
            Ok(()) => true,
            Err(error) => error.kind() == io::ErrorKind::NotFound,
        },
    }
}

/// Returns the directory of the current user's cleanup lists. Other users may read it.
pub fn cleanup_dir() -> PathBuf {
    let name = match user_id() {
        0 => "onsale-procs".to_owned(),
        user => format!("onsale-procs-{user}"),
    };
    std::env::temp_dir().join(name)
}

/// Creates that directory and checks its owner, so that another user's list is never acted on.
fn owned_cleanup_dir() -> io::Result<PathBuf> {
    let dir = cleanup_dir();
    fs::create_dir_all(&dir)?;
    let metadata = fs::symlink_metadata(&dir)?;
    if metadata.is_dir() && metadata.uid() == user_id() {
        Ok(dir)
    } else {
        Err(io::Error::other(format!("{} belongs to another user", dir.display())))
    }
}

/// Returns a process's start time in ticks since boot, which distinguishes processes with the same PID.
pub(crate) fn start_time(pid: i32) -> Option<u64> {
    stat_field(pid, 19)?.parse().ok()
}

fn is_zombie(pid: i32) -> bool {
    matches!(stat_field(pid, 0).as_deref(), Some("Z" | "X") | None)
}

/// Returns a field of `/proc/PID/stat`. Fields are counted after the process name, which may contain spaces, so the
/// state is field 0.
fn stat_field(pid: i32, number: usize) -> Option<String> {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    let rest = stat.rsplit_once(')')?.1;
    rest.split_ascii_whitespace().nth(number).map(str::to_owned)
}

fn is_mounted(dir: &Path) -> bool {
    let Ok(mounts) = fs::read_to_string("/proc/self/mounts") else {
        return false;
    };
    let dir = dir.to_string_lossy();
    mounts.lines().any(|line| line.split(' ').nth(1) == Some(&dir))
}
