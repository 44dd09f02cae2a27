//! Splits a price among tax, partners, the platform and the organiser, who absorbs rounding differences.
//!
//! To *draft* an amount is to add it to the ledger's next posting. An `(i64, u32)` pair is an amount and its tax rate.

use std::sync::Arc;

use onsale_core::ids::{ChannelId, PartnerId};
use onsale_core::orders::payments::Currency;
use onsale_core::price::{List, Price, WHOLE_PPM, prorate, sum};

use super::{Account, Ledger, Leg, PostedShares};
use crate::event::policy::{Policy, Referral};

#[derive(Clone, Copy)]
pub(crate) struct Parties<'a> {
    pub(crate) policy: &'a Policy,
    pub(crate) partner: PartnerId,
    pub(crate) channel: ChannelId,
    pub(crate) referral: Option<&'a Referral>,
}

/// An amount and the parts of it that go to specific accounts. The remainder goes to an account that the caller names.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Split {
    pub(crate) whole: i64,
    parts: Vec<(Account, i64)>,
}

/// Tickets and fees are split separately, because a return may refund one and retain the other.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Shares {
    pub(crate) tickets: Split,
    pub(crate) fees: Split,
}

impl Split {
    fn add(&mut self, account: Account, amount: i64) {
        match self.parts.iter_mut().find(|(it, _)| *it == account) {
            Some((_, part)) => *part = part.wrapping_add(amount),
            None if amount != 0 => self.parts.push((account, amount)),
            None => {}
        }
    }

    /// Adds the tax on (amount, rate) pairs, grouped by rate and multiplied by `sign`.
    fn add_taxes(&mut self, list: &List, mut taxed: Vec<(i64, u32)>, sign: i64) {
        taxed.sort_unstable_by_key(|(_, rate)| *rate);
        for group in taxed.chunk_by(|a, b| a.1 == b.1) {
            let rate_ppm = group.first().map_or(0, |(_, rate)| *rate);
            let tax = list.tax(group).wrapping_mul(sign);
            self.add(Account::Tax { rate_ppm }, tax);
        }
    }

    fn portion(&self, amount: i64) -> Split {
        let parts = self.parts.iter().map(|(account, part)| (*account, prorate(*part, amount, self.whole)));
        Split { whole: amount, parts: parts.collect() }
    }

    fn credits(&self, residual: Account) -> impl Iterator<Item = (Account, i64)> {
        let assigned = sum(self.parts.iter().map(|(_, part)| *part));
        let left = self.whole.wrapping_sub(assigned);
        self.parts.iter().copied().chain([(residual, left)])
    }

    fn subtract(&mut self, other: &Split) {
        self.whole = self.whole.wrapping_sub(other.whole);
        for (account, amount) in &other.parts {
            self.add(*account, amount.wrapping_neg());
        }
    }

    /// Drafts `amount`, divided in the same proportions as the whole. A `sign` of -1 credits, and 1 debits.
    fn draft(&self, ledger: &mut Ledger, residual: Account, currency: Currency, amount: i64, sign: i64) {
        let mut left = amount;
        for (account, part) in &self.parts {
            let part = if amount == self.whole { *part } else { prorate(*part, amount, self.whole) };
            ledger.draft(*account, currency, part.wrapping_mul(sign));
            left = left.wrapping_sub(part);
        }
        ledger.draft(residual, currency, left.wrapping_mul(sign));
    }
}

impl Shares {
    /// Splits a price. `sections` has the section of each ticket.
    pub(crate) fn from_price(price: &Price, list: &List, sections: &[u16], parties: Parties<'_>) -> Shares {
        let paid = list.prices_with_tax_rates(price);
        let mut shares = Shares::default();
        shares.tickets.whole = list.gross(&paid);
        shares.fees.whole = price.total.wrapping_sub(shares.tickets.whole);
        // Add back the discounts that the platform funds, because everybody else's share is based on the full price.
        let mut full = paid.clone();
        for discount in &price.discounts {
            let rule = list.limits.get(usize::from(discount.rule));
            let is_rule = |id: &String| rule.is_some_and(|rule| rule.id.eq_ignore_ascii_case(id));
            if parties.policy.platform_pays.iter().any(is_rule)
                && let Some((amount, _)) = full.get_mut(usize::from(discount.ticket))
            {
                *amount = amount.wrapping_add(discount.amount);
            }
        }
        let promotion = shares.tickets.whole.wrapping_sub(list.gross(&full));
        shares.tickets.add(Account::PromotionCost, promotion);
        shares.add_commissions(list, &full, sections, parties);
        shares.tickets.add_taxes(list, full, 1);
        if shares.fees.whole != 0 {
            // The order's tax was rounded over tickets and fees together, so the fees' tax is that total minus the
            // tickets' tax.
            let mut all = paid.clone();
            let fees = list.fee_lines(&price.tickets, parties.channel);
            all.extend(fees.map(|line| (line.amount, line.fee.tax_ppm)));
            shares.fees.add_taxes(list, all, 1);
            shares.fees.add_taxes(list, paid, -1);
        }
        shares
    }

