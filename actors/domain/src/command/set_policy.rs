//! `SetPolicy`: sets the policy for future orders. A new notification destination starts at the end of the outbox.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::service::{SeatsResult, check_len, no_seats};
use crate::after_sale::OutboxCursor;
use crate::features::Feature;
use crate::options::EventOptions;
use crate::policy::Policy;
use crate::rejection::Rejection;
use crate::sale::Sale;
use crate::schedule::Timetable;

/// The most policies under which orders were placed.
pub(super) const VERSIONS_MAX: usize = 256;

impl Sale {
    /// Checks everything but whether the inventory fits the venue and its tickets.
    pub(super) fn check_policy(&self, policy: &Arc<Policy>) -> Result<(), Rejection> {
        if self.membership_plan().is_some() && !crate::memberships::suits_plan(policy) {
            return Err(Rejection::RulesInvalid);
        }
        if !policy.is_sound() || !self.allows_slots_of(policy) {
            return Err(Rejection::RulesInvalid);
        }
        if self.policy() == policy {
            return Ok(());
        }
        check_len(self.after_sale_header().policies.len(), VERSIONS_MAX)
    }

    pub(super) fn set_policy(&mut self, policy: &Arc<Policy>) -> SeatsResult {
        self.check_policy(policy)?;
        if self.policy() == policy {
            return no_seats();
        }
        match self.seating.check_inventory(&policy.inventory, &self.venue) {
            Ok(roles) => {
                self.changing = true;
                self.seating.set_roles(roles);
            }
            Err(Rejection::InventoryInUse) if self.has(Feature::PlanRevisions) => {
                let plan = (&*self.venue, &policy.inventory);
                let revised = self.seating.refit(plan, Vec::new(), &[], &BTreeMap::new())?;
                // Only `RevisePlan` can give sold passes another day, because watchers must resynchronise.
                if !revised.sections.is_empty() || !self.seating.changed_owners(&revised).is_empty() {
                    return Err(Rejection::InventoryInUse);
                }
                self.changing = true;
                self.seating.install(revised);
            }
            Err(rejection) => return Err(rejection),
        }
        self.put_policy(Arc::clone(policy));
        no_seats()
    }

    /// Carries out `SetPolicyWithOptions`. Unlike `SetPolicy`, it leaves unpaid orders the terms of their checkout.
    pub(super) fn replace_policy(&mut self, policy: &Arc<Policy>, options: &Arc<EventOptions>) -> SeatsResult {
        let replaced = Arc::clone(self.policy());
        let done = self.set_policy_with_options(policy, options)?;
        self.keep_checkout_terms(&replaced);
        Ok(done)
    }

    pub(super) fn put_policy(&mut self, policy: Arc<Policy>) {
        let from = self.orders_placed();
        self.after_sale.timetable = Timetable::new(&policy);
        let header = &mut self.after_sale.header;
        // Drop a previous policy under which no order was placed.
        header.policies.retain(|(first, _)| *first < from);
        if let Some((_, replaced)) = header.policies.last_mut() {
            crate::schedule::drop_long_calendar(replaced);
        }
        header.policies.push((from, policy));
        // The policy decides which shared codes the event accepts.
        if let Some(prices) = self.orders.prices_mut() {
            prices.invalidate_shared();
        }
        self.index_entry();
        self.sync_positions();
    }

    /// Gives each of the event's destinations an outbox position, and drops the positions of removed ones.
    pub(super) fn sync_positions(&mut self) {
        let (mut names, next) = (self.policy().destinations.clone(), self.outbox_len());
        let header = &mut self.after_sale.header;
        if header.uses_default_email() {
            names.push(header.default_email.clone());
        }
        let positions = &mut header.positions;
        positions.retain(|it| names.contains(&it.destination));
        for name in &names {
            if positions.iter().all(|it| it.destination != *name) {
                positions.push(OutboxCursor { destination: name.clone(), next, ..OutboxCursor::default() });
            }
        }
        // The default was there first, but reports list destinations in the policy's order.
        if !header.default_email.is_empty() {
            positions.sort_by_key(|it| names.iter().position(|name| *name == it.destination));
        }
    }
}
