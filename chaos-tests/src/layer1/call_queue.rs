//! A queue of future calls, such as payments, retries and cancellations.

use std::collections::BTreeMap;

use crate::layer1::entry::Call;
use crate::layer1::faults::Fault;

/// Further calls are dropped, as if their callers had given up.
const CAPACITY: usize = 4_096;

pub(super) struct ScheduledCall {
    pub call: Call,
    /// The injected fault that caused this call, if any.
    pub fault: Option<Fault>,
}

#[derive(Default)]
pub(super) struct CallQueue {
    /// Ordered by due time, and then by insertion.
    calls: BTreeMap<(u64, u64), ScheduledCall>,
    number: u64,
}

impl CallQueue {
    pub fn add(&mut self, due_ms: u64, call: Call, fault: Option<Fault>) {
        if self.calls.len() < CAPACITY {
            self.number += 1;
            let key = (due_ms, self.number);
            self.calls.insert(key, ScheduledCall { call, fault });
        }
    }

    pub(crate) fn next_ms(&self) -> Option<u64> {
        self.calls.keys().next().map(|(due_ms, _)| *due_ms)
    }

    pub(crate) fn take_due(&mut self, now_ms: u64) -> Option<ScheduledCall> {
        let first = self.calls.first_entry()?;
        (first.key().0 <= now_ms).then(|| first.remove())
    }
}
