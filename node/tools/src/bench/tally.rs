//! Counters for a running benchmark. All connections run on one thread, so they share them without a lock.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::time::Duration;

use crate::load::latencies::Latencies;

#[derive(Default)]
pub struct Tally {
    /// False during the warm-up and between rounds, when nothing is counted.
    measuring: Cell<bool>,
    pub ops: Cell<u64>,
    pub refused: Cell<u64>,
    /// Attempts that were definitely not applied, and were retried.
    pub failed: Cell<u64>,
    /// Attempts with an unknown outcome, which were retried with the same idempotency key.
    pub unknown: Cell<u64>,
    /// Refusals since the start, measured or not.
    pub refused_ever: Cell<u64>,
    /// Measured refusals by reason.
    pub reasons: RefCell<BTreeMap<u16, u64>>,
    /// From the first call of an operation to its last answer.
    pub latencies: RefCell<Latencies>,
}

impl Tally {
    pub(crate) fn set_measuring(&self, on: bool) {
        self.measuring.set(on);
    }

    pub(crate) fn record_op(&self, latency: Duration) {
        if self.measuring.get() {
            self.ops.set(self.ops.get() + 1);
            self.latencies.borrow_mut().record(latency);
        }
    }

    pub(crate) fn record_refusal(&self, reason: u16) {
        self.refused_ever.set(self.refused_ever.get() + 1);
        if self.measuring.get() {
            self.refused.set(self.refused.get() + 1);
            *self.reasons.borrow_mut().entry(reason).or_insert(0) += 1;
        }
    }

    pub(crate) fn record_failure(&self) {
        self.increment(&self.failed);
    }

    pub(crate) fn record_unknown(&self) {
        self.increment(&self.unknown);
    }

    fn increment(&self, counter: &Cell<u64>) {
        if self.measuring.get() {
            counter.set(counter.get() + 1);
        }
    }
}
