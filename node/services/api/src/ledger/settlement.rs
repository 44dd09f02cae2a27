//! Derives who owes whom from a ledger's balances and the holders of its accounts. Amounts are in minor units.
//!
//! An organiser's own agents settle with it, and everybody else with the platform. An organiser is paid its share and
//! the tax that it has invoiced, less what it and its agents already hold.
//!
//! Partner 0 is the organiser's own counter. Ledger amounts are positive for a debit, and negative for a credit.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use onsale_core::ids::PartnerId;
use onsale_domain::money::ledger::holders::Holders;
use onsale_domain::money::ledger::{Account, Cause, Custodian, HolderId, Ledger, Posting};
use onsale_domain::orders::till::{HOUSE_BOX_OFFICE, counter_of};

use super::{HOUSE_BOX_OFFICE_NAME, account_name, currency_name};
use crate::responses::{Party, Payout};

/// Everybody who can hold an event's money.
#[derive(Default)]
pub struct Parties {
    /// The partners' names.
    pub partners: BTreeMap<u32, String>,
    /// The organiser of each partner that is an agent.
    pub agents: BTreeMap<PartnerId, String>,
    /// The event's organisers, each with the time until which it owns the postings. Oldest first.
    pub organisers: Vec<(u64, String)>,
    pub holders: Arc<Holders>,
    /// The result of `Sale::organiser_keeps_tax` for the period.
    pub organiser_keeps_tax: bool,
}

/// What an account is owed: from before a period, and from each kind of posting within it.
#[derive(Default)]
struct PeriodSums {
    before: i64,
    sold: i64,
    returned: i64,
    transferred: i64,
    /// The payouts that have lowered it, in any period.
    paid: i64,
}

/// Identifies a line of the settlement. The order of the fields is that of the lines.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct LineKey<'a> {
    currency: [u8; 3],
    /// False for parties, which therefore come first.
    is_internal: bool,
    account: Account,
    /// The organiser that owns or holds the account.
    organiser: Option<&'a str>,
}

/// What an organiser is owed and holds, in one currency.
#[derive(Default)]
struct OrganiserSums {
    balance: i64,
    tax: i64,
    paid: i64,
    /// What its counter and its agents hold.
    cash: i64,
    /// What its own accounts hold.
    held: i64,
}

/// The parts of a [`Settlement`](crate::responses::Settlement) that follow from the ledger.
pub struct SettledAccounts {
    pub accounts: Vec<Party>,
    pub parties: Vec<Party>,
    pub payouts: Vec<Payout>,
}

