//! A priority queue of hold deadlines, ordered by (deadline, hold ID).
//!
//! Most holds have the same lifetime, so their deadlines arrive in ascending order and go into a FIFO queue. A hold
//! that ends early leaves a gap there. Other deadlines go into a sorted set, because one late deadline at the back of
//! the queue would keep all the usual ones out. Compared with the set alone, the queue saves about 40 ns per confirmed
//! hold.

use core::hint::black_box;
use std::collections::{BTreeSet, VecDeque};

use crate::collections::prefetch::CacheLines;
use crate::ids::HoldId;

/// The queue is compacted when gaps outnumber holds by more than this.
const GAPS_MIN: usize = 1_024;

/// The location of a deadline, which is stored with the hold and passed to `remove`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DeadlineSlot {
    Queue(u64),
    Set,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Deadlines {
    /// Ascending by deadline; `None` is a gap. The first is never a gap.
    queue: VecDeque<(u64, Option<HoldId>)>,
    /// The sequence number of the queue's first entry.
    first: u64,
    gaps: usize,
    set: BTreeSet<(u64, HoldId)>,
}

impl Deadlines {
    /// Reads both ends of the queue to load them into the CPU cache.
    #[inline]
    pub(crate) fn prefetch(&self) {
        black_box(self.queue.front().copied());
        black_box(self.queue.back().copied());
    }

    /// Prefetches the entry that `remove` changes.
    #[inline]
    pub(crate) fn prefetch_slot<'a>(&'a self, slot: DeadlineSlot, lines: &mut CacheLines<'a>) {
        if let DeadlineSlot::Queue(number) = slot
            && let Some((deadline_ms, _)) = self.queue.get(number.wrapping_sub(self.first) as usize)
        {
            lines.add(deadline_ms);
        }
    }

    /// `is_usual` hints that the hold has the default lifetime.
    #[inline]
    pub(crate) fn insert(&mut self, deadline_ms: u64, hold: HoldId, is_usual: bool) -> DeadlineSlot {
        if !is_usual || self.queue.back().is_some_and(|(last_ms, _)| *last_ms > deadline_ms) {
            self.set.insert((deadline_ms, hold));
            return DeadlineSlot::Set;
        }
        let number = self.first.wrapping_add(self.queue.len() as u64);
        self.queue.push_back((deadline_ms, Some(hold)));
        DeadlineSlot::Queue(number)
    }

    #[inline]
    pub(crate) fn remove(&mut self, deadline_ms: u64, hold: HoldId, slot: DeadlineSlot) {
        let DeadlineSlot::Queue(number) = slot else {
            self.set.remove(&(deadline_ms, hold));
            return;
        };
        // Sequence numbers survive pops from the front: if `first` is 10, number 12 is at index 2.
        let at = number.wrapping_sub(self.first) as usize;
        if let Some((_, entry)) = self.queue.get_mut(at)
            && entry.take().is_some()
        {
            self.gaps = self.gaps.saturating_add(1);
        }
        self.drop_leading_gaps();
    }

    fn drop_leading_gaps(&mut self) {
        while let Some((_, None)) = self.queue.front() {
            self.queue.pop_front();
            self.first = self.first.wrapping_add(1);
            self.gaps = self.gaps.saturating_sub(1);
        }
    }

    /// Returns whether the queue should be compacted.
    #[inline]
    pub(crate) fn is_sparse(&self) -> bool {
        let holds = self.queue.len().saturating_sub(self.gaps);
        self.gaps > holds.saturating_add(GAPS_MIN)
    }

    /// Removes all gaps, and calls `on_move` with the new slot of each queued hold.
    pub(crate) fn compact(&mut self, mut on_move: impl FnMut(HoldId, DeadlineSlot)) {
        self.queue.retain(|(_, entry)| entry.is_some());
        self.gaps = 0;
        for (number, (_, entry)) in (self.first..).zip(&self.queue) {
            if let Some(hold) = entry {
                on_move(*hold, DeadlineSlot::Queue(number));
            }
        }
    }

    #[inline]
    pub(crate) fn next_ms(&self) -> Option<u64> {
        let queue_ms = self.queue.front().map(|(deadline_ms, _)| *deadline_ms);
        let set_ms = self.set.first().map(|(deadline_ms, _)| *deadline_ms);
        match (queue_ms, set_ms) {
            (Some(queue_ms), Some(set_ms)) => Some(queue_ms.min(set_ms)),
            (queue_ms, set_ms) => queue_ms.or(set_ms),
        }
    }

    /// Removes and returns the holds that are due at `now_ms`, in expiry order.
    pub(crate) fn take_due(&mut self, now_ms: u64) -> Vec<(u64, HoldId)> {
        let mut due = Vec::new();
        while let Some((deadline_ms, Some(hold))) = self.queue.front().copied()
            && deadline_ms <= now_ms
        {
            due.push((deadline_ms, hold));
            self.queue.pop_front();
            self.first = self.first.wrapping_add(1);
            self.drop_leading_gaps();
        }
        while let Some((deadline_ms, hold)) = self.set.first().copied()
            && deadline_ms <= now_ms
        {
            due.push((deadline_ms, hold));
            self.set.pop_first();
        }
        due.sort_unstable();
        due
    }

    pub(crate) fn sorted(&self) -> Vec<(u64, HoldId)> {
        let queued = self.queue.iter().filter_map(|&(ms, hold)| Some((ms, hold?)));
        let mut all: Vec<(u64, HoldId)> = queued.chain(self.set.iter().copied()).collect();
        all.sort_unstable();
        all
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn holds_expire_by_deadline_then_id() {
        let mut deadlines = Deadlines::default();
        for (deadline_ms, id) in [(5, 9), (5, 3), (8, 1), (2, 7), (8, 0)] {
            deadlines.insert(deadline_ms, HoldId(id), id != 3);
        }
        assert_eq!(deadlines.next_ms(), Some(2));
        let due = Vec::from_iter(deadlines.take_due(8).iter().map(|(_, hold)| hold.0));
        assert_eq!(due, [7, 3, 9, 0, 1]);
        assert_eq!(deadlines.next_ms(), None);
    }

    #[test]
    fn gaps_behind_an_old_hold_are_closed() {
        let mut deadlines = Deadlines::default();
        deadlines.insert(1, HoldId(0), true);
        let mut last = (HoldId(0), DeadlineSlot::Set);
        for id in 1..10_000_u128 {
            let slot = deadlines.insert(1, HoldId(id), true);
            if id % 10 == 0 {
                last = (HoldId(id), slot);
                continue;
            }
            deadlines.remove(1, HoldId(id), slot);
            if deadlines.is_sparse() {
                deadlines.compact(|hold, slot| {
                    if last.0 == hold {
                        last.1 = slot;
                    }
                });
            }
        }
        assert!(deadlines.queue.len() < 3_100, "{}", deadlines.queue.len());
        assert_eq!(deadlines.sorted().len(), 1_000);
        deadlines.remove(1, last.0, last.1);
        assert_eq!(deadlines.sorted().len(), 999);
    }
}
