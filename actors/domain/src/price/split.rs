//! Finds the cheapest way to divide an order into parts, so that nobody saves by placing several orders.
//!
//! One rule finds its own best price, but several can compete for tickets. The general problem is set packing, so the
//! search has limits, beyond which the order is priced as a whole. It is an unbounded knapsack: a *selection* is a number
//! of tickets from each class of interchangeable tickets, and its index is those numbers in mixed radix.

use super::discount::{EFFORT_MAX, Item, Pricing};
use super::{Kind, Rule};

/// Enough for any 12 tickets, and for many more if some are alike.
const SELECTIONS_MAX: usize = 4_096;
/// The limit on selections times tickets times rules.
const WORK_MAX: usize = 400_000;

impl Pricing<'_> {
    /// Returns the tickets with their parts, or `None` if the order should stay whole.
    pub(super) fn split(&mut self, items: &mut [Item]) -> Option<Vec<Item>> {
        if !self.rules_compete() {
            return None;
        }
        items.sort_unstable_by_key(|item| (item.rank(), item.at));
        let mut classes: Vec<&[Item]> = items.chunk_by(|a, b| a.rank() == b.rank()).collect();
        let sizes: Vec<usize> = classes.iter().map(|class| class.len()).collect();
        let selections = index(&sizes, &sizes).saturating_add(1);
        let work = (selections.saturating_mul(items.len()))
            .saturating_mul(self.repeatable.count_ones() as usize);
        if selections > SELECTIONS_MAX || work > WORK_MAX {
            return None;
        }
        let active = core::mem::replace(&mut self.active, self.repeatable);
        self.effort = EFFORT_MAX.saturating_mul(4);
        let best = self.search(&classes, &sizes, selections);
        self.active = active;

        let mut parts = Vec::with_capacity(items.len());
        let (mut left, mut part) = (selections.saturating_sub(1), 0_u16);
        while let Some(&(_, mut selection @ 1..)) = best.get(left) {
            left = left.saturating_sub(selection);
            for (class, size) in classes.iter_mut().zip(&sizes) {
                let radix = size.saturating_add(1);
                let (taken, rest) = class.split_at_checked(selection.checked_rem(radix)?)?;
                parts.extend(taken.iter().map(|item| Item { part, ..*item }));
                (*class, selection) = (rest, selection.checked_div(radix)?);
            }
            part = part.saturating_add(1);
        }
        (part > 1 && left == 0).then_some(parts)
    }

    /// Returns whether one rule's choice of tickets can reduce another discount.
    fn rules_compete(&self) -> bool {
        let mut rules = self.terms.numbered(self.repeatable).map(|(_, rule)| rule);
        let mut pairs = rules.clone().zip(rules.clone().skip(1));
        let compete = |(rule, next): (&Rule, &Rule)| {
            let are_rivals = rule.best_of.is_some() && rule.best_of == next.best_of;
            match (&rule.kind, &next.kind) {
                (Kind::Percent { .. }, Kind::Percent { .. }) => {
                    are_rivals && (rule.types != next.types || rule.sections != next.sections)
                }
                (Kind::Percent { .. } | Kind::Set { .. }, _) => are_rivals,
                _ => true,
            }
        };
        // The repetitions of such a bundle compete for the tickets that are below the floor.
        let undercuts_floor = |rule: &Rule| match &rule.kind {
            Kind::Bundle { of, price } => {
                let counts = of.iter().map(|(_, count)| i64::from(*count));
                *price < self.terms.floor.saturating_mul(counts.sum())
            }
            _ => false,
        };
        pairs.any(compete) || rules.any(undercuts_floor)
    }

    /// Returns, for each selection, its lowest total and one of the parts that achieve it.
    fn search(
        &mut self,
        classes: &[&[Item]],
        sizes: &[usize],
        selections: usize,
    ) -> Vec<(i64, usize)> {
        let mut best = vec![(0_i64, 0)];
        best.resize(selections, (i64::MAX, 0));
        let (mut counts, mut others) = (vec![0; sizes.len()], vec![0; sizes.len()]);
        let mut items: Vec<Item> = Vec::new();
        while advance(&mut counts, sizes) {
            items.clear();
            for (class, count) in classes.iter().zip(&counts) {
                items.extend(class.iter().take(*count));
            }
            let (part, price) = (index(&counts, sizes), self.run(&mut items, 0, |_| {}));
            // Most selections cost no less than their own parts, so no larger one needs them.
            if best.get(part).is_none_or(|(lowest, _)| price >= *lowest) {
                continue;
            }
            let room = sizes.iter().zip(&counts);
            let room: Vec<usize> = room
                .map(|(size, count)| size.saturating_sub(*count))
                .collect();
            loop {
                let rest = index(&others, sizes);
                let total = (best.get(rest)).map_or(i64::MAX, |rest| rest.0.saturating_add(price));
                if let Some(both) = best.get_mut(rest.saturating_add(part))
                    && total < both.0
                {
                    *both = (total, part);
                }
                if !advance(&mut others, &room) {
                    break;
                }
            }
        }
        best
    }
}

fn index(counts: &[usize], sizes: &[usize]) -> usize {
    let digits = counts.iter().zip(sizes).rev();
    digits.fold(0_usize, |index, (count, size)| {
        index
            .saturating_mul(size.saturating_add(1))
            .saturating_add(*count)
    })
}

/// Moves to the next selection within `limits`. After the last one, returns `false` and is back at the empty one.
fn advance(counts: &mut [usize], limits: &[usize]) -> bool {
    counts.iter_mut().zip(limits).any(|(count, limit)| {
        *count = if *count < *limit {
            count.saturating_add(1)
        } else {
            0
        };
        *count > 0
    })
}
