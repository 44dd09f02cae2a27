//! The terms of a sale that takes donations.

use onsale_domain::event::donations::{self as stored, DECLARATION_BYTES_MAX, SUGGESTED_MAX};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::problem::Problem;

/// The smallest donation is the sale's list price, and the largest is its ticket type's `pay_up_to`.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct DonationTerms {
    /// Up to 6 amounts to offer, in minor units.
    pub suggested: Vec<i64>,
    /// The wording of a tax declaration that donors can make, such as Gift Aid. Empty for none.
    pub declaration: String,
}

impl DonationTerms {
    pub fn into_stored(mut self) -> Result<stored::DonationTerms, Problem> {
        self.suggested.sort_unstable();
        self.suggested.dedup();
        let declaration = Vec::from_iter(self.declaration.split_whitespace()).join(" ");
        if declaration.len() > DECLARATION_BYTES_MAX || declaration.contains(onsale_units::text::is_forbidden) {
            let reason = format!("declaration: must be plain text of at most {DECLARATION_BYTES_MAX} bytes");
            return Err(Problem::bad_request(reason));
        }
        let terms = stored::DonationTerms { suggested: self.suggested, declaration };
        if !terms.is_valid() {
            return Err(Problem::bad_request(format!("suggested: must have at most {SUGGESTED_MAX} amounts above 0")));
        }
        Ok(terms)
    }
}

impl From<&stored::DonationTerms> for DonationTerms {
    fn from(terms: &stored::DonationTerms) -> DonationTerms {
        DonationTerms { suggested: terms.suggested.clone(), declaration: terms.declaration.clone() }
    }
}
