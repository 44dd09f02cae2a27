//! Records who owns each provider or bank account into which buyers pay (its *holder*: the platform or an organiser).
//!
//! A command posts as if the platform held every account. A second, *derived* posting then corrects that. It is a pure
//! function of a payment and the holders, so it does not matter whether they are recorded before or after the money.
//!
//! A ledger account keeps its first holder for good. The money of any other holder moves to an account of its own.

use onsale_core::orders::payments::Currency;
use onsale_core::orders::{Charge, Payment};
use onsale_core::price::{ShortString, prorate, sum};
use onsale_core::stored;

use super::{Account, Cause, Custodian, HolderId, Ledger, Leg, Posting};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Holders {
    /// Oldest first.
    pub records: Vec<Holding>,
    /// The end of the periods that were closed before the first record. They keep the payouts that they had.
    pub closed_ms: u64,
    /// The end of the periods that were closed before `Feature::OrganiserTax`. The first later close records it.
    pub tax_paid_out_from_ms: Option<u64>,
}

/// The holder and the platform's fee of one account.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Holding {
    pub provider: ShortString,
    /// Empty unless the provider is `Payment::BANK_TRANSFER`.
    pub iban: String,
    /// Empty for the platform.
    pub organiser: String,
    pub fee: Option<PlatformFee>,
    /// It applies to the payments that start from this time on.
    pub from_ms: u64,
    /// An operator has named the holder of all the account's payments. Their fees stay.
    pub is_override: bool,
}

/// The part of each charge that the provider passes to the platform, as Stripe Connect does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PlatformFee {
    pub basis_points: u32,
    pub fixed: i64,
    /// The fee is rounded down to a multiple of this.
    pub step: i64,
}

stored!(Holders: [491: 1 tax_paid_out_from_ms] records closed_ms);
stored!(Holding: provider iban organiser fee from_ms is_override);
stored!(PlatformFee: basis_points fixed step);

impl PlatformFee {
    fn of(self, amount: i64) -> i64 {
        let share = amount.saturating_mul(self.basis_points.into()).saturating_div(10_000);
        let fee = share.saturating_add(self.fixed).min(amount).max(0);
        fee.saturating_sub(fee.checked_rem(self.step).unwrap_or(0))
    }

    /// Returns what the platform keeps of a charge. Only the refunds that Onsale requests return a part of the fee.
    fn kept(self, charge: &Charge) -> i64 {
        let amount = charge.money.amount;
        let fee = charge.platform_fee().unwrap_or_else(|| self.of(amount));
        // Withdrawn requests count only beside a recorded fee, because older log entries were posted without them.
        let withdrawn = charge.outside_refunds().withdrawn.iter().filter(|_| charge.platform_fee().is_some());
        let refunds = charge.refunds().chain(withdrawn.copied()).filter(|refund| refund.is_done);
        let refunded = sum(refunds.map(|refund| refund.amount));
        fee.saturating_sub(prorate(fee, refunded, amount))
    }
}

impl Holders {
    /// Returns the organiser that holds a custodian's money, an empty name for the platform, or `None` if unknown.
    pub fn holder(&self, custodian: Custodian) -> Option<&str> {
        let found = self.records.iter().find(|it| match custodian {
            Custodian::Provider(name) => it.provider == name,
            Custodian::ProviderPart { .. } => Custodian::part_of(it.provider, &it.organiser) == custodian,
            Custodian::OwnFunds(holder) | Custodian::FormerOrganiser(holder) => HolderId::of(&it.organiser) == holder,
            Custodian::GiftCardCover | Custodian::AgentPayments(_) => false,
        });
        found.map(|it| it.organiser.as_str())
    }

    /// Returns the record for a payment that starts at `at_ms`, ignoring operators' overrides.
    pub(crate) fn terms(&self, provider: ShortString, iban: &str, at_ms: u64) -> Option<&Holding> {
        self.find(provider, iban, false, at_ms)
    }

    fn find(&self, provider: ShortString, iban: &str, is_override: bool, at_ms: u64) -> Option<&Holding> {
        self.records.iter().rfind(|it| {
            it.provider == provider && it.iban == iban && it.is_override == is_override && it.from_ms <= at_ms
        })
    }

    /// Returns the platform's fee for a payment, or `None` if its account is not recorded yet.
    pub fn fee(&self, payment: &Payment) -> Option<i64> {
        let holding = self.terms(payment.provider, "", payment.asked_at_ms)?;
        Some(holding.fee.map_or(0, |fee| fee.of(payment.money.amount)))
    }

    /// Returns the fee that the ledger has for a charge before its refunds, or `None` if its account is not recorded.
    pub(crate) fn fee_of(&self, payment: &Payment, charge: &Charge) -> Option<i64> {
        let holding = self.terms(payment.provider_of(charge), "", payment.asked_at_ms);
        charge.platform_fee().or(holding.map(|it| it.fee.map_or(0, |fee| fee.of(charge.money.amount))))
    }

    /// Returns whether a holding would change anything. Only an operator changes the holder of an IBAN.
    pub fn is_new(&self, new: &Holding) -> bool {
        let last = self.find(new.provider, &new.iban, new.is_override, u64::MAX);
        last.is_none_or(|last| {
            (new.iban.is_empty() || new.is_override) && (&last.organiser, last.fee) != (&new.organiser, new.fee)
        })
    }

    fn holding(&self, provider: ShortString, iban: &str, at_ms: u64) -> Option<&Holding> {
        let find = |is_override| self.find(provider, iban, is_override, at_ms);
        find(true).or_else(|| find(false))
    }

