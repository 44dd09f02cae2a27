//! What is left to sell: places, channel quotas and limited discounts, and the standing places that are kept off sale
//! while season-ticket holders may still renew them.

use onsale_core::hold_request::HoldLine;
use onsale_core::ids::ChannelId;
use onsale_core::price::RuleStock;
use onsale_core::rejection::Rejection;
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
        self.orders.prices().map_or_else(Vec::new, |prices| prices.stock_for_new_buyer())
    }

    /// Returns how many of a section's available places only a renewal can take.
    pub fn kept_standing(&self, section: u16) -> u32 {
        self.extensions.renewals.kept_standing.get(&section).copied().unwrap_or(0)
    }

    /// Refuses lines that would take places that are kept for renewals.
    #[inline]
    pub(crate) fn check_kept_standing(&self, lines: &[HoldLine]) -> Result<(), Rejection> {
        let renewals = &self.extensions.renewals;
        let Some(next_deadline_ms) = renewals.due_ms else {
            return Ok(());
        };
        for (section, kept) in renewals.kept_standing.iter() {
            let quantities = lines.iter().filter_map(|line| match line {
                HoldLine::General { section: wanted, quantity } if wanted == section => Some(u32::from(*quantity)),
                _ => None,
            });
            let available = self.available_places(*section);
            let free = available.saturating_sub(*kept);
            if quantities.fold(0, u32::saturating_add) > free {
                return Err(Rejection::SoldOut { free, held: available.min(*kept), next_deadline_ms });
            }
        }
        Ok(())
    }
}
