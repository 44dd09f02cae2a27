//! Applies a price list's discount rules to an order. `offer` evaluates a single rule, and `groups` decides which
//! tickets get which *group offer* (a bundle, "three for two", or a minimum count). Sets of rules are bit masks.

use std::collections::BTreeMap;

use super::groups::EFFORT_MAX;
use super::{
    AppliedDiscount, Kind, List, PriceLocation, RULES_MAX, Rule, RuleInputs, Scratch, Skip, Step, Terms, Ticket,
};

/// The facts about the list and the event that rules depend on.
#[derive(Clone, Debug, Default)]
pub struct Context<'a> {
    /// The rules that have promo codes or limits, as bits.
    restricted: u64,
    /// The sections whose tickets admit no person, such as parking.
    add_ons: &'a [PriceLocation],
    /// The ticket types that are sold only as add-ons.
    add_on_types: Vec<u16>,
}

/// A ticket while it is being priced.
#[derive(Clone, Copy, Debug, Default)]
pub struct Item {
    /// Its index in the order.
    pub index: u16,
    /// The number of its group; 0 if it is in none.
    pub group: u16,
    /// The per-group rules (`Pricing::planned`) that its group does not get.
    pub waived: u64,
    pub kind: u16,
    pub price: i64,
    /// The rules whose types and sections include it.
    pub matches: u64,
    /// The rules towards whose group size it also counts.
    pub counted_by: u64,
    /// The rules that it had before other tickets were returned.
    pub prior_rules: u64,
    pub is_bundled: bool,
    /// Its price is a share of what several tickets cost together.
    pub is_shared: bool,
    /// The current rule's discount, or `None` if the rule does not cover the ticket.
    pub offer: Option<i64>,
    /// The winning rule so far and its offer, among rules with one `best_of`.
    pub best: Option<(u8, i64)>,
}

pub(super) struct Pricing<'a> {
    pub terms: &'a Terms,
    pub inputs: &'a RuleInputs<'a>,
    pub scratch: &'a mut Scratch,
    /// The rules that are being applied.
    pub active: u64,
    /// The rules that apply to each group separately. The others, such as most promo codes, see the whole order.
    pub planned: u64,
    /// The planned rules that form groups.
    pub grouping: u64,
    /// The remaining work budget for choosing the groups.
    pub effort: usize,
    /// The reason to report for each rule if it ends up giving no discount.
    skips: [Skip; RULES_MAX],
}

/// Returns the mask that contains only this rule.
pub(crate) fn bit(rule: u8) -> u64 {
    1_u64.wrapping_shl(rule.into())
}

impl List {
    pub fn context<'a>(&self, add_ons: &'a [PriceLocation]) -> Context<'a> {
        let limits = (0_u8..).zip(&self.limits);
        let restricted = limits.filter(|(_, limits)| limits.is_restricted());
        let mut context = Context {
            restricted: restricted.fold(0, |rules, (rule, _)| rules | bit(rule)),
            add_ons,
            add_on_types: Vec::new(),
        };
        if !add_ons.is_empty() && !self.limits.is_empty() {
            let is_add_on = |category| add_ons.iter().any(|spot| spot.category == category);
            let is_add_on_type = |kind: &u16| {
                let categories = (0..=u16::MAX).take(self.prices.len());
                let mut sold = categories.filter(|at| self.list_price(*at, *kind).is_some());
                sold.next().is_some_and(is_add_on) && sold.all(is_add_on)
            };
            // The default type always admits a person.
            let kinds = (0..=u16::MAX).take(self.types.len()).skip(1);
            context.add_on_types = kinds.filter(is_add_on_type).collect();
        }
        context
    }
}

impl Context<'_> {
    fn is_add_on(&self, section: u16) -> bool {
        self.add_ons.iter().any(|spot| spot.section == Some(section))
    }

    /// Returns the rules that are for add-on sections only.
    fn rules_for_add_ons(&self, terms: &Terms) -> u64 {
        terms.select(|_, rule| !rule.sections.is_empty() && rule.sections.iter().all(|at| self.is_add_on(*at)))
    }
}

impl Rule {
    /// Returns whether the rule is a group offer, codes and limits aside.
    pub fn is_repeatable(&self) -> bool {
        self.min_total == 0
            && self.tickets_per_use.is_none()
            && match self.kind {
                Kind::Bundle { .. } | Kind::Cheapest { .. } => true,
                Kind::Percent { .. } | Kind::Set { .. } | Kind::Amount { .. } => self.min_count > 1,
                Kind::First { .. } => false,
            }
    }

