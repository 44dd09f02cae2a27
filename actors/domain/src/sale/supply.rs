//! Queries for what is left to sell: places, channel quotas and limited discounts.

use crate::ids::ChannelId;
use crate::price::RuleStock;
use crate::sale::Sale;
use crate::seating::{ChannelLimits, Supply};

impl Sale {
    /// Returns the available places, sorted by category and section. Batches and quotas are not applied.
    pub fn supply(&self) -> Vec<Supply> {
        self.seating.supply(&self.venue)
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
