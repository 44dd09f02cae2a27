//! A ring buffer of a sale's recent changes. A watcher gets every change after its revision, or `Compacted`.
//!
//! An unwatched sale pays only for the copy into the buffer. The last query's result is cached, so watchers that keep
//! up share one copy. The actor never waits for a watcher: it announces a new revision, and each watcher pulls the
//! changes.

use std::collections::VecDeque;
use std::hint::black_box;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use onsale_core::change::{Change, Fact, SeatState};
use onsale_core::ids::Revision;
use onsale_core::outcome::SeatRun;
use tokio::sync::watch;

use super::handle::SaleHandle;

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum WatchFailure {
    /// Some changes after that revision were evicted. The watcher must take a snapshot and resume from its revision.
    #[error("the changes after that revision are no longer kept")]
    Compacted,
    /// The revision is ahead of this replica's.
    #[error("this replica has not reached that revision")]
    FromTheFuture,
    #[error("the sale has left this node")]
    Stopped,
}

/// A change as watchers see it. Omitting the hold, order and buyer IDs more than halves its size.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WatchedChange {
    pub revision: Revision,
    pub at_ms: u64,
    /// The seats that changed, with their old and new state.
    pub seats: Option<(SeatRun, SeatState, SeatState)>,
}

impl From<&Change> for WatchedChange {
    fn from(change: &Change) -> WatchedChange {
        WatchedChange {
            revision: change.revision,
            at_ms: change.at_ms,
            seats: match change.fact {
                Fact::SeatsChanged { run, from, to } => Some((run, from, to)),
                _ => None,
            },
        }
    }
}

/// The buffer, which the actor owns.
pub(crate) struct ChangeLog {
    ring: VecDeque<WatchedChange>,
    capacity: usize,
    /// Everything after this revision is kept.
    from: Revision,
    to: Revision,
    latest: watch::Sender<Revision>,
    /// The last query, until the next change.
    cached: Option<CachedQuery>,
}

struct CachedQuery {
    after: Revision,
    changes: Arc<[WatchedChange]>,
}

/// The maximum number of changes per query.
const PAGE_SIZE: usize = 4096;

impl ChangeLog {
    pub fn new(at: Revision, capacity: usize) -> (ChangeLog, watch::Receiver<Revision>) {
        let (sender, latest) = watch::channel(at);
        let log = ChangeLog { ring: VecDeque::new(), capacity, from: at, to: at, latest: sender, cached: None };
        (log, latest)
    }

    /// Loads the end of the buffer into the CPU cache.
    pub(crate) fn prefetch(&self) {
        black_box(self.ring.back().map(|change| change.revision));
    }

    /// Adds the changes of one batch. Watchers learn of them from `wake`.
    pub fn push(&mut self, changes: &[Change]) {
        let Some(last) = changes.last() else { return };
        self.cached = None;
        let excess = (self.ring.len() + changes.len()).saturating_sub(self.capacity);
        let evicted_count = excess.min(self.ring.len());
        if let Some(evicted) = self.ring.drain(..evicted_count).next_back() {
            self.from = evicted.revision;
        }
        // The batch itself may exceed the capacity.
        let (skipped, retained) = changes.split_at(excess - evicted_count);
        if let Some(evicted) = skipped.last() {
            self.from = evicted.revision;
        }
        self.ring.extend(retained.iter().map(WatchedChange::from));
        // A watcher cannot follow a new plan by deltas, so it must take a snapshot.
        let is_revision = |change: &&Change| matches!(change.fact, Fact::PlanRevised { .. });
        if let Some(revised) = retained.iter().rfind(is_revision) {
            self.from = revised.revision;
            self.ring.retain(|it| it.revision > revised.revision);
        }
        self.to = last.revision;
    }

    /// Returns the first page of changes after a revision.
    pub fn after(&mut self, after: Revision) -> Result<Arc<[WatchedChange]>, WatchFailure> {
        if after < self.from {
            return Err(WatchFailure::Compacted);
        }
        if after > self.to {
            return Err(WatchFailure::FromTheFuture);
        }
        if let Some(cached) = &self.cached
            && cached.after == after
        {
            return Ok(Arc::clone(&cached.changes));
        }
        let start = self.ring.partition_point(|change| change.revision <= after);
        let end = self.ring.len().min(start + PAGE_SIZE);
        let changes: Arc<[WatchedChange]> = self.ring.range(start..end).copied().collect();
        self.cached = Some(CachedQuery { after, changes: Arc::clone(&changes) });
        Ok(changes)
    }