    /// Returns whether a ticket's discount does not depend on the other tickets' prices.
    pub fn is_per_ticket(&self) -> bool {
        self.min_total == 0
            && self.tickets_per_use.is_none()
            && matches!(self.kind, Kind::Percent { .. } | Kind::Set { .. })
    }

    fn matches(&self, ticket: &Ticket) -> bool {
        self.is_for_type(ticket.kind) && !self.misses_slot && (self.sections.is_empty() || ticket.is_in(&self.sections))
    }

    pub fn is_for_type(&self, kind: u16) -> bool {
        self.types.is_empty() || self.types.contains(&kind)
    }

    fn names_type(&self, kind: u16) -> bool {
        self.types.contains(&kind)
            || matches!(&self.kind, Kind::Bundle { of, .. } if of.iter().any(|(it, _)| *it == kind))
    }
}

impl Ticket {
    fn is_in(&self, sections: &[u16]) -> bool {
        self.section.is_some_and(|at| sections.binary_search(&at).is_ok())
    }
}

impl Terms {
    /// Iterates over the rules in a mask, with their numbers.
    pub(super) fn rules_in_mask(&self, mut rules: u64) -> impl Iterator<Item = (u8, &Rule)> + Clone {
        core::iter::from_fn(move || {
            // Take the lowest set bit and clear it. An empty mask gives 64, which is no rule and ends the iteration.
            let number = rules.trailing_zeros() as u8;
            rules &= rules.wrapping_sub(1);
            Some((number, self.rules.get(usize::from(number))?))
        })
    }

    /// Returns a *stage*: a rule and its *rivals*, which have the same `best_of`. Only the best of them applies.
    pub(super) fn competing_rules(&self, number: u8) -> u64 {
        let rule = self.rules.get(usize::from(number));
        match rule.and_then(|rule| rule.best_of) {
            None => bit(number),
            best_of => self.select(|_, rule| rule.best_of == best_of),
        }
    }

    /// Returns the rules that end after one time, and by a later one.
    pub fn ending_between(&self, now_ms: u64, later_ms: u64) -> u64 {
        if later_ms <= now_ms {
            return 0;
        }
        self.select(|_, rule| now_ms < rule.until_ms && rule.until_ms <= later_ms)
    }

    fn select(&self, mut predicate: impl FnMut(u8, &Rule) -> bool) -> u64 {
        let all = self.rules_in_mask(u64::MAX);
        all.filter(|(number, rule)| predicate(*number, rule)).fold(0, |rules, (number, _)| rules | bit(number))
    }

    /// Discounts the tickets in place, and reports each discount and each skipped rule, in rule order.
    pub fn discount(
        &self,
        inputs: &RuleInputs<'_>,
        context: &Context<'_>,
        tickets: &mut [Ticket],
        scratch: &mut Scratch,
        mut on_step: impl FnMut(Step),
    ) {
        let mut items = core::mem::take(&mut scratch.items);
        let mut discounts = core::mem::take(&mut scratch.discounts);
        let mut pricing = Pricing {
            terms: self,
            inputs,
            scratch,
            active: 0,
            planned: 0,
            grouping: 0,
            effort: EFFORT_MAX,
            skips: [Skip::Floor; RULES_MAX],
        };
        pricing.activate(u64::MAX, |number, rule| rule.check_open(number, inputs));
        discounts.clear();
        if pricing.active != 0 {
            pricing.load(context, tickets, &mut items);
            pricing.apply(&mut items, &mut |it| discounts.push(it));
        }
        discounts.sort_unstable_by_key(|it| (it.rule, it.ticket));
        let mut by_rule = discounts.chunk_by(|a, b| a.rule == b.rule).peekable();
        for ((rule, _), why) in self.rules_in_mask(u64::MAX).zip(pricing.skips) {
            let is_next = |all: &&[AppliedDiscount]| all.first().is_some_and(|it| it.rule == rule);
            let Some(all) = by_rule.next_if(is_next) else {
                on_step(Step::Skipped { rule, why });
                continue;
            };
            for &AppliedDiscount { ticket, amount, .. } in all {
                if let Some(ticket) = tickets.get_mut(usize::from(ticket)) {
                    ticket.price = ticket.price.saturating_sub(amount);
                    ticket.rules |= bit(rule);
                }
                on_step(Step::Off { rule, ticket, amount });
            }
        }
        (scratch.items, scratch.discounts) = (items, discounts);
    }
}

