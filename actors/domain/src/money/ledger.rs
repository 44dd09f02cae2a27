//! The double-entry ledger of one event. A positive amount is a debit, and a negative one a credit.
//!
//! A command drafts legs from two sides, payments and tickets, and posts them together. Nothing forces the two to
//! balance, so a posting that does not sum to zero reveals a bug.
//!
//! A *leg* is one account's amount in a posting.

pub mod account_query;
mod custodian;
pub mod fee_query;
pub mod holders;
mod posted;
mod refund_payers;
mod shares;

use std::sync::Arc;

pub use custodian::{Custodian, HolderId};
use onsale_core::collections::ChunkedVec;
use onsale_core::digest::mix;
use onsale_core::ids::{OrderId, PartnerId};
use onsale_core::orders::payments::Currency;
use onsale_core::orders::{Charge, ChargeDisposition, DisputeStage, Payment};
use onsale_core::price::{ShortString, sum};
use onsale_core::stored;
pub use posted::PostedShares;
pub(crate) use shares::{CachedShares, Parties, Shares};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::event::clock_offsets::ClockOffsets;

/// A `custodian` or a `provider` is an index into `Ledger::custodians`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Account {
    /// Money that is with a custodian, such as what a provider has collected and not yet paid out.
    Held {
        custodian: u32,
    },
    Bank,
    /// Money that is withheld until a dispute is decided.
    Disputed {
        provider: u32,
    },
    Organiser,
    /// Commission that we owe, less money that the partner has collected.
    Partner {
        partner: PartnerId,
    },
    Tax {
        rate_ppm: u32,
    },
    Vouchers,
    /// Refunds that are owed and that the provider has not confirmed yet.
    RefundsDue {
        provider: u32,
    },
    /// Money without an order.
    Unmatched {
        provider: u32,
    },
    /// Owed to buyers who sold a ticket for more than they paid.
    ResaleProfit,
    FeeIncome,
    ProviderCost,
    PromotionCost,
    /// Money that one event has collected for others. It sums to zero across all their events.
    Clearing,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Leg {
    pub account: Account,
    pub currency: Currency,
    pub amount: i64,
}

/// Why money moved. Digests include the position of a variant, so a new one goes last.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Cause {
    Sale,
    Return,
    Exchange,
    Resale,
    Referral,
    /// A charge that pays for no order arrived, or is to be refunded.
    Stray,
    /// A provider confirmed a refund, or said that it failed.
    Refund,
    Dispute,
    /// An operator recorded a payout, a fee or a voucher.
    Transfer,
    /// The balances carried over when a sale in test mode is reset.
    Opening,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Posting {
    /// Log time. It never decreases, so a closed period cannot change.
    pub at_ms: u64,
    pub cause: Cause,
    /// 0 if the posting belongs to no order.
    pub order: OrderId,
    /// Sorted by currency and account. Identical sales share the allocation.
    pub legs: Arc<[Leg]>,
}

stored!(Account: 1 Held { custodian }, 2 Bank, 3 Disputed { provider }, 4 Organiser, 5 Partner { partner },
    6 Tax { rate_ppm }, 7 Vouchers, 8 RefundsDue { provider }, 9 Unmatched { provider }, 10 ResaleProfit, 11 FeeIncome,
    12 ProviderCost, 13 PromotionCost, 14 Clearing);
stored!(Leg: account currency amount);
stored!(Cause: 1 Sale, 2 Return, 3 Exchange, 4 Resale, 5 Referral, 6 Stray, 7 Refund, 8 Dispute, 9 Transfer, 10 Opening);
stored!(Posting: at_ms cause order legs);

/// A clone shares the postings, so reports can be computed outside the sale actor.
#[derive(Clone, Debug, Default)]
pub struct Ledger {
    custodians: Vec<Custodian>,
    postings: ChunkedVec<Posting>,
    /// Each account's `Leg::rank` and balance, sorted by rank. Derived from the postings.
    balances: Vec<(u64, Leg)>,
    /// The sum of a hash of each custodian and each posting with its number. It is derived, so a restored ledger has
    /// the same one. Backups record digests, so the hashes must not change.
    digest: u64,
    /// The legs of the posting under construction. Empty between commands.
    drafted: Vec<Leg>,
    /// The legs of the posting that follows it; see `holders`.
    derived: Vec<Leg>,
}

