//! Pending payments, pending refunds and unmatched funds.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Pending payments, pending refunds and unmatched funds. At most 1,000 are listed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Payments {
    /// The number of payments that a provider may still collect.
    pub open: u32,
    /// The number of orders with a pending refund.
    pub owing: u32,
    /// The number of orders with unmatched funds that need review.
    pub unmatched: u32,
    pub payments: Vec<Payment>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Payment {
    /// Present when the list covers several events.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub event_id: Option<u64>,
    pub order_id: String,
    /// awaiting, paid, over, or unknown if the order or event does not exist.
    pub state: String,
    pub provider: String,
    /// The price, in minor units.
    pub amount: i64,
    pub currency: String,
    pub is_open: bool,
    pub charges: Vec<Charge>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Charge {
    /// The provider's ID for the charge.
    pub charge: String,
    pub amount: i64,
    pub currency: String,
    /// pays, refund due, refunded, or unmatched.
    pub state: String,
    pub failed_refunds: u16,
}
