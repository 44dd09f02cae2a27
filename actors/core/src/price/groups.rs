//! Divides an order into the groups of its bundles and group offers.
//!
//! A ticket is in at most one group, a group's price depends only on its own tickets, and `min_count` counts the whole
//! order. The groups of two baskets are therefore also possible in their union, so the cheapest division never costs
//! more than separate orders do. One offer finds that division greedily; `packing` finds it where offers compete.
//!
//! Sets of rules are bit masks. *Planned* rules apply to each group separately, and `grouping` has those of them that
//! form groups. A group *waives* the rules that it does not get. *Rivals* are rules of which only the best applies.

use super::discount::{Item, Pricing, bit};
use super::{Kind, Rule, sum};

/// The work that one order may spend on its groups, in cells of the solver's tableau.
pub(super) const EFFORT_MAX: usize = 4_000_000;
/// The work of applying one rule to one ticket, in the same unit.
pub(super) const VISIT_COST: usize = 16;

/// Tickets that get an offer together.
pub(crate) struct Group {
    /// Their indices among the items.
    pub members: Vec<usize>,
    /// The mask of the rules that do not apply to these tickets.
    pub waived: u64,
}

/// The tickets that are being divided.
pub struct Order<'a> {
    pub items: &'a [Item],
    /// The price of each ticket outside any group.
    pub alone: Vec<i64>,
    /// The planned rules that are still to be applied.
    pub rules: u64,
}

/// A candidate group's saving over its ungrouped tickets, and the discount from its own rule.
pub(super) struct Estimate {
    pub saving: i64,
    pub discount: i64,
}

impl Order<'_> {
    /// Returns copies of some tickets. The `index` of each is its position among the items.
    fn copies(&self, members: &[usize]) -> Vec<Item> {
        let copy = |at: &usize| Some(Item { index: *at as u16, ..*self.items.get(*at)? });
        members.iter().filter_map(copy).collect()
    }
}

