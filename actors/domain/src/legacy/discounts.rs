//! The discounts of a price list that was set before `Feature::CorrectedPrices`.

use crate::price::{Given, Kind, RULES_MAX, Rule, Scratch, Skip, Step, Terms, Ticket, share};

impl Terms {
    /// Applies the rules in order, and reports every step.
    pub(crate) fn discount_at_level_2(
        &self,
        given: &Given<'_>,
        tickets: &mut [Ticket],
        scratch: &mut Scratch,
        mut tell: impl FnMut(Step),
    ) {
        let mut rules = (0_u8..).zip(self.rules()).peekable();
        while let Some((number, rule)) = rules.next() {
            let found = self.reduce(number, rule, given, tickets, scratch);
            if rule.best_of.is_none() {
                match found {
                    Ok(_) => self.take_off(number, tickets, &scratch.off, &mut tell),
                    Err(why) => tell(Step::Skipped { rule: number, why }),
                }
                continue;
            }
            // All of one name look at the same prices.
            let mut best = found.ok().map(|sum| (sum, number));
            core::mem::swap(&mut scratch.off, &mut scratch.best);
            let mut skipped = [None; RULES_MAX];
            let mut note = |number: u8, why: Option<Skip>| {
                if let Some(place) = skipped.get_mut(usize::from(number)) {
                    *place = why;
                }
            };
            note(number, found.err());
            let mut last = number;
            while let Some((number, rule)) = rules.next_if(|(_, next)| next.best_of == rule.best_of)
            {
                last = number;
                match self.reduce(number, rule, given, tickets, scratch) {
                    Ok(sum) if best.is_none_or(|(most, _)| sum > most) => {
                        best = Some((sum, number));
                        core::mem::swap(&mut scratch.off, &mut scratch.best);
                    }
                    Ok(_) => {}
                    Err(why) => note(number, Some(why)),
                }
            }
            for number in number..=last {
                let why = skipped.get(usize::from(number)).copied().flatten();
                match best {
                    Some((_, best)) if best == number => {
                        self.take_off(number, tickets, &scratch.best, &mut tell);
                    }
                    _ => tell(Step::Skipped {
                        rule: number,
                        why: why.unwrap_or(Skip::BestOf),
                    }),
                }
            }
        }
    }

    /// Takes it off as far as the floor allows.
    fn take_off(&self, rule: u8, tickets: &mut [Ticket], off: &[i64], tell: &mut impl FnMut(Step)) {
        let mut changes = false;
        for ((at, ticket), off) in (0_u16..).zip(tickets).zip(off) {
            let most = ticket.price.saturating_sub(self.floor()).max(0);
            let amount = (*off).min(most);
            if amount > 0 {
                ticket.price = ticket.price.saturating_sub(amount);
                ticket.rules |= 1_u64.wrapping_shl(rule.into());
                changes = true;
                tell(Step::Off {
                    rule,
                    ticket: at,
                    amount,
                });
            }
        }
        if !changes {
            let why = Skip::Floor;
            tell(Step::Skipped { rule, why });
        }
    }

