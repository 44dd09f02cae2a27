//! Pending payments, pending refunds and unmatched funds.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Payments through providers that are not at rest, at most 1,000 of them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Payments {
    /// Payments for which a provider may take money.
    pub open: u32,
    /// Orders of which money goes back.
    pub owing: u32,
    /// Orders with money that somebody has to look at.
    pub unmatched: u32,
    pub payments: Vec<Payment>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Payment {
    /// Where payments of several events are listed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub event_id: Option<u64>,
    pub order_id: String,
    /// awaiting, paid, over, or unknown: nobody has placed such an order, or there is no such event.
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
    /// The provider's name for it.
    pub charge: String,
    pub amount: i64,
    pub currency: String,
    /// pays, refund due, refunded, or unmatched.
    pub state: String,
    pub failed_refunds: u16,
}
