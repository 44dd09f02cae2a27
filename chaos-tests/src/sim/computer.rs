//! A simulated machine: its disks and wall clock, which outlive processes, and the state of its current process.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use futures::future::BoxFuture;
use onsale_actors::Sales;
use onsale_cluster::Cluster;
use onsale_cluster::disk::memory::MemoryDisk;
use onsale_engine::gateway::Gateway;
use onsale_map::NodeId;
use tokio::sync::mpsc;

/// The start of every run: 2026-11-18, in Unix milliseconds.
pub const START_MS: u64 = 1_795_000_000_000;

/// The true simulated time, in milliseconds since the start of the run.
#[derive(Clone, Default)]
pub struct SimTime(Arc<AtomicU64>);

impl SimTime {
    pub fn set(&self, ms: u64) {
        self.0.store(ms, Ordering::Relaxed);
    }

    pub fn ms(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}

/// Direct access to the services of a running node.
#[derive(Clone)]
pub struct NodeHandle {
    pub cluster: Cluster,
    pub sales: Arc<Sales>,
    pub gateway: Gateway,
    pub organisers: onsale_engine::organisers::Organisers,
    pub mover: Arc<onsale_actors::moves::Mover>,
}

/// A task to spawn inside a node's process.
pub type Job = Box<dyn FnOnce(NodeHandle) -> BoxFuture<'static, ()> + Send>;

pub struct Computer {
    pub id: NodeId,
    pub name: String,
    pub log_disk: MemoryDisk,
    pub snapshot_disk: MemoryDisk,
    now: SimTime,
    /// Whether the simulated faulty RAM, which makes a replica skip one command and diverge, has been replaced.
    has_new_memory: AtomicBool,
    /// Whether later processes are configured to join a cluster instead of founding one.
    joins: AtomicBool,
    /// Whether the process has exited. Anything that its tasks still do must stay invisible.
    is_halted: AtomicBool,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    clock: ClockSkew,
    /// A stack of the directories that were unmounted.
    unmounted: Vec<DataDirs>,
    incarnation: u64,
    process: Process,
}

/// The contents of the log and snapshot directories.
#[derive(Clone, Default)]
struct DataDirs {
    log: Files,
    snapshots: Files,
}

type Files = Vec<(String, Vec<u8>)>;

#[derive(Default)]
enum Process {
    #[default]
    Off,
    Starting,
    Running {
        handle: NodeHandle,
        jobs: mpsc::UnboundedSender<Job>,
    },
    /// The process exited or failed to start, for this reason.
    Exited(String),
}

/// The error of a wall clock.
#[derive(Clone, Copy, Default)]
struct ClockSkew {
    offset_us: i64,
    drift_ppm: i64,
    /// The simulated time at which `offset_us` applied, and from which drift accumulates.
    since_ms: u64,
}

impl Computer {
    pub fn new(id: NodeId, seed: u64, now: SimTime) -> Arc<Computer> {
        Arc::new(Computer {
            id,
            name: host_name(id),
            log_disk: MemoryDisk::new(seed ^ id << 8),
            snapshot_disk: MemoryDisk::new(seed ^ id << 8 ^ 1),
            now,
            has_new_memory: AtomicBool::new(false),
            joins: AtomicBool::new(false),
            is_halted: AtomicBool::new(false),
            state: Mutex::default(),
        })
    }

    /// Reads the wall clock, in Unix milliseconds.
    pub(crate) fn wall_ms(&self) -> u64 {
        let now_ms = self.now.ms();
        let offset_us = self.lock().clock.offset_us(now_ms);
        (START_MS + now_ms).saturating_add_signed(offset_us / 1_000)
    }

    pub(crate) fn jump_clock(&self, by_ms: i64) {
        let now_ms = self.now.ms();
        let clock = &mut self.lock().clock;
        clock.offset_us = clock.offset_us(now_ms) + by_ms * 1_000;
        clock.since_ms = now_ms;
    }

    /// Makes the clock run fast or slow from now on.
    pub(crate) fn drift_clock(&self, ppm: i64) {
        let now_ms = self.now.ms();
        let clock = &mut self.lock().clock;
        clock.offset_us = clock.offset_us(now_ms);
        clock.since_ms = now_ms;
        clock.drift_ppm = ppm;
    }

    pub(crate) fn reset_clock(&self) {
        self.lock().clock = ClockSkew::default();
    }

    /// Reconfigures the founder of a cluster that has grown, as an operator would: it must never found another.
    pub(crate) fn configure_to_join(&self) {
        self.joins.store(true, Ordering::Relaxed);
    }

