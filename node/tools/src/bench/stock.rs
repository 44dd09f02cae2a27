//! Counts how many operations may start before an event must be reset, so that no hold is rejected for lack of seats.
//! The load generator has one thread, so plain cells suffice.

use std::cell::Cell;

use tokio::sync::Notify;

/// The remaining capacity of an event, which is reset (reopened) while it sells.
pub struct Stock {
    /// The number of operations that the event has seats for after a reset.
    capacity: u64,
    /// Operations started so far.
    started: Cell<u64>,
    /// The value that `started` may reach before the next reset completes.
    limit: Cell<u64>,
    /// Suppresses requests for a reset: one is under way, or the stock is closed or sold in rounds.
    reset_pending: Cell<bool>,
    /// Signals that the event should be reset.
    pub low: Notify,
    /// Signals that more seats are available.
    pub more: Notify,
}

impl Stock {
    pub fn new(capacity: u64) -> Stock {
        Stock {
            capacity,
            started: Cell::new(0),
            limit: Cell::new(capacity),
            reset_pending: Cell::new(false),
            low: Notify::new(),
            more: Notify::new(),
        }
    }

    /// Creates a stock without a limit, for measuring rejections after a sell-out.
    pub(crate) fn endless() -> Stock {
        Stock::new(u64::MAX)
    }

    /// Creates a stock that is sold in rounds. No operation starts before `next_round`.
    pub(crate) fn in_rounds(per_round: u64) -> Stock {
        let stock = Stock::new(per_round);
        stock.limit.set(0);
        stock.reset_pending.set(true);
        stock
    }

    pub(crate) fn next_round(&self) {
        self.limit.set(self.started.get() + self.capacity);
        self.more.notify_waiters();
    }

    /// Prevents further operations from starting.
    pub fn close(&self) {
        self.limit.set(0);
        self.reset_pending.set(true);
    }

    pub fn is_exhausted(&self) -> bool {
        self.started.get() >= self.limit.get()
    }

    /// Starts an operation and returns its number, or `None` if the event must be reset first.
    pub fn start(&self) -> Option<u64> {
        let number = self.started.get();
        let limit = self.limit.get();
        // Request the reset while half of the seats remain, so that it completes before they run out.
        if number + self.capacity / 2 >= limit && !self.reset_pending.get() {
            self.reset_pending.set(true);
            self.low.notify_one();
        }
        if number >= limit {
            return None;
        }
        self.started.set(number + 1);
        Some(number)
    }

    pub fn started(&self) -> u64 {
        self.started.get()
    }

    /// Records a completed reset. Operations below `done_below` had finished when it was requested, so their seats are
    /// available again. Later operations are assumed to still occupy their seats.
    pub(crate) fn on_reset(&self, done_below: u64) {
        self.limit.set(done_below + self.capacity);
        self.reset_pending.set(false);
        self.more.notify_waiters();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn operations_never_exceed_capacity() {
        let stock = Stock::new(10);
        let started: Vec<u64> = std::iter::from_fn(|| stock.start()).collect();
        assert_eq!(started, (0..10).collect::<Vec<_>>());
        // Operations 7 to 9 were in flight when the reset was requested.
        stock.on_reset(7);
        let started: Vec<u64> = std::iter::from_fn(|| stock.start()).collect();
        assert_eq!(started, (10..17).collect::<Vec<_>>());
        assert_eq!(stock.started(), 17);
    }

    #[test]
    fn rounds_start_only_on_request() {
        let stock = Stock::in_rounds(3);
        assert!(stock.start().is_none() && stock.is_exhausted());
        for round in 0..2 {
            stock.next_round();
            assert_eq!(std::iter::from_fn(|| stock.start()).count(), 3);
            assert_eq!(stock.started(), 3 * (round + 1));
        }
    }
}
