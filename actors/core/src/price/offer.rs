//! Computes a single rule's *offer*: the discount that it would give each ticket. Offers are multiples of the list's
//! price step, and never take a ticket below the minimum price (the floor).

use core::cmp::Reverse;

use super::discount::{Item, Pricing, bit};
use super::{Kind, Rule, Scratch, Skip, Terms, share, sum};

impl Item {
    /// Returns a key that sorts by price, highest first. Tickets with equal keys are interchangeable.
    pub fn rank(&self) -> impl Ord + use<> {
        let state = (self.is_bundled, self.is_shared);
        (Reverse(self.price), self.kind, self.matches, self.counted_by, state)
    }
}

impl Rule {
    /// Checks that the order has enough tickets for the rule.
    pub(super) fn check_size(&self, rule_index: u8, items: &[Item]) -> Result<(), Skip> {
        // An item is a ticket. `matches` is the bit mask of the rules that may discount it, and `counted_by` of those
        // towards whose group size it counts.
        let matching = items.iter().filter(|item| item.matches & bit(rule_index) != 0);
        let prices = matching.map(|item| item.price);
        let Some(total) = prices.reduce(i64::saturating_add) else {
            let has_type = items.iter().any(|item| self.is_for_type(item.kind));
            return Err(if has_type { Skip::Section } else { Skip::Incomplete });
        };
        let members = || items.iter().filter(|item| item.counted_by & bit(rule_index) != 0);
        let count = members().count();
        let is_complete = || match &self.kind {
            Kind::Cheapest { group, .. } => count >= usize::from(*group),
            Kind::Bundle { of, .. } => of
                .iter()
                .all(|(kind, needed)| members().filter(|item| item.kind == *kind).count() >= usize::from(*needed)),
            _ => true,
        };
        if count < usize::from(self.min_count) {
            Err(Skip::MinCount)
        } else if total < self.min_total {
            Err(Skip::MinTotal)
        } else if is_complete() {
            Ok(())
        } else {
            Err(Skip::Incomplete)
        }
    }
}

impl Terms {
    /// Rounds down to a multiple of the step. A negative amount becomes 0.
    pub(super) fn in_steps(&self, amount: i64) -> i64 {
        let remainder = amount.checked_rem(self.step).unwrap_or(0);
        amount.saturating_sub(remainder).max(0)
    }

    /// Caps a discount so that the ticket stays at or above the floor.
    pub(super) fn cap_discount(&self, item: &Item, off: i64) -> i64 {
        self.in_steps(off.min(item.price.saturating_sub(self.floor)))
    }
}

