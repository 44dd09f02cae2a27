//! Prefetches the table of hold prices into the CPU cache before a batch is applied.

use super::Prices;
use crate::collections::prefetch::CacheLines;
use crate::ids::HoldId;

impl Prices {
    #[inline]
    pub fn prefetch_hold<'a>(&'a self, hold: HoldId, lines: &mut CacheLines<'a>) {
        self.hold_prices.prefetch_id(hold.0, lines);
    }

    #[inline]
    pub fn prefetch_new_holds(&self, count: usize) {
        self.hold_prices.prefetch_vacant(count);
    }
}
