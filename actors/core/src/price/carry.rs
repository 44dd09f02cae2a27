//! Carries discounts over to the new tickets of an exchange, and reclaims those for which tickets no longer qualify.

use core::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::discount::bit;
use super::{
    AppliedDiscount, Kind, List, Price, PriceLocation, PricedTicket, PurchaseOptions, Rule, RuleInputs, prorate, sum,
};
use crate::ids::ChannelId;

/// A price with the section of each ticket.
#[derive(Clone, Default)]
pub struct PriceWithSections {
    pub price: Price,
    pub sections: Vec<u16>,
}

impl PriceWithSections {
    /// Appends the tickets of a price that descends from the same purchase. Totals are not updated.
    pub fn join(&mut self, price: &Price, sections: &[u16]) {
        let first = self.price.tickets.len() as u16;
        let shift =
            |discount: &AppliedDiscount| AppliedDiscount { ticket: discount.ticket.saturating_add(first), ..*discount };
        (self.price.at_ms, self.price.eligible_rules) = (price.at_ms, price.eligible_rules);
        self.price.discounts.extend(price.discounts.iter().map(shift));
        self.price.tickets.extend(&price.tickets);
        self.sections.extend(sections);
    }
}

fn covers(rule: &Rule, section: u16) -> bool {
    !rule.misses_slot && (rule.sections.is_empty() || rule.sections.binary_search(&section).is_ok())
}

/// Returns the index of the old ticket that each new one replaces, matching by type and then by descending price.
fn pair_tickets(old: &Price, new: &[PricedTicket]) -> Vec<Option<usize>> {
    let listed = old.list_prices();
    let mut unpaired: BTreeMap<u16, Vec<usize>> = BTreeMap::new();
    for (at, priced) in old.tickets.iter().enumerate() {
        unpaired.entry(priced.kind).or_default().push(at);
    }
    // Sort each type's old tickets so that `pop` yields the most expensive one, and the earliest among equals.
    for indexes in unpaired.values_mut() {
        indexes.sort_by_key(|at| (listed.get(*at), Reverse(*at)));
    }
    let mut pairs = vec![None; new.len()];
    let mut waiting: Vec<_> = new.iter().zip(&mut pairs).collect();
    waiting.sort_by_key(|(priced, _)| Reverse(priced.price));
    waiting.retain_mut(|(priced, old)| {
        **old = unpaired.get_mut(&priced.kind).and_then(Vec::pop);
        old.is_none()
    });
    // New tickets without an old one of their type take any that is left.
    for ((_, old), at) in waiting.into_iter().zip(unpaired.into_values().flatten()) {
        *old = Some(at);
    }
    pairs
}

impl List {
    /// Gives new tickets the marks (flags such as waived fees) of those that they replace, and adds their price up.
    pub fn inherit_marks(&self, old: &Price, new: &mut Price, channel: ChannelId) {
        let waives_order_fee = old.tickets.iter().any(|priced| priced.marks.waives_order_fee);
        let listed = new.tickets.iter().zip(new.list_prices());
        let listed = Vec::from_iter(listed.map(|(priced, price)| PricedTicket::new(priced.kind, price)));
        for (priced, from) in new.tickets.iter_mut().zip(pair_tickets(old, &listed)) {
            let source = from.and_then(|at| old.tickets.get(at));
            priced.marks = source.map(|source| source.marks).unwrap_or_default();
            priced.marks.waives_order_fee = waives_order_fee;
        }
        self.recompute_totals(new, channel);
    }

    /// Applies the rules that need no code, limit or membership, such as weekday prices, to list prices. With
    /// `by_place_only`, it skips those that do not depend on the section or time slot.
    pub fn price_with_public_rules(
        &self,
        mut new: PriceWithSections,
        channel: ChannelId,
        add_ons: &[PriceLocation],
        by_place_only: bool,
        date_ms: u64,
    ) -> Price {
        for ((number, rule), limits) in (0_u8..).zip(&self.terms.rules).zip(&self.limits) {
            if !(by_place_only && rule.sections.is_empty())
                && !limits.is_restricted()
                && limits.audience.has(channel, &PurchaseOptions::default())
            {
                new.price.eligible_rules |= bit(number);
            }
        }
        new.price.eligible_rules &= !self.terms.ending_between(new.price.at_ms, date_ms);
        let sections = Vec::from_iter(new.sections.into_iter().map(Some));
        self.price_remaining(&new.price, &sections, channel, &[], add_ons)
    }

