//! A change feed of orders, which consumers page through with a cursor.
//!
//! New orders need no entries, because they are numbered consecutively. Each later change appends the order's number to
//! a list. Refunds, date changes and check-ins append *tagged* words, which only `onsale_domain::orders::partner_feed`
//! reads.

use super::Orders;
use crate::collections::ChunkedVec;
use crate::ids::OrderId;

/// The bits of a word below its tag.
const VALUE_MASK: u32 = 0x0fff_ffff;

/// The top four bits of a word in the list of changes. The other bits are an order's number, or an `Argument` of the
/// change before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u32)]
pub enum FeedTag {
    Changed = 0,
    /// The argument is the reversal's index.
    Refund = 1 << 28,
    /// The order is the newest one, and the argument is `Schedule::moves`.
    DateChange = 2 << 28,
    /// The arguments of these two are the ticket's place and a hash that finds the scan.
    Scan = 3 << 28,
    ScanUndone = 4 << 28,
    Argument = 15 << 28,
}

fn split(word: u32) -> Option<(FeedTag, u32)> {
    use FeedTag::*;
    let mut tags = [Changed, Refund, DateChange, Scan, ScanUndone, Argument].into_iter();
    Some((tags.find(|tag| *tag as u32 == word & !VALUE_MASK)?, word & VALUE_MASK))
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct OrderCursor {
    /// The epoch. It changes when test data is reset, and in a restore.
    pub epoch: u32,
    /// The number of new orders that have been read.
    pub placed: u32,
    /// The number of later changes that have been read.
    pub changed: u32,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OrderUpdates {
    /// The new or changed orders, without duplicates. The caller reads their current state.
    pub orders: Vec<OrderId>,
    pub next: OrderCursor,
}

#[derive(Clone, Debug, Default)]
pub struct Feed {
    pub epoch: u32,
    /// The order number of each change.
    pub changes: ChunkedVec<u32>,
}

/// The exported feed: its epoch and the order number of each change.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FeedState {
    pub epoch: u32,
    pub changes: Vec<u32>,
}

impl Feed {
    pub fn word(&self, at: u32) -> Option<(FeedTag, u32)> {
        split(*self.changes.get(at as usize)?)
    }

    /// Returns whether all words from `first` on record check-ins, which change neither an order nor its money.
    pub fn has_only_scans_from(&self, first: u32) -> bool {
        let is_of_scan = |(tag, _)| matches!(tag, FeedTag::Scan | FeedTag::ScanUndone | FeedTag::Argument);
        (first..self.changes.len() as u32).all(|at| self.word(at).is_some_and(is_of_scan))
    }

    pub fn state(&self) -> FeedState {
        FeedState { epoch: self.epoch, changes: self.changes.iter().copied().collect() }
    }
}

impl Orders {
    #[inline]
    pub fn note_change(&mut self, order: OrderId) {
        if let Some(number) = self.number_of(order) {
            self.feed.changes.push(number);
        }
    }

    pub fn note_word(&mut self, tag: FeedTag, value: u32) {
        self.feed.changes.push(tag as u32 | value & VALUE_MASK);
    }

    #[inline]
    pub fn feed_end(&self) -> OrderCursor {
        OrderCursor { epoch: self.feed.epoch, placed: self.len() as u32, changed: self.feed.changes.len() as u32 }
    }

    pub fn feed(&self) -> &Feed {
        &self.feed
    }

    /// Returns at most `max` updates after a cursor. A cursor of another epoch, or beyond the end, starts from the
    /// beginning.
    pub fn orders_after(&self, cursor: OrderCursor, max: usize) -> OrderUpdates {
        let epoch = self.feed.epoch;
        let is_valid = cursor.epoch == epoch
            && cursor.placed as usize <= self.len()
            && cursor.changed as usize <= self.feed.changes.len();
        let cursor = if is_valid { cursor } else { OrderCursor::default() };
        let (placed, changed) = (cursor.placed, cursor.changed);
        let changes = (changed as usize..self.feed.changes.len()).take(max);
        let changed = changed.saturating_add(changes.len() as u32);
        let numbers = changes.filter_map(|at| self.feed.changes.get(at).copied());
        // Skip tagged words, and orders that the cursor has not reached. Those will be listed as new.
        let mut numbers: Vec<u32> = numbers.filter(|number| *number < placed).collect();
        numbers.sort_unstable();
        numbers.dedup();
        let left = max.saturating_sub(numbers.len());
        let end = (self.len() as u32).min(placed.saturating_add(left as u32));
        let orders = numbers.into_iter().chain(placed..end);
        OrderUpdates {
            orders: orders.filter_map(|number| self.nth(number)).collect(),
            next: OrderCursor { epoch, placed: end, changed },
        }
    }

    /// Restores the feed, after the orders. Returns `false` if it refers to an unknown order.
    pub fn restore_feed(&mut self, state: FeedState) -> bool {
        let FeedState { epoch, changes } = state;
        let is_valid = changes.iter().all(|word| {
            split(*word).is_some_and(|(tag, value)| tag == FeedTag::Argument || (value as usize) < self.len())
        });
        self.feed.epoch = epoch;
        changes.into_iter().for_each(|word| self.feed.changes.push(word));
        is_valid
    }
}
