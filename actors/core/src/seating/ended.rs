//! Remembers how recent holds ended, so that a late caller gets a more useful rejection than `UnknownHold`.
//!
//! One ring buffer has the last 1,024 confirmed holds, and another the released or expired ones. They are separate so
//! that a burst of purchases does not evict the expired holds that callers ask about. They are scanned only when a hold
//! is not found.
//!
//! A hold ID may be reused after its hold ends; idempotency keys guard against duplicates. From log level 3 on, an ID's
//! latest ending counts. Before that, any release or expiry hides a confirmation.

use core::hint::black_box;
use std::collections::VecDeque;

use crate::ids::HoldId;
use crate::rejection::Rejection;

pub const ENDED_MAX: usize = 1_024;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ending {
    Confirmed,
    Released,
    Expired,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EndedHold {
    pub hold: HoldId,
    pub ending: Ending,
}

#[derive(Clone, Copy, Debug)]
struct Entry {
    hold: HoldId,
    ending: Ending,
    /// Orders the entries of both rings. It is 0 before log level 3. A snapshot keeps the order but not the number.
    serial: u64,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct EndedHolds {
    confirmed: VecDeque<Entry>,
    unpaid: VecDeque<Entry>,
    serial: u64,
    /// Whether `serial` advances, which it does from log level 3 on.
    pub(super) is_ordered: bool,
}

impl EndedHolds {
    #[inline]
    pub(crate) fn prefetch(&self) {
        black_box(self.confirmed.back().copied());
    }

    pub(crate) fn record(&mut self, hold: HoldId, ending: Ending) {
        let ring = match ending {
            Ending::Confirmed => &mut self.confirmed,
            Ending::Released | Ending::Expired => &mut self.unpaid,
        };
        if ring.len() >= ENDED_MAX {
            ring.pop_front();
        }
        self.serial = self.serial.wrapping_add(self.is_ordered.into());
        ring.push_back(Entry { hold, ending, serial: self.serial });
    }

    /// Forgets that a hold was released or expired, because it is active again.
    pub(crate) fn forget(&mut self, hold: HoldId) {
        self.unpaid.retain(|ended| ended.hold != hold);
    }

    /// Returns the rejection for a hold that no longer exists.
    pub(crate) fn rejection_for(&self, hold: HoldId) -> Rejection {
        let endings = self.entries().filter(|entry| entry.hold == hold);
        let latest = endings.max_by_key(|entry| entry.serial);
        match latest.map(|entry| entry.ending) {
            Some(Ending::Confirmed) => Rejection::HoldConfirmed,
            Some(Ending::Released) => Rejection::HoldReleased,
            Some(Ending::Expired) => Rejection::HoldExpired,
            None => Rejection::UnknownHold,
        }
    }

    /// Returns the endings, oldest first. Among those from before log level 3, confirmations come first.
    pub(crate) fn iter(&self) -> impl Iterator<Item = EndedHold> {
        let mut entries: Vec<&Entry> = self.entries().collect();
        entries.sort_by_key(|entry| entry.serial);
        entries.into_iter().map(|&Entry { hold, ending, .. }| EndedHold { hold, ending })
    }

    fn entries(&self) -> impl Iterator<Item = &Entry> {
        self.confirmed.iter().chain(&self.unpaid)
    }
}