    /// Fills `scratch.off` with what the rule takes off each ticket, and returns the sum.
    fn reduce(
        &self,
        number: u8,
        rule: &Rule,
        given: &Given<'_>,
        tickets: &[Ticket],
        scratch: &mut Scratch,
    ) -> Result<i64, Skip> {
        let Scratch {
            off,
            order,
            rests,
            weights,
            shares,
            ..
        } = scratch;
        off.clear();
        off.resize(tickets.len(), 0);
        rule.check_open(number, given)?;
        let stock = given.stock_of(number);
        let is_of_type =
            |ticket: &Ticket| rule.types.is_empty() || rule.types.contains(&ticket.kind);
        let is_there = |ticket: &Ticket| {
            let is_in = |section| rule.sections.binary_search(&section).is_ok();
            rule.sections.is_empty() || ticket.section.is_some_and(is_in)
        };
        let is_meant = |ticket: &Ticket| is_of_type(ticket) && is_there(ticket);
        let meant = tickets.iter().filter(|ticket| is_meant(ticket));
        let (count, total) = meant.fold((0_usize, 0_i64), |(count, total), ticket| {
            (count.saturating_add(1), total.saturating_add(ticket.price))
        });
        if count == 0 {
            return Err(match tickets.iter().any(is_of_type) {
                true => Skip::Section,
                false => Skip::Incomplete,
            });
        }
        if count < usize::from(rule.min_count) {
            return Err(Skip::MinCount);
        }
        if total < rule.min_total {
            return Err(Skip::MinTotal);
        }
        // By place in the order, for kinds that look at the tickets one by one.
        let places = || {
            (0_u16..)
                .zip(tickets)
                .filter(|(_, ticket)| is_meant(ticket))
        };
        let mut take = |at: u16, amount: i64| {
            if let Some(off) = off.get_mut(usize::from(at)) {
                *off = amount.max(0);
            }
        };
        match &rule.kind {
            Kind::Percent { off_ppm } => {
                places().for_each(|(at, ticket)| take(at, self.part(ticket.price, *off_ppm)));
            }
            Kind::Set { price } => {
                places().for_each(|(at, ticket)| take(at, ticket.price.saturating_sub(*price)));
            }
            Kind::First { until_sold, price } => {
                let left = match given.are_rest {
                    true => usize::MAX,
                    false => until_sold.saturating_sub(stock.sold) as usize,
                };
                if left == 0 {
                    return Err(Skip::Budget);
                }
                let had = |ticket: &Ticket| ticket.rules.wrapping_shr(number.into()) & 1 == 1;
                let dearer = places().filter(|(_, ticket)| {
                    ticket.price > *price && (!given.are_rest || had(ticket))
                });
                for (at, ticket) in dearer.take(left) {
                    take(at, ticket.price.saturating_sub(*price));
                }
            }
            Kind::Cheapest {
                group,
                take: some,
                off_ppm,
            } => {
                let groups = count.checked_div(usize::from(*group)).unwrap_or(0);
                order.clear();
                order.extend(places().map(|(at, _)| at));
                let price = |at: &u16| tickets.get(usize::from(*at)).map_or(0, |it| it.price);
                order.sort_by_key(price);
                let reduced = groups.saturating_mul(usize::from(*some));
                for at in order.iter().take(reduced) {
                    take(*at, self.part(price(at), *off_ppm));
                }
            }
            Kind::Amount { off } => {
                let amount = (*off).min(total);
                let amount = match stock.budget {
                    Some(budget) if amount > budget && rule.gives_rest => budget,
                    Some(budget) if amount > budget => return Err(Skip::Budget),
                    _ => amount,
                };
                weights.clear();
                weights.extend(places().map(|(_, ticket)| ticket.price));
                share(amount, weights, rests, shares);
                places()
                    .zip(shares.iter())
                    .for_each(|((at, _), share)| take(at, *share));
            }
            Kind::Bundle { of, price } => {
                let chosen = order;
                chosen.clear();
                for (kind, count) in of {
                    let of_kind = places().filter(|(_, ticket)| ticket.kind == *kind);
                    let before = chosen.len();
                    chosen.extend(of_kind.map(|(at, _)| at).take(usize::from(*count)));
                    if chosen.len().saturating_sub(before) < usize::from(*count) {
                        return Err(Skip::Incomplete);
                    }
                }
                let prices = chosen.iter().filter_map(|at| tickets.get(usize::from(*at)));
                weights.clear();
                weights.extend(prices.map(|ticket| ticket.price));
                let whole: i64 = weights
                    .iter()
                    .fold(0, |sum, weight| sum.saturating_add(*weight));
                let amount = whole.saturating_sub(*price).max(0);
                if amount == 0 {
                    return within(stock.budget, 0);
                }
                share(amount, weights, rests, shares);
                chosen
                    .iter()
                    .zip(shares.iter())
                    .for_each(|(at, share)| take(*at, *share));
            }
        }
        let sum = off.iter().fold(0_i64, |sum, off| sum.saturating_add(*off));
        within(stock.budget, sum)
    }
}

/// Gives all of a discount or nothing: a part of "three for two" is something else.
fn within(budget: Option<i64>, sum: i64) -> Result<i64, Skip> {
    match budget {
        Some(budget) if sum > budget => Err(Skip::Budget),
        _ => Ok(sum),
    }
}
