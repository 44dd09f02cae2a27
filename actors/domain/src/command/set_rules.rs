//! `SetRules`: new hold times, limits and quotas from now on. Holds and orders that exist stay, also
//! where they go beyond the new limits.
//!
//! Floors that add up to more than can be sold are refused here. Should blocking make them so
//! later, the shared rest is zero and the floors are served first come, first served.

use crate::change::{Change, Fact};
use crate::features::Feature;
use crate::outcome::{Done, SeatRuns};
use crate::rejection::Rejection;
use crate::rules::SaleRules;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn set_rules(
        &mut self,
        rules: &SaleRules,
        changes: &mut Vec<Change>,
    ) -> Result<Done, Rejection> {
        self.seating.check_rules(rules)?;
        self.changing = true;
        let is_shared = self.seating.rules().shared_buyers;
        let mut rules = rules.clone();
        // A node that has not heard of `LeaveTestMode` yet must not undo it.
        if self.has(Feature::LeavingTestMode) {
            rules.test_mode = self.seating.rules().test_mode;
        }
        self.seating.set_rules(&rules);
        if is_shared != rules.shared_buyers {
            self.orders.recount_prices(&self.seating);
        }
        self.emit(changes, Fact::RulesSet);
        Ok(self.done(0, SeatRuns::default()))
    }
}