impl Pricing<'_> {
    /// Sets each ticket's `offer` and returns their sum, which is positive. Sorts the tickets.
    pub(super) fn offer(&mut self, rule_index: u8, rule: &Rule, items: &mut [Item], budget: i64) -> Result<i64, Skip> {
        let count = items.iter().filter(|item| item.counted_by & bit(rule_index) != 0).count();
        items.sort_unstable_by_key(|item| (item.rank(), item.index));
        items.iter_mut().for_each(|item| item.offer = None);
        let (terms, stock) = (self.terms, self.inputs.stock_of(rule_index));
        let is_matching = |item: &Item| item.matches & bit(rule_index) != 0;
        let matching = items.iter_mut().filter(|item| is_matching(item));
        let discount_to = |item: &Item, price: i64| terms.cap_discount(item, item.price.saturating_sub(price));
        let tickets_max = rule.tickets_per_use.map_or(usize::MAX, usize::from);
        match rule.kind {
            Kind::Percent { off_ppm } => percent(terms, matching.take(tickets_max), off_ppm),
            Kind::Set { price } => {
                matching.take(tickets_max).for_each(|item| item.offer = Some(discount_to(item, price)))
            }
            Kind::First { until_sold, price } => {
                // An early-bird tier. Tickets that remain after a return keep it, even if it has since sold out.
                let is_remainder = self.inputs.is_remainder;
                let left = if is_remainder { u32::MAX } else { until_sold.saturating_sub(stock.sold) };
                if left == 0 {
                    return Err(Skip::Budget);
                }
                let entitled = matching.filter(|item| !is_remainder || item.prior_rules & bit(rule_index) != 0);
                for item in entitled.take(tickets_max.min(left as usize)) {
                    item.offer = Some(discount_to(item, price));
                }
            }
            Kind::Cheapest { group, take, off_ppm } => {
                let members = matching.filter(|item| item.counted_by & bit(rule_index) != 0);
                cheapest(terms, members.take(tickets_max).collect(), group, take, off_ppm, budget)?;
            }
            Kind::Amount { off } => {
                // As a group offer, the amount repeats for every `min_count` tickets. Otherwise it applies once.
                // Example: 10 off per 3 tickets gives 20 for 7, capped by `room`, their total price above the floor.
                let groups = count.checked_div(rule.min_count.into());
                let times = groups.filter(|_| self.grouping & bit(rule_index) != 0);
                let room = matching.map(|item| terms.cap_discount(item, i64::MAX));
                let amount = off.saturating_mul(times.unwrap_or(1) as i64).min(room.fold(0, i64::saturating_add));
                if terms.in_steps(budget) == 0 && amount > 0 {
                    return Err(Skip::Budget);
                }
                // With `gives_rest`, a budget that is too small is used up instead of making the rule fail.
                let amount = if rule.gives_rest { amount.min(budget) } else { amount };
                let all = items.iter().enumerate();
                let chosen = all.filter_map(|(at, item)| is_matching(item).then_some(at));
                self.spread(amount, &chosen.collect::<Vec<_>>(), items);
            }
            Kind::Bundle { price, .. } => {
                let mut groups = rule.groups(rule_index, items);
                groups.truncate(tickets_max.checked_div(groups.first().map_or(0, Vec::len)).unwrap_or(0));
                self.bundle(groups, price, items, budget)?;
            }
        }
        let offers = items.iter().filter_map(|item| item.offer);
        match offers.fold(0, i64::saturating_add) {
            0 => Err(Skip::Floor),
            sum if sum > budget => Err(Skip::Budget),
            sum => Ok(sum),
        }
    }

    /// Sells each of these groups for `price`, as far as that saves money and the budget allows.
    fn bundle(&mut self, groups: Vec<Vec<usize>>, price: i64, items: &mut [Item], budget: i64) -> Result<(), Skip> {
        // The reason to report if no group gets a discount.
        let mut skip = if groups.is_empty() { Skip::BestOf } else { Skip::Floor };
        let mut left = budget;
        for group in groups {
            let members = || group.iter().filter_map(|at| items.get(*at));
            let room = sum(members().map(|item| self.terms.cap_discount(item, i64::MAX)));
            let saving = sum(members().map(|item| item.price)).saturating_sub(price);
            let saving = self.terms.in_steps(saving.min(room));
            if saving > left {
                skip = Skip::Budget;
            } else {
                left = left.saturating_sub(saving);
                self.spread(saving, &group, items);
            }
        }
        // An untouched budget means that no group got a discount.
        if left == budget { Err(skip) } else { Ok(()) }
    }

    /// Divides a discount among the chosen tickets by price. A second pass gives what the floor blocked to the others.
    fn spread(&mut self, mut amount: i64, chosen: &[usize], items: &mut [Item]) {
        let terms = self.terms;
        let Scratch { weights, remainders, shares, .. } = self.scratch;
        let room = |item: &Item| (terms.cap_discount(item, i64::MAX)).saturating_sub(item.offer.unwrap_or(0));
        for by_price in [true, false] {
            let steps = amount.checked_div(terms.step).unwrap_or(0);
            if steps <= 0 {
                break;
            }
            let tickets = chosen.iter().filter_map(|at| items.get(*at));
            weights.clear();
            weights.extend(tickets.map(|item| if by_price { item.price } else { room(item) }));
            share(steps, weights, remainders, shares);
            for (at, steps) in chosen.iter().zip(shares.iter()) {
                if let Some(item) = items.get_mut(*at) {
                    let more = steps.saturating_mul(terms.step).min(room(item));
                    item.offer = Some(item.offer.unwrap_or(0).saturating_add(more));
                    amount = amount.saturating_sub(more);
                }
            }
        }
    }
}

/// Offers a percentage off each ticket. Parts of a common price, such as a bundle's, are rounded as a running sum, so
/// that the total does not depend on how that price was divided.
fn percent<'a>(terms: &Terms, items: impl Iterator<Item = &'a mut Item>, off_ppm: u32) {
    let mut shared = 0_i64;
    for item in items {
        let off = if item.is_shared {
            let before = terms.percent_off(shared, off_ppm);
            shared = shared.saturating_add(item.price);
            terms.percent_off(shared, off_ppm).saturating_sub(before)
        } else {
            terms.percent_off(item.price, off_ppm)
        };
        item.offer = Some(terms.cap_discount(item, off));
    }
}

/// Discounts the `take` cheapest tickets in each group of `size`, as in "3 for 2". Groups are formed from the highest
/// price down, which is the best that a buyer could achieve with separate orders.
fn cheapest(
    terms: &Terms,
    mut members: Vec<&mut Item>,
    size: u16,
    take: u16,
    off_ppm: u32,
    budget: i64,
) -> Result<(), Skip> {
    let off = |item: &Item| terms.cap_discount(item, terms.percent_off(item.price, off_ppm));
    let (mut left, mut is_over_budget) = (budget, false);
    for group in members.chunks_exact_mut(size.max(1).into()) {
        group.sort_by_key(|item| item.price);
        let offers = group.iter().take(take.into()).map(|item| off(item));
        let sum = offers.fold(0, i64::saturating_add);
        if sum > left {
            is_over_budget = true;
            continue;
        }
        left = left.saturating_sub(sum);
        for item in group.iter_mut().take(take.into()) {
            item.offer = Some(off(item));
        }
    }
    if is_over_budget && left == budget {
        return Err(Skip::Budget);
    }
    Ok(())
}
