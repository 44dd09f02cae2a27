//! Balances, postings and settlements in the words of the API. Amounts are minor units.

use std::collections::BTreeMap;
use std::ops::Range;

use domain::after_sale::Creditor;
use domain::ids::OrderId;
use domain::ledger::{Account, Cause, Ledger, Leg, Posting};
use domain::till::{HOUSE_BOX_OFFICE, counter_of};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::text::id_text;
use crate::timestamp;

/// The name of `HOUSE_BOX_OFFICE`. A partner with that ID and another name is older, and is an ordinary partner.
pub const HOUSE_BOX_OFFICE_NAME: &str = "Box office";

/// Why a buyer is owed money: a refund that the seller must pay, a voucher of a cancelled event, or a resale profit.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Serialize,
    Deserialize,
    JsonSchema,
    clap::ValueEnum,
)]
#[serde(rename_all = "snake_case")]
#[value(rename_all = "snake_case")]
pub enum DebtKind {
    #[value(help = "A refund that the seller must pay")]
    Refund,
    #[value(help = "The balance of a voucher for a cancelled event")]
    Voucher,
    #[value(help = "What a resold ticket brought above its face value")]
    ResaleProfit,
}

impl DebtKind {
    /// Returns the kind and the ID of a creditor's debt.
    pub fn of(creditor: Creditor) -> (DebtKind, u128) {
        match creditor {
            Creditor::Buyer { order } => (DebtKind::Refund, order.0),
            Creditor::Voucher { key } => (DebtKind::Voucher, key),
            Creditor::Reseller { order } => (DebtKind::ResaleProfit, order.0),
        }
    }

    pub fn creditor(self, id: u128) -> Creditor {
        match self {
            DebtKind::Refund => Creditor::Buyer { order: OrderId(id) },
            DebtKind::Voucher => Creditor::Voucher { key: id },
            DebtKind::ResaleProfit => Creditor::Reseller { order: OrderId(id) },
        }
    }
}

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

/// Returns what an account holds, for a reader who does not know the ledger.
fn account_title(books: &Ledger, account: Account, partners: &BTreeMap<u32, String>) -> String {
    let name = account_name(books, account);
    let (_, which) = name.split_once(':').unwrap_or_default();
    match account {
        Account::Provider { .. } => format!("Held by {which}"),
        Account::Disputed { .. } => format!("Disputed at {which}"),
        Account::RefundsDue { .. } => format!("Refunds pending at {which}"),
        Account::Unmatched { .. } => format!("Unmatched payments at {which}"),
        Account::Partner { partner } if partner.0 == 0 => "Counter cash".into(),
        Account::Partner { partner } => partners.get(&partner.0).unwrap_or(&name).clone(),
        Account::Tax { .. } => format!("VAT {which}%"),
        Account::Bank => "Platform bank account".into(),
        Account::Organiser => "Organiser".into(),
        Account::Vouchers => "Unspent vouchers".into(),
        Account::Seasons => "Season ticket clearing".into(),
        Account::ResaleProfit => "Resale sellers".into(),
        Account::FeeIncome => "Platform fee income".into(),
        Account::ProviderCost => "Provider fees".into(),
        Account::PromotionCost => "Platform-funded discounts".into(),
    }
}

/// Returns what the organiser, each partner and the tax office are owed for a period. A negative amount is owed by them.
pub fn settlement(books: &Ledger, period_ms: Range<u64>) -> Value {
    full_settlement(books, period_ms, &BTreeMap::new())["parties"].take()
}

fn is_party(account: Account) -> bool {
    matches!(
        account,
        Account::Organiser | Account::Partner { .. } | Account::Tax { .. } | Account::ResaleProfit
    )
}

/// Returns the `accounts`, `parties` and `payouts` of a `responses::Settlement`. `partners` has the partners' names.
pub fn full_settlement(
    books: &Ledger,
    period_ms: Range<u64>,
    partners: &BTreeMap<u32, String>,
) -> Value {
    // The organiser also holds the cash of its clerks, so both are settled as one account.
    let has_clerks = partners
        .get(&HOUSE_BOX_OFFICE.0)
        .is_some_and(|name| name == HOUSE_BOX_OFFICE_NAME);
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
        for leg in posting.legs.iter() {
            let account = match leg.account {
                Account::Partner { partner } if has_clerks => Account::Partner {
                    partner: counter_of(partner),
                },
                other => other,
            };
            let key = (leg.currency, !is_party(account), account);
            let sum = &mut owed.entry(key).or_default()[column];
            *sum = sum.wrapping_sub(leg.amount);
        }
    }
    let (mut accounts, mut parties) = (Vec::new(), Vec::new());
    let mut payouts: BTreeMap<_, (i64, i64)> = BTreeMap::new();
    for ((currency, _, account), sums) in owed {
        let owed = sums.into_iter().fold(0, i64::wrapping_add);
        match account {
            Account::Organiser => payouts.entry(currency).or_default().0 = owed,
            Account::Partner { partner } if partner.0 == 0 => {
                payouts.entry(currency).or_default().1 = owed.wrapping_neg();
            }
            _ => {}
        }
        let row = json!({
            "account": account_name(books, account),
            "name": account_title(books, account, partners),
            "currency": currency_name(currency),
            "before": sums[0],
            "sold": sums[1],
            "returned": sums[2],
            "transferred": sums[3],
            "owed": owed,
        });
        if is_party(account) {
            parties.push(row.clone());
        }
        accounts.push(row);
    }
    let payouts = payouts.into_iter().map(|(currency, (owed, cash))| {
        json!({ "currency": currency_name(currency), "owed": owed, "counter_cash": cash, "net": owed.wrapping_sub(cash) })
    });
    json!({ "accounts": accounts, "parties": parties, "payouts": payouts.collect::<Value>() })
}
