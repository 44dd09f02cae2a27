//! Counts slow and refused checkouts, from which `shedding::pressure` decides when to shed other calls.

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

/// Checkout counts for one interval. Retries are excluded, because they wait for a leader, not for capacity.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Checkouts {
    pub answered: u64,
    /// Answered checkouts that were late.
    pub slow: u64,
    /// Answered checkouts that hit a full queue.
    pub refused: u64,
}

#[derive(Default)]
pub struct Counts {
    answered: AtomicU64,
    slow: AtomicU64,
    refused: AtomicU64,
}

impl Counts {
    pub(crate) fn observe_answers(&self, calls: u32) {
        self.answered.fetch_add(calls.into(), Relaxed);
    }

    pub(crate) fn observe_slow(&self, calls: u32) {
        self.slow.fetch_add(calls.into(), Relaxed);
    }

    pub fn observe_refusals(&self, calls: u32) {
        self.refused.fetch_add(calls.into(), Relaxed);
    }

    pub fn take(&self) -> Checkouts {
        Checkouts {
            answered: self.answered.swap(0, Relaxed),
            slow: self.slow.swap(0, Relaxed),
            refused: self.refused.swap(0, Relaxed),
        }
    }
}
