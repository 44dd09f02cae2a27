//! Queries for what is left to sell: places, channel quotas and limited discounts.

use onsale_core::ids::ChannelId;
use onsale_core::price::RuleStock;
use onsale_core::seating::{ChannelLimits, Supply};

use crate::sale::Sale;

impl Sale {
    /// Returns the available places, sorted by category and section. Batches and quotas are not applied.
    pub fn supply(&self) -> Vec<Supply> {
        self.seating.supply(&self.venue)
    }

    /// Works like `supply` for some sections of an event that has time slots.
    pub fn supply_of(&self, sections: &[u16]) -> Vec<Supply> {
        self.seating.supply_of(&self.venue, sections)
    }

    /// Returns the available, the held and the sold places of a time slot.
    pub fn slot_tally(&self, section: u16) -> [u32; 3] {
        self.seating.slot_tally(section)
    }

    pub fn channel_limits(&self, channel: ChannelId) -> ChannelLimits {
        self.seating.channel_limits(channel)
    }

    /// Returns what is left of each rule of the price list for a buyer who has bought nothing yet.
    pub fn rule_stock(&self) -> Vec<RuleStock> {
        let prices = self.orders.prices();
        prices.map_or_else(Vec::new, |prices| prices.stock_for_new_buyer())
    }
}
