//! `SetRules`: sets new hold times, limits and quotas. Existing holds and orders stay, even if they exceed the new
//! limits.
//!
//! It is rejected if the channels' floors (guaranteed minimums) add up to more than can be sold. If blocking seats
//! causes that later, the shared pool is empty and the floors are first come, first served.

use onsale_core::change::{Change, Fact};
use onsale_core::features::Feature;
use onsale_core::outcome::Done;
use onsale_core::rejection::Rejection;
use onsale_core::rules::SaleRules;

use crate::sale::Sale;

impl Sale {
    pub(crate) fn set_rules(&mut self, rules: &SaleRules, changes: &mut Vec<Change>) -> Result<Done, Rejection> {
        self.seating.check_rules(rules)?;
        self.checks_passed = true;
        let is_shared = self.seating.rules().shared_buyers;
        let mut rules = rules.clone();
        // A node that has not seen `LeaveTestMode` yet must not undo it.
        if self.has(Feature::LeavingTestMode) {
            rules.test_mode = self.seating.rules().test_mode;
        }
        self.seating.set_rules(&rules);
        if is_shared != rules.shared_buyers {
            self.orders.recount_prices(&self.seating);
        }
        self.emit(changes, Fact::RulesSet);
        Ok(self.done_without_seats())
    }
}
