//! Prices a whole order in one pass over ticket types, list prices, discount rules, fees and taxes. Also reprices the
//! tickets that remain after a partial return.

use core::cmp::Reverse;
use std::borrow::Cow;

use super::{
    AMOUNT_MAX, List, PricingError, PurchaseOptions, RuleInputs, RuleStock, Scratch, Skip, Step, Ticket, TicketFlags,
    bit,
};
use crate::ids::ChannelId;
use crate::promo_codes::shared::Allowance;
use crate::promo_codes::{CodeBook, EnteredCodes};

/// The price of the tickets in one hold or order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Price {
    /// The version of the price list that was used, starting at 1.
    pub version: u32,
    /// Equal in the orders that share one purchase's discounts through exchanges and resales; 0 in all others.
    pub origin: u32,
    /// When the price was calculated. Repricing after a partial return uses the same time and the same
    /// `eligible_rules`.
    pub at_ms: u64,
    /// A bit for each discount rule that the buyer was eligible for.
    pub eligible_rules: u64,
    /// In the order of the hold's seats.
    pub tickets: Vec<PricedTicket>,
    /// The discounts, sorted by rule.
    pub discounts: Vec<AppliedDiscount>,
    /// Included in `total`.
    pub tax: i64,
    /// The amount that the buyer pays, including fees and taxes.
    pub total: i64,
    /// Empty in holds and orders from before log level 3.
    pub codes: EnteredCodes,
}

/// One ticket's type and its price after discounts, without fees.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PricedTicket {
    pub kind: u16,
    pub price: i64,
    pub marks: TicketFlags,
}

/// The discount that one rule gave on one ticket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AppliedDiscount {
    pub rule: u8,
    pub ticket: u16,
    pub amount: i64,
}

/// The tickets to be priced, and the circumstances of the purchase.
#[derive(Clone, Copy, Debug)]
pub struct Basket<'a> {
    pub now_ms: u64,
    /// The system time, which is later while `now_ms` is provisional. A discount ends by either.
    pub date_ms: u64,
    pub channel: ChannelId,
    /// The buyer's choices, such as ticket types and promo codes.
    pub options: &'a PurchaseOptions,
    /// The location of each ticket, in request order.
    pub spots: &'a [PriceLocation],
    /// The multiplier of each ticket's list price. Missing entries count as 1.
    pub fares: &'a [u16],
    /// The event's add-on sections, whose tickets do not count as people.
    pub add_ons: &'a [PriceLocation],
    /// The remaining budget and uses of each rule. Rules without an entry are unlimited.
    pub stock: &'a [RuleStock],
}

/// The parts of a ticket's location that affect its price.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PriceLocation {
    pub category: u16,
    /// `None` if it is not known yet. Rules that are restricted to sections then skip the ticket.
    pub section: Option<u16>,
}

/// Multiplies a list price by `fare`, capped at `AMOUNT_MAX`.
pub fn apply_fare(list_price: i64, fare: u16) -> i64 {
    list_price.saturating_mul(fare.into()).min(AMOUNT_MAX)
}

impl Price {
    /// Returns each ticket's list price, before discounts.
    pub fn list_prices(&self) -> Vec<i64> {
        let mut listed: Vec<i64> = self.tickets.iter().map(|priced| priced.price).collect();
        for discount in &self.discounts {
            if let Some(price) = listed.get_mut(usize::from(discount.ticket)) {
                *price = price.saturating_add(discount.amount);
            }
        }
        listed
    }

    /// Returns the discounts of each ticket.
    pub fn discounts_by_ticket(&self) -> Vec<Vec<AppliedDiscount>> {
        let mut by_ticket = vec![Vec::new(); self.tickets.len()];
        for discount in &self.discounts {
            if let Some(discounts) = by_ticket.get_mut(usize::from(discount.ticket)) {
                discounts.push(*discount);
            }
        }
        by_ticket
    }

    /// Reorders the tickets. `order` contains the old index of the ticket at each new position.
    pub fn reorder(&mut self, order: &[u16]) {
        let tickets = order.iter().filter_map(|from| self.tickets.get(usize::from(*from)));
        let tickets: Vec<PricedTicket> = tickets.copied().collect();
        let mut new_indexes = vec![0_u16; order.len()];
        for (to, from) in (0_u16..).zip(order) {
            if let Some(index) = new_indexes.get_mut(usize::from(*from)) {
                *index = to;
            }
        }
        for discount in &mut self.discounts {
            let new_index = new_indexes.get(usize::from(discount.ticket));
            discount.ticket = new_index.copied().unwrap_or(0);
        }
        self.discounts.sort_by_key(|it| (it.rule, it.ticket));
        self.tickets = tickets;
    }
}

impl List {
    /// Prices a basket, and calls `on_step` for each discount applied or rule skipped.
    pub fn price(
        &self,
        basket: &Basket<'_>,
        scratch: &mut Scratch,
        on_step: impl FnMut(Step),
    ) -> Result<Price, PricingError> {
        self.price_with_codes(&CodeBook::default(), &[], basket, scratch, on_step)
    }

