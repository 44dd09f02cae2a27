//! Requests to propose price changes, and to approve or reject a proposal.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::forecast::Category;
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
    pub fn into_categories(self) -> Result<Vec<Category>, Problem> {
        if !(1..=CATEGORIES_MAX).contains(&self.categories.len()) {
            return Err(Problem::bad_request(format!("categories: must be 1 to {CATEGORIES_MAX}")));
        }
        let mut categories = Vec::with_capacity(self.categories.len());
        for category in self.categories {
            super::require_text("categories.name", &category.name)?;
            categories.push(Category {
                name: category.name,
                price: category.price,
                floor: category.floor,
                cap: category.cap,
                step: category.step,
            });
        }
        Ok(categories)
    }
}

impl DecidePrices {
    /// Returns the proposal's ID, and whether it is approved.
    pub fn into_decision(self) -> Result<(u128, bool), Problem> {
        Ok((super::id("proposal_id", &self.proposal_id)?, self.approve))
    }
}
