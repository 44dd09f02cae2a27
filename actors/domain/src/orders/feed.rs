//! A change feed of orders, which consumers page through with a cursor.
//!
//! New orders need no entries, because they are numbered consecutively. Each later change appends the order's number to
//! a list.

use crate::chunked_vec::ChunkedVec;
use crate::ids::OrderId;

use super::Orders;

/// A cursor in the feed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct OrderCursor {
    /// The epoch. It changes when test data is reset, and in a restore.
    pub trials: u32,
    /// The number of new orders that have been read.
    pub placed: u32,
    /// The number of later changes that have been read.
    pub changed: u32,
}

/// A page of the feed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OrderUpdates {
    /// The new or changed orders, without duplicates. The caller reads their current state.
    pub orders: Vec<OrderId>,
    /// The cursor for the next page.
    pub next: OrderCursor,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Feed {
    pub(super) epoch: u32,
    /// The order number of each change.
    pub(super) changes: ChunkedVec<u32>,
}

/// The exported feed: its epoch (`trials`) and the order number of each change (`later`).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FeedState {
    pub trials: u32,
    pub later: Vec<u32>,
}

impl Feed {
    pub(crate) fn epoch(&self) -> u32 {
        self.epoch
    }

    pub(crate) fn state(&self) -> FeedState {
        FeedState {
            trials: self.epoch,
            later: self.changes.iter().copied().collect(),
        }
    }
}

impl Orders {
    /// Records a change to an existing order.
    pub(crate) fn note_change(&mut self, order: OrderId) {
        if let Some(record) = self.get(order) {
            let number = record.sold.index();
            self.feed.changes.push(number);
        }
    }

    pub(crate) fn feed(&self) -> &Feed {
        &self.feed
    }

    /// Returns at most `max` updates after a cursor. A cursor of another epoch, or beyond the end, starts from the
    /// beginning.
    pub(crate) fn orders_after(&self, cursor: OrderCursor, max: usize) -> OrderUpdates {
        let epoch = self.feed.epoch;
        let is_valid = cursor.trials == epoch
            && cursor.placed as usize <= self.len()
            && cursor.changed as usize <= self.feed.changes.len();
        let cursor = if is_valid {
            cursor
        } else {
            OrderCursor::default()
        };
        let (placed, changed) = (cursor.placed, cursor.changed);
        let changes = (changed as usize..self.feed.changes.len()).take(max);
        let changed = changed.saturating_add(changes.len() as u32);
        let numbers = changes.filter_map(|at| self.feed.changes.get(at).copied());
        // Skip orders that the cursor has not reached. They will be listed as new.
        let mut numbers: Vec<u32> = numbers.filter(|number| *number < placed).collect();
        numbers.sort_unstable();
        numbers.dedup();
        let left = max.saturating_sub(numbers.len());
        let end = (self.len() as u32).min(placed.saturating_add(left as u32));
        let orders = numbers.into_iter().chain(placed..end);
        OrderUpdates {
            orders: orders.filter_map(|number| self.nth(number)).collect(),
            next: OrderCursor {
                trials: epoch,
                placed: end,
                changed,
            },
        }
    }

    /// Restores the feed, after the orders. Returns `false` if it refers to an unknown order.
    pub(crate) fn restore_feed(&mut self, state: FeedState) -> bool {
        let FeedState {
            trials: epoch,
            later: changes,
        } = state;
        let is_valid = changes.iter().all(|number| (*number as usize) < self.len());
        self.feed.epoch = epoch;
        for number in changes {
            self.feed.changes.push(number);
        }
        is_valid
    }
}
