//! Prefetches the table of hold prices into the CPU cache before a batch is applied.

use super::Prices;
use crate::ids::HoldId;
use crate::warm::CacheLines;

impl Prices {
    #[inline]
    pub(crate) fn warm_hold<'a>(&'a self, hold: HoldId, lines: &mut CacheLines<'a>) {
        self.of_holds.warm_id(hold.0, lines);
    }

    #[inline]
    pub(crate) fn warm_new_holds(&self, count: usize) {
        self.of_holds.warm_vacant(count);
    }
}