/// Returns the total of each currency. The legs must be sorted by currency.
fn totals(legs: &[Leg]) -> impl Iterator<Item = i64> {
    let currencies = legs.chunk_by(|a, b| a.currency == b.currency);
    currencies.map(|legs| sum(legs.iter().map(|leg| leg.amount)))
}

impl Account {
    pub fn custodian(self) -> Option<u32> {
        match self {
            Account::Held { custodian: provider }
            | Account::Disputed { provider }
            | Account::RefundsDue { provider }
            | Account::Unmatched { provider } => Some(provider),
            _ => None,
        }
    }
}

impl Leg {
    /// Returns a number that compares as `(currency, account)` does, but in one instruction. Digests include it,
    /// so a new kind of account goes last.
    #[inline]
    fn rank(&self) -> u64 {
        let (kind, number) = match self.account {
            Account::Held { custodian } => (0, custodian),
            Account::Bank => (1, 0),
            Account::Disputed { provider } => (2, provider),
            Account::Organiser => (3, 0),
            Account::Partner { partner } => (4, partner.0),
            Account::Tax { rate_ppm } => (5, rate_ppm),
            Account::Vouchers => (6, 0),
            Account::RefundsDue { provider } => (7, provider),
            Account::Unmatched { provider } => (8, provider),
            Account::ResaleProfit => (9, 0),
            Account::FeeIncome => (10, 0),
            Account::ProviderCost => (11, 0),
            Account::PromotionCost => (12, 0),
            Account::Clearing => (13, 0),
        };
        let [a, b, c] = self.currency;
        u64::from(u32::from_be_bytes([a, b, c, kind])) << 32 | u64::from(number)
    }
}

impl Cause {
    /// Returns whether such a posting changes the shares of its own order only.
    pub(crate) fn amends_a_sale(self) -> bool {
        matches!(self, Cause::Return | Cause::Referral)
    }
}

impl Posting {
    pub fn is_balanced(&self) -> bool {
        totals(&self.legs).all(|total| total == 0)
    }
}

impl Ledger {
    pub(crate) fn new(custodians: Vec<Custodian>, postings: Vec<Posting>) -> Ledger {
        let mut ledger = Ledger::default();
        for custodian in custodians {
            ledger.add_custodian(custodian);
        }
        for posting in postings {
            ledger.append(posting);
        }
        ledger
    }

    #[inline]
    pub(crate) fn digest(&self) -> u64 {
        self.digest
    }

    /// Returns the custodians, in the order of their numbers.
    pub fn custodians(&self) -> &[Custodian] {
        &self.custodians
    }

    pub fn custodian(&self, account: Account) -> Option<Custodian> {
        self.custodians.get(account.custodian()? as usize).copied()
    }

    pub fn providers(&self) -> Vec<ShortString> {
        Vec::from_iter(self.custodians.iter().filter_map(|it| it.provider()))
    }

    /// Returns the postings, oldest first.
    pub fn postings(&self) -> impl DoubleEndedIterator<Item = &Posting> {
        self.postings.iter()
    }

    pub(crate) fn postings_at(&self, at_ms: u64) -> impl Iterator<Item = &Posting> {
        let (mut low, mut high) = (0, self.postings.len());
        while low < high {
            let middle = usize::midpoint(low, high);
            if self.postings.get(middle).is_some_and(|it| it.at_ms < at_ms) {
                low = middle.saturating_add(1);
            } else {
                high = middle;
            }
        }
        (low..).map_while(move |number| self.postings.get(number).filter(|it| it.at_ms == at_ms))
    }

    pub fn postings_len(&self) -> usize {
        self.postings.len()
    }

    pub fn posting(&self, number: u32) -> Option<&Posting> {
        self.postings.get(number as usize)
    }

    /// Returns the balances that are not zero.
    pub fn balances(&self) -> impl Iterator<Item = Leg> {
        self.balances.iter().map(|(_, leg)| *leg).filter(|leg| leg.amount != 0)
    }

    /// Returns how far the sum of the balances is from zero, in minor units.
    pub fn imbalance(&self) -> u64 {
        let balances: Vec<Leg> = self.balances().collect();
        totals(&balances).map(i64::unsigned_abs).fold(0, u64::saturating_add)
    }

