//! The discounts of a price list that was set before `Feature::CorrectedPrices`. They replay as at log level 2.

use crate::price::{Kind, RULES_MAX, Rule, RuleInputs, Scratch, Skip, Step, Terms, Ticket, bit, share};

impl Terms {
    /// Applies the rules in order, and reports every step.
    pub(crate) fn discount_at_level_2(
        &self,
        inputs: &RuleInputs<'_>,
        tickets: &mut [Ticket],
        scratch: &mut Scratch,
        mut on_step: impl FnMut(Step),
    ) {
        let mut rules = (0_u8..).zip(self.rules()).peekable();
        while let Some((number, rule)) = rules.next() {
            let result = self.evaluate_rule(number, rule, inputs, tickets, scratch);
            if rule.best_of.is_none() {
                match result {
                    Ok(_) => self.apply_at_level_2(number, tickets, &scratch.amounts, &mut on_step),
                    Err(why) => on_step(Step::Skipped { rule: number, why }),
                }
                continue;
            }
            // Rules in one best-of group all start from the same prices, and only the largest discount applies. `best`
            // is that discount with its rule's number, and `scratch.best` keeps its amounts per ticket.
            let mut best = result.ok().map(|sum| (sum, number));
            core::mem::swap(&mut scratch.amounts, &mut scratch.best);
            let mut skipped = [None; RULES_MAX];
            let mut note_skip = |number: u8, why: Option<Skip>| {
                if let Some(slot) = skipped.get_mut(usize::from(number)) {
                    *slot = why;
                }
            };
            note_skip(number, result.err());
            let mut last = number;
            while let Some((number, rule)) = rules.next_if(|(_, next)| next.best_of == rule.best_of) {
                last = number;
                match self.evaluate_rule(number, rule, inputs, tickets, scratch) {
                    Ok(sum) if best.is_none_or(|(max, _)| sum > max) => {
                        best = Some((sum, number));
                        core::mem::swap(&mut scratch.amounts, &mut scratch.best);
                    }
                    Ok(_) => {}
                    Err(why) => note_skip(number, Some(why)),
                }
            }
            // Apply the winner, and report the others as skipped, in rule order.
            for number in number..=last {
                let why = skipped.get(usize::from(number)).copied().flatten();
                match best {
                    Some((_, best)) if best == number => {
                        self.apply_at_level_2(number, tickets, &scratch.best, &mut on_step);
                    }
                    _ => on_step(Step::Skipped { rule: number, why: why.unwrap_or(Skip::BestOf) }),
                }
            }
        }
    }

    /// Subtracts a rule's discount from each ticket, down to the minimum price.
    fn apply_at_level_2(&self, rule: u8, tickets: &mut [Ticket], amounts: &[i64], on_step: &mut impl FnMut(Step)) {
        let mut has_changed = false;
        for ((at, ticket), amount) in (0_u16..).zip(tickets).zip(amounts) {
            let max = ticket.price.saturating_sub(self.floor()).max(0);
            let amount = max.min(*amount);
            if amount > 0 {
                ticket.price = ticket.price.saturating_sub(amount);
                ticket.rules |= bit(rule);
                has_changed = true;
                on_step(Step::Off { rule, ticket: at, amount });
            }
        }
        if !has_changed {
            on_step(Step::Skipped { rule, why: Skip::Floor });
        }
    }

