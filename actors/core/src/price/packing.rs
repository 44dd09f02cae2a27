//! Finds the cheapest way to group tickets when several group offers compete, by solving an integer program.
//!
//! The program is over *classes* of interchangeable tickets, so its size depends on the number of different prices, not
//! of tickets. Methods return `None` when the work budget runs out, and the caller then keeps its greedy grouping.
//!
//! Each variable counts how often a choice of tickets is used, and its *gain* is the saving. Each of the program's
//! `limits` is a linear constraint `sum <= bound`.

use core::ops::Range;
use std::collections::BTreeMap;

use super::discount::{Item, Pricing, bit};
use super::groups::{Group, Order, VISIT_COST};
use super::solver::{Program, Sum};
use super::{Kind, Rule};
use crate::collections::collect_map;

/// The limit on the ways to fill one offer's group.
const PATTERNS_MAX: usize = 4_096;
/// The most earlier rules that a group may waive. See `waivers`.
const WAIVERS_MAX: usize = 3;

/// A number of tickets from each class. A class is known by the index of its first ticket.
type Pattern = BTreeMap<usize, usize>;

/// A variable that uses tickets.
struct Choice {
    variable: usize,
    tickets: Pattern,
    /// The bit mask of the rules that these tickets do not get.
    waived: u64,
}

/// The variables of one offer. In "three for two", the free ticket is a group's *core*, and the paid ones its
/// *members*.
#[derive(Default)]
struct Offer {
    /// Bundles, or the discounted tickets of `cheapest` groups, from the highest price down.
    cores: Vec<Choice>,
    /// Single tickets that complete a group, from the highest price down.
    members: Vec<Choice>,
    /// The members that each core needs; `None` for an amount, whose members are one group.
    per_core: Option<usize>,
}

struct Packing<'a, 'b> {
    pricing: &'a mut Pricing<'b>,
    order: &'a Order<'a>,
    /// The unused tickets of each class.
    classes: BTreeMap<usize, Range<usize>>,
    program: Program,
    offers: Vec<Offer>,
    /// Expressions that count groups, each with the gain of one more group. The solver branches on them first.
    counts: Vec<(i64, Sum)>,
}

impl Pricing<'_> {
    /// Returns groups that save more than `baseline`, if it finds any. The tickets must be sorted by rank.
    pub(super) fn pack(&mut self, order: &Order<'_>, baseline: i64) -> Option<Vec<Group>> {
        let (mut classes, mut first) = (BTreeMap::new(), 0_usize);
        for class in order.items.chunk_by(|a, b| a.rank() == b.rank()) {
            let end = first.saturating_add(class.len());
            classes.insert(first, first..end);
            first = end;
        }
        let rules = self.terms.rules_in_mask(self.grouping);
        let mut packing = Packing {
            pricing: self,
            order,
            classes,
            program: Program::default(),
            offers: Vec::new(),
            counts: Vec::new(),
        };
        for (number, rule) in rules {
            match &rule.kind {
                Kind::Bundle { of, .. } => packing.add_bundle(number, of)?,
                Kind::Cheapest { group, take, .. } => packing.add_cheapest(number, *group, *take)?,
                Kind::Amount { off } => packing.add_amount(number, *off, rule.min_count)?,
                _ => {}
            }
        }
        packing.limit_tickets();
        let solution = packing.program.solve(packing.steps(baseline), &mut packing.pricing.effort)?;
        packing.groups(&solution)
    }
}

impl Packing<'_, '_> {
    /// Converts an amount to a number of price steps, the unit to which prices are rounded.
    fn steps(&self, amount: i64) -> i64 {
        amount.checked_div(self.pricing.terms.step).unwrap_or(0)
    }

    fn spend_effort(&mut self, visits: usize) -> Option<()> {
        let cost = visits.saturating_mul(VISIT_COST);
        self.pricing.effort = self.pricing.effort.checked_sub(cost)?;
        Some(())
    }

