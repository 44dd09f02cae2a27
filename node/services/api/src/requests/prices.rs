//! Requests to propose price changes, and to approve or reject a proposal. A proposal moves a category's `price` by
//! `step`, and keeps it between `floor` and `cap`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::problem::Problem;

const CATEGORIES_MAX: usize = 100;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ProposePrices {
    pub categories: Vec<PricedCategory>,
}

/// Amounts in minor units of one currency.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PricedCategory {
    pub name: String,
    pub price: i64,
    pub floor: i64,
    pub cap: i64,
    pub step: i64,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DecidePrices {
    pub proposal_id: String,
    pub approve: bool,
}

impl ProposePrices {
    pub fn into_categories(self) -> Result<Vec<PricedCategory>, Problem> {
        if !(1..=CATEGORIES_MAX).contains(&self.categories.len()) {
            return Err(Problem::bad_request(format!("categories: must be 1 to {CATEGORIES_MAX}")));
        }
        for category in &self.categories {
            super::require_text("categories.name", &category.name)?;
        }
        Ok(self.categories)
    }
}

impl DecidePrices {
    pub fn parse_id(&self) -> Result<u128, Problem> {
        super::id("proposal_id", &self.proposal_id)
    }
}
