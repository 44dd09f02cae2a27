//! Price lists and revenue.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A price list of an event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Prices {
    pub event_id: u64,
    /// Counted from 1 on.
    pub version: u32,
    pub currency: String,
    /// Categories with prices that the event's plan does not have.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub not_in_plan: Vec<String>,
    /// The file as it was put.
    pub file: String,
}

/// What an event's paid orders have brought in. Amounts are in minor units of the currency.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Earnings {
    pub event_id: u64,
    pub currency: String,
    /// Of the currency: 1234 with 2 of them is 12.34.
    pub decimals: u8,
    pub orders: u32,
    /// Placed before there was a price list.
    pub orders_without_price: u32,
    /// Sum that buyers paid, with fees and taxes.
    pub total: i64,
    /// Within the total.
    pub tax: i64,
    pub earned: Vec<Earned>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Earned {
    pub category: String,
    pub ticket_type: String,
    pub channel: u16,
    pub tickets: u32,
    /// After all rules, without fees.
    pub amount: i64,
}
