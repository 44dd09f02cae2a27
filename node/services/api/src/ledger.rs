//! Formats a ledger's balances, postings and settlements for responses. Amounts are in minor units.
//!
//! A *leg* is a posting's amount on one account. Partner 0 is the organiser's own counter, so its account is cash that
//! the organiser already holds.

mod settlement;
pub mod statement;

use onsale_domain::money::ledger::{Account, Cause, Ledger, Leg};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use self::settlement::{Parties, SettledAccounts};
use crate::text::id_text;
use crate::{responses, timestamp};

/// The name of the built-in partner `HOUSE_BOX_OFFICE`. A partner with that ID but another name predates it, and is an
/// ordinary partner.
pub const HOUSE_BOX_OFFICE_NAME: &str = "Box office";

/// Names the holder of an account for all of an event's payments.
#[derive(Clone, Debug, Serialize, Deserialize, clap::Args, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetAccountHolder {
    /// The name of a payment account, or an IBAN.
    pub account: String,
    /// Who receives the money that is paid into it.
    pub holder: AccountHolder,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, clap::ValueEnum)]
#[serde(rename_all = "snake_case")]
pub enum AccountHolder {
    #[value(help = "The operator of the platform")]
    Platform,
    #[value(help = "The event's organiser")]
    Organiser,
}

/// Formats an amount for display, such as `12.50 EUR`.
pub fn format_amount(amount: i64, currency: &str) -> String {
    match onsale_prices::Currency::from_code(currency) {
        Some(unit) => format!("{} {currency}", unit.format_amount(amount)),
        None => amount.to_string(),
    }
}

/// Returns an account's name. Account, currency and cause names appear in signed audit records, so none may change.
pub fn account_name(ledger: &Ledger, account: Account) -> String {
    let provider = ledger.custodian(account).map(|it| it.name()).unwrap_or_default();
    let provider = provider.as_str();
    match account {
        Account::Held { .. } => format!("provider:{provider}"),
        Account::Disputed { .. } => format!("disputed:{provider}"),
        Account::RefundsDue { .. } => format!("refunds_due:{provider}"),
        Account::Unmatched { .. } => format!("unmatched:{provider}"),
        Account::Partner { partner } => format!("partner:{}", partner.0),
        Account::Tax { rate_ppm } => format!("tax:{}", f64::from(rate_ppm) / 10_000.0),
        Account::Bank => "bank".into(),
        Account::Organiser => "organiser".into(),
        Account::Vouchers => "vouchers".into(),
        Account::Clearing => "seasons".into(),
        Account::ResaleProfit => "resale_profit".into(),
        Account::FeeIncome => "fee_income".into(),
        Account::ProviderCost => "provider_cost".into(),
        Account::PromotionCost => "promotion_cost".into(),
    }
}

pub fn currency_name(currency: [u8; 3]) -> String {
    String::from_utf8_lossy(&currency).trim_matches('\0').to_owned()
}

pub fn cause_name(cause: Cause) -> &'static str {
    match cause {
        Cause::Sale => "sale",
        Cause::Return => "return",
        Cause::Exchange => "exchange",
        Cause::Resale => "resale",
        Cause::Referral => "referral",
        Cause::Stray => "stray",
        Cause::Refund => "refund",
        Cause::Dispute => "dispute",
        Cause::Transfer => "transfer",
        Cause::Opening => "opening",
    }
}

pub fn legs(ledger: &Ledger, legs: impl Iterator<Item = Leg>) -> Vec<responses::Leg> {
    let row = |Leg { account, currency, amount }| responses::Leg {
        account: account_name(ledger, account),
        currency: currency_name(currency),
        amount,
    };
    legs.map(row).collect()
}

/// Formats the posting with this zero-based number. The output counts from 1.
pub fn posting(ledger: &Ledger, number: u32) -> Option<responses::Posting> {
    let posting = ledger.posting(number)?;
    Some(responses::Posting {
        number: number + 1,
        at: timestamp::format(posting.at_ms as i64),
        cause: cause_name(posting.cause).into(),
        order_id: (posting.order.0 != 0).then(|| id_text(posting.order.0)),
        legs: legs(ledger, posting.legs.iter().copied()),
    })
}
