//! The worker that keeps file management off the append path. It prepares the next segment in advance, writes the
//! acknowledgement mark, and removes obsolete segments.
//!
//! The *mark* records how much of the log has been synced, so that recovery can detect a lost end.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc;
use tokio::time::{Instant, sleep_until};

use super::mark::MarkFile;
use super::segment::{self, Segment};
use super::state::Shared;
use crate::disk::{self, Disk};

const FULL_RETRY: Duration = Duration::from_secs(1);

pub(crate) struct FileManager {
    pub disk: Arc<dyn Disk>,
    pub shared: Arc<Shared>,
    /// Holds one prepared segment.
    pub prepared: mpsc::Sender<Segment>,
    pub next_number: u64,
    pub segment_bytes: u64,
    pub mark_file: MarkFile,
    pub marked_sequence: u64,
    pub mark_after: Duration,
}

impl FileManager {
    /// Runs until the writer exits or a disk call fails. A failure halts the node.
    pub async fn run(mut self) {
        if let Err((operation, error)) = self.work().await {
            let failure = self.shared.fail(operation, &error);
            self.shared.halt.halt(&failure.reason);
        }
    }

    /// An error comes with the name of the operation that failed.
    async fn work(&mut self) -> Result<(), (&'static str, io::Error)> {
        let mut mark_at: Option<Instant> = None;
        let mut retry_at: Option<Instant> = None;
        let shared = self.shared.clone();
        let prepared = self.prepared.clone();
        loop {
            tokio::select! {
                biased;
                permit = prepared.reserve(), if retry_at.is_none() => {
                    // The writer has ended.
                    let Ok(permit) = permit else { break };
                    match self.prepare().await.map_err(|e| ("preparing a segment", e))? {
                        Some(segment) => permit.send(segment),
                        None => retry_at = Some(Instant::now() + FULL_RETRY),
                    }
                }
                () = prepared.closed(), if retry_at.is_some() => break,
                () = until(retry_at), if retry_at.is_some() => retry_at = None,
                // Delay the mark, so that one write covers many syncs.
                () = shared.changed.notified(), if mark_at.is_none() => {
                    self.remove_obsolete().await.map_err(|e| ("removing a segment", e))?;
                    mark_at = Some(Instant::now() + self.mark_after);
                }
                () = until(mark_at), if mark_at.is_some() => {
                    mark_at = None;
                    self.write_mark().await.map_err(|e| ("marking", e))?;
                    self.remove_obsolete().await.map_err(|e| ("removing a segment", e))?;
                }
            }
        }
        self.write_mark().await.map_err(|e| ("marking", e))?;
        self.remove_obsolete().await.map_err(|e| ("removing a segment", e))
    }

    /// Prepares the next segment. Returns `None` if the disk is full, which is not yet a failure, because the current
    /// segment still has space.
    async fn prepare(&mut self) -> io::Result<Option<Segment>> {
        let prepared = segment::prepare(&*self.disk, self.next_number, self.segment_bytes).await;
        let full = prepared.as_ref().is_err_and(disk::is_full);
        self.shared.lock().full = full;
        self.shared.metrics.set_full(full);
        if full {
            tracing::warn!(
                "no disk space for the next log segment: this node refuses sales until space is \
                 freed"
            );
            segment::remove_unfinished(&*self.disk).await?;
            return Ok(None);
        }
        self.next_number += 1;
        prepared.map(Some)
    }

    async fn write_mark(&mut self) -> io::Result<()> {
        let (mark, has_failed) = {
            let state = self.shared.lock();
            // An orderly close is also stored as a failure, but must still write the final mark.
            let has_failed = state.failure.as_ref().is_some_and(|it| !it.closed);
            (state.acknowledged, has_failed)
        };
        if has_failed || mark.sequence == self.marked_sequence {
            return Ok(());
        }
        self.mark_file.write(mark).await?;
        self.marked_sequence = mark.sequence;
        self.shared.metrics.count_mark();
        Ok(())
    }

    /// Removes the oldest first. Each removal is synced, so that a crash cannot leave a gap.
    async fn remove_obsolete(&mut self) -> io::Result<()> {
        while let Some(number) = self.pop_obsolete() {
            self.disk.remove(&segment::name(number)).await?;
            self.disk.sync_dir().await?;
        }
        Ok(())
    }

    fn pop_obsolete(&self) -> Option<u64> {
        self.shared.lock().obsolete.pop_front()
    }
}

async fn until(at: Option<Instant>) {
    match at {
        Some(at) => sleep_until(at).await,
        None => std::future::pending().await,
    }
}
