//! What happened to orders, for whoever follows them. A new order needs no line here, its number is its place; what
//! happens to one later adds its number to a list.

use crate::ids::OrderId;
use crate::pieces::Pieces;

use super::Orders;

/// A place in the sequence of what happened to orders.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct OrderMark {
    /// The epoch. It changes when test data is reset, and in a restore.
    pub trials: u32,
    /// Orders that were placed before.
    pub placed: u32,
    /// And what had happened to them later.
    pub changed: u32,
}

/// What happened behind a mark.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OrderUpdates {
    /// Each once, to be read as it is now.
    pub orders: Vec<OrderId>,
    /// From where to go on.
    pub next: OrderMark,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Feed {
    pub(super) trials: u32,
    /// Numbers of orders, one for each change.
    pub(super) later: Pieces<u32>,
}

/// As plain values.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FeedState {
    pub trials: u32,
    pub later: Vec<u32>,
}

impl Feed {
    pub(crate) fn trials(&self) -> u32 {
        self.trials
    }

    pub(crate) fn state(&self) -> FeedState {
        FeedState {
            trials: self.trials,
            later: self.later.iter().copied().collect(),
        }
    }
}

impl Orders {
    /// Notes that something has happened to an order that was placed.
    pub(crate) fn note_change(&mut self, order: OrderId) {
        if let Some(bill) = self.bill(order) {
            let number = bill.sold.count();
            self.feed.later.push(number);
        }
    }

    pub(crate) fn feed(&self) -> &Feed {
        &self.feed
    }

    /// Returns at most `most` updates after a mark. A mark of another epoch, or beyond the end, starts from the beginning.
    pub(crate) fn orders_after(&self, mark: OrderMark, most: usize) -> OrderUpdates {
        let trials = self.feed.trials;
        let is_known = mark.trials == trials
            && mark.placed as usize <= self.len()
            && mark.changed as usize <= self.feed.later.len();
        let mark = if is_known { mark } else { OrderMark::default() };
        let (placed, changed) = (mark.placed, mark.changed);
        let later = (changed as usize..self.feed.later.len()).take(most);
        let changed = changed.saturating_add(later.len() as u32);
        let numbers = later.filter_map(|at| self.feed.later.get(at).copied());
        // Those behind the mark are still to come, as they are now.
        let mut numbers: Vec<u32> = numbers.filter(|number| *number < placed).collect();
        numbers.sort_unstable();
        numbers.dedup();
        let left = most.saturating_sub(numbers.len());
        let end = (self.len() as u32).min(placed.saturating_add(left as u32));
        let orders = numbers.into_iter().chain(placed..end);
        OrderUpdates {
            orders: orders.filter_map(|number| self.nth(number)).collect(),
            next: OrderMark {
                trials,
                placed: end,
                changed,
            },
        }
    }

    /// Adds what happened to orders that are there.
    pub(crate) fn restore_feed(&mut self, state: FeedState) -> bool {
        let FeedState { trials, later } = state;
        let is_sound = later.iter().all(|number| (*number as usize) < self.len());
        self.feed.trials = trials;
        later
            .into_iter()
            .for_each(|number| self.feed.later.push(number));
        is_sound
    }
}