    /// Adds what a restore has undone. The accounts that were recorded differently since then stay as they are.
    pub fn reinstate(&mut self, recorded: &Holders) {
        if recorded.records.starts_with(&self.records) {
            return self.clone_from(recorded);
        }
        let is_lost = |it: &&Holding| self.find(it.provider, &it.iban, it.is_override, u64::MAX).is_none();
        let lost = Vec::from_iter(recorded.records.iter().filter(is_lost).cloned());
        self.records.extend(lost);
    }
}

impl Ledger {
    /// Returns whether a posting moves costs or payouts to or from an organiser's own funds.
    pub(crate) fn moves_own_funds(&self, posting: &Posting) -> bool {
        let is_own = |leg: &Leg| matches!(self.custodian(leg.account), Some(Custodian::OwnFunds(_)));
        posting.cause == Cause::Transfer && posting.legs.iter().any(is_own)
    }

    /// Drafts the derived legs of a payment, multiplied by `sign`.
    pub(crate) fn derive_payment(&mut self, holders: &Holders, payment: &Payment, sign: i64) {
        if holders.records.iter().all(|it| it.organiser.is_empty() && it.fee.is_none()) {
            return;
        }
        for charge in &payment.charges {
            let (name, at_ms) = (payment.provider_of(charge), payment.asked_at_ms);
            let transfer = payment.transfer().filter(|_| name == payment.provider);
            let iban = transfer.map_or("", |it| it.account.iban.as_str());
            let Some(holding) = holders.holding(name, iban, at_ms) else {
                continue;
            };
            // Set the draft aside, to get the legs of this charge alone.
            let outer = core::mem::take(&mut self.drafted);
            self.draft_charges(payment, core::slice::from_ref(charge), 1);
            let legs = core::mem::replace(&mut self.drafted, outer);
            let custodian = self.derive_legs(holders, holding, &legs, sign);
            if let Some(fee) = holders.terms(name, iban, at_ms).and_then(|it| it.fee) {
                let (currency, fee) = (charge.money.currency, fee.kept(charge).wrapping_mul(sign));
                self.derive(Account::Organiser, Account::FeeIncome, currency, fee);
                self.derive(Account::Bank, Account::Held { custodian }, currency, fee);
            }
        }
    }

    /// Drafts the derived legs if `legs` record a provider's fee, a payout or a voucher sale.
    fn derive_transfer(&mut self, holders: &Holders, legs: &[Leg], at_ms: u64) {
        if let [first, second] = legs
            && let Some(Custodian::Provider(name)) = self.custodian(first.account).xor(self.custodian(second.account))
            && let Some(holding) = holders.holding(name, "", at_ms)
        {
            self.derive_legs(holders, holding, legs, 1);
        }
    }

    /// Reverses a posting that is itself derived. For any other, drafts its derived legs.
    pub(crate) fn derive_again(&mut self, holders: &Holders, posting: &Posting) {
        let is_derived = posting.legs.iter().any(|leg| {
            leg.account == Account::FeeIncome
                || matches!(self.custodian(leg.account), Some(Custodian::ProviderPart { .. } | Custodian::OwnFunds(_)))
        });
        if !is_derived {
            return self.derive_transfer(holders, &posting.legs, posting.at_ms);
        }
        for leg in posting.legs.iter() {
            if self.custodian(leg.account) != Some(Custodian::GiftCardCover) {
                self.derive(Account::Organiser, leg.account, leg.currency, leg.amount);
            }
        }
    }

    pub(crate) fn derive_drafted_transfer(&mut self, holders: &Holders, now_ms: u64) {
        let legs = self.drafted.clone();
        self.derive_transfer(holders, &legs, now_ms);
    }

    /// Moves legs to their holder's accounts, and returns the number of its custodian. An organiser's bank movements
    /// and provider costs go to its own funds.
    fn derive_legs(&mut self, holders: &Holders, holding: &Holding, legs: &[Leg], sign: i64) -> u32 {
        let (name, organiser) = (holding.provider, holding.organiser.as_str());
        let provider = if holders.holder(Custodian::Provider(name)) == Some(organiser) {
            self.provider(name)
        } else {
            self.number_of(Custodian::part_of(name, organiser))
        };
        for leg in legs {
            let own = match leg.account {
                Account::Held { .. } => Account::Held { custodian: provider },
                Account::Disputed { .. } => Account::Disputed { provider },
                Account::RefundsDue { .. } => Account::RefundsDue { provider },
                Account::Unmatched { .. } => Account::Unmatched { provider },
                Account::Bank | Account::ProviderCost if !organiser.is_empty() => {
                    Account::Held { custodian: self.number_of(Custodian::OwnFunds(HolderId::of(organiser))) }
                }
                other => other,
            };
            self.derive(own, leg.account, leg.currency, leg.amount.wrapping_mul(sign));
        }
        provider
    }

    /// Adds a pair of legs to `derived`, which is swapped in because `draft` writes only to `drafted`.
    fn derive(&mut self, debit: Account, credit: Account, currency: Currency, amount: i64) {
        if debit != credit && amount != 0 {
            core::mem::swap(&mut self.drafted, &mut self.derived);
            self.draft(debit, currency, amount);
            self.draft(credit, currency, amount.wrapping_neg());
            core::mem::swap(&mut self.drafted, &mut self.derived);
        }
    }

    /// Moves the derived legs into the empty draft. Returns whether there are any.
    pub(crate) fn draft_derived(&mut self) -> bool {
        self.drafted.append(&mut self.derived);
        !self.drafted.is_empty()
    }

    /// Credits the organiser with a change in the unspent value of its gift cards, after the next posting.
    pub(crate) fn draft_gift_card_cover(&mut self, currency: Currency, amount: i64) {
        if amount != 0 {
            let custodian = self.number_of(Custodian::GiftCardCover);
            self.derive(Account::Held { custodian }, Account::Organiser, currency, amount);
        }
    }
}
