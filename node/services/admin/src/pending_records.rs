//! Keeps a call's audit record on disk while the call runs, in case its work leaves no entry in a Raft log.
//!
//! The file is deleted when the call ends. One that a crash or a failed write leaves behind is added to the cluster's
//! audit log later, with an unknown outcome.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use std::{fs, io};

use onsale_cluster::author;
use onsale_cluster::author::Author;
use onsale_log::v1::Byline;
use onsale_units::lock;
use prost::Message as _;
use tokio::time::{sleep, timeout};

use crate::LocalNode;
use crate::type_erased::blocking;

/// Repairs of a node must work while its disk is slow or full, so a call waits only this long for its file.
const WRITE_TIMEOUT: Duration = Duration::from_secs(1);
const RECORD_TIMEOUT: Duration = Duration::from_secs(10);
const INTERVAL: Duration = Duration::from_secs(2);
/// The most files that one run of the node adds while the root group cannot record them.
const LEFTOVERS_MAX: u64 = 10_000;

#[derive(Default)]
pub(crate) struct PendingRecords {
    /// The files of the calls that are running.
    running: Mutex<BTreeSet<PathBuf>>,
    serial: AtomicU64,
    /// The files that calls have left since the directory was last read.
    leftovers: AtomicU64,
}

/// The file of one call. Dropping it ends the call.
pub struct PendingRecord {
    node: Arc<LocalNode>,
    author: Arc<Author>,
    path: PathBuf,
    is_entry_missing: AtomicBool,
}

impl PendingRecord {
    /// Says whether the call needs an entry of its own that is not committed yet.
    pub fn set_entry_missing(&self, is_entry_missing: bool) {
        self.is_entry_missing.store(is_entry_missing, Ordering::Release);
    }
}

impl Drop for PendingRecord {
    fn drop(&mut self) {
        let state = &self.node.pending_records;
        // A shutdown drops calls in the middle of their work.
        let is_interrupted = *self.node.parts.leaving.borrow() && !self.author.is_recorded();
        let is_kept = self.is_entry_missing.load(Ordering::Acquire) || is_interrupted;
        if !is_kept {
            // If this fails, the call is recorded twice.
            _ = fs::remove_file(&self.path);
        }
        lock(&state.running).remove(&self.path);
        state.leftovers.fetch_add(u64::from(is_kept), Ordering::AcqRel);
    }
}

fn write(path: &Path, record: &[u8]) -> io::Result<()> {
    let directory = path.parent().ok_or(io::ErrorKind::InvalidInput)?;
    fs::create_dir_all(directory)?;
    let mut file = File::create(path)?;
    file.write_all(record)?;
    file.sync_data()?;
    File::open(directory)?.sync_all()
}

fn list(directory: &Path) -> io::Result<BTreeSet<PathBuf>> {
    match fs::read_dir(directory) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(BTreeSet::new()),
        files => files?.map(|it| it.map(|file| file.path())).collect(),
    }
}

impl LocalNode {
    /// Stores a call's record before its work begins. Returns `None` if too many are waiting.
    pub async fn begin_audited_call(self: &Arc<Self>, author: &Arc<Author>) -> Option<Arc<PendingRecord>> {
        let state = &self.pending_records;
        if state.leftovers.load(Ordering::Acquire) >= LEFTOVERS_MAX {
            return None;
        }
        let name = format!("{}-{:09}", self.now_ms(), state.serial.fetch_add(1, Ordering::Relaxed));
        let path = self.parts.settings.pending_audit_dir.join(name);
        lock(&state.running).insert(path.clone());
        let (node, author) = (Arc::clone(self), Arc::clone(author));
        let pending = Arc::new(PendingRecord { node, author, path, is_entry_missing: AtomicBool::new(false) });
        // The thread keeps the record alive, so a file that is written late is still deleted.
        let record = Arc::clone(&pending);
        let writing = blocking(move || write(&record.path, record.author.encoded()));
        if let Ok(Ok(Err(error))) = timeout(WRITE_TIMEOUT, writing).await {
            tracing::warn!(%error, "cannot store a request's audit record in advance, so a crash could lose it");
        }
        Some(pending)
    }

    /// Records the calls that an earlier run of the node, or a failed write, has left unrecorded.
    pub async fn run_pending_audit_records(self: Arc<Self>) {
        let (state, mut must_scan) = (&self.pending_records, true);
        while !*self.parts.leaving.borrow() {
            sleep(INTERVAL).await;
            let leftovers = state.leftovers.load(Ordering::Acquire);
            if (must_scan || leftovers > 0) && self.parts.cluster.ready() {
                must_scan = self.record_pending().await.is_none();
                if !must_scan {
                    state.leftovers.fetch_sub(leftovers, Ordering::AcqRel);
                }
            }
        }
    }

    /// Returns `None` if a record is still pending.
    async fn record_pending(&self) -> Option<()> {
        let directory = self.parts.settings.pending_audit_dir.clone();
        for path in blocking(move || list(&directory)).await.ok()?.ok()? {
            if lock(&self.pending_records.running).contains(&path) {
                continue;
            }
            let file = path.clone();
            let bytes = match blocking(move || fs::read(file)).await.ok()? {
                // Its call has ended since the directory was read.
                Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
                bytes => bytes.ok()?,
            };
            // If the file is incomplete, the work never began.
            if let Some(record) = Byline::decode(bytes.as_slice()).ok().filter(|it| !it.call.is_empty()) {
                let author = Author::new(&record).with_unknown_outcome();
                timeout(RECORD_TIMEOUT, author::scope(Some(author), self.record_call())).await.ok()?.ok()?;
            }
            blocking(move || fs::remove_file(path)).await.ok()?.ok()?;
        }
        Some(())
    }
}