    /// Fills `scratch.amounts` with the rule's discount on each ticket, and returns the sum.
    fn evaluate_rule(
        &self,
        number: u8,
        rule: &Rule,
        inputs: &RuleInputs<'_>,
        tickets: &[Ticket],
        scratch: &mut Scratch,
    ) -> Result<i64, Skip> {
        let Scratch { amounts, order: indexes, remainders, weights, shares, .. } = scratch;
        amounts.clear();
        amounts.resize(tickets.len(), 0);
        // First check the rule's conditions, then compute the discount for its kind, and finally check its budget.
        rule.check_open(number, inputs)?;
        // The stock is what remains of the rule's budget, uses and early-bird tier.
        let stock = inputs.stock_of(number);
        let is_of_type = |ticket: &Ticket| rule.is_for_type(ticket.kind);
        let is_in_section = |ticket: &Ticket| {
            let is_in = |section| rule.sections.binary_search(&section).is_ok();
            rule.sections.is_empty() || ticket.section.is_some_and(is_in)
        };
        let is_eligible = |ticket: &Ticket| is_of_type(ticket) && is_in_section(ticket);
        let eligible = tickets.iter().filter(|ticket| is_eligible(ticket));
        let (count, total) = eligible.fold((0_usize, 0_i64), |(count, total), ticket| {
            (count.saturating_add(1), total.saturating_add(ticket.price))
        });
        if count == 0 {
            return Err(if tickets.iter().any(is_of_type) { Skip::Section } else { Skip::Incomplete });
        }
        if count < usize::from(rule.min_count) {
            return Err(Skip::MinCount);
        }
        if total < rule.min_total {
            return Err(Skip::MinTotal);
        }
        let indexed = || (0_u16..).zip(tickets).filter(|(_, ticket)| is_eligible(ticket));
        let mut set_amount = |at: u16, amount: i64| {
            if let Some(slot) = amounts.get_mut(usize::from(at)) {
                *slot = amount.max(0);
            }
        };
        match &rule.kind {
            Kind::Percent { off_ppm } => {
                indexed().for_each(|(at, ticket)| set_amount(at, self.percent_off(ticket.price, *off_ppm)));
            }
            Kind::Set { price } => {
                indexed().for_each(|(at, ticket)| set_amount(at, ticket.price.saturating_sub(*price)));
            }
            Kind::First { until_sold, price } => {
                // An early-bird tier. Tickets that remain after a return keep it if they had it, even if it is sold
                // out.
                let left =
                    if inputs.is_remainder { usize::MAX } else { until_sold.saturating_sub(stock.sold) as usize };
                if left == 0 {
                    return Err(Skip::Budget);
                }
                let had_rule = |ticket: &Ticket| ticket.rules & bit(number) != 0;
                let pricier =
                    indexed().filter(|(_, ticket)| ticket.price > *price && (!inputs.is_remainder || had_rule(ticket)));
                for (at, ticket) in pricier.take(left) {
                    set_amount(at, ticket.price.saturating_sub(*price));
                }
            }
            Kind::Cheapest { group, take: per_group, off_ppm } => {
                // As in "three for two": discount `per_group` of the cheapest tickets for each complete group.
                let groups = count.checked_div(usize::from(*group)).unwrap_or(0);
                indexes.clear();
                indexes.extend(indexed().map(|(at, _)| at));
                let price = |at: &u16| tickets.get(usize::from(*at)).map_or(0, |it| it.price);
                indexes.sort_by_key(price);
                let reduced = groups.saturating_mul(usize::from(*per_group));
                for at in indexes.iter().take(reduced) {
                    set_amount(*at, self.percent_off(price(at), *off_ppm));
                }
            }
            Kind::Amount { off } => {
                // A fixed amount, divided by price. With `gives_rest`, the last of the budget is granted as a smaller
                // discount.
                let amount = (*off).min(total);
                let amount = match stock.budget {
                    Some(budget) if amount > budget && rule.gives_rest => budget,
                    Some(budget) if amount > budget => return Err(Skip::Budget),
                    _ => amount,
                };
                weights.clear();
                weights.extend(indexed().map(|(_, ticket)| ticket.price));
                share(amount, weights, remainders, shares);
                indexed().zip(shares.iter()).for_each(|((at, _), share)| set_amount(at, *share));
            }
            Kind::Bundle { of: contents, price } => {
                // Fill one bundle with the first tickets of each type, and divide its saving among them by price.
                let chosen = indexes;
                chosen.clear();
                for (kind, count) in contents {
                    let of_kind = indexed().filter(|(_, ticket)| ticket.kind == *kind);
                    let before = chosen.len();
                    chosen.extend(of_kind.map(|(at, _)| at).take(usize::from(*count)));
                    if chosen.len().saturating_sub(before) < usize::from(*count) {
                        return Err(Skip::Incomplete);
                    }
                }
                let prices = chosen.iter().filter_map(|at| tickets.get(usize::from(*at)));
                weights.clear();
                weights.extend(prices.map(|ticket| ticket.price));
                let whole = weights.iter().copied().fold(0, i64::saturating_add);
                let amount = whole.saturating_sub(*price).max(0);
                if amount == 0 {
                    return check_budget(stock.budget, 0);
                }
                share(amount, weights, remainders, shares);
                chosen.iter().zip(shares.iter()).for_each(|(at, share)| set_amount(*at, *share));
            }
        }
        let sum = amounts.iter().copied().fold(0, i64::saturating_add);
        check_budget(stock.budget, sum)
    }
}

/// Grants a discount in full or not at all, because a partial "three for two" would be a different offer.
fn check_budget(budget: Option<i64>, sum: i64) -> Result<i64, Skip> {
    match budget {
        Some(budget) if sum > budget => Err(Skip::Budget),
        _ => Ok(sum),
    }
}
