//! Converts log time into the dates that orders, invoices and the ledger show.
//!
//! The two differ while the node's time is *provisional*: the system clock has jumped ahead, nothing has confirmed it,
//! and log time ignores the gap. Decisions follow log time, and records are dated by the system clock. If that clock
//! turns out to be wrong, the dates fall back to log time.

use std::sync::Arc;

use onsale_core::order::Order;
use onsale_core::stored;

use crate::sale::Sale;

/// The leader reports an offset only to this precision, because clocks drift.
pub const PRECISION_MS: u64 = 60_000;
/// A date that is further in the future than this came from a wrong clock.
const AHEAD_MAX_MS: u64 = 2 * PRECISION_MS;
/// Beyond this, the oldest span is dated by log time again.
const SPANS_MAX: usize = 1_000;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClockOffsets {
    /// Oldest first. Only the last can be open.
    pub(crate) spans: Vec<Span>,
}

/// A period of log time, including both ends, during which the system clock was ahead.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Span {
    pub(crate) from_ms: u64,
    pub(crate) until_ms: Option<u64>,
    offset_ms: u64,
}

stored!(ClockOffsets: spans);
stored!(Span: from_ms until_ms offset_ms);

impl ClockOffsets {
    pub fn date_of(&self, at_ms: u64) -> u64 {
        let span = self.spans.iter().rfind(|it| it.from_ms <= at_ms);
        let span = span.filter(|it| it.until_ms.is_none_or(|until_ms| at_ms <= until_ms));
        at_ms.saturating_add(span.map_or(0, |it| it.offset_ms))
    }

    /// Returns how far the system clock is ahead at present, as far as the sale knows.
    pub fn current_ms(&self) -> u64 {
        self.spans.last().filter(|it| it.until_ms.is_none()).map_or(0, |it| it.offset_ms)
    }

    /// Ends the open span at `last_ms`, and lowers offsets so that no date is later than the real time, which is
    /// `now_ms` plus `offset_ms`.
    pub(crate) fn close(&mut self, last_ms: u64, now_ms: u64, offset_ms: u64) {
        let real_ms = now_ms.saturating_add(offset_ms);
        for span in &mut self.spans {
            let offset_max_ms = real_ms.saturating_sub(*span.until_ms.get_or_insert(last_ms));
            let was_wrong = span.offset_ms.saturating_sub(offset_max_ms) > AHEAD_MAX_MS;
            span.offset_ms = offset_max_ms.min(if was_wrong { offset_ms } else { span.offset_ms });
        }
        self.spans.retain(|it| it.offset_ms > 0);
    }

    pub(crate) fn open(&mut self, from_ms: u64, offset_ms: u64) {
        if self.spans.len() >= SPANS_MAX {
            self.spans.remove(0);
        }
        self.spans.push(Span { from_ms, until_ms: None, offset_ms });
    }
}

impl Sale {
    /// Returns the date of what happened at a log time.
    pub fn date_of(&self, at_ms: u64) -> u64 {
        self.extensions.clock_offsets.date_of(at_ms)
    }

    /// Adds the spans that a restore has lost, for the orders that are reinstated with their log times.
    pub fn reinstate_clock_offsets(&mut self, recorded: &ClockOffsets) {
        let own = &mut Arc::make_mut(&mut self.extensions.clock_offsets).spans;
        for span in recorded.spans.iter().filter(|it| it.until_ms.is_some()) {
            let overlaps =
                |it: &Span| Some(it.from_ms) <= span.until_ms && it.until_ms.is_none_or(|ms| span.from_ms <= ms);
            if own.len() < SPANS_MAX && !own.iter().any(overlaps) {
                own.insert(own.partition_point(|it| it.from_ms < span.from_ms), *span);
            }
        }
    }

    /// Returns an order with its date in place of its log time, to be shown.
    pub fn dated(&self, order: Order) -> Order {
        Order { placed_at_ms: self.date_of(order.placed_at_ms), ..order }
    }
}