    /// Applies the discounts of the `old` tickets to the list prices of the `new` ones. `self` is the price list of the
    /// original purchase, and `newer` is the one that priced the new tickets. The caller computes the totals. Returns
    /// `None` if `self` lacks one of the new ticket types. `shared_budgets` are the rules with a budget outside the list.
    pub fn carry_over_discounts(
        &self,
        old: &PriceWithSections,
        new: &PriceWithSections,
        newer: &List,
        shared_budgets: &[u8],
        date_ms: u64,
    ) -> Option<Price> {
        let (old, old_sections) = (&old.price, &old.sections);
        let gainable = self.gainable_rules(old, newer, date_ms);
        // Start from the new list prices, with the ticket types renumbered for this list.
        let undiscounted = |(priced, price): (&PricedTicket, i64)| {
            let id = &newer.types.get(usize::from(priced.kind))?.id;
            let ticket_type = self.types.iter().position(|it| it.id.eq_ignore_ascii_case(id))? as u16;
            Some(PricedTicket::new(ticket_type, price))
        };
        let tickets = new.price.tickets.iter().zip(new.price.list_prices());
        let mut tickets: Vec<PricedTicket> = tickets.map(undiscounted).collect::<Option<_>>()?;
        let (old_list_prices, prior, mut discounts) = (old.list_prices(), old.discounts_by_ticket(), Vec::new());
        let pairs = pair_tickets(old, &tickets).into_iter().zip(&new.sections);
        // Replay each old ticket's rules on its replacement, with those that it gains in its new section. `source`
        // tracks the old ticket's price before each rule.
        for ((ticket, priced), (from, section)) in (0..=u16::MAX).zip(&mut tickets).zip(pairs) {
            let Some(from) = from else { continue };
            let mut source = PricedTicket { price: *old_list_prices.get(from)?, ..*old.tickets.get(from)? };
            let prior = prior.get(from)?;
            let gained = self.gained_rules(gainable, prior, priced.kind, *old_sections.get(from)?, *section);
            let rules = prior.iter().fold(gained, |rules, prior| rules | bit(prior.rule));
            for (rule, terms) in self.terms.rules_in_mask(rules) {
                let prior = prior.iter().find(|prior| prior.rule == rule);
                let amount = match (prior, &terms.kind) {
                    (Some(prior), _) => {
                        self.carried_amount(*prior, source, *priced, *section, newer, shared_budgets).unwrap_or(0)
                    }
                    (None, Kind::Percent { off_ppm }) => self.terms.percent_off(priced.price, *off_ppm),
                    (None, Kind::Set { price }) => priced.price.saturating_sub(*price),
                    (None, _) => 0,
                };
                let amount = amount.min(priced.price.saturating_sub(self.terms.floor));
                let prior_amount = prior.map_or(0, |prior| prior.amount);
                source.price = source.price.saturating_sub(prior_amount);
                if amount > 0 {
                    priced.price = priced.price.saturating_sub(amount);
                    discounts.push(AppliedDiscount { rule, ticket, amount });
                }
            }
        }
        discounts.sort_by_key(|discount| (discount.rule, discount.ticket));
        let mut codes = new.price.codes.clone();
        codes.supersede(&old.codes);
        Some(Price { tickets, discounts, codes, ..old.clone() })
    }

    /// Returns the mask of rules that a ticket may gain in a new section. They have no minimum or restriction, applied
    /// at the time of the purchase, still apply now, and are unchanged in `newer`.
    fn gainable_rules(&self, old: &Price, newer: &List, now_ms: u64) -> u64 {
        let is_open = |number, rule: &Rule, now_ms| {
            let inputs = RuleInputs { now_ms, eligible_rules: old.eligible_rules, stock: &[], is_remainder: true };
            rule.check_open(number, &inputs).is_ok()
        };
        let all = (0_u8..).zip(&self.terms.rules).zip(&self.limits);
        all.filter(|((number, rule), limits)| {
            let mut current = newer.terms.rules.iter().zip(&newer.limits);
            rule.min_count <= 1
                && rule.min_total == 0
                && rule.tickets_per_use.is_none()
                && !limits.is_restricted()
                && is_open(*number, rule, old.at_ms)
                && is_open(*number, rule, now_ms)
                && current.any(|current| current == (*rule, *limits))
        })
        .fold(0, |rules, ((number, _), _)| rules | bit(number))
    }

    /// Returns those of `rules` that a ticket gains by moving between sections, unless it keeps a competing discount.
    fn gained_rules(&self, rules: u64, prior: &[AppliedDiscount], ticket_type: u16, from: u16, to: u16) -> u64 {
        let prior = prior.iter().fold(0, |rules, prior| rules | bit(prior.rule));
        let applies = |(_, rule): &(u8, &Rule)| covers(rule, to) && rule.is_for_type(ticket_type);
        let retained = self.terms.rules_in_mask(prior).filter(applies);
        // Rules in the same `best_of` group compete: a ticket gets at most one of them.
        let mut groups = BTreeSet::<u8>::new();
        groups.extend(retained.filter_map(|(_, rule)| rule.best_of));
        let new = self.terms.rules_in_mask(rules).filter(applies);
        new.filter(|(_, rule)| !covers(rule, from) && rule.best_of.is_none_or(|name| groups.insert(name)))
            .fold(0, |rules, (number, _)| rules | bit(number))
    }