    /// Returns a provider's number, assigning one on first use.
    pub(crate) fn provider(&mut self, name: ShortString) -> u32 {
        let found = self.custodians.iter().position(|it| matches!(it, Custodian::Provider(it) if *it == name));
        found.map_or_else(|| self.number_of(Custodian::named(name)), |it| it as u32)
    }

    /// Returns a custodian's number, assigning one on first use.
    pub(crate) fn number_of(&mut self, custodian: Custodian) -> u32 {
        let number = self.custodians.iter().position(|it| *it == custodian).unwrap_or(self.custodians.len());
        if number == self.custodians.len() {
            self.add_custodian(custodian);
        }
        number as u32
    }

    fn add_custodian(&mut self, custodian: Custodian) {
        let hash = xxh3_64_with_seed(custodian.name().as_str().as_bytes(), self.custodians.len() as u64);
        self.digest = self.digest.wrapping_add(hash);
        self.custodians.push(custodian);
    }

    pub(crate) fn draft(&mut self, account: Account, currency: Currency, amount: i64) {
        let is_same = |leg: &&mut Leg| leg.account == account && leg.currency == currency;
        match self.drafted.iter_mut().find(is_same) {
            Some(leg) => leg.amount = leg.amount.wrapping_add(amount),
            None => self.drafted.push(Leg { account, currency, amount }),
        }
    }

    /// Drafts the balances of a payment's charges, multiplied by `sign`. The legs sum to what pays for tickets.
    pub(crate) fn draft_charges(&mut self, payment: &Payment, charges: &[Charge], sign: i64) {
        for charge in charges {
            let provider = self.provider(payment.provider_of(charge));
            let mut leg = |account, debit: i64, credit: i64| {
                let amount = debit.wrapping_sub(credit).wrapping_mul(sign);
                self.draft(account, charge.money.currency, amount);
            };
            let at_provider = Account::Held { custodian: provider };
            leg(at_provider, charge.money.amount, charge.refunded());
            leg(Account::RefundsDue { provider }, 0, charge.owed());
            if charge.disposition == ChargeDisposition::Unmatched && !charge.is_lost() {
                leg(Account::Unmatched { provider }, 0, charge.unmatched());
            } else if charge.advance() != 0 {
                // An advance was refunded outside the sale, and offsets later refunds. The part that none can offset is
                // the organiser's loss: 20, for an advance of 50 with only 30 refundable or owed.
                let refundable = if charge.disposition == ChargeDisposition::Pays { payment.refundable() } else { 0 };
                let mut usable = charge.advance().min(refundable.saturating_add(charge.owed()));
                // A season ticket's dispute can exceed the first event's share, and no refund need ever follow.
                if charge.is_lost_in_part() && payment.spans_events() {
                    usable = 0;
                }
                leg(Account::RefundsDue { provider }, usable, 0);
                leg(Account::Organiser, charge.advance(), usable);
            }
            // Staff pay a manual refund from the bank, so move it there from the provider's account. The exception is a
            // bank transfer, which is refunded from the account that received it.
            if let manual @ 1.. = charge.refunded_manually()
                && !payment.provider_of(charge).is(Payment::BANK_TRANSFER)
            {
                leg(at_provider, manual, 0);
                leg(Account::Bank, 0, manual);
            }
            if let Some(dispute) = charge.dispute() {
                // `reinstated` is the money of a lost dispute that was won after all. It goes to the organiser.
                let reinstated = charge.outside_refunds().reinstated;
                leg(at_provider, reinstated, dispute.fee);
                leg(Account::Organiser, 0, reinstated);
                leg(Account::ProviderCost, dispute.fee, 0);
                if dispute.stage != DisputeStage::Won {
                    leg(at_provider, 0, charge.disputed());
                }
                if dispute.stage == DisputeStage::Open {
                    leg(Account::Disputed { provider }, charge.disputed(), 0);
                }
            }
        }
    }

    /// Balances the draft at the organiser's expense, such as when a lost dispute takes more than its tickets were
    /// worth.
    pub(crate) fn draft_loss(&mut self) {
        for leg in self.drafted.clone() {
            self.draft(Account::Organiser, leg.currency, leg.amount.wrapping_neg());
        }
    }

    /// Posts the draft and returns the posting's number, or `None` if no money has moved.
    pub(crate) fn post(&mut self, at_ms: u64, cause: Cause, order: OrderId) -> Option<u32> {
        let legs = self.take_draft();
        self.post_legs(at_ms, cause, order, legs)
    }