    /// Clears the buffer after a snapshot has moved the sale to `at`. Feeds that are behind end with `Compacted`.
    pub fn restart(&mut self, at: Revision) {
        self.ring = VecDeque::new();
        self.cached = None;
        self.from = at;
        self.to = at;
        self.wake();
    }

    /// Announces the latest revision to watchers.
    pub fn wake(&self) {
        self.latest.send_replace(self.to);
    }
}

pub struct ChangeFeed {
    sale: SaleHandle,
    at: Revision,
    latest: watch::Receiver<Revision>,
}

impl ChangeFeed {
    pub(crate) fn new(sale: SaleHandle, at: Revision, latest: watch::Receiver<Revision>) -> ChangeFeed {
        sale.shared.watchers.fetch_add(1, Ordering::Relaxed);
        ChangeFeed { sale, at, latest }
    }

    /// Waits for the next changes and returns them. It never skips one.
    pub async fn next(&mut self) -> Result<Arc<[WatchedChange]>, WatchFailure> {
        loop {
            self.latest.borrow_and_update();
            let changes = self.sale.changes_after(self.at).await?;
            if let Some(last) = changes.last() {
                self.at = last.revision;
                return Ok(changes);
            }
            self.latest.changed().await.map_err(|_| WatchFailure::Stopped)?;
        }
    }
}

impl Drop for ChangeFeed {
    fn drop(&mut self) {
        self.sale.shared.watchers.fetch_sub(1, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn changes(revisions: std::ops::RangeInclusive<u64>) -> Vec<Change> {
        revisions.map(|revision| Change { revision: Revision(revision), at_ms: 0, fact: Fact::RulesSet }).collect()
    }

    fn revisions(log: &mut ChangeLog, after: u64) -> Result<Vec<u64>, WatchFailure> {
        let changes = log.after(Revision(after))?;
        Ok(changes.iter().map(|change| change.revision.0).collect())
    }

    #[test]
    fn watcher_must_resynchronise_after_a_plan_revision() {
        let (mut log, _latest) = ChangeLog::new(Revision(10), 5);
        let mut batch = changes(11..=13);
        batch[1].fact = Fact::PlanRevised { version: 1 };
        log.push(&batch);
        assert_eq!(revisions(&mut log, 11), Err(WatchFailure::Compacted));
        assert_eq!(revisions(&mut log, 12), Ok(vec![13]));
    }

    #[test]
    fn the_last_changes_are_kept_and_older_ones_are_compacted() {
        let (mut log, _latest) = ChangeLog::new(Revision(10), 5);
        log.push(&changes(11..=13));
        assert_eq!(revisions(&mut log, 10), Ok(vec![11, 12, 13]));
        assert_eq!(revisions(&mut log, 13), Ok(vec![]));
        assert_eq!(revisions(&mut log, 14), Err(WatchFailure::FromTheFuture));
        log.push(&changes(14..=17));
        assert_eq!(revisions(&mut log, 12), Ok(vec![13, 14, 15, 16, 17]));
        assert_eq!(revisions(&mut log, 11), Err(WatchFailure::Compacted));
    }

    #[test]
    fn oversized_batch_keeps_its_last_changes() {
        let (mut log, _latest) = ChangeLog::new(Revision(0), 5);
        log.push(&changes(1..=2));
        log.push(&changes(3..=11));
        assert_eq!(revisions(&mut log, 6), Ok(vec![7, 8, 9, 10, 11]));
        assert_eq!(revisions(&mut log, 5), Err(WatchFailure::Compacted));
    }

    #[test]
    fn a_snapshot_forgets_everything_before_it() {
        let (mut log, latest) = ChangeLog::new(Revision(0), 5);
        log.push(&changes(1..=2));
        log.restart(Revision(40));
        assert_eq!(revisions(&mut log, 2), Err(WatchFailure::Compacted));
        assert_eq!(revisions(&mut log, 40), Ok(vec![]));
        assert_eq!(*latest.borrow(), Revision(40));
    }
}
