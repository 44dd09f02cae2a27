//! `SetPolicy`: the rules from the next order on. A destination that is new begins with the news that follow.

use std::sync::Arc;

use super::service::{Served, at_most, served};
use crate::after_sale::Position;
use crate::policy::Policy;
use crate::rejection::Rejection;
use crate::sale::Sale;
use crate::schedule::Timetable;

/// The most policies under which orders were placed.
const VERSIONS_MAX: usize = 256;

impl Sale {
    pub(super) fn set_policy(&mut self, policy: &Arc<Policy>) -> Served {
        if !policy.is_sound() {
            return Err(Rejection::RulesInvalid);
        }
        if self.policy() == policy {
            return served();
        }
        at_most(self.desk().policies.len(), VERSIONS_MAX)?;
        let roles = self
            .seating
            .check_inventory(&policy.inventory, &self.venue)?;

        self.changing = true;
        self.seating.set_roles(roles);
        self.put_policy(Arc::clone(policy));
        served()
    }

    pub(super) fn put_policy(&mut self, policy: Arc<Policy>) {
        let from = self.orders_placed();
        self.after_sale.timetable = Timetable::of(&policy);
        let desk = &mut self.after_sale.desk;
        desk.policies.retain(|(first, _)| *first < from);
        desk.policies.push((from, policy));
        self.index_entry();
        self.sync_positions();
    }

    /// Gives each of the event's destinations a position, and drops the others.
    pub(super) fn sync_positions(&mut self) {
        let (mut names, next) = (self.policy().destinations.clone(), self.news_len());
        let desk = &mut self.after_sale.desk;
        if desk.uses_default_email() {
            names.push(desk.default_email.clone());
        }
        let positions = &mut desk.positions;
        positions.retain(|known| names.contains(&known.destination));
        for name in &names {
            if positions.iter().all(|known| known.destination != *name) {
                positions.push(Position {
                    destination: name.clone(),
                    next,
                    ..Position::default()
                });
            }
        }
        // The default was there first, but reports list destinations in the policy's order.
        if !desk.default_email.is_empty() {
            positions.sort_by_key(|known| names.iter().position(|name| *name == known.destination));
        }
    }
}
