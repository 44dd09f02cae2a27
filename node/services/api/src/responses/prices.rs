//! Responses with an event's price list and its revenue.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A price list of an event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Prices {
    pub event_id: u64,
    /// The version, starting at 1.
    pub version: u32,
    pub currency: String,
    /// Priced categories that are not in the event's seating plan.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub not_in_plan: Vec<String>,
    /// True if the list still calculates prices as Onsale 0.2 did. Set it again to use the current calculation.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub outdated: bool,
    /// The file as it was uploaded. Callers without `events:manage` get a copy without codes and comments.
    pub file: String,
}

/// The revenue from an event's paid orders. Amounts are in minor units.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Earnings {
    pub event_id: u64,
    pub currency: String,
    /// The currency's decimal places. With 2, the amount 1234 means 12.34.
    pub decimals: u8,
    pub orders: u32,
    /// The number of orders placed before the event had a price list.
    pub orders_without_price: u32,
    /// The total that buyers paid, including fees and taxes.
    pub total: i64,
    /// The tax included in the total.
    pub tax: i64,
    pub earned: Vec<Earned>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Earned {
    pub category: String,
    pub ticket_type: String,
    pub channel: u16,
    pub tickets: u32,
    /// The amount after all price rules, excluding fees.
    pub amount: i64,
}