    fn classes_with(&self, predicate: impl Fn(&Item) -> bool) -> Vec<usize> {
        let is_match =
            |class: &usize| self.order.items.get(*class).is_some_and(|item| !item.is_bundled && predicate(item));
        self.classes.keys().copied().filter(is_match).collect()
    }

    fn add_choice(&mut self, tickets: Pattern, waived: u64, saving: i64) -> Choice {
        let variable = self.program.add_variable(self.steps(saving));
        Choice { variable, tickets, waived }
    }

    /// Adds a variable for the tickets of a class that join a rule's groups. They lose the discounts of its rivals.
    fn add_member(&mut self, number: u8, class: usize, waived: u64) -> (Choice, i64) {
        let excluded = waived | bit(number);
        let estimate = self.pricing.try_group(self.order, &[class], excluded);
        let saving = estimate.saving;
        (self.add_choice(collect_map([(class, 1)]), waived, saving), saving)
    }

    /// Returns every way to add `count` tickets from these classes to one of the patterns, sorted by their last class.
    fn extend(&mut self, patterns: Vec<Pattern>, classes: &[usize], count: usize) -> Option<Vec<Pattern>> {
        let ranges = classes.iter().filter_map(|class| self.classes.get(class));
        let sizes = Vec::from_iter(ranges.map(Range::len));
        let mut tickets_in_later_classes: usize = sizes.iter().sum();
        let mut incomplete = Vec::from_iter(patterns.into_iter().map(|pattern| (pattern, count)));
        let mut full = Vec::new();
        for (class, size) in classes.iter().zip(sizes) {
            tickets_in_later_classes = tickets_in_later_classes.saturating_sub(size);
            for (pattern, needed) in core::mem::take(&mut incomplete) {
                // Take at least as many as the later classes cannot supply.
                for taken in needed.saturating_sub(tickets_in_later_classes)..=needed.min(size) {
                    self.spend_effort(1)?;
                    let mut pattern = pattern.clone();
                    pattern.extend((taken > 0).then_some((*class, taken)));
                    match needed.saturating_sub(taken) {
                        0 => full.push(pattern),
                        needed => incomplete.push((pattern, needed)),
                    }
                }
                if full.len().saturating_add(incomplete.len()) > PATTERNS_MAX {
                    return None;
                }
            }
        }
        Some(full)
    }

    /// Returns the sets of rules that a rule's group may waive, the usual one first. An earlier group discount changes
    /// how a group's price is divided, which can cost it more of a later discount than it saves.
    fn waivers(&self, number: u8) -> Vec<u64> {
        let (terms, before) = (self.pricing.terms, self.pricing.rules_before(number));
        let mut waivers = vec![self.pricing.excluded_by(number)];
        let others = self.order.rules & !self.pricing.grouping & !terms.competing_rules(number);
        let is_uniform = |rule: &Rule| {
            matches!(rule.kind, Kind::Percent { .. })
                && rule.types.is_empty()
                && rule.sections.is_empty()
                && terms.floor == 0
        };
        // If all later rules are plain percentages, the division does not matter. Otherwise try every subset of the
        // earlier group discounts.
        let mut later = terms.rules_in_mask(others & !before);
        if !later.all(|(_, rule)| is_uniform(rule)) {
            let earlier = terms.rules_in_mask(others & before).filter(|(_, rule)| rule.min_count > 1);
            for (earlier, _) in earlier.take(WAIVERS_MAX) {
                waivers = waivers.iter().flat_map(|waived| [*waived, waived | bit(earlier)]).collect();
            }
        }
        waivers
    }

