//! Collects a replica's state digests by log index: one at a fixed interval of entries, and one at the last entry when
//! the group is idle. Recent digests are retained, so that `node::cross_check` can compare them with a lagging peer's.

use std::collections::BTreeMap;
use std::sync::Mutex;

use futures::future::BoxFuture;
use tokio::sync::mpsc;

use crate::machine::{Machine, MachineError};
use crate::mutex::lock;

/// The number of digests to retain. At an interval of 256 entries, this covers a lag of 65,000 entries.
pub(crate) const RETAINED: usize = 256;
/// The limit on pending digests. Further ones are skipped, since the next digest covers their state too.
const PENDING_MAX: usize = 16;

type Digest = BoxFuture<'static, Result<u64, MachineError>>;

pub(crate) struct PendingDigest {
    index: u64,
    digest: Digest,
}

pub(crate) struct Digests {
    /// Identifies this run of the replica, so that peers discard the digests of earlier runs.
    pub(crate) run_id: u64,
    interval: u64,
    pending: mpsc::Sender<PendingDigest>,
    by_index: Mutex<BTreeMap<u64, u64>>,
}

impl Digests {
    pub(crate) fn new(run_id: u64, interval: u64) -> (Self, mpsc::Receiver<PendingDigest>) {
        let (pending, queue) = mpsc::channel(PENDING_MAX);
        let digests = Digests { run_id, interval: interval.max(1), pending, by_index: Mutex::default() };
        (digests, queue)
    }

    /// Returns whether a digest is due after the entry at `index`. All replicas choose the same indexes.
    pub(crate) fn is_due(&self, index: u64) -> bool {
        index.is_multiple_of(self.interval)
    }

    /// Queues a digest barrier. `index` is the last entry that was delivered.
    pub(crate) async fn request(&self, machine: &dyn Machine, index: u64) -> Result<(), MachineError> {
        let Ok(permit) = self.pending.try_reserve() else {
            return Ok(());
        };
        let digest = machine.digest().await?;
        permit.send(PendingDigest { index, digest });
        Ok(())
    }

    /// Waits for the next pending digest and stores it. Returns `None` once the queue is closed.
    pub(crate) async fn collect(&self, queue: &mut mpsc::Receiver<PendingDigest>) -> Option<()> {
        let PendingDigest { index, digest } = queue.recv().await?;
        // An actor may have stopped meanwhile. A later digest makes up for this one.
        let Ok(digest) = digest.await else {
            return Some(());
        };
        let mut by_index = lock(&self.by_index);
        by_index.insert(index, digest);
        while by_index.len() > RETAINED {
            by_index.pop_first();
        }
        Some(())
    }

    /// Discards all digests, which no longer describe the state after a snapshot is installed.
    pub(crate) fn clear(&self) {
        lock(&self.by_index).clear();
    }

    pub(crate) fn all(&self) -> BTreeMap<u64, u64> {
        lock(&self.by_index).clone()
    }

    pub(crate) fn after(&self, index: u64) -> BTreeMap<u64, u64> {
        let by_index = lock(&self.by_index);
        let later = by_index.range(index.saturating_add(1)..);
        later.map(|(index, digest)| (*index, *digest)).collect()
    }

    pub(crate) fn has(&self, index: u64) -> bool {
        lock(&self.by_index).contains_key(&index)
    }
}
