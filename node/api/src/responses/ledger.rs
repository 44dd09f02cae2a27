//! Balances, postings and settlements. Only the OpenAPI document uses these; see `after_sale`.

use schemars::JsonSchema;

#[derive(JsonSchema)]
pub struct Balances {
    /// Always 0. Any other value indicates a bug.
    pub imbalance: u64,
    /// The end times of the closed periods.
    pub closed: Vec<String>,
    pub balances: Vec<Leg>,
}

#[derive(JsonSchema)]
pub struct Leg {
    pub account: String,
    pub currency: String,
    /// Positive for a debit, negative for a credit.
    pub amount: i64,
}

#[derive(JsonSchema)]
pub struct PostingList {
    pub postings: Vec<Posting>,
}

#[derive(JsonSchema)]
pub struct Posting {
    pub number: u32,
    pub at: String,
    pub cause: String,
    pub order_id: Option<String>,
    pub legs: Vec<Leg>,
}

#[derive(JsonSchema)]
pub struct Settlement {
    pub event_id: u64,
    pub organiser: String,
    pub from: Option<String>,
    pub until: Option<String>,
    pub is_closed: bool,
    pub parties: Vec<Party>,
}

/// The amount owed to one party. A negative amount is due from that party.
#[derive(JsonSchema)]
pub struct Party {
    pub account: String,
    pub currency: String,
    pub before: i64,
    pub sold: i64,
    pub returned: i64,
    pub transferred: i64,
    pub owed: i64,
}