    /// Adds a variable for each way to fill a bundle that saves money, and a constraint for the rule's budget.
    fn add_bundle(&mut self, number: u8, contents: &[(u16, u16)]) -> Option<()> {
        let mut patterns = vec![Pattern::new()];
        for (kind, count) in contents {
            let classes = self.classes_with(|item| item.kind == *kind && item.counted_by & bit(number) != 0);
            patterns = self.extend(patterns, &classes, (*count).into())?;
        }
        let (waivers, mut costs) = (self.waivers(number), Sum::new());
        let mut offer = Offer { per_core: Some(0), ..Offer::default() };
        for pattern in patterns {
            self.spend_effort(1)?;
            let tickets = expand(&pattern);
            let estimates = waivers.iter().rev().map(|waived| {
                let estimate = self.pricing.try_group(self.order, &tickets, *waived);
                (estimate, *waived)
            });
            let (estimate, waived) = estimates.max_by_key(|(estimate, _)| estimate.saving)?;
            if estimate.saving > 0 {
                let choice = self.add_choice(pattern, waived, estimate.saving);
                costs.insert(choice.variable, self.steps(estimate.discount));
                offer.cores.push(choice);
            }
        }
        if let Some(budget) = self.pricing.inputs.stock_of(number).budget {
            self.program.limits.push((costs, self.steps(budget.max(0))));
        }
        self.add_branch(&offer.cores, 0);
        self.offers.push(offer);
        Some(())
    }

    /// Adds the variables of an offer that discounts the cheapest `take` of every `size` tickets.
    fn add_cheapest(&mut self, number: u8, size: u16, take: u16) -> Option<()> {
        let classes = self.classes_with(|item| item.counted_by & bit(number) != 0);
        let members_per_core = size.saturating_sub(take);
        let mut rankings = Vec::new();
        for waived in self.waivers(number) {
            let rules = self.pricing.rules_before(number) & !waived;
            let mut items = self.pricing.items_after(self.order, &classes, rules);
            items.sort_unstable_by_key(|item| (item.price, item.rank(), item.index));
            let ranking = Vec::from_iter(items.iter().map(|item| usize::from(item.index)));
            // Waiving more rules helps only if other tickets are then the cheapest.
            if rankings.iter().any(|(fewer, other)| fewer & !waived == 0 && *other == ranking) {
                continue;
            }
            let mut offer = Offer { per_core: Some(members_per_core.into()), ..Offer::default() };
            let mut patterns = self.extend(vec![Pattern::new()], &ranking, take.min(size).into())?;
            // A core's members must cost at least as much as it does. So at each price, the members at or above that
            // price must suffice for the cores at or above it.
            // For "three for two", the constraint is `2 * cores - members <= 0`.
            let mut shortage = Sum::new();
            for class in ranking.iter().rev() {
                let (member, saving) = self.add_member(number, *class, waived);
                shortage.insert(member.variable, -1);
                offer.members.push(member);
                let first_new = offer.cores.len();
                while let Some(core) = patterns.pop_if(|core| core.contains_key(class)) {
                    self.spend_effort(1)?;
                    let tickets = [expand(&core), vec![*class; members_per_core.into()]].concat();
                    let estimate = self.pricing.try_group(self.order, &tickets, waived);
                    // The members have their own variables, so leave their saving out of the core's.
                    let saving = estimate.saving.saturating_sub(saving.saturating_mul(members_per_core.into()));
                    if saving > 0 {
                        let core = self.add_choice(core, waived, saving);
                        shortage.insert(core.variable, members_per_core.into());
                        offer.cores.push(core);
                    }
                }
                self.spend_effort(shortage.len())?;
                if offer.cores.len() > first_new {
                    self.program.limits.push((shortage.clone(), 0));
                    self.add_branch(&offer.cores, first_new);
                }
            }
            self.offers.push(offer);
            rankings.push((waived, ranking));
        }
        Some(())
    }

    /// Adds the variables of an offer that takes `off` off for every `size` tickets.
    fn add_amount(&mut self, number: u8, off: i64, size: u16) -> Option<()> {
        let (waived, off) = (self.pricing.excluded_by(number), self.steps(off));
        let times = self.program.add_variable(off);
        let lost = self.program.add_variable(-1);
        // Each repetition needs `size` members, and any discount beyond what their prices allow is lost.
        // That is, `size * times <= members`, and `off * times - lost <=` the members' prices above the minimum.
        let mut shortage: Sum = collect_map([(times, size.into())]);
        let mut excess: Sum = collect_map([(times, off), (lost, -1)]);
        let mut offer = Offer::default();
        for class in self.classes_with(|item| item.matches & bit(number) != 0) {
            self.spend_effort(1)?;
            let (member, _) = self.add_member(number, class, waived);
            let rules = !(waived | bit(number));
            let mut items = self.pricing.items_after(self.order, &[class], rules);
            let item = items.pop()?;
            shortage.extend((item.counted_by & bit(number) != 0).then_some((member.variable, -1)));
            let room = self.steps(self.pricing.terms.cap_discount(&item, i64::MAX));
            excess.insert(member.variable, room.saturating_neg());
            offer.members.push(member);
        }
        self.program.limits.extend([(shortage, 0), (excess, 0)]);
        self.counts.push((off, collect_map([(times, 1)])));
        self.offers.push(offer);
        Some(())
    }

