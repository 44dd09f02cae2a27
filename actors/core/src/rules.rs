//! The organiser's settings for a sale: hold lifetimes, purchase limits and channel quotas.

use crate::ids::ChannelId;

/// The quota and hold lifetime of one sales channel.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ChannelRules {
    pub channel: ChannelId,
    /// The number of seats reserved for this channel.
    pub floor: u32,
    /// The maximum number of held and sold seats in this channel, or `u32::MAX` for no limit.
    pub cap: u32,
    /// Overrides the sale's hold lifetime unless it is 0.
    pub hold_ttl_ms: u32,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SaleRules {
    pub hold_ttl_ms: u32,
    /// The maximum lifetime of a hold, including extensions.
    pub hold_lifetime_max_ms: u32,
    /// The maximum number of held and bought seats per buyer, or 0 for no limit.
    pub buyer_limit: u32,
    pub hold_seats_max: u32,
    /// Whether a buyer key identifies the same person across partners, as it always does before log level 2. Otherwise
    /// each partner has its own namespace.
    pub shared_buyers: bool,
    /// Allows `ReopenSale`.
    pub test_mode: bool,
    /// Sorted by channel, without duplicates. All channels share the seats that no `floor` reserves. An unlisted
    /// channel has no reserved seats and no cap.
    pub channels: Vec<ChannelRules>,
}

impl Default for SaleRules {
    fn default() -> Self {
        SaleRules {
            hold_ttl_ms: 30 * 60 * 1000,
            hold_lifetime_max_ms: 2 * 60 * 60 * 1000,
            buyer_limit: 0,
            hold_seats_max: 100,
            shared_buyers: false,
            test_mode: false,
            channels: Vec::new(),
        }
    }
}