impl Parties {
    /// Adds up the postings until the end of the period.
    fn sum_postings(&self, ledger: &Ledger, period_ms: Range<u64>) -> BTreeMap<LineKey<'_>, PeriodSums> {
        // The organiser also holds the cash of its clerks, so both are settled as one account.
        let has_clerks = self.partners.get(&HOUSE_BOX_OFFICE.0).is_some_and(|name| name == HOUSE_BOX_OFFICE_NAME);
        let holders = self.custodian_holders(ledger, period_ms.end);
        let mut owed: BTreeMap<_, PeriodSums> = BTreeMap::new();
        for posting in ledger.postings().take_while(|it| it.at_ms < period_ms.end) {
            let owner = self.organisers.iter().find(|(until_ms, _)| posting.at_ms < *until_ms);
            let owner = owner.map_or("", |(_, name)| name.as_str());
            for leg in posting.legs.iter() {
                let account = match leg.account {
                    Account::Partner { partner } if has_clerks => Account::Partner { partner: counter_of(partner) },
                    other => other,
                };
                let organiser = match account {
                    Account::Organiser => Some(owner),
                    Account::Tax { .. } => Some(owner).filter(|it| self.organiser_keeps_tax && !it.is_empty()),
                    Account::Partner { partner } if partner.0 == 0 => Some(owner),
                    Account::Partner { partner } => self.agents.get(&partner).map(String::as_str),
                    _ => account.custodian().and_then(|at| *holders.get(at as usize)?),
                };
                let key = LineKey { currency: leg.currency, is_internal: !is_party(account), account, organiser };
                let sums = owed.entry(key).or_default();
                if account == Account::Organiser && is_payout(posting) {
                    sums.paid = sums.paid.wrapping_add(leg.amount);
                }
                let sum = match posting.cause {
                    _ if posting.at_ms < period_ms.start => &mut sums.before,
                    Cause::Return | Cause::Refund | Cause::Dispute => &mut sums.returned,
                    Cause::Transfer => &mut sums.transferred,
                    _ => &mut sums.sold,
                };
                // What an account is owed is its credit balance.
                *sum = sum.wrapping_sub(leg.amount);
            }
        }
        owed
    }

    pub fn settle(&self, ledger: &Ledger, period_ms: Range<u64>) -> SettledAccounts {
        let (mut accounts, mut parties) = (Vec::new(), Vec::new());
        let mut payouts: BTreeMap<_, OrganiserSums> = BTreeMap::new();
        for (LineKey { currency, account, organiser, .. }, sums) in self.sum_postings(ledger, period_ms) {
            let columns = [sums.before, sums.sold, sums.returned, sums.transferred];
            let owed = columns.into_iter().fold(0, i64::wrapping_add);
            if let Some(organiser) = organiser {
                let OrganiserSums { balance, tax, paid, cash, held } =
                    payouts.entry((currency, organiser)).or_default();
                match account {
                    Account::Organiser => (*balance, *paid) = (owed, sums.paid),
                    Account::Tax { .. } => *tax = tax.wrapping_add(owed),
                    Account::Partner { .. } => *cash = cash.wrapping_sub(owed),
                    // Refunds that are due and unmatched money are credits, so the holder keeps enough to pay them.
                    _ => *held = held.wrapping_sub(owed),
                }
            }
            let mut name = account_title(ledger, account, &self.partners);
            if let Some(holder) = organiser.filter(|_| account.custodian().is_some()) {
                name += &format!(" ({holder})");
            }
            let row = Party {
                account: account_name(ledger, account),
                name,
                organiser: organiser.map(str::to_owned),
                currency: currency_name(currency),
                before: sums.before,
                sold: sums.sold,
                returned: sums.returned,
                transferred: sums.transferred,
                owed,
            };
            if is_party(account) {
                parties.push(row.clone());
            }
            accounts.push(row);
        }
        let payouts = payouts.into_iter().map(|((currency, organiser), sums)| {
            let owed = sums.balance.wrapping_add(sums.tax);
            Payout {
                organiser: organiser.into(),
                currency: currency_name(currency),
                share: sums.balance.wrapping_add(sums.paid),
                tax: sums.tax,
                paid: sums.paid,
                owed,
                decimals: onsale_units::currency::exponent(&currency_name(currency)).unwrap_or(0),
                counter_cash: sums.cash,
                in_own_accounts: sums.held,
                net: owed.wrapping_sub(sums.cash).wrapping_sub(sums.held),
            }
        });
        SettledAccounts { accounts, parties, payouts: payouts.collect() }
    }

    /// Returns the organiser that owns each custodian (a place that holds money), or `None` for the platform.
    fn custodian_holders(&self, ledger: &Ledger, end_ms: u64) -> Vec<Option<&str>> {
        // The recorded holders do not apply to a period that ends by `closed_ms`.
        let is_recorded = end_ms > self.holders.closed_ms;
        let holders = ledger.custodians().iter().map(|&custodian| {
            let mut organisers = self.organisers.iter().map(|(_, name)| name.as_str());
            let owner = match custodian {
                Custodian::FormerOrganiser(id) => organisers.find(|name| HolderId::of(name) == id),
                Custodian::AgentPayments(agent) => self.agents.get(&agent).map(String::as_str),
                _ => None,
            };
            owner.or(self.holders.holder(custodian).filter(|name| is_recorded && !name.is_empty()))
        });
        holders.collect()
    }
}

/// Returns whether a posting only moves money between the organiser and the platform's bank or the counter.
fn is_payout(posting: &Posting) -> bool {
    let counter = Account::Partner { partner: PartnerId(0) };
    posting.cause == Cause::Transfer
        && posting.legs.iter().all(|leg| [Account::Organiser, Account::Bank, counter].contains(&leg.account))
}

/// Returns whether the account belongs to somebody with whom the platform settles.
fn is_party(account: Account) -> bool {
    matches!(account, Account::Organiser | Account::Partner { .. } | Account::Tax { .. } | Account::ResaleProfit)
}

/// Returns an account's display name, for readers who do not know the ledger.
fn account_title(ledger: &Ledger, account: Account, partners: &BTreeMap<u32, String>) -> String {
    let name = account_name(ledger, account);
    let (_, suffix) = name.split_once(':').unwrap_or_default();
    let provider = match ledger.custodian(account) {
        Some(Custodian::Provider(provider) | Custodian::ProviderPart { provider, .. }) => provider,
        Some(Custodian::OwnFunds(_)) => return "Organiser's own funds".into(),
        Some(Custodian::FormerOrganiser(_)) => return "Paid to a former organiser".into(),
        Some(Custodian::GiftCardCover) => return "Gift card money credited to the organiser".into(),
        Some(Custodian::AgentPayments(_)) => return "Received from an agent".into(),
        None => Default::default(),
    };
    let provider = provider.as_str();
    match account {
        Account::Held { .. } => format!("Held by {provider}"),
        Account::Disputed { .. } => format!("Disputed at {provider}"),
        Account::RefundsDue { .. } => format!("Refunds pending at {provider}"),
        Account::Unmatched { .. } => format!("Unmatched payments at {provider}"),
        Account::Partner { partner } if partner.0 == 0 => "Counter cash".into(),
        Account::Partner { partner } => partners.get(&partner.0).unwrap_or(&name).clone(),
        Account::Tax { .. } => format!("VAT {suffix}%"),
        Account::Bank => "Platform bank account".into(),
        Account::Organiser => "Organiser".into(),
        Account::Vouchers => "Unspent vouchers".into(),
        Account::Clearing => "Clearing between events".into(),
        Account::ResaleProfit => "Resale sellers".into(),
        Account::FeeIncome => "Platform fee income".into(),
        Account::ProviderCost => "Provider fees".into(),
        Account::PromotionCost => "Platform-funded discounts".into(),
    }
}