    /// Lets the solver branch on the number of these groups. The best gain from `first` on sets the branch's priority.
    fn add_branch(&mut self, cores: &[Choice], first: usize) {
        let new_cores = cores.iter().skip(first);
        let gains = new_cores.filter_map(|core| self.program.gains.get(core.variable));
        let sum: Sum = collect_map(cores.iter().map(|core| (core.variable, 1)));
        self.counts.extend(gains.max().map(|gain| (*gain, sum)));
    }

    /// Adds the constraints that no ticket is used twice. The solver branches on group counts first, then on tickets.
    fn limit_tickets(&mut self) {
        self.counts.sort_by_key(|(gain, _)| *gain);
        self.program.branches.extend(self.counts.drain(..).rev().map(|(_, sum)| sum));
        let mut used: BTreeMap<usize, Sum> = BTreeMap::new();
        let cores = self.offers.iter().map(|offer| &offer.cores);
        for choices in cores.chain(self.offers.iter().map(|offer| &offer.members)) {
            let mut by_class: BTreeMap<usize, Sum> = BTreeMap::new();
            for choice in choices {
                for (class, count) in &choice.tickets {
                    for sums in [&mut used, &mut by_class] {
                        sums.entry(*class).or_default().insert(choice.variable, *count as i64);
                    }
                }
            }
            self.program.branches.extend(by_class.into_values());
        }
        let size = |class| self.classes.get(&class).map_or(0, Range::len) as i64;
        self.program.limits.extend(used.into_iter().map(|(class, sum)| (sum, size(class))));
    }

    /// Turns the solver's counts into groups of actual tickets.
    fn groups(mut self, solution: &Sum) -> Option<Vec<Group>> {
        let times = |choice: &Choice| solution.get(&choice.variable).map_or(0, |n| *n as usize);
        let (mut groups, mut amounts) = (Vec::new(), Vec::new());
        let mut draw = |classes: Vec<usize>, waived| {
            let members = classes.iter().map(|class| self.classes.get_mut(class)?.next());
            Some(Group { members: members.collect::<Option<_>>()?, waived })
        };
        for offer in &self.offers {
            let mut members = offer.members.iter().flat_map(|member| expand(&member.tickets).repeat(times(member)));
            if let Some(per_core) = offer.per_core {
                let cores = offer.cores.iter();
                for core in cores.flat_map(|core| core::iter::repeat_n(core, times(core))) {
                    let mut classes = expand(&core.tickets);
                    classes.extend(members.by_ref().take(per_core));
                    groups.push(draw(classes, core.waived)?);
                }
            } else if let Some(member) = offer.members.iter().find(|member| times(member) > 0) {
                amounts.push((offer, draw(members.collect(), member.waived)?));
            }
        }
        // Tickets that are still ungrouped join the group of an amount-off offer, unless they would lose another
        // discount.
        for (offer, mut group) in amounts {
            let loses_nothing = |member: &&Choice| self.program.gains.get(member.variable) == Some(&0);
            let members = offer.members.iter().filter(loses_nothing);
            for class in members.flat_map(|member| member.tickets.keys()) {
                group.members.extend(self.classes.get_mut(class)?);
            }
            groups.push(group);
        }
        Some(groups)
    }
}

fn expand(pattern: &Pattern) -> Vec<usize> {
    pattern.iter().flat_map(|(class, count)| core::iter::repeat_n(*class, *count)).collect()
}