    fn add_commissions(&mut self, list: &List, tickets: &[(i64, u32)], sections: &[u16], parties: Parties<'_>) {
        let mut earn = |partner, items: &[(i64, u32)], share_ppm: u32, per_ticket: i64| {
            let net = list.gross(items).wrapping_sub(list.tax(items));
            let share = prorate(net, share_ppm.into(), WHOLE_PPM.into());
            let fixed = sum(items.iter().map(|(amount, _)| per_ticket.min(*amount)));
            self.tickets.add(Account::Partner { partner }, share.wrapping_add(fixed));
        };
        if let Some(seller) = parties.policy.seller(parties.partner) {
            earn(seller.partner, tickets, seller.share_ppm, seller.per_ticket);
        }
        if let Some(referral) = parties.referral {
            earn(referral.partner, tickets, referral.share_ppm, 0);
        }
        for supplier in &parties.policy.suppliers {
            let located = tickets.iter().zip(sections);
            let supplied = located.filter(|(_, section)| supplier.sections.contains(section));
            let supplied: Vec<(i64, u32)> = supplied.map(|(ticket, _)| *ticket).collect();
            earn(supplier.partner, &supplied, supplier.share_ppm, 0);
        }
    }

    pub(crate) fn total(&self) -> i64 {
        self.tickets.whole.wrapping_add(self.fees.whole)
    }

    pub(crate) fn portion(&self, tickets: i64, fees: i64) -> Shares {
        Shares { tickets: self.tickets.portion(tickets), fees: self.fees.portion(fees) }
    }

    /// Returns what `credit` drafts.
    pub(crate) fn posted(&self) -> PostedShares {
        self.tickets.credits(Account::Organiser).chain(self.fees.credits(Account::FeeIncome)).collect()
    }

    pub(crate) fn minus(mut self, other: &Shares) -> Shares {
        self.tickets.subtract(&other.tickets);
        self.fees.subtract(&other.fees);
        self
    }

    pub(crate) fn credit(&self, ledger: &mut Ledger, currency: Currency) {
        let Shares { tickets, fees } = self;
        tickets.draft(ledger, Account::Organiser, currency, tickets.whole, -1);
        fees.draft(ledger, Account::FeeIncome, currency, fees.whole, -1);
    }

    /// Returns the legs of a sale whose money the partner has collected.
    pub(crate) fn collected_by(&self, partner: PartnerId, currency: Currency) -> Arc<[Leg]> {
        let mut ledger = Ledger::default();
        self.credit(&mut ledger, currency);
        ledger.draft(Account::Partner { partner }, currency, self.total());
        ledger.take_draft()
    }

    /// Drafts a refund of these amounts for tickets and fees, debiting all parties in proportion.
    pub(crate) fn debit(&self, ledger: &mut Ledger, currency: Currency, tickets: i64, fees: i64) {
        self.tickets.draft(ledger, Account::Organiser, currency, tickets, 1);
        self.fees.draft(ledger, Account::FeeIncome, currency, fees, 1);
    }
}

/// A cache entry: the shares of an order without a referral or suppliers, and all inputs that they depend on.
#[derive(Clone, Debug)]
pub(crate) struct CachedShares {
    pub(crate) price: Arc<Price>,
    pub(crate) policy: Arc<Policy>,
    pub(crate) seller: (PartnerId, ChannelId),
    pub(crate) shares: Shares,
    /// See `Shares::collected_by`.
    pub(crate) collected: Arc<[Leg]>,
}

impl CachedShares {
    #[inline]
    pub(crate) fn matches(&self, price: &Price, policy: &Arc<Policy>, seller: (PartnerId, ChannelId)) -> bool {
        let Price { version, origin: _, at_ms: _, eligible_rules: _, codes: _, tickets, discounts, tax, total } =
            &*self.price;
        (*total, *tax, *version, self.seller) == (price.total, price.tax, price.version, seller)
            && Arc::ptr_eq(&self.policy, policy)
            && (tickets, discounts) == (&price.tickets, &price.discounts)
    }
}