    /// Returns a rule's discount on a new ticket, given its `prior` discount on the `source` ticket. Both prices are
    /// those before the rule. The discount grows with the price only for a percentage that is still offered without a
    /// budget.
    fn carried_amount(
        &self,
        prior: AppliedDiscount,
        source: PricedTicket,
        new: PricedTicket,
        section: u16,
        newer: &List,
        shared_budgets: &[u8],
    ) -> Option<i64> {
        let at = usize::from(prior.rule);
        let (rule, limits) = (self.terms.rules.get(at)?, self.limits.get(at)?);
        // An add-on without a time slot qualifies through the order's other tickets, which `unearned` checks later.
        let is_untimed_add_on = rule.add_on_slots.as_ref().is_some_and(|it| it.untimed.binary_search(&section).is_ok());
        if !(is_untimed_add_on || covers(rule, section)) || !rule.is_for_type(new.kind) {
            return None;
        }
        let is_unlimited = || {
            let mut current = newer.limits.iter().zip(&newer.terms.rules);
            limits.budget.is_none()
                && !shared_budgets.contains(&prior.rule)
                && current.any(|(current, terms)| {
                    current.id == limits.id && current.budget.is_none() && terms.kind == rule.kind
                })
        };
        let amount = match rule.kind {
            Kind::Bundle { .. } if new.kind != source.kind => return None,
            _ if new.price == source.price => prior.amount,
            Kind::Percent { off_ppm } if is_unlimited() => {
                return Some(self.terms.percent_off(new.price, off_ppm));
            }
            Kind::Percent { off_ppm } | Kind::Cheapest { off_ppm, .. } => self.terms.percent_off(new.price, off_ppm),
            Kind::Amount { .. } => prior.amount,
            // The price that the rule set does not fall with a cheaper seat: if 100 became 60, a seat of 80 gets 20
            // off.
            Kind::First { .. } | Kind::Bundle { .. } | Kind::Set { .. } => {
                new.price.saturating_sub(source.price.saturating_sub(prior.amount))
            }
        };
        Some(amount.min(prior.amount))
    }

    /// Returns how much more discount the tickets have, per rule, than they would get as one order.
    pub fn unearned(&self, mut all: PriceWithSections, add_ons: &[PriceLocation]) -> UnearnedDiscounts {
        let mut by_rule: BTreeMap<u8, i64> = BTreeMap::new();
        for discount in &all.price.discounts {
            let amount = by_rule.entry(discount.rule).or_default();
            *amount = amount.saturating_add(discount.amount);
        }
        // Do not count on a restricted rule that the tickets do not already have, because it may be used up.
        for (rule, limits) in (0_u8..).zip(&self.limits) {
            if limits.is_restricted() && !by_rule.contains_key(&rule) {
                all.price.eligible_rules &= !bit(rule);
            }
        }
        let sections: Vec<Option<u16>> = all.sections.into_iter().map(Some).collect();
        // Only the discounts are needed, so the channel, which selects the fees, does not matter.
        let earned = self.price_remaining(&all.price, &sections, ChannelId(0), &[], add_ons);
        for discount in earned.discounts {
            let amount = by_rule.entry(discount.rule).or_default();
            *amount = amount.saturating_sub(discount.amount);
        }
        let net = sum(by_rule.values().copied()).max(0);
        let mut taxed = self.prices_with_tax_rates(&all.price);
        for ((amount, _), listed) in taxed.iter_mut().zip(all.price.list_prices()) {
            *amount = listed;
        }
        UnearnedDiscounts {
            by_rule,
            net,
            listed_gross: self.gross(&taxed),
            listed_net: sum(taxed.iter().map(|(amount, _)| *amount)),
        }
    }
}

/// Discounts for which the remaining tickets no longer qualify.
#[derive(Default)]
pub struct UnearnedDiscounts {
    by_rule: BTreeMap<u8, i64>,
    net: i64,
    /// The tickets' list prices with and without added tax, whose ratio converts between net and gross.
    listed_gross: i64,
    listed_net: i64,
}

impl UnearnedDiscounts {
    /// Returns the amount with added tax.
    pub fn gross(&self) -> i64 {
        prorate(self.net, self.listed_gross, self.listed_net)
    }

    /// Subtracts a gross amount that is accounted for elsewhere.
    pub fn minus(mut self, gross: i64) -> UnearnedDiscounts {
        let net = prorate(gross, self.listed_net, self.listed_gross);
        self.net = self.net.saturating_sub(net).max(0);
        self
    }

    /// Reclaims as much as possible from the discounts of one price, and recomputes its totals.
    pub fn take_from(&mut self, price: &mut Price, list: &List, channel: ChannelId) {
        for discount in &mut price.discounts {
            // Take back no more than this discount, its rule's unearned part or the total left, and reduce all three.
            let excess = self.by_rule.entry(discount.rule).or_default();
            let limit = list.round_down_to_step(self.net).min(*excess);
            let amount = discount.amount.min(limit).max(0);
            for left in [excess, &mut self.net, &mut discount.amount] {
                *left = left.saturating_sub(amount);
            }
            if let Some(priced) = price.tickets.get_mut(usize::from(discount.ticket)) {
                priced.price = priced.price.saturating_add(amount);
            }
        }
        price.discounts.retain(|discount| discount.amount > 0);
        list.recompute_totals(price, channel);
    }
}
