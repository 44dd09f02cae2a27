//! The shares of a price: tax office, partners, platform, and the organiser, who takes the odd cent.

use std::sync::Arc;

use super::{Account, Currency, Ledger, Leg, Posted, sum};
use crate::ids::{ChannelId, PartnerId};
use crate::policy::Policy;
use crate::price::{List, Price, WHOLE_PPM, part_of};

/// The parties to one order.
#[derive(Clone, Copy)]
pub(crate) struct Parties<'a> {
    pub(crate) policy: &'a Policy,
    pub(crate) partner: PartnerId,
    pub(crate) channel: ChannelId,
    pub(crate) referral: &'a str,
}

/// An amount, and the accounts that get something of it beside the one that takes the rest.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Split {
    pub(crate) whole: i64,
    parts: Vec<(Account, i64)>,
}

/// Tickets and fees are apart, because a return may give back one and keep the other.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Shares {
    pub(crate) tickets: Split,
    pub(crate) fees: Split,
}

impl Split {
    fn add(&mut self, account: Account, amount: i64) {
        match self.parts.iter_mut().find(|(known, _)| *known == account) {
            Some((_, known)) => *known = known.wrapping_add(amount),
            None if amount != 0 => self.parts.push((account, amount)),
            None => {}
        }
    }

    /// Adds the tax of each rate in a list of amounts with their rates, times `sign`.
    fn add_taxes(&mut self, list: &List, mut taxed: Vec<(i64, u32)>, sign: i64) {
        taxed.sort_unstable_by_key(|(_, rate)| *rate);
        for alike in taxed.chunk_by(|a, b| a.1 == b.1) {
            let rate_ppm = alike.first().map_or(0, |(_, rate)| *rate);
            self.add(
                Account::Tax { rate_ppm },
                list.tax(alike).wrapping_mul(sign),
            );
        }
    }

    fn portion(&self, amount: i64) -> Split {
        let parts = self
            .parts
            .iter()
            .map(|(account, part)| (*account, part_of(*part, amount, self.whole)));
        Split {
            whole: amount,
            parts: parts.collect(),
        }
    }

    fn credits(&self, rest: Account) -> impl Iterator<Item = (Account, i64)> {
        let left = self
            .whole
            .wrapping_sub(sum(self.parts.iter().map(|(_, part)| *part)));
        self.parts.iter().copied().chain([(rest, left)])
    }

    fn subtract(&mut self, other: &Split) {
        self.whole = self.whole.wrapping_sub(other.whole);
        for (account, amount) in &other.parts {
            self.add(*account, amount.wrapping_neg());
        }
    }

    /// Drafts `amount` of the whole in proportion: as credits with the sign -1, as debits with 1.
    fn draft(
        &self,
        ledger: &mut Ledger,
        (rest, currency): (Account, Currency),
        amount: i64,
        sign: i64,
    ) {
        let mut left = amount;
        for (account, part) in &self.parts {
            let part = if amount == self.whole {
                *part
            } else {
                part_of(*part, amount, self.whole)
            };
            ledger.draft(*account, currency, part.wrapping_mul(sign));
            left = left.wrapping_sub(part);
        }
        ledger.draft(rest, currency, left.wrapping_mul(sign));
    }
}

impl Shares {
    /// Splits a price. `sections` has the section of each ticket.
    pub(crate) fn of(price: &Price, list: &List, sections: &[u16], parties: Parties<'_>) -> Shares {
        let paid = list.taxed(price);
        let mut shares = Shares::default();
        shares.tickets.whole = list.gross(&paid);
        shares.fees.whole = price.total.wrapping_sub(shares.tickets.whole);
        let mut full = paid.clone();
        for off in &price.off {
            let rule = list.limits.get(usize::from(off.rule));
            let is_meant = |id: &String| rule.is_some_and(|rule| rule.id.eq_ignore_ascii_case(id));
            if parties.policy.platform_pays.iter().any(is_meant)
                && let Some((amount, _)) = full.get_mut(usize::from(off.ticket))
            {
                *amount = amount.wrapping_add(off.amount);
            }
        }
        let promotion = shares.tickets.whole.wrapping_sub(list.gross(&full));
        shares.tickets.add(Account::PromotionCost, promotion);
        shares.add_commissions(list, &full, sections, parties);
        shares.tickets.add_taxes(list, full, 1);
        if shares.fees.whole != 0 {
            // The order's tax was rounded over tickets and fees together.
            let mut all = paid.clone();
            let fees = list.fee_lines(&price.tickets, parties.channel);
            all.extend(fees.map(|line| (line.amount, line.fee.tax_ppm)));
            shares.fees.add_taxes(list, all, 1);
            shares.fees.add_taxes(list, paid, -1);
        }
        shares
    }

