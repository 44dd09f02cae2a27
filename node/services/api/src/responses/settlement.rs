//! An event's settlement, which says who owes whom for a period. Amounts are in minor units.

use schemars::JsonSchema;
use serde::Serialize;

use super::DebtTotal;

#[derive(Serialize, JsonSchema)]
pub struct Settlement {
    pub event_id: u64,
    pub organiser: String,
    /// The time zone that applies at the end of the period.
    pub time_zone: Option<String>,
    pub from: Option<String>,
    pub until: Option<String>,
    pub is_closed: bool,
    /// Every account. In each currency, each column sums to zero.
    pub accounts: Vec<Party>,
    /// The accounts of the organiser, partners, tax offices and resale sellers.
    pub parties: Vec<Party>,
    /// How each partner's balance came about. Its own statement has the same amounts.
    pub partners: Vec<PartnerAmounts>,
    pub payouts: Vec<Payout>,
    /// Money that is owed to buyers now. The accounts already include it. Empty if `until` is set.
    pub debts: Vec<DebtTotal>,
    /// Payment accounts that were removed before their holder was recorded. They count as the platform's.
    /// Null below log level 4, where all accounts do.
    pub unknown_holders: Option<Vec<String>>,
}

#[derive(Serialize, JsonSchema)]
pub struct PartnerAmounts {
    pub partner_id: u32,
    pub account: String,
    pub name: String,
    pub currency: String,
    pub decimals: u32,
    /// What buyers paid for the partner's orders.
    pub gross: i64,
    pub refunds: i64,
    pub commission: i64,
    /// `gross` less `refunds` and `commission`.
    pub net: i64,
    /// What providers, vouchers and other counters took for those orders, less what they refunded.
    pub collected_by_others: i64,
    /// What the partner owed when the period began.
    pub opening: i64,
    /// What the partner paid, less what it was paid.
    pub settled: i64,
    /// What the partner owes. Its account's `owed` has the opposite sign.
    pub owed: i64,
}

/// What the platform must pay an organiser, which keeps the money that it holds.
#[derive(Serialize, JsonSchema)]
pub struct Payout {
    pub organiser: String,
    pub currency: String,
    /// What the organiser has earned, without tax, fees and commission.
    pub share: i64,
    /// The tax on its sales. It is the seller on their invoices, so it pays the tax office itself.
    pub tax: i64,
    /// The recorded payouts and counter cash that it has kept, less what it has paid in.
    pub paid: i64,
    /// `share` and `tax`, less `paid`.
    pub owed: i64,
    /// Counter takings, less refunds, that have not been settled.
    pub counter_cash: i64,
    /// `owed` less `counter_cash` and `in_own_accounts`. A negative amount is due from the organiser.
    pub net: i64,
    /// The currency's number of decimals.
    pub decimals: u32,
    /// What buyers have paid into the organiser's own accounts, less refunds and what the platform has taken from them.
    pub in_own_accounts: i64,
}

/// The amount owed to one party. A negative amount is due from that party.
#[derive(Clone, Serialize, JsonSchema)]
pub struct Party {
    /// The organiser that owns or holds the account, if any.
    pub organiser: Option<String>,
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
