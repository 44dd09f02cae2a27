//! Schemas for the ledger's balances, postings and settlements. They exist only for the OpenAPI document.
//!
//! A *posting* is one balanced double-entry record, and a *leg* is its amount on one account, in minor units.

use schemars::JsonSchema;

use crate::ledger::DebtKind;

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
    /// Every account. In each currency, each column sums to zero.
    pub accounts: Vec<Party>,
    /// The accounts of the organiser, partners, tax offices and resale sellers.
    pub parties: Vec<Party>,
    pub payouts: Vec<Payout>,
    /// Money that is owed to buyers now. The accounts already include it. Empty if `until` is set.
    pub debts: Vec<DebtTotal>,
}

/// The amount to pay an organiser that keeps the cash from its counter.
#[derive(JsonSchema)]
pub struct Payout {
    pub currency: String,
    pub owed: i64,
    /// Counter takings, less refunds, that have not been settled.
    pub counter_cash: i64,
    /// `owed` less `counter_cash` and `in_own_accounts`. A negative amount is due from the organiser.
    pub net: i64,
}

#[derive(JsonSchema)]
pub struct DebtTotal {
    pub kind: DebtKind,
    pub currency: String,
    pub count: u64,
    pub amount: i64,
}

#[derive(JsonSchema)]
pub struct DebtList {
    pub currency: String,
    /// The number of matching debts on all pages.
    pub count: u64,
    /// The sum of the matching debts on all pages. Without a filter, it excludes `unassigned`.
    pub total: i64,
    /// The part of the event's listed resale profits that transfers have paid without naming the sellers.
    pub unassigned: i64,
    pub debts: Vec<Debt>,
}

/// Money owed to a buyer that no payment provider pays out.
#[derive(JsonSchema)]
pub struct Debt {
    pub kind: DebtKind,
    /// The ID of the order or the voucher.
    pub debt_id: String,
    pub amount: i64,
    /// The partner that must pay: 0 for the organiser's counter, or null for the platform.
    pub partner_id: Option<u32>,
    /// The buyer's order. For a voucher, the last order that was refunded to it.
    pub order_id: Option<String>,
    /// The reference of the order's payment or of the voucher's sale.
    pub reference: String,
}

/// The amount owed to one party. A negative amount is due from that party.
#[derive(JsonSchema)]
pub struct Party {
    pub account: String,
    /// A description in English, or the partner's name.
    pub name: String,
    pub currency: String,
    // The balance before the period. It and the next three columns add up to `owed`.
    pub before: i64,
    pub sold: i64,
    pub returned: i64,
    pub transferred: i64,
    pub owed: i64,
}