    fn add_commissions(
        &mut self,
        list: &List,
        tickets: &[(i64, u32)],
        sections: &[u16],
        parties: Parties<'_>,
    ) {
        let mut earn = |partner, of: &[(i64, u32)], share_ppm: u32, per_ticket: i64| {
            let net = list.gross(of).wrapping_sub(list.tax(of));
            let share = part_of(net, share_ppm.into(), WHOLE_PPM.into());
            let fixed = sum(of.iter().map(|(amount, _)| per_ticket.min(*amount)));
            self.tickets
                .add(Account::Partner { partner }, share.wrapping_add(fixed));
        };
        if let Some(seller) = parties.policy.seller(parties.partner) {
            earn(seller.partner, tickets, seller.share_ppm, seller.per_ticket);
        }
        if !parties.referral.is_empty()
            && let Some(referral) = parties.policy.referral(parties.referral)
        {
            earn(referral.partner, tickets, referral.share_ppm, 0);
        }
        for supplier in &parties.policy.suppliers {
            let theirs = tickets
                .iter()
                .zip(sections)
                .filter(|(_, section)| supplier.sections.contains(section));
            let theirs: Vec<(i64, u32)> = theirs.map(|(ticket, _)| *ticket).collect();
            earn(supplier.partner, &theirs, supplier.share_ppm, 0);
        }
    }

    pub(crate) fn total(&self) -> i64 {
        self.tickets.whole.wrapping_add(self.fees.whole)
    }

    /// Returns the shares of so much of the tickets and of the fees.
    pub(crate) fn portion(&self, tickets: i64, fees: i64) -> Shares {
        Shares {
            tickets: self.tickets.portion(tickets),
            fees: self.fees.portion(fees),
        }
    }

    /// Returns what `credit` drafts.
    pub(crate) fn posted(&self) -> Posted {
        self.tickets
            .credits(Account::Organiser)
            .chain(self.fees.credits(Account::FeeIncome))
            .collect()
    }

    pub(crate) fn less(mut self, other: &Shares) -> Shares {
        self.tickets.subtract(&other.tickets);
        self.fees.subtract(&other.fees);
        self
    }

    /// Drafts everybody's share as earned.
    pub(crate) fn credit(&self, ledger: &mut Ledger, currency: Currency) {
        self.tickets.draft(
            ledger,
            (Account::Organiser, currency),
            self.tickets.whole,
            -1,
        );
        self.fees
            .draft(ledger, (Account::FeeIncome, currency), self.fees.whole, -1);
    }

    /// Returns the legs of a sale whose money the partner has collected.
    pub(crate) fn collected_by(&self, partner: PartnerId, currency: Currency) -> Arc<[Leg]> {
        let mut ledger = Ledger::default();
        self.credit(&mut ledger, currency);
        ledger.draft(Account::Partner { partner }, currency, self.total());
        ledger.take_draft()
    }

    /// Drafts so much of the tickets and of the fees as given back, by everybody in proportion.
    pub(crate) fn debit(&self, ledger: &mut Ledger, currency: Currency, tickets: i64, fees: i64) {
        self.tickets
            .draft(ledger, (Account::Organiser, currency), tickets, 1);
        self.fees
            .draft(ledger, (Account::FeeIncome, currency), fees, 1);
    }
}

/// The shares of an order without referral and suppliers, with everything that they depend on.
#[derive(Clone, Debug)]
pub(crate) struct KnownShares {
    pub(crate) price: Arc<Price>,
    pub(crate) policy: Arc<Policy>,
    pub(crate) seller: (PartnerId, ChannelId),
    pub(crate) shares: Shares,
    /// See `Shares::collected_by`.
    pub(crate) collected: Arc<[Leg]>,
}

impl KnownShares {
    #[inline]
    pub(crate) fn are_of(
        &self,
        price: &Price,
        policy: &Arc<Policy>,
        seller: (PartnerId, ChannelId),
    ) -> bool {
        let Price {
            version,
            origin: _,
            at_ms: _,
            open: _,
            codes: _,
            tickets,
            off,
            tax,
            total,
        } = &*self.price;
        (*total, *tax, *version, self.seller) == (price.total, price.tax, price.version, seller)
            && Arc::ptr_eq(&self.policy, policy)
            && (tickets, off) == (&price.tickets, &price.off)
    }
}