    pub(crate) fn has_draft(&self) -> bool {
        !self.drafted.is_empty()
    }

    /// Empties the draft, and returns its non-zero legs, sorted.
    fn take_draft(&mut self) -> Arc<[Leg]> {
        self.drafted.retain(|leg| leg.amount != 0);
        self.drafted.sort_unstable_by_key(Leg::rank);
        let legs = self.drafted.as_slice().into();
        self.drafted.clear();
        legs
    }

    /// Works like `post` for legs that `take_draft` has returned.
    #[inline]
    pub(crate) fn post_legs(&mut self, at_ms: u64, cause: Cause, order: OrderId, legs: Arc<[Leg]>) -> Option<u32> {
        if legs.is_empty() {
            return None;
        }
        let number = self.postings.len() as u32;
        self.append(Posting { at_ms, cause, order, legs });
        Some(number)
    }

    #[inline]
    fn append(&mut self, posting: Posting) {
        let order = posting.order.0;
        let number_and_cause = (self.postings.len() as u64) << 8 | posting.cause as u64;
        let mut hash = mix(number_and_cause, posting.at_ms) ^ mix(order as u64, (order >> 64) as u64);
        // Both lists are sorted, and a sale usually moves every account, so the next balance is tried first.
        let mut at = 0;
        for leg in posting.legs.iter() {
            let rank = leg.rank();
            hash = mix(hash ^ rank, leg.amount as u64);
            if (self.balances.get(at)).is_none_or(|(other, _)| *other != rank) {
                at = self.balances.partition_point(|(other, _)| *other < rank);
            }
            match self.balances.get_mut(at) {
                Some((other, balance)) if *other == rank => {
                    balance.amount = balance.amount.wrapping_add(leg.amount);
                }
                _ => self.balances.insert(at, (rank, *leg)),
            }
            at = at.saturating_add(1);
        }
        self.digest = self.digest.wrapping_add(hash);
        self.postings.push(posting);
    }

    /// Returns a copy with dates in place of log times, to be shown or settled.
    pub fn dated(&self, offsets: &ClockOffsets) -> Ledger {
        if offsets.spans.is_empty() {
            return self.clone();
        }
        let postings = self.postings().map(|it| Posting { at_ms: offsets.date_of(it.at_ms), ..it.clone() });
        Ledger::new(self.custodians.clone(), postings.collect())
    }
}

#[cfg(test)]
mod tests {
    use onsale_core::stored::Stored;

    use super::*;

    #[test]
    fn ranks_compare_as_currencies_and_accounts_do() {
        let mut legs: Vec<Leg> = Vec::new();
        for kind in 0..=u8::MAX {
            for number in [0, 1, 256, u32::MAX] {
                if let Some(account) = Account::take(&mut (kind, number).to_bytes().as_slice()) {
                    legs.extend([*b"EUR", *b"CNY", *b"CHF"].map(|currency| Leg { account, currency, amount: 0 }));
                }
            }
        }
        assert!(!legs.is_empty());
        for a in &legs {
            for b in &legs {
                let expected = (a.currency, a.account).cmp(&(b.currency, b.account));
                assert_eq!(a.rank().cmp(&b.rank()), expected, "{a:?} and {b:?}");
            }
        }
    }

    #[test]
    fn digest_keeps_its_value() {
        let accounts = (1..=14_u8).map(|kind| Account::take(&mut (kind, 7_u32).to_bytes().as_slice()));
        let legs: Arc<[Leg]> =
            accounts.flatten().zip(-5..).map(|(account, amount)| Leg { account, currency: *b"EUR", amount }).collect();
        let causes = (1..=10_u8).filter_map(|cause| Cause::take(&mut [cause].as_slice()));
        let postings =
            causes.map(|cause| Posting { at_ms: 1_000, cause, order: OrderId(3 << 64 | 5), legs: Arc::clone(&legs) });
        let ledger =
            Ledger::new(Vec::from_iter(ShortString::new("stripe").map(Custodian::Provider)), postings.collect());
        assert_eq!((legs.len(), ledger.postings_len()), (14, 10));
        assert_eq!(ledger.digest(), 0x632b_243f_2166_33ee);
    }
}
