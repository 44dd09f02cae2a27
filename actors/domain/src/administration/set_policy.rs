//! `SetPolicy`: sets the policy for future orders. A new notification destination starts at the end of the outbox.

use std::collections::BTreeMap;
use std::sync::Arc;

use onsale_core::features::Feature;
use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, check_len, success};
use crate::event::policy::Policy;
use crate::event::schedule::{Timetable, drop_long_calendar};
use crate::promotions::memberships::suits_plan;
use crate::sale::Sale;

/// The most policies under which orders were placed.
pub(crate) const VERSIONS_MAX: usize = 256;

impl Sale {
    /// Checks everything but whether the inventory fits the venue and its tickets.
    pub(crate) fn check_policy(&self, policy: &Arc<Policy>) -> Result<(), Rejection> {
        let is_unfit_for_plan = self.membership_plan().is_some() && !suits_plan(policy);
        let returns_extras = self.kind().is_extra() && self.policy() != policy && !suits_plan(policy);
        if is_unfit_for_plan || returns_extras || !policy.is_sound() || !self.allows_slots_of(policy) {
            return Err(Rejection::RulesInvalid);
        }
        if self.policy() == policy {
            return Ok(());
        }
        check_len(self.after_sale_header().policies.len(), VERSIONS_MAX)
    }

    pub(crate) fn set_policy(&mut self, policy: &Arc<Policy>) -> CommandResult {
        self.check_policy(policy)?;
        if self.policy() == policy {
            return success();
        }
        match self.seating.check_inventory(&policy.inventory, &self.venue) {
            Ok(roles) => {
                self.checks_passed = true;
                self.seating.set_roles(roles);
            }
            Err(Rejection::InventoryInUse) if self.has(Feature::PlanRevisions) => {
                let revised = self.seating.refit(&self.venue, &policy.inventory, Vec::new(), &[], &BTreeMap::new())?;
                // Only `RevisePlan` can give sold passes another day, because watchers must resynchronise.
                if !revised.sections.is_empty() || !self.seating.changed_owners(&revised).is_empty() {
                    return Err(Rejection::InventoryInUse);
                }
                self.checks_passed = true;
                self.seating.install(revised);
            }
            Err(rejection) => return Err(rejection),
        }
        self.put_policy(Arc::clone(policy));
        success()
    }

    pub(crate) fn put_policy(&mut self, policy: Arc<Policy>) {
        let from = self.orders_placed();
        self.after_sale.timetable = Timetable::new(&policy);
        let header = &mut self.after_sale.header;
        // Drop a previous policy under which no order was placed.
        header.policies.retain(|(first, _)| *first < from);
        if let Some((_, replaced)) = header.policies.last_mut() {
            drop_long_calendar(replaced);
        }
        header.policies.push((from, policy));
        // The policy decides which shared codes the event accepts.
        if let Some(prices) = self.orders.prices_mut() {
            prices.invalidate_shared();
        }
        self.index_entry();
        self.sync_positions();
    }
}
