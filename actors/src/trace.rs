//! Records when a traced call reaches each stage on this node. An untraced call pays only for a branch.
//!
//! The node does the sampling and turns these timestamps into spans. Nothing here is written to the log or to a sale.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use tokio::time::Instant;

/// A W3C Trace Context.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Context {
    pub trace_id: u128,
    /// The parent span.
    pub span_id: u64,
    /// The caller's `tracestate`. It may be empty.
    pub state: Arc<str>,
}

/// The stages of a call, in order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Stage {
    /// Sent to the node that owns the sale.
    Sent,
    Taken,
    /// Parked, to be rejected without a log entry once leadership is confirmed.
    SetAside,
    /// Proposed to the group as part of a batch.
    Proposed,
    /// Committed: on the disks of a majority, and in the sale's queue again.
    Committed,
    /// Answered. The receiver of the answers records this stage.
    Answered,
}

impl Stage {
    pub const ALL: [Stage; 6] =
        [Stage::Sent, Stage::Taken, Stage::SetAside, Stage::Proposed, Stage::Committed, Stage::Answered];
}

/// The trace of one caller's batch of calls on this node.
#[derive(Debug)]
pub struct CallTrace {
    context: Context,
    began: Instant,
    /// Nanoseconds from the start to each stage, or 0 if it was not reached. A batch that was split reaches a stage
    /// more than once, and the last time counts.
    reached: [AtomicU64; Stage::ALL.len()],
    log_index: AtomicU64,
    commands: AtomicU64,
}

impl CallTrace {
    pub fn begin(context: Context) -> CallTrace {
        CallTrace {
            context,
            began: Instant::now(),
            reached: Default::default(),
            log_index: AtomicU64::new(0),
            commands: AtomicU64::new(0),
        }
    }

    pub fn context(&self) -> &Context {
        &self.context
    }

    pub fn began(&self) -> Instant {
        self.began
    }

    pub fn record_stage(&self, stage: Stage) {
        self.reach_at(stage, Instant::now());
    }

    pub(crate) fn reach_at(&self, stage: Stage, at: Instant) {
        let nanos = at.saturating_duration_since(self.began).as_nanos();
        let nanos = u64::try_from(nanos).unwrap_or(u64::MAX).max(1);
        self.reached[stage as usize].fetch_max(nanos, Ordering::Relaxed);
    }

    pub fn reached_at(&self, stage: Stage) -> Option<Instant> {
        match self.reached[stage as usize].load(Ordering::Relaxed) {
            0 => None,
            nanos => Some(self.began + std::time::Duration::from_nanos(nanos)),
        }
    }

    pub(crate) fn commit(&self, at: Option<Instant>, log_index: u64, commands: u32) {
        if let Some(at) = at {
            self.reach_at(Stage::Committed, at);
        }
        self.log_index.fetch_max(log_index, Ordering::Relaxed);
        self.commands.fetch_max(commands.into(), Ordering::Relaxed);
    }

    /// Returns the index of the log entry that decided the calls, if any.
    pub fn log_index(&self) -> Option<u64> {
        Some(self.log_index.load(Ordering::Relaxed)).filter(|index| *index > 0)
    }

    pub fn batch_commands(&self) -> Option<u64> {
        Some(self.commands.load(Ordering::Relaxed)).filter(|commands| *commands > 0)
    }
}

/// The traced calls of one proposal. It counts itself in `in_flight`, and commit times are only taken while that count
/// is above 0.
pub(crate) struct TracedBatch {
    calls: Vec<Arc<CallTrace>>,
    in_flight: Arc<AtomicUsize>,
}

impl TracedBatch {
    /// `None` when none of the batch's calls is traced.
    pub fn new(calls: Vec<Arc<CallTrace>>, in_flight: &Arc<AtomicUsize>) -> Option<Box<TracedBatch>> {
        if calls.is_empty() {
            return None;
        }
        in_flight.fetch_add(1, Ordering::Relaxed);
        Some(Box::new(TracedBatch { calls, in_flight: Arc::clone(in_flight) }))
    }

    pub fn record_stage(&self, stage: Stage) {
        let now = Instant::now();
        self.calls.iter().for_each(|call| call.reach_at(stage, now));
    }

    pub(crate) fn record_commit(&self, at: Option<Instant>, log_index: u64, commands: u32) {
        self.calls.iter().for_each(|call| call.commit(at, log_index, commands));
    }
}

impl Drop for TracedBatch {
    fn drop(&mut self) {
        self.in_flight.fetch_sub(1, Ordering::Relaxed);
    }
}
