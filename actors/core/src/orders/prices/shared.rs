//! Counts an event's use of *shared offers*: promo codes whose limits span several events of an organiser.
//!
//! It also notes what each command changes, for `onsale_domain::promotions::shared_codes` to report.

use std::sync::Arc;

use super::Prices;
use crate::collections::collect_map;
use crate::ids::HoldId;
use crate::price::{List, Price, RuleStock, sum};
use crate::promo_codes::shared::{Amounts, Counter, Terms};
use crate::promo_codes::{AddedCodes, Codes, Target, TargetKind};

/// Derived from the sale's shares, so snapshots omit it.
#[derive(Clone, Debug, Default)]
pub(super) struct SharedOffers {
    terms: Vec<Terms>,
    changes: SharedChanges,
}

/// What the current command has touched.
#[derive(Clone, Debug, Default)]
pub struct SharedChanges {
    /// See `Prices::invalidate_shared`.
    pub is_stale: bool,
    /// A price with promo codes or a shared discount was counted or released.
    pub has_use: bool,
    pub codes: Vec<String>,
    /// The holds that have got a price with codes, and so have spent their reservations.
    pub holds: Vec<HoldId>,
}

impl SharedOffers {
    #[inline]
    pub(crate) fn note_use(&mut self, price: &Price, list: &List) {
        for Terms { target, .. } in &self.terms {
            let entered = price.codes.counted().filter(|it| it.target == *target);
            self.changes.codes.extend(entered.map(|it| it.code.clone()));
            self.changes.has_use |= !price.codes.is_empty() || discount_for(target, price, list) > 0;
        }
    }

    pub(crate) fn note_hold(&mut self, hold: HoldId) {
        if !self.terms.is_empty() {
            self.changes.holds.push(hold);
        }
    }
}

fn discount_for(target: &Target, price: &Price, list: &List) -> i64 {
    let rule = price.discounts.first().and_then(|_| target.rule_in(list));
    sum(price.discounts.iter().filter(|it| Some(it.rule) == rule).map(|it| it.amount))
}

impl Prices {
    pub fn set_shared(&mut self, offers: Vec<(Terms, Arc<Codes>)>) {
        (self.shared, self.codes.shared) = (SharedOffers::default(), AddedCodes::default());
        for (terms, codes) in offers {
            if !codes.is_empty() {
                self.codes.shared.0.insert(terms.target.clone(), codes);
            }
            self.shared.terms.push(terms);
        }
    }

    /// Makes the sale index and report all shared offers again after this command.
    pub fn invalidate_shared(&mut self) {
        self.shared.changes.is_stale = !self.shared.terms.is_empty();
    }

    pub fn take_shared_changes(&mut self) -> SharedChanges {
        core::mem::take(&mut self.shared.changes)
    }

    fn current_list(&self) -> Option<&List> {
        self.versions.last().map(|it| &it.stored.list)
    }

    /// Returns whether the target is a rule that needs no code.
    pub fn is_automatic(&self, target: &Target) -> bool {
        self.current_list().is_some_and(|list| target.rule_in(list).is_some() && target.audience_in(list).is_none())
    }

    /// Returns the counters of a rule, and those of some codes.
    pub fn counters<'a>(&self, codes: impl Iterator<Item = &'a String>) -> impl Iterator<Item = Counter> {
        let codes = codes.cloned().map(|code| Counter::Code { code });
        codes.chain([Counter::Uses]).chain(self.current_list().map(Counter::discount_in))
    }

    pub fn used(&self, target: &Target, counter: &Counter) -> i64 {
        let rule = self.usage.iter().find(|it| target.kind == TargetKind::Rule && it.is_for(&target.id));
        match counter {
            Counter::Uses => rule.map_or(0, |it| it.orders().into()),
            Counter::Discount { .. } => rule.map_or(0, |it| it.amount()),
            Counter::Code { code } => self.codes.uses(target, code).into(),
        }
    }

    /// Returns what a price uses of a target for which a code was entered.
    pub fn demand(&self, target: &Target, price: &Price) -> Amounts {
        let entered = price.codes.counted().filter(|it| it.target == *target);
        let mut demand: Amounts = collect_map(entered.map(|it| (Counter::Code { code: it.code.clone() }, 1)));
        if let Some(stored) = self.list(price.version).filter(|_| !demand.is_empty())
            && let amount @ 1.. = discount_for(target, price, &stored.list)
        {
            demand.extend([(Counter::Uses, 1), (Counter::discount_in(&stored.list), amount)]);
        }
        demand
    }

    pub fn shared_budgets(&self, list: &List) -> Vec<u8> {
        let budgeted =
            self.shared.terms.iter().filter(|it| it.budget.is_some() && it.target.audience_in(list).is_some());
        budgeted.filter_map(|it| it.target.rule_in(list)).collect()
    }

    /// Caps `stock`, so that repricing after a return uses no more of a shared limit than `price` does.
    pub(super) fn restrict_to_granted(&self, price: &Price, stock: &mut [RuleStock]) {
        let Some(list) = self.list(price.version).map(|it| &it.list) else {
            return;
        };
        for terms in &self.shared.terms {
            let (target, held) = (&terms.target, discount_for(&terms.target, price, list));
            let needs_use = held == 0 && terms.uses.or(terms.uses_per_code).is_some();
            if (needs_use || terms.budget.is_some())
                && target.audience_in(list).is_some()
                && let Some(stock) = target.rule_in(list).and_then(|at| stock.get_mut(usize::from(at)))
            {
                stock.budget = Some(held);
            }
        }
    }
}
