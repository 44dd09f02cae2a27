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
        let (from, next) = (self.orders_placed(), self.news_len());
        self.after_sale.timetable = Timetable::of(&policy);
        let desk = &mut self.after_sale.desk;
        desk.positions
            .retain(|known| policy.destinations.contains(&known.destination));
        for name in &policy.destinations {
            if desk
                .positions
                .iter()
                .all(|known| known.destination != *name)
            {
                desk.positions.push(Position {
                    destination: name.clone(),
                    next,
                    ..Position::default()
                });
            }
        }
        desk.policies.retain(|(first, _)| *first < from);
        desk.policies.push((from, policy));
    }
}
