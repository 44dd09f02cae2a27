//! The ledger's balances and postings. A *leg* is a posting's amount on one account, in minor units.

use schemars::JsonSchema;
use serde::Serialize;

#[derive(Serialize, JsonSchema)]
pub struct Balances {
    /// Always 0. Any other value indicates a bug.
    pub imbalance: u64,
    /// The end times of the closed periods.
    pub closed: Vec<String>,
    pub balances: Vec<Leg>,
}

#[derive(Serialize, JsonSchema)]
pub struct Leg {
    pub account: String,
    pub currency: String,
    /// Positive for a debit, negative for a credit.
    pub amount: i64,
}

#[derive(Serialize, JsonSchema)]
pub struct PostingList {
    pub postings: Vec<Posting>,
}

#[derive(Serialize, JsonSchema)]
pub struct Posting {
    pub number: u32,
    pub at: String,
    pub cause: String,
    pub order_id: Option<String>,
    pub legs: Vec<Leg>,
}

#[derive(Serialize, JsonSchema)]
pub struct HolderChange {
    /// False if the event does not use the account, so that nothing has changed.
    pub is_used: bool,
}
