//! The measures of a *fair* waiting room: a slow lane, smaller passes when tickets are scarce, and aliases that
//! replace visitors' keys in the published shuffle.
//!
//! The slow lane is appended to the organiser's lanes, which keep their numbers and their weights in the plan.

use super::lane::Lane;
use super::merkle::Hash;
use super::options::{ORDINARY_WEIGHT, SLOW_CLASS};
use super::{LANES_MAX, LaneRules, RoomPhase, WaitingRoom};

impl WaitingRoom {
    pub fn slow_lane(&self) -> Option<usize> {
        self.plan.lanes.iter().position(|rules| rules.class == Some(SLOW_CLASS))
    }

    pub(super) fn listed_lanes(&self) -> usize {
        self.lanes.len().saturating_sub(self.has_appended_lane.into())
    }

    /// Returns `false` if the room has a slow lane already, or no space for one.
    pub fn append_slow_lane(&mut self) -> bool {
        if self.slow_lane().is_some() || self.lanes.len() >= LANES_MAX {
            return false;
        }
        let rules = LaneRules { channel: None, class: Some(SLOW_CLASS), weight: 1 };
        let mut lane = Lane::new(rules);
        if self.phase != RoomPhase::Gathering {
            lane.close_lobby();
        }
        if let Some(seed) = &self.shuffled_by {
            lane.shuffle(seed, self.lanes.len() as u8);
        }
        self.plan.lanes.push(rules);
        self.lanes.push(lane);
        self.set_appended_lane(true);
        true
    }

    /// Says whether the plan's last lane was appended, and weighs the others accordingly.
    pub fn set_appended_lane(&mut self, has_appended_lane: bool) {
        self.has_appended_lane = has_appended_lane;
        let (listed, factor) = (self.listed_lanes(), if has_appended_lane { ORDINARY_WEIGHT } else { 1 });
        for (lane, rules) in self.lanes.iter_mut().zip(&self.plan.lanes).take(listed) {
            lane.set_weight(u32::from(rules.weight).saturating_mul(factor.into()));
        }
    }

    /// Limits passes to `tickets` if all waiting visitors but one could use up what is `available`.
    pub fn ration(&mut self, tickets: u16, available: u32) {
        let rivals = self.visitor_counts.waiting.saturating_sub(1);
        if rivals.saturating_mul(self.plan.pass_tickets.into()) > u64::from(available) {
            self.plan.pass_tickets = self.plan.pass_tickets.min(tickets);
        }
    }

    /// Returns `false` if the room has aliases already, or if its Merkle tree has recorded a visitor without one.
    pub fn start_aliases(&mut self, secret: Hash) -> bool {
        let is_possible = self.alias_secret.is_none() && self.visitor_counts.joined == 0;
        if is_possible {
            self.alias_secret = Some(secret);
        }
        is_possible
    }
}
