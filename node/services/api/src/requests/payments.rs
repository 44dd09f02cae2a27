//! The request to refund a payment that matches no order.

use onsale_domain::command::PaymentReference;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::validate_text;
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
        validate_text("charge", charge, true)?;
        let reference = PaymentReference::new(charge.as_bytes());
        reference.ok_or_else(|| Problem::bad_request("charge: is too long"))
    }
}