impl Pricing<'_> {
    /// Activates those of `rules` that pass a check, and notes why the others do not.
    fn activate<T>(&mut self, rules: u64, check: impl Fn(u8, &Rule) -> Result<T, Skip>) {
        self.active = 0;
        for (number, rule) in self.terms.rules_in_mask(rules) {
            match check(number, rule) {
                Ok(_) => self.active |= bit(number),
                Err(reason) => self.note_skip(number, reason),
            }
        }
    }

    fn note_skip(&mut self, rule: u8, reason: Skip) {
        if let Some(skip) = self.skips.get_mut(usize::from(rule)) {
            *skip = reason;
        }
    }

    /// Fills `items`, and deactivates the rules for which the order is too small.
    fn load(&mut self, context: &Context<'_>, tickets: &[Ticket], items: &mut Vec<Item>) {
        let terms = self.terms;
        let for_add_ons = context.rules_for_add_ons(terms);
        items.clear();
        items.extend((0..=u16::MAX).zip(tickets).map(|(at, ticket)| {
            let matches = self.active & terms.select(|_, rule| rule.matches(ticket));
            // An add-on is not a person, so it counts only for rules that ask for it.
            let counts = if !ticket.section.is_some_and(|at| context.is_add_on(at)) {
                u64::MAX
            } else if context.add_on_types.contains(&ticket.kind) {
                for_add_ons | terms.select(|_, rule| rule.names_type(ticket.kind))
            } else {
                for_add_ons
            };
            Item {
                index: at,
                kind: ticket.kind,
                price: ticket.price,
                matches,
                counted_by: counts,
                prior_rules: ticket.rules,
                ..Item::default()
            }
        }));
        if !context.add_ons.is_empty() {
            self.follow_slots(context, tickets, items);
        }
        items.iter_mut().for_each(|item| item.counted_by &= item.matches);
        let planned = self.plannable(context);
        self.activate(self.active, |number, rule| rule.check_size(number, items));
        self.planned = planned & self.active;
        self.grouping = self.planned & terms.select(|_, rule| !rule.is_per_ticket());
    }

    /// Lets add-ons follow time slots: a time-restricted rule covers one add-on of each section per ticket in its
    /// slots.
    fn follow_slots(&self, context: &Context<'_>, tickets: &[Ticket], items: &mut [Item]) {
        let is_add_on = |ticket: &Ticket| ticket.section.is_some_and(|at| context.is_add_on(at));
        for (number, rule) in self.terms.rules_in_mask(self.active) {
            let Some(follows) = &rule.add_on_slots else {
                continue;
            };
            let visitors = tickets.iter().filter(|ticket| ticket.is_in(&follows.slots) && !is_add_on(ticket)).count();
            let mut left = BTreeMap::new();
            for (ticket, item) in tickets.iter().zip(items.iter_mut()) {
                if ticket.is_in(&follows.untimed) && is_add_on(ticket) && rule.is_for_type(ticket.kind) {
                    let left = left.entry(ticket.section).or_insert(visitors);
                    item.matches = if *left > 0 { item.matches | bit(number) } else { item.matches & !bit(number) };
                    *left = left.saturating_sub(1);
                }
            }
        }
    }

    /// Returns the rules that apply to each group separately. They do not depend on the tickets.
    fn plannable(&self, context: &Context<'_>) -> u64 {
        let terms = self.terms;
        let unlimited = terms.select(|number, _| self.inputs.stock_of(number).budget.is_none());
        let automatic = self.active & !context.restricted & unlimited;
        let offers = automatic & terms.select(|_, rule| rule.is_repeatable());
        // Plan the group offers without codes or limits, repeatable bundles without rivals, and the per-ticket rules
        // without codes or limits that stand alone or compete with a group offer.
        offers
            | terms.select(|number, rule| {
                if matches!(rule.kind, Kind::Bundle { .. }) {
                    return rule.is_repeatable() && rule.best_of.is_none();
                }
                // Rivals of which none is a group offer compete for the whole order.
                let stage = terms.competing_rules(number) & automatic;
                rule.is_per_ticket() && stage & bit(number) != 0 && (stage == bit(number) || stage & offers != 0)
            })
    }

    /// Applies the active rules. Groups are formed from the prices that the first group offer sees.
    fn apply(&mut self, items: &mut [Item], emit: &mut impl FnMut(AppliedDiscount)) {
        let mut rules = self.active;
        let mut planned = self.terms.rules_in_mask(self.planned);
        if self.grouping != 0
            && let Some((first, _)) = planned.find(|(_, rule)| rule.is_repeatable())
        {
            self.apply_rules(items, rules & self.rules_before(first), emit);
            rules &= !self.rules_before(first);
            self.form_groups(items, rules & self.planned);
        }
        self.apply_rules(items, rules, emit);
    }

    /// Records a skip reason for each group-forming rule, in case it gets no group.
    pub(super) fn explain_groups(&mut self, items: &mut [Item]) {
        for (number, rule) in self.terms.rules_in_mask(self.grouping) {
            let offered = self.offer(number, rule, items, self.budget(number));
            self.note_skip(number, offered.err().unwrap_or(Skip::BestOf));
        }
    }

    pub(super) fn budget(&self, number: u8) -> i64 {
        self.inputs.stock_of(number).budget.unwrap_or(i64::MAX)
    }

    /// Applies rules in file order, one stage at a time. A fixed amount per group is deferred until after the last
    /// planned rule, because such a rule could otherwise wipe out some tickets' parts of that amount.
    pub(super) fn apply_rules(&mut self, items: &mut [Item], mut rules: u64, emit: &mut impl FnMut(AppliedDiscount)) {
        let groups = self.terms.rules_in_mask(rules & self.grouping);
        let amounts = groups.filter(|(_, rule)| matches!(rule.kind, Kind::Amount { .. }));
        let amount_rules = amounts.fold(0, |amount_rules, (number, _)| amount_rules | bit(number));
        let mut deferred = 0;
        while rules != 0 {
            let stage = rules & self.terms.competing_rules(rules.trailing_zeros() as u8);
            rules &= !stage;
            self.offer_by_group(stage & self.planned, items);
            // Defer the stage's fixed amounts, unless a rule for the whole order beats them.
            if !self.offer_for_order(stage & !self.planned, items) {
                deferred |= stage & amount_rules;
            }
            for item in items.iter_mut() {
                // Withdraw the deferred offers for now. They are made again once no planned rule is left.
                item.best.take_if(|(rule, _)| deferred & bit(*rule) != 0);
                self.accept(item, emit);
            }
            if deferred != 0 && rules & self.planned == 0 {
                self.offer_by_group(core::mem::take(&mut deferred), items);
                items.iter_mut().for_each(|item| self.accept(item, emit));
            }
        }
    }

    /// Gives each ticket the best offer that its group gets from these rules.
    fn offer_by_group(&mut self, rules: u64, items: &mut [Item]) {
        items.sort_by_key(|item| item.group);
        for (number, rule) in self.terms.rules_in_mask(rules) {
            let (mut budget, mut reason) = (self.budget(number), Skip::Floor);
            for group in items.chunk_by_mut(|a, b| a.group == b.group) {
                if group.iter().all(|item| item.waived & bit(number) != 0) {
                    reason = Skip::BestOf;
                } else if let Ok(sum) = self.offer(number, rule, group, budget) {
                    (budget, reason) = (budget.saturating_sub(sum), Skip::BestOf);
                    for item in group.iter_mut() {
                        if item.offer > item.best.map(|(_, amount)| amount) {
                            item.best = item.offer.map(|amount| (number, amount));
                        }
                    }
                }
            }
            // The rules that form groups get their reason from `explain_groups`.
            if self.grouping & bit(number) == 0 {
                self.note_skip(number, reason);
            }
        }
    }

    /// Lets rules for the whole order compete with the offers so far. Returns whether one of them wins.
    fn offer_for_order(&mut self, rules: u64, items: &mut [Item]) -> bool {
        let mut has_won = false;
        for (number, rule) in self.terms.rules_in_mask(rules) {
            let offered =
                rule.check_size(number, items).and_then(|_| self.offer(number, rule, items, self.budget(number)));
            self.note_skip(number, offered.err().unwrap_or(Skip::BestOf));
            let mut best_offers = items.iter().filter_map(|item| item.best);
            let best = super::sum(best_offers.clone().map(|(_, amount)| amount));
            // The larger total discount wins, and a tie goes to the earlier rule.
            if offered.is_ok_and(|sum| sum > best || (sum == best && best_offers.all(|(rule, _)| number < rule))) {
                has_won = true;
                for item in items.iter_mut() {
                    item.best = item.offer.map(|amount| (number, amount));
                }
            }
        }
        has_won
    }

    /// Subtracts a ticket's best offer from its price.
    fn accept(&self, item: &mut Item, emit: &mut impl FnMut(AppliedDiscount)) {
        let Some((rule, amount)) = item.best.take() else {
            return;
        };
        let definition = self.terms.rules.get(usize::from(rule));
        match definition.map(|it| &it.kind) {
            Some(Kind::Bundle { .. }) => (item.is_bundled, item.is_shared) = (true, true),
            Some(Kind::Amount { .. }) => item.is_shared |= self.grouping & bit(rule) != 0,
            _ => {}
        }
        if amount > 0 {
            item.price = item.price.saturating_sub(amount);
            let ticket = item.index;
            emit(AppliedDiscount { rule, ticket, amount });
        }
    }
}