impl Pricing<'_> {
    /// Sets each ticket's `group` and `waived`.
    pub(super) fn form_groups(&mut self, items: &mut [Item], rules: u64) {
        self.explain_groups(items);
        items.sort_unstable_by_key(|item| (item.rank(), item.index));
        let mut order = Order { items, alone: Vec::new(), rules };
        // The baseline is each ticket's price without any group-forming rule.
        let mut alone = self.items_after(&order, &Vec::from_iter(0..items.len()), !self.grouping);
        alone.sort_unstable_by_key(|item| item.index);
        order.alone = alone.iter().map(|item| item.price).collect();
        let (saving, mut groups) = self.group_greedily(&order);
        if self.offers_compete(rules) {
            groups = self.pack(&order, saving).unwrap_or(groups);
        }
        // Tickets outside all groups get no group offer.
        items.iter_mut().for_each(|item| item.waived = self.grouping);
        for (number, group) in (1..=u16::MAX).zip(groups) {
            for at in group.members {
                if let Some(item) = items.get_mut(at) {
                    (item.group, item.waived) = (number, group.waived);
                }
            }
        }
    }

    /// Returns whether the most expensive tickets might not make the best groups.
    fn offers_compete(&self, rules: u64) -> bool {
        let undercuts_floor = |rule: &Rule| match &rule.kind {
            Kind::Bundle { of, price } => {
                let tickets = sum(of.iter().map(|(_, count)| i64::from(*count)));
                *price < self.terms.floor.saturating_mul(tickets)
            }
            _ => false,
        };
        // Greedy grouping is optimal only if an offer has no rival or later rule, and is not capped by the floor price.
        let mut offers = self.terms.rules_in_mask(self.grouping);
        offers.any(|(number, rule)| {
            // Remove the earlier rules from the mask, and see whether anything but this rule remains.
            let has_rival_or_later_rule = rules & !self.rules_before(number) != bit(number);
            has_rival_or_later_rule || undercuts_floor(rule)
        })
    }

    /// Lets each offer in turn take the most expensive tickets that are left. Returns the saving too.
    fn group_greedily(&mut self, order: &Order<'_>) -> (i64, Vec<Group>) {
        let (mut saving, mut groups) = (0_i64, Vec::new());
        let mut ungrouped = Vec::from_iter(0..order.items.len());
        for (number, rule) in self.terms.rules_in_mask(self.grouping) {
            if self.effort == 0 {
                break;
            }
            let mut items = self.items_after(order, &ungrouped, self.rules_before(number) & !self.grouping);
            items.sort_unstable_by_key(|item| (item.rank(), item.index));
            let (waived, mut budget) = (self.excluded_by(number), self.budget(number));
            let mut grouped = Vec::new();
            for chosen in rule.groups(number, &items) {
                let members = chosen.iter().filter_map(|at| items.get(*at));
                let members = Vec::from_iter(members.map(|item| usize::from(item.index)));
                // Keep the group if it saves money, and its discount fits into the rule's remaining budget.
                let estimate = self.try_group(order, &members, waived);
                if estimate.saving > 0 && estimate.discount <= budget {
                    saving = saving.saturating_add(estimate.saving);
                    budget = budget.saturating_sub(estimate.discount);
                    grouped.extend_from_slice(&members);
                    groups.push(Group { members, waived });
                }
            }
            grouped.sort_unstable();
            ungrouped.retain(|at| grouped.binary_search(at).is_err());
        }
        (saving, groups)
    }

    /// Returns the rules that the tickets in a rule's groups cannot have.
    pub(super) fn excluded_by(&self, number: u8) -> u64 {
        (self.grouping | self.terms.competing_rules(number)) & self.planned & !bit(number)
    }

    /// Returns the rules that apply before a rule and its rivals.
    pub(super) fn rules_before(&self, number: u8) -> u64 {
        // Subtracting 1 sets all lower bits: for rule 3, 0b1000 becomes 0b0111.
        bit(number).wrapping_sub(1) & !self.terms.competing_rules(number)
    }

    /// Returns copies of some tickets with the prices that these rules leave.
    pub(super) fn items_after(&mut self, order: &Order<'_>, members: &[usize], rules: u64) -> Vec<Item> {
        let (items, _) = self.simulate(order, members, rules);
        items
    }

    pub(super) fn try_group(&mut self, order: &Order<'_>, members: &[usize], waived: u64) -> Estimate {
        let (items, discount) = self.simulate(order, members, !waived);
        let alone = members.iter().filter_map(|at| order.alone.get(*at));
        let alone = sum(alone.copied());
        let saving = alone.saturating_sub(sum(items.iter().map(|item| item.price)));
        Estimate { saving, discount }
    }

    /// Applies rules to copies of some tickets. Returns the copies, and the discount from group-forming rules.
    fn simulate(&mut self, order: &Order<'_>, members: &[usize], rules: u64) -> (Vec<Item>, i64) {
        let (mut items, rules) = (order.copies(members), order.rules & rules);
        let rule_count = rules.count_ones().max(1) as usize;
        let visits = items.len().saturating_mul(rule_count);
        let cost = visits.saturating_mul(VISIT_COST);
        self.effort = self.effort.saturating_sub(cost);
        let (grouping, mut discount) = (self.grouping, 0_i64);
        self.apply_rules(&mut items, rules, &mut |applied| {
            if grouping & bit(applied.rule) != 0 {
                discount = discount.saturating_add(applied.amount);
            }
        });
        (items, discount)
    }
}

impl Rule {
    /// Forms the groups of this rule, whose bit is `number`, from tickets in the given order, and returns their
    /// indices. An item's `counted_by` has the rules that it counts towards, and `matches` those that may discount it.
    pub fn groups(&self, number: u8, items: &[Item]) -> Vec<Vec<usize>> {
        let pool = |predicate: &dyn Fn(&Item) -> bool| {
            let indexed = items.iter().enumerate();
            Vec::from_iter(indexed.filter(|(_, item)| !item.is_bundled && predicate(item)).map(|(at, _)| at))
        };
        let chunks = |kind: Option<u16>, size: u16| {
            let pool = pool(&|item| item.counted_by & bit(number) != 0 && kind.is_none_or(|kind| kind == item.kind));
            Vec::from_iter(pool.chunks_exact(size.max(1).into()).map(<[usize]>::to_vec))
        };
        match &self.kind {
            // The nth bundle joins the nth chunk of each of its ticket types.
            Kind::Bundle { of, .. } => (of.iter().map(|(kind, count)| chunks(Some(*kind), *count)))
                .reduce(|all, more| all.into_iter().zip(more).map(|(a, b)| [a, b].concat()).collect())
                .unwrap_or_default(),
            Kind::Cheapest { group, .. } => chunks(None, *group),
            // An amount off forms a single group, however often it is repeated.
            _ => vec![pool(&|item| item.matches & bit(number) != 0)],
        }
    }
}
