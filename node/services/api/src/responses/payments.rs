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
    /// The number of orders with a refund that has stopped and waits for staff. `owing` includes them.
    #[serde(default)]
    pub stopped: u32,
    pub payments: Vec<Payment>,
    /// Up to 20 recent payments that their provider refused, newest first.
    #[serde(default)]
    pub refused: Vec<Payment>,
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
    /// Why the provider refused the payment, with its request ID.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub refusal: String,
    pub charges: Vec<Charge>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Charge {
    /// The provider's ID for the charge.
    pub charge: String,
    pub amount: i64,
    pub currency: String,
    /// pays, part due back, refund due, refund stopped, refunded, or unmatched.
    pub state: String,
    pub failed_refunds: u16,
    #[serde(default)]
    pub provider: String,
    /// What the buyer is owed, in minor units.
    #[serde(default)]
    pub refund_due: i64,
    /// What the buyer has got back, including `other_refunds`.
    #[serde(default)]
    pub refunded: i64,
    /// Refunds that are no longer tried.
    #[serde(default)]
    pub stopped_refunds: Vec<RefusedRefund>,
    /// Refunds that the provider has refused for now, and that are still tried.
    #[serde(default)]
    pub delayed_refunds: Vec<RefusedRefund>,
    /// Refunds that were made outside Onsale.
    #[serde(default)]
    pub other_refunds: Vec<OtherRefund>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RefusedRefund {
    pub amount: i64,
    pub reason: String,
    /// The provider's ID for the refused request. Empty if it gave none.
    pub request_id: String,
    /// The time of the first refusal.
    pub at_ms: u64,
    /// It stopped without a final refusal, so the provider may have received it and may still pay it.
    #[serde(default)]
    pub is_unconfirmed: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OtherRefund {
    /// provider, reversal, or bank.
    pub method: String,
    pub reference: String,
    pub amount: i64,
    pub has_failed: bool,
    pub at_ms: u64,
}