    pub(crate) fn is_configured_to_join(&self) -> bool {
        self.joins.load(Ordering::Relaxed)
    }

    /// Replaces both directories with empty ones. Like the other mount operations, this must follow a power cut.
    pub(crate) fn unmount(&self) {
        let dirs = self.read_dirs();
        self.write_dirs(DataDirs::default());
        self.lock().unmounted.push(dirs);
    }

    /// Restores the most recently unmounted directories, and discards the current contents.
    pub(crate) fn mount(&self) {
        let dirs = self.lock().unmounted.pop();
        self.write_dirs(dirs.unwrap_or_default());
    }

    /// Unmounts both directories, and then provides only the log or only the snapshots.
    pub(crate) fn mount_half(&self, has_log: bool) {
        let mut dirs = self.read_dirs();
        self.unmount();
        if has_log {
            dirs.snapshots.clear();
        } else {
            dirs.log.clear();
        }
        self.write_dirs(dirs);
    }

    /// Unmounts both directories, and replaces them with copies of another computer's.
    pub(crate) fn mount_copy_of(&self, other: &Computer) {
        self.unmount();
        self.write_dirs(other.read_dirs());
    }

    fn read_dirs(&self) -> DataDirs {
        let files = |disk: &MemoryDisk| -> Files {
            let names = disk.names().into_iter();
            let files = names.filter_map(|name| disk.bytes(&name).map(|bytes| (name, bytes)));
            files.collect()
        };
        DataDirs { log: files(&self.log_disk), snapshots: files(&self.snapshot_disk) }
    }

    fn write_dirs(&self, DataDirs { log, snapshots }: DataDirs) {
        for (disk, files) in [(&self.log_disk, log), (&self.snapshot_disk, snapshots)] {
            disk.names().iter().for_each(|name| disk.delete(name));
            for (name, bytes) in files {
                disk.put(&name, bytes);
            }
        }
    }

    pub(crate) fn replace_memory(&self) {
        self.has_new_memory.store(true, Ordering::Relaxed);
    }

    pub(crate) fn has_new_memory(&self) -> bool {
        self.has_new_memory.load(Ordering::Relaxed)
    }

    /// Records the start of a process, and returns its incarnation number.
    pub(crate) fn mark_starting(&self) -> u64 {
        let mut state = self.lock();
        state.incarnation += 1;
        self.is_halted.store(false, Ordering::Relaxed);
        state.process = Process::Starting;
        state.incarnation
    }

    pub(crate) fn mark_running(&self, handle: NodeHandle, jobs: mpsc::UnboundedSender<Job>) {
        self.set_process(Process::Running { handle, jobs });
    }

    /// Records that the process has exited. Its tasks can no longer write to the disks.
    pub(crate) fn halt(&self, reason: &str) {
        self.is_halted.store(true, Ordering::Relaxed);
        self.log_disk.kill();
        self.snapshot_disk.kill();
        let mut state = self.lock();
        if !matches!(state.process, Process::Exited(_)) {
            state.process = Process::Exited(reason.to_owned());
        }
    }

    /// Returns whether the process has exited, even if the simulator has not yet stopped its tasks.
    pub(crate) fn is_halted(&self) -> bool {
        self.is_halted.load(Ordering::Relaxed)
    }

    pub(crate) fn mark_off(&self) {
        self.set_process(Process::Off);
    }

    pub(crate) fn exit_reason(&self) -> Option<String> {
        match &self.lock().process {
            Process::Exited(reason) => Some(reason.clone()),
            _ => None,
        }
    }

    pub(crate) fn handle(&self) -> Option<NodeHandle> {
        match &self.lock().process {
            Process::Running { handle, .. } => Some(handle.clone()),
            _ => None,
        }
    }

    /// Spawns a job in the node's process. Returns `false` if no process is running.
    pub fn spawn(&self, job: Job) -> bool {
        match &self.lock().process {
            Process::Running { jobs, .. } => jobs.send(job).is_ok(),
            _ => false,
        }
    }

    /// Drops the old state outside the lock, because its destructors may call back into this computer.
    fn set_process(&self, process: Process) {
        let old = std::mem::replace(&mut self.lock().process, process);
        drop(old);
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl ClockSkew {
    fn offset_us(&self, now_ms: u64) -> i64 {
        let elapsed_ms = now_ms.saturating_sub(self.since_ms) as i64;
        self.offset_us + elapsed_ms * self.drift_ppm / 1_000
    }
}

/// Returns a node's name on the simulated network.
pub(crate) fn host_name(id: NodeId) -> String {
    format!("n{id}")
}
