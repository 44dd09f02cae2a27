//! Counts how checkouts fare: the signal by which a node sheds other calls (`shedding/pressure.rs`).

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

/// Checkouts of some time. Those that were sent again are left out: they waited for a leader, not for room.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Checkouts {
    pub answered: u64,
    /// Those of them that were answered late, and those that found a queue full.
    pub slow: u64,
    pub refused: u64,
}

#[derive(Default)]
pub struct Counts {
    answered: AtomicU64,
    slow: AtomicU64,
    refused: AtomicU64,
}

impl Counts {
    pub fn observe_answers(&self, calls: u32, is_slow: bool) {
        self.answered.fetch_add(calls.into(), Relaxed);
        if is_slow {
            self.slow.fetch_add(calls.into(), Relaxed);
        }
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
