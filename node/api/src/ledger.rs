//! Balances, postings and settlements in the words of the API. Amounts are minor units.

use std::collections::BTreeMap;
use std::ops::Range;

use domain::ledger::{Account, Cause, Ledger, Leg, Posting};
use serde_json::{Value, json};

use crate::text::id_text;
use crate::timestamp;

/// Writes an amount for people, like `12.50 EUR`.
pub fn shown(amount: i64, currency: &str) -> String {
    let known = prices::Currency::of(currency);
    known.map_or_else(
        || amount.to_string(),
        |known| format!("{} {currency}", known.show(amount)),
    )
}

/// These names, and those of currencies and causes, stand in signed audit records: none may change.
pub fn account_name(books: &Ledger, account: Account) -> String {
    let provider = account
        .provider()
        .and_then(|at| books.providers().get(at as usize));
    let provider = provider.map_or("", |name| name.as_str());
    match account {
        Account::Provider { .. } => format!("provider:{provider}"),
        Account::Disputed { .. } => format!("disputed:{provider}"),
        Account::RefundsDue { .. } => format!("refunds_due:{provider}"),
        Account::Unmatched { .. } => format!("unmatched:{provider}"),
        Account::Partner { partner } => format!("partner:{}", partner.0),
        Account::Tax { rate_ppm } => format!("tax:{}", f64::from(rate_ppm) / 10_000.0),
        Account::Bank => "bank".into(),
        Account::Organiser => "organiser".into(),
        Account::Vouchers => "vouchers".into(),
        Account::Seasons => "seasons".into(),
        Account::ResaleProfit => "resale_profit".into(),
        Account::FeeIncome => "fee_income".into(),
        Account::ProviderCost => "provider_cost".into(),
        Account::PromotionCost => "promotion_cost".into(),
    }
}

pub fn currency_name(currency: [u8; 3]) -> String {
    String::from_utf8_lossy(&currency)
        .trim_matches('\0')
        .to_owned()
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

pub fn legs(books: &Ledger, legs: impl Iterator<Item = Leg>) -> Value {
    let row = |leg: Leg| {
        let (account, currency) = (
            account_name(books, leg.account),
            currency_name(leg.currency),
        );
        json!({ "account": account, "currency": currency, "amount": leg.amount })
    };
    legs.map(row).collect()
}

/// Writes the posting with this number; people count from 1.
pub fn posting(books: &Ledger, number: u32) -> Option<Value> {
    let Posting {
        at_ms,
        cause,
        order,
        legs: all,
    } = books.posting(number)?;
    Some(json!({
        "number": number + 1,
        "at": timestamp::show(*at_ms as i64),
        "cause": cause_name(*cause),
        "order_id": (order.0 != 0).then(|| id_text(order.0)),
        "legs": legs(books, all.iter().copied()),
    }))
}

/// Returns what the organiser, each partner and the tax office are owed for a period. A negative amount is owed by them.
pub fn settlement(books: &Ledger, period_ms: Range<u64>) -> Value {
    let mut owed: BTreeMap<_, [i64; 4]> = BTreeMap::new();
    for posting in books
        .postings()
        .take_while(|posting| posting.at_ms < period_ms.end)
    {
        let column = match posting.cause {
            _ if posting.at_ms < period_ms.start => 0,
            Cause::Return | Cause::Refund | Cause::Dispute => 2,
            Cause::Transfer => 3,
            _ => 1,
        };
        for leg in &posting.legs {
            if matches!(
                leg.account,
                Account::Organiser
                    | Account::Partner { .. }
                    | Account::Tax { .. }
                    | Account::ResaleProfit
            ) {
                let sum = &mut owed.entry((leg.account, leg.currency)).or_default()[column];
                *sum = sum.wrapping_sub(leg.amount);
            }
        }
    }
    let rows = owed.into_iter().map(|((account, currency), sums)| {
        json!({
            "account": account_name(books, account),
            "currency": currency_name(currency),
            "before": sums[0],
            "sold": sums[1],
            "returned": sums[2],
            "transferred": sums[3],
            "owed": sums.into_iter().fold(0, i64::wrapping_add),
        })
    });
    rows.collect()
}
