//! The reference model of buyer limits, channel quotas and rule validation. It checks a quota one seat at a time.
//!
//! A sales channel's *floor* is the number of seats reserved for it, and its *cap* is the most that it may use.

use std::collections::BTreeMap;

use onsale_core::features::Feature;
use onsale_core::ids::ChannelId;
use onsale_core::outcome::{Outcome, SeatRuns};
use onsale_core::rejection::Rejection;
use onsale_core::rules::{ChannelRules, SaleRules};

use crate::layer1::reference::{Reference, State};

/// The number of seats that each buyer and channel holds or has bought.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Usage {
    /// By the buyer's key and the partner.
    buyers: BTreeMap<(u128, u32), u32>,
    channels: BTreeMap<u16, u32>,
}

impl Usage {
    pub fn add(&mut self, buyer: (u128, u32), channel: u16, seats: u32) {
        *self.buyers.entry(buyer).or_default() += seats;
        *self.channels.entry(channel).or_default() += seats;
    }

    pub fn remove(&mut self, buyer: (u128, u32), channel: u16, seats: u32) {
        *self.buyers.entry(buyer).or_default() -= seats;
        *self.channels.entry(channel).or_default() -= seats;
    }
}

impl Reference {
    fn channel(&self, channel: u16) -> ChannelRules {
        let mut channels = self.rules.channels.iter();
        let listed = channels.find(|rules| rules.channel.0 == channel);
        listed.copied().unwrap_or(ChannelRules { channel: ChannelId(channel), floor: 0, cap: u32::MAX, hold_ttl_ms: 0 })
    }

    /// Returns a hold's lifetime: the requested one, else the channel's, else the sale's. Zero means not set.
    pub(super) fn ttl_ms(&self, channel: u16, requested_ms: u32) -> u64 {
        let channel_ms = self.channel(channel).hold_ttl_ms;
        u64::from(match (requested_ms, channel_ms) {
            (0, 0) => self.rules.hold_ttl_ms,
            (0, ttl_ms) => ttl_ms,
            (ttl_ms, _) => ttl_ms,
        })
    }

    pub(super) fn check_limits(
        &self,
        (buyer, partner): (u128, u32),
        channel: u16,
        quantity: u32,
    ) -> Result<(), Rejection> {
        let is_per_partner = self.has(Feature::BuyersPerPartner);
        let is_anonymous = is_per_partner && buyer == 0;
        let partners = if is_per_partner && !self.rules.shared_buyers { partner..=partner } else { 0..=u32::MAX };
        let counted = self.usage.buyers.range((buyer, *partners.start())..=(buyer, *partners.end()));
        let already = if is_anonymous { 0 } else { counted.map(|(_, seats)| seats).sum() };
        let limit = self.rules.buyer_limit;
        if limit > 0 && already + quantity > limit {
            return Err(Rejection::LimitPerBuyer { limit, already });
        }
        if self.rules.channels.is_empty() {
            return Ok(());
        }
        let rules = self.channel(channel);
        let used = i64::from(self.usage.channels.get(&channel).copied().unwrap_or(0));
        let beyond_floor = |used: i64, floor: u32| (used - i64::from(floor)).max(0);
        let [free, held, sold, _] = self.totals.map(i64::from);
        let channels = self.rules.channels.iter();
        let floors: i64 = channels.map(|rules| i64::from(rules.floor)).sum();
        let pool_used: i64 = self
            .usage
            .channels
            .iter()
            .map(|(channel, used)| beyond_floor(i64::from(*used), self.channel(*channel).floor))
            .sum();
        // A channel's floor is reserved for it. Seats beyond the floor come from a pool that all channels share.
        let pool_left = ((free + held + sold - floors).max(0) - pool_used).max(0);
        let fits = |more: u32| {
            let total = used + i64::from(more);
            let more_beyond = beyond_floor(total, rules.floor) - beyond_floor(used, rules.floor);
            total <= i64::from(rules.cap) && more_beyond <= pool_left
        };
        // There is no need to count beyond the requested number.
        let left = (1..=quantity).take_while(|more| fits(*more)).count() as u32;
        if left == quantity { Ok(()) } else { Err(Rejection::ChannelQuota { left }) }
    }

    /// Recounts all seats, and returns whether the running totals are correct.
    pub(crate) fn totals_are_correct(&self) -> bool {
        let mut counted = Usage::default();
        for hold in self.holds.values() {
            counted.add((hold.buyer, hold.partner), hold.channel, hold.runs.seats());
        }
        for order in self.orders.values().filter(|order| order.paid) {
            counted.add((order.buyer, order.partner), order.channel, order.runs.seats());
        }
        let mut used = self.usage.clone();
        used.buyers.retain(|_, seats| *seats > 0);
        used.channels.retain(|_, seats| *seats > 0);
        let mut totals = [0; 4];
        for section in &self.sections {
            for state in [State::Free, State::Held, State::Sold, State::Blocked] {
                totals[state as usize] += section.count(state);
            }
        }
        counted == used && totals == self.totals
    }

    pub(super) fn set_rules(&mut self, rules: &SaleRules) -> Result<Outcome, Rejection> {
        let seats: u64 = self.totals.iter().map(|seats| u64::from(*seats)).sum();
        let floors: u64 = rules.channels.iter().map(|it| u64::from(it.floor)).sum();
        let is_invalid =
            |channel: &ChannelRules| channel.floor > channel.cap || channel.hold_ttl_ms > rules.hold_lifetime_max_ms;
        let is_sorted = rules.channels.is_sorted_by(|a, b| a.channel < b.channel);
        if rules.hold_ttl_ms == 0
            || rules.hold_ttl_ms > rules.hold_lifetime_max_ms
            || rules.hold_seats_max == 0
            || !is_sorted
            || rules.channels.iter().any(is_invalid)
            || floors > seats
        {
            return Err(Rejection::RulesInvalid);
        }
        let test_mode = if self.has(Feature::LeavingTestMode) { self.rules.test_mode } else { rules.test_mode };
        self.rules = SaleRules { test_mode, ..rules.clone() };
        self.revision += 1;
        Ok(self.done(0, SeatRuns::default()))
    }
}
