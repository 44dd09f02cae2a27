//! The requests to refund a payment that matches no order, and to bind an event to payment accounts.

use onsale_core::payment_reference::PaymentReference;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::require_text;
use crate::problem::Problem;

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RefundCharge {
    /// The provider's ID for the charge.
    pub charge: String,
}

impl RefundCharge {
    pub fn into_reference(self) -> Result<PaymentReference, Problem> {
        let charge = self.charge.trim();
        require_text("charge", charge)?;
        PaymentReference::new(charge.as_bytes()).ok_or_else(|| Problem::bad_request("charge: is too long"))
    }
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BindAccounts {
    /// In the order in which buyers see them. An empty list restores the organiser's default.
    pub accounts: Vec<String>,
}
