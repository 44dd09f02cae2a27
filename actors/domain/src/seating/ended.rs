//! How holds that are gone ended, so that a late caller is told more than "unknown".
//!
//! Two rings of the last 1,024 each: confirmed holds, and released or expired ones; apart, so that
//! a rush of purchases does not push out the expired holds that callers ask about. Older ones are
//! unknown. The rings are read only when a hold is not found, by scanning. A hold id may be used
//! again once its hold has ended: the idempotency key, not this ring, guards against repetition.
//! From log level 3 on the latest ending of an id counts; before, any release or expiry hid a confirmation.

use core::hint::black_box;
use std::collections::VecDeque;

use crate::ids::HoldId;
use crate::rejection::Rejection;

pub(crate) const ENDED_MAX: usize = 1_024;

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
pub(crate) struct Ended {
    confirmed: VecDeque<Entry>,
    given_back: VecDeque<Entry>,
    serial: u64,
    pub(super) is_ordered: bool,
}

impl Ended {
    /// See `Sale::warm`.
    #[inline]
    pub(crate) fn warm(&self) {
        black_box(self.confirmed.back().copied());
    }

    pub(crate) fn record(&mut self, hold: HoldId, ending: Ending) {
        let ring = match ending {
            Ending::Confirmed => &mut self.confirmed,
            Ending::Released | Ending::Expired => &mut self.given_back,
        };
        if ring.len() >= ENDED_MAX {
            ring.pop_front();
        }
        self.serial = self.serial.wrapping_add(self.is_ordered.into());
        ring.push_back(Entry {
            hold,
            ending,
            serial: self.serial,
        });
    }

    /// The hold lives again.
    pub(crate) fn forget(&mut self, hold: HoldId) {
        self.given_back.retain(|ended| ended.hold != hold);
    }

    /// Why this hold is not there.
    pub(crate) fn explain(&self, hold: HoldId) -> Rejection {
        let endings = self.entries().filter(|entry| entry.hold == hold);
        match endings
            .max_by_key(|entry| entry.serial)
            .map(|entry| entry.ending)
        {
            Some(Ending::Confirmed) => Rejection::HoldConfirmed,
            Some(Ending::Released) => Rejection::HoldReleased,
            Some(Ending::Expired) => Rejection::HoldExpired,
            None => Rejection::UnknownHold,
        }
    }

    /// Oldest first. Of those that ended before log level 3, the confirmed ones come first.
    pub(crate) fn iter(&self) -> impl Iterator<Item = EndedHold> {
        let mut entries: Vec<&Entry> = self.entries().collect();
        entries.sort_by_key(|entry| entry.serial);
        entries
            .into_iter()
            .map(|&Entry { hold, ending, .. }| EndedHold { hold, ending })
    }

    fn entries(&self) -> impl Iterator<Item = &Entry> {
        self.confirmed.iter().chain(&self.given_back)
    }
}
