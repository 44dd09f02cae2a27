//! Reports the available places by section and category, and a channel's limits, for shops to show before a hold.

use crate::ids::ChannelId;
use crate::seating::Seating;
use crate::venue::{SectionPlan, Venue};

/// The places of one category in one section. Wheelchair places and their companion seats are counted separately.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Supply {
    pub section: u16,
    pub category: u16,
    pub is_seated: bool,
    pub is_accessible: bool,
    pub is_add_on: bool,
    pub available: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ChannelLimits {
    /// The places that its quota still allows, whether they are available or not.
    pub quota_left: u32,
    /// 0 means no limit.
    pub buyer_limit: u32,
    pub hold_seats_max: u32,
    pub hold_ttl_ms: u32,
    pub hold_lifetime_max_ms: u32,
}

impl Seating {
    pub fn supply(&self, venue: &Venue) -> Vec<Supply> {
        self.supply_in(venue, 0..self.seats.layout.pools.len(), 0..venue.sections.len() as u16)
    }

    /// Works like `supply` for some sections of an event that has an inventory.
    pub fn supply_of(&self, venue: &Venue, sections: &[u16]) -> Vec<Supply> {
        let infos = sections.iter().filter_map(|it| self.roles.as_ref()?.info(*it));
        let pools = infos.flat_map(|info| info.pools.iter().copied());
        self.supply_in(venue, pools, sections.iter().copied())
    }

    /// Returns the free, the held and the sold places of a time slot.
    pub fn slot_tally(&self, section: u16) -> [u32; 3] {
        self.roles.as_ref().map_or([0; 3], |roles| self.tally(roles, section))
    }

    fn supply_in(
        &self,
        venue: &Venue,
        pools: impl Iterator<Item = usize>,
        sections: impl Iterator<Item = u16>,
    ) -> Vec<Supply> {
        let pools = pools.filter_map(|at| self.seats.layout.pools.get(at).zip(self.seats.tallies.get(at)));
        let seated = pools.map(|(pool, [free, ..])| Supply {
            section: pool.section,
            category: pool.category,
            is_seated: true,
            is_accessible: pool.accessible,
            is_add_on: false,
            available: *free,
        });
        let sections = sections.filter_map(|it| Some((it, venue.sections.get(usize::from(it))?)));
        let standing = sections.filter_map(|(section, plan)| match plan {
            SectionPlan::Seated { .. } => None,
            SectionPlan::General { category, .. } => Some(Supply {
                section,
                category: *category,
                is_seated: false,
                is_accessible: false,
                is_add_on: self.is_add_on(section),
                available: self.seats.general(section)?.free(),
            }),
        });
        let mut all: Vec<Supply> = seated.chain(standing).collect();
        for supply in all.iter_mut().filter(|it| self.is_withdrawn(it.section)) {
            supply.available = 0;
        }
        all.sort_by_key(|supply| (supply.category, supply.section));
        all
    }

    /// Counts a section's places that are not sold, held or blocked, whether they are on sale or not.
    pub fn available_places(&self, section: u16) -> u32 {
        if let Some(general) = self.seats.general(section) {
            return general.free();
        }
        let pools = self.seats.layout.pools.iter().zip(&self.seats.tallies);
        let own = pools.filter(|(pool, _)| pool.section == section);
        own.map(|(_, [available, ..])| *available).sum()
    }

    pub fn channel_limits(&self, channel: ChannelId) -> ChannelLimits {
        let corporate = self.corporate(channel);
        let (hold_ttl_ms, hold_lifetime_max_ms) = self.hold_times(channel);
        ChannelLimits {
            quota_left: if self.rules.channels.is_empty() { u32::MAX } else { self.quota_left(channel) },
            // A corporate channel has no limit per buyer, and its own limit per hold.
            buyer_limit: corporate.map_or(self.rules.buyer_limit, |_| 0),
            hold_seats_max: corporate.map_or(self.rules.hold_seats_max, |terms| terms.tickets_max),
            hold_ttl_ms,
            hold_lifetime_max_ms,
        }
    }
}
