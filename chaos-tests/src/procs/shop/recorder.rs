//! Records buyers' calls, outcomes and times in the history checker's format.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use crate::history::record::{Call, Id, Op, Outcome, Record, Run};

pub struct Recorder {
    started: Instant,
    state: Mutex<State>,
    write_count: AtomicU64,
}

#[derive(Default)]
struct State {
    records: Vec<Record>,
    /// The time of each successful write's response, in nanoseconds.
    acknowledged: Vec<u64>,
    orders: BTreeMap<(u64, Id), AckedOrder>,
    last_error: String,
}

/// An order whose confirmation was acknowledged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AckedOrder {
    pub seats: Vec<Run>,
    /// Whether a cancellation was attempted. If so, the order may be cancelled, but must still exist.
    pub cancel_tried: bool,
}

impl Recorder {
    pub fn new() -> Recorder {
        Recorder { started: Instant::now(), state: Mutex::default(), write_count: AtomicU64::new(0) }
    }

    pub(crate) fn now_ns(&self) -> u64 {
        self.started.elapsed().as_nanos() as u64
    }

    pub(crate) fn ns_of(&self, time: Instant) -> u64 {
        time.saturating_duration_since(self.started).as_nanos() as u64
    }

    pub fn record(&self, op: Op) {
        let mut state = self.state();
        if let (Outcome::Done(done), Some(returned)) = (&op.outcome, op.returned) {
            // `Govern` is an operator's command, which does not show that buyers are being served.
            if op.call != Call::Govern {
                state.acknowledged.push(returned);
                self.write_count.fetch_add(1, Ordering::Relaxed);
            }
            if let Call::Confirm { order, .. } = op.call {
                let acked = AckedOrder { seats: done.runs.clone(), cancel_tried: false };
                state.orders.entry((op.sale, order)).or_insert(acked);
            }
        }
        if let Call::Cancel { order } = op.call
            && let Some(acked) = state.orders.get_mut(&(op.sale, order))
        {
            acked.cancel_tried = true;
        }
        state.records.push(Record::Op(op));
    }

    pub(crate) fn set_last_error(&self, message: String) {
        self.state().last_error = message;
    }

    /// Returns the number of successful writes.
    pub(crate) fn write_count(&self) -> u64 {
        self.write_count.load(Ordering::Relaxed)
    }

    pub(crate) fn last_error(&self) -> String {
        self.state().last_error.clone()
    }

    pub fn records(&self) -> Vec<Record> {
        self.state().records.clone()
    }

    /// Returns the acknowledged orders by sale and order ID.
    pub fn orders(&self) -> BTreeMap<(u64, Id), AckedOrder> {
        self.state().orders.clone()
    }

    /// Returns the longest gap between two acknowledgements that overlaps `from..=to`, or `None` if nothing has been
    /// acknowledged since `to`.
    pub(crate) fn longest_gap_ns(&self, from: u64, to: u64) -> Option<u64> {
        let mut times = self.state().acknowledged.clone();
        times.sort_unstable();
        if times.last().is_none_or(|last| *last < to) {
            return None;
        }
        let pairs = times.windows(2);
        pairs.filter(|pair| pair[1] >= from && pair[0] <= to).map(|pair| pair[1] - pair[0]).max()
    }

    /// Returns the latency, including retries, of each successful hold that was first requested at `from` or later.
    pub(crate) fn hold_latencies(&self, from: u64) -> Vec<Duration> {
        let state = self.state();
        let mut first_attempts: BTreeMap<Id, u64> = BTreeMap::new();
        let mut latencies = Vec::new();
        for record in &state.records {
            let Record::Op(op) = record else { continue };
            if !matches!(op.call, Call::Place { .. }) {
                continue;
            }
            let first = *first_attempts.entry(op.key).or_insert(op.invoke);
            if let (Outcome::Done(_), Some(returned)) = (&op.outcome, op.returned)
                && first >= from
            {
                latencies.push(Duration::from_nanos(returned - first));
            }
        }
        latencies
    }

    /// Discards acknowledgement times before `ns`, so that a long run stays fast.
    pub(crate) fn forget_before(&self, ns: u64) {
        self.state().acknowledged.retain(|time| *time >= ns);
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Default for Recorder {
    fn default() -> Self {
        Recorder::new()
    }
}