    /// Works like `price`, with a sale's added codes and the uses of all its codes.
    pub(crate) fn price_with_codes(
        &self,
        book: &CodeBook,
        allowances: &[Allowance],
        basket: &Basket<'_>,
        scratch: &mut Scratch,
        mut on_step: impl FnMut(Step),
    ) -> Result<Price, PricingError> {
        let Basket { now_ms, date_ms, channel, options, spots, fares, add_ons, stock } = *basket;
        let kinds = self.kinds(options, spots.len())?;
        let mut tickets = Vec::with_capacity(kinds.len());
        for (spot, kind) in spots.iter().zip(kinds.iter().copied()) {
            let PriceLocation { category, section } = *spot;
            let fare = fares.get(tickets.len()).copied().unwrap_or(1);
            let price = self.list_price(category, kind).map(|listed| apply_fare(listed, fare));
            tickets.push(Ticket {
                kind,
                section,
                price: price.ok_or(PricingError::NotSoldHere { category, kind })?,
                rules: 0,
            });
        }
        if !options.amounts.is_empty() {
            for (ticket, amount) in tickets.iter_mut().zip(options.ticket_amounts()) {
                if let Some(amount) = amount {
                    self.check_amount(ticket.kind, ticket.price, amount)?;
                    ticket.price = amount;
                }
            }
        }
        let mut stock = Cow::Borrowed(stock);
        for allowance in allowances {
            allowance.restrict(self, stock.to_mut());
        }
        let mut codes = book.enter(self, &options.codes, &kinds, allowances)?;
        self.check_buyer(&kinds, options, channel, now_ms, &codes)?;
        let eligible = self.eligible_rules(options, channel, &codes);
        let ended = eligible & self.terms.ending_between(now_ms, date_ms);
        let mut price = Price { at_ms: now_ms, eligible_rules: eligible & !ended, ..Price::default() };
        let inputs = RuleInputs { now_ms, eligible_rules: price.eligible_rules, stock: &stock, is_remainder: false };
        self.apply_discounts(&mut price, tickets, &inputs, add_ons, scratch, &mut |step| {
            on_step(match step {
                Step::Skipped { rule, .. } if ended & bit(rule) != 0 => Step::Skipped { rule, why: Skip::Time },
                _ => codes.explain(step, self),
            })
        });
        price.codes = codes;
        self.recompute_totals(&mut price, channel);
        Ok(price)
    }

    /// Reprices the tickets that remain after a partial return, with the same rules in the same order. Tickets keep
    /// their tier, but other discounts that depended on the returned tickets are re-evaluated. `remaining` has the
    /// section of each remaining ticket, and `None` for each returned one.
    pub fn price_remaining(
        &self,
        price: &Price,
        remaining: &[Option<u16>],
        channel: ChannelId,
        stock: &[RuleStock],
        add_ons: &[PriceLocation],
    ) -> Price {
        // For each ticket, a bit for each rule that discounted it.
        let mut rules = vec![0_u64; price.tickets.len()];
        for discount in &price.discounts {
            if let Some(rules) = rules.get_mut(usize::from(discount.ticket)) {
                *rules |= bit(discount.rule);
            }
        }
        let mut tickets = Vec::new();
        for (((&section, ticket), price), rules) in
            remaining.iter().zip(&price.tickets).zip(price.list_prices()).zip(rules)
        {
            if section.is_some() {
                tickets.push(Ticket { kind: ticket.kind, section, price, rules });
            }
        }
        let mut repriced = Price {
            version: price.version,
            at_ms: price.at_ms,
            codes: price.codes.clone(),
            eligible_rules: price.eligible_rules,
            ..Price::default()
        };
        let inputs =
            RuleInputs { now_ms: price.at_ms, eligible_rules: price.eligible_rules, stock, is_remainder: true };
        let scratch = &mut Scratch::default();
        self.apply_discounts(&mut repriced, tickets, &inputs, add_ons, scratch, &mut |_| {});
        repriced.set_by_post(price.is_by_post());
        self.recompute_totals(&mut repriced, channel);
        repriced
    }

    /// Applies the discount rules. They see the most expensive tickets first, so the price does not depend on the order
    /// in which tickets were requested.
    fn apply_discounts(
        &self,
        price: &mut Price,
        mut tickets: Vec<Ticket>,
        inputs: &RuleInputs<'_>,
        add_ons: &[PriceLocation],
        scratch: &mut Scratch,
        on_step: &mut impl FnMut(Step),
    ) {
        // Among equal tickets, those that were discounted by earlier rules come first.
        let rank = |ticket: &Ticket| {
            let earlier_rules = Reverse(ticket.rules.reverse_bits());
            (Reverse(ticket.price), ticket.kind, ticket.section, earlier_rules)
        };
        // Stays empty if the tickets are already sorted.
        let mut indexes: Vec<u16> = Vec::new();
        if !tickets.is_sorted_by_key(rank) {
            let mut sorted: Vec<(u16, Ticket)> = (0_u16..).zip(tickets).collect();
            sorted.sort_by_key(|(_, ticket)| rank(ticket));
            (indexes, tickets) = sorted.into_iter().unzip();
        }
        let original_index = |at: u16| indexes.get(usize::from(at)).copied().unwrap_or(at);
        let discounts = &mut price.discounts;
        let context = self.context(add_ons);
        // Record each discount, and report it with the ticket's index from before the sort.
        self.terms.price_in(inputs, &context, &mut tickets, scratch, |step| {
            on_step(match step {
                Step::Off { rule, ticket, amount } => {
                    let ticket = original_index(ticket);
                    discounts.push(AppliedDiscount { rule, ticket, amount });
                    Step::Off { rule, ticket, amount }
                }
                Step::Skipped { .. } => step,
            });
        });
        discounts.sort_by_key(|it| (it.rule, it.ticket));
        price.tickets = vec![PricedTicket::new(0, 0); tickets.len()];
        for (at, ticket) in (0_u16..).zip(&tickets) {
            if let Some(priced) = price.tickets.get_mut(usize::from(original_index(at))) {
                (priced.kind, priced.price) = (ticket.kind, ticket.price);
            }
        }
    }
}
