//! Formats a ledger's balances, postings and settlements as JSON. Amounts are in minor units.
//!
//! A *posting* is one balanced double-entry record, and a *leg* is its amount on one account. Partner 0 is the
//! organiser's own counter, so its account is cash that the organiser already holds.

use std::collections::BTreeMap;
use std::ops::Range;

use domain::after_sale::Creditor;
use domain::ids::OrderId;
use domain::ledger::{Account, Cause, Ledger, Leg};
use domain::till::{HOUSE_BOX_OFFICE, counter_of};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::text::id_text;
use crate::timestamp;

#[doc(hidden)] // Former names, kept for compatibility.
pub use self::format_amount as shown;

/// The name of the built-in partner `HOUSE_BOX_OFFICE`. A partner with that ID but another name predates it, and is an
/// ordinary partner.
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

/// Formats an amount for display, such as `12.50 EUR`.
pub fn format_amount(amount: i64, currency: &str) -> String {
    match prices::Currency::from_code(currency) {
        Some(unit) => format!("{} {currency}", unit.format_amount(amount)),
        None => amount.to_string(),
    }
}

/// Returns an account's name. Account, currency and cause names appear in signed audit records, so none may change.
pub fn account_name(ledger: &Ledger, account: Account) -> String {
    let provider = account
        .provider()
        .and_then(|at| ledger.providers().get(at as usize));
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

pub fn legs(ledger: &Ledger, legs: impl Iterator<Item = Leg>) -> Value {
    let row = |leg: Leg| {
        let account = account_name(ledger, leg.account);
        let currency = currency_name(leg.currency);
        json!({ "account": account, "currency": currency, "amount": leg.amount })
    };
    legs.map(row).collect()
}

/// Formats the posting with this zero-based number. The output counts from 1.
pub fn posting(ledger: &Ledger, number: u32) -> Option<Value> {
    let posting = ledger.posting(number)?;
    Some(json!({
        "number": number + 1,
        "at": timestamp::format(posting.at_ms as i64),
        "cause": cause_name(posting.cause),
        "order_id": (posting.order.0 != 0).then(|| id_text(posting.order.0)),
        "legs": legs(ledger, posting.legs.iter().copied()),
    }))
}

/// Returns an account's display name, for readers who do not know the ledger.
fn account_title(ledger: &Ledger, account: Account, partners: &BTreeMap<u32, String>) -> String {
    let name = account_name(ledger, account);
    let (_, suffix) = name.split_once(':').unwrap_or_default();
    match account {
        Account::Provider { .. } => format!("Held by {suffix}"),
        Account::Disputed { .. } => format!("Disputed at {suffix}"),
        Account::RefundsDue { .. } => format!("Refunds pending at {suffix}"),
        Account::Unmatched { .. } => format!("Unmatched payments at {suffix}"),
        Account::Partner { partner } if partner.0 == 0 => "Counter cash".into(),
        Account::Partner { partner } => partners.get(&partner.0).unwrap_or(&name).clone(),
        Account::Tax { .. } => format!("VAT {suffix}%"),
        Account::Bank => "Platform bank account".into(),
        Account::Organiser => "Organiser".into(),
        Account::Vouchers => "Unspent vouchers".into(),
        Account::Seasons => "Clearing between events".into(),
        Account::ResaleProfit => "Resale sellers".into(),
        Account::FeeIncome => "Platform fee income".into(),
        Account::ProviderCost => "Provider fees".into(),
        Account::PromotionCost => "Platform-funded discounts".into(),
    }
}

/// Returns what the organiser, each partner and the tax office are owed for a period. A negative amount is owed by them.
pub fn settlement(ledger: &Ledger, period_ms: Range<u64>) -> Value {
    full_settlement(ledger, period_ms, &BTreeMap::new())["parties"].take()
}

/// Returns whether the account belongs to somebody with whom the platform settles.
fn is_party(account: Account) -> bool {
    matches!(
        account,
        Account::Organiser | Account::Partner { .. } | Account::Tax { .. } | Account::ResaleProfit
    )
}

/// What an account is owed: from before a period, and from each kind of posting within it.
#[derive(Default)]
struct PeriodSums {
    before: i64,
    sold: i64,
    returned: i64,
    transferred: i64,
}

/// Returns the `accounts`, `parties` and `payouts` of a `responses::Settlement`. `partners` has the partners' names.
pub fn full_settlement(
    ledger: &Ledger,
    period_ms: Range<u64>,
    partners: &BTreeMap<u32, String>,
) -> Value {
    // The organiser also holds the cash of its clerks, so both are settled as one account.
    let has_clerks = partners
        .get(&HOUSE_BOX_OFFICE.0)
        .is_some_and(|name| name == HOUSE_BOX_OFFICE_NAME);
    let mut owed: BTreeMap<_, PeriodSums> = BTreeMap::new();
    for posting in ledger.postings().take_while(|it| it.at_ms < period_ms.end) {
        for leg in posting.legs.iter() {
            let account = match leg.account {
                Account::Partner { partner } if has_clerks => Account::Partner {
                    partner: counter_of(partner),
                },
                other => other,
            };
            // Within a currency, parties sort first.
            let key = (leg.currency, !is_party(account), account);
            let sums = owed.entry(key).or_default();
            let sum = match posting.cause {
                _ if posting.at_ms < period_ms.start => &mut sums.before,
                Cause::Return | Cause::Refund | Cause::Dispute => &mut sums.returned,
                Cause::Transfer => &mut sums.transferred,
                _ => &mut sums.sold,
            };
            // A credit is negative in the ledger, so subtracting gives what is owed.
            *sum = sum.wrapping_sub(leg.amount);
        }
    }
    let (mut accounts, mut parties) = (Vec::new(), Vec::new());
    // For each currency: what the organiser is owed, and the counter cash that is deducted from it.
    let mut payouts: BTreeMap<_, (i64, i64)> = BTreeMap::new();
    for ((currency, _, account), sums) in owed {
        let columns = [sums.before, sums.sold, sums.returned, sums.transferred];
        let owed = columns.into_iter().fold(0, i64::wrapping_add);
        match account {
            Account::Organiser => payouts.entry(currency).or_default().0 = owed,
            Account::Partner { partner } if partner.0 == 0 => {
                payouts.entry(currency).or_default().1 = owed.wrapping_neg();
            }
            _ => {}
        }
        let row = json!({
            "account": account_name(ledger, account),
            "name": account_title(ledger, account, partners),
            "currency": currency_name(currency),
            "before": sums.before,
            "sold": sums.sold,
            "returned": sums.returned,
            "transferred": sums.transferred,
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
