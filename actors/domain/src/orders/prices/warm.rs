//! Prefetches the tables of prices. See `Sale::warm_for`.

use super::Prices;
use crate::ids::HoldId;
use crate::warm::Lines;

impl Prices {
    #[inline]
    pub(crate) fn warm_hold<'a>(&'a self, hold: HoldId, lines: &mut Lines<'a>) {
        self.of_holds.warm_id(hold.0, lines);
    }

    #[inline]
    pub(crate) fn warm_new_holds(&self, count: usize) {
        self.of_holds.warm_vacant(count);
    }
}
