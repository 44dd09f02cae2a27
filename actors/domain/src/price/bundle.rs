//! Chooses the tickets of bundles. A bundle repeats, takes the most expensive tickets of each type, and leaves tickets to
//! later bundles when that saves more. No ticket is in two bundles.

use super::discount::{Item, Pricing, bit};
use super::{Kind, Rule, Skip};

/// By ticket type, the indices of the tickets that are in no bundle yet, highest price first.
type Pools<'a> = Vec<&'a [usize]>;

impl<'a> Pricing<'a> {
    /// Makes the offer of a bundle rule. `items` are sorted by price.
    pub(super) fn bundle(
        &mut self,
        number: u8,
        rule: &Rule,
        items: &mut [Item],
        budget: i64,
    ) -> Result<(), Skip> {
        let mut by_type: Vec<Vec<usize>> = Vec::new();
        for (at, item) in items.iter().enumerate() {
            if item.counts & bit(number) != 0 && !item.is_bundled {
                let kind = usize::from(item.kind);
                by_type.resize(by_type.len().max(kind.saturating_add(1)), Vec::new());
                if let Some(pool) = by_type.get_mut(kind) {
                    pool.push(at);
                }
            }
        }
        let mut pools: Pools<'_> = by_type.iter().map(Vec::as_slice).collect();
        let mut chosen = Vec::new();
        match self.take(rule, &mut pools.clone(), items, &mut chosen) {
            None => return Err(Skip::BestOf),
            Some(0) => return Err(Skip::Floor),
            Some(saving) if saving > budget => return Err(Skip::Budget),
            Some(_) => {}
        }
        let later = self.later_bundles(number, rule, items);
        let (_, times) = self.plan((rule, budget), &later, pools.clone(), items);
        if times == 0 {
            return Err(Skip::BestOf);
        }
        for _ in 0..times {
            let saving = self.take(rule, &mut pools, items, &mut chosen);
            self.spread(saving.unwrap_or(0), &chosen, items);
        }
        Ok(())
    }

    /// Takes one bundle's tickets out of the pools and returns what it saves, or `None` if there are too few.
    fn take(
        &self,
        rule: &Rule,
        pools: &mut Pools<'_>,
        items: &[Item],
        chosen: &mut Vec<usize>,
    ) -> Option<i64> {
        let Kind::Bundle { of, price } = &rule.kind else {
            return None;
        };
        chosen.clear();
        for (kind, count) in of {
            let pool = pools.get_mut(usize::from(*kind))?;
            let (taken, rest) = pool.split_at_checked(usize::from(*count))?;
            chosen.extend(taken);
            *pool = rest;
        }
        let (mut saving, mut room) = (price.saturating_neg(), 0_i64);
        for item in chosen.iter().filter_map(|at| items.get(*at)) {
            saving = saving.saturating_add(item.price);
            room = room.saturating_add(self.terms.fit(item, i64::MAX));
        }
        Some(self.terms.in_steps(saving.min(room)))
    }

    /// Returns the most that a rule and the later ones can save together, and how often the rule then applies. It tries
    /// the most repetitions first, so the rules fall back on file order when the effort runs out.
    fn plan(
        &mut self,
        (rule, budget): (&Rule, i64),
        later: &[(&Rule, i64)],
        mut pools: Pools<'_>,
        items: &[Item],
    ) -> (i64, usize) {
        let (mut saved, mut times) = (0_i64, 0_usize);
        let (mut choices, mut chosen) = (Vec::new(), Vec::new());
        loop {
            if !later.is_empty() {
                choices.push((saved, times, pools.clone()));
            }
            let saving = self.take(rule, &mut pools, items, &mut chosen).unwrap_or(0);
            self.effort = (self.effort).saturating_sub(chosen.len().saturating_add(pools.len()));
            if saving == 0 || saving > budget.saturating_sub(saved) {
                break;
            }
            (saved, times) = (saved.saturating_add(saving), times.saturating_add(1));
        }
        let mut best = (saved, times);
        while let Some((saved, times, pools)) = choices.pop()
            && let Some((next, later)) = later.split_first()
            && self.effort > 0
        {
            let saved = saved.saturating_add(self.plan(*next, later, pools, items).0);
            if saved > best.0 {
                best = (saved, times);
            }
        }
        best
    }

    /// Returns the later bundles that are sure to be offered what this one leaves, with their budgets.
    fn later_bundles(&self, number: u8, rule: &Rule, items: &[Item]) -> Vec<(&'a Rule, i64)> {
        let later = self.terms.numbered(self.active).filter(|(at, other)| {
            *at > number
                && self.effort > 0
                && matches!(other.kind, Kind::Bundle { .. })
                && (rule.best_of, other.best_of, other.min_total) == (None, None, 0)
                && (other.sections.is_empty() || other.sections == rule.sections)
                && (other.min_count == 0 || other.check_size(*at, items).is_ok())
        });
        let budget = |at| self.given.stock_of(at).budget.unwrap_or(i64::MAX);
        later.map(|(at, other)| (other, budget(at))).collect()
    }
}
