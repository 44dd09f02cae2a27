//! Applies the rules of a corrected list to an order, one after the other. `offer` works out a single rule, and `split`
//! looks for a cheaper way to combine several.

use super::{Given, Kind, List, Off, RULES_MAX, Rule, Scratch, Skip, Spot, Step, Terms, Ticket};

/// What the rules need to know about their list and event.
#[derive(Clone, Debug, Default)]
pub(super) struct Context<'a> {
    /// The rules that have promo codes or limits, as bits.
    restricted: u64,
    add_ons: &'a [Spot],
    /// The ticket types that are sold only as add-ons.
    add_on_types: Vec<u16>,
}

/// A ticket while it is being priced. Sets of rules are bit masks.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Item {
    /// Its index in the order.
    pub at: u16,
    /// Its part of the order: see `split`.
    pub part: u16,
    pub kind: u16,
    pub price: i64,
    /// The rules whose types and sections include it.
    pub matches: u64,
    /// The rules for which it is also a member of the group.
    pub counts: u64,
    /// The rules that it had before other tickets were returned.
    pub had: u64,
    pub is_bundled: bool,
    /// Its price is a share of what several tickets cost together.
    pub is_shared: bool,
    /// What the current rule would take off; `None` if the rule leaves it out.
    pub offer: Option<i64>,
    /// The winning rule so far and its offer, among rules with one `best_of`.
    pub best: Option<(u8, i64)>,
}

/// The calculation of one order.
pub(super) struct Pricing<'a> {
    pub terms: &'a Terms,
    pub given: &'a Given<'a>,
    pub scratch: &'a mut Scratch,
    /// The rules that are being applied.
    pub active: u64,
    /// The rules that a buyer could have again by placing another order.
    pub repeatable: u64,
    /// The work left for choosing between bundles.
    pub effort: usize,
    /// Why each rule gives nothing, if it does not.
    skips: [Skip; RULES_MAX],
}

/// The work that one pass over an order may spend on choosing between bundles, in tickets visited.
pub(super) const EFFORT_MAX: usize = 200_000;

pub(super) fn bit(rule: u8) -> u64 {
    1_u64.wrapping_shl(rule.into())
}

impl List {
    pub(super) fn context<'a>(&self, add_ons: &'a [Spot]) -> Context<'a> {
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
                let mut sold = categories.filter(|at| self.listed(*at, *kind).is_some());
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
        (self.add_ons.iter()).any(|spot| spot.section == Some(section))
    }

    /// Returns the rules that are for add-on sections only.
    fn rules_for_add_ons(&self, terms: &Terms) -> u64 {
        terms.select(|_, rule| {
            !rule.sections.is_empty() && rule.sections.iter().all(|at| self.is_add_on(*at))
        })
    }
}

impl Rule {
    /// Returns whether the rule would give its discount again to the same tickets in a larger order, codes and limits
    /// aside.
    pub fn is_repeatable(&self) -> bool {
        let is_for_groups = self.min_count > 1;
        self.min_total == 0
            && match self.kind {
                Kind::Bundle { .. } | Kind::Cheapest { .. } => true,
                Kind::Percent { .. } | Kind::Set { .. } => is_for_groups || self.best_of.is_none(),
                Kind::Amount { .. } => is_for_groups,
                Kind::First { .. } => false,
            }
    }

    fn matches(&self, ticket: &Ticket) -> bool {
        let is_in = |section| self.sections.binary_search(&section).is_ok();
        self.is_for_type(ticket.kind)
            && (self.sections.is_empty() || ticket.section.is_some_and(is_in))
    }

    pub fn is_for_type(&self, kind: u16) -> bool {
        self.types.is_empty() || self.types.contains(&kind)
    }

    fn names_type(&self, kind: u16) -> bool {
        self.types.contains(&kind)
            || matches!(&self.kind, Kind::Bundle { of, .. } if of.iter().any(|of| of.0 == kind))
    }
}

impl Terms {
    pub(super) fn numbered(&self, rules: u64) -> impl Iterator<Item = (u8, &Rule)> + Clone {
        let all = (0_u8..).zip(&self.rules);
        all.filter(move |(number, _)| rules & bit(*number) != 0)
    }

    fn select(&self, mut keeps: impl FnMut(u8, &Rule) -> bool) -> u64 {
        let all = self.numbered(u64::MAX);
        let kept = all.filter(|(number, rule)| keeps(*number, rule));
        kept.fold(0, |rules, (number, _)| rules | bit(number))
    }

    pub(super) fn discount(
        &self,
        (given, context): (&Given<'_>, &Context<'_>),
        tickets: &mut [Ticket],
        scratch: &mut Scratch,
        mut tell: impl FnMut(Step),
    ) {
        let mut items = core::mem::take(&mut scratch.items);
        let mut taken = core::mem::take(&mut scratch.taken);
        let mut pricing = Pricing {
            terms: self,
            given,
            scratch,
            active: 0,
            repeatable: 0,
            effort: EFFORT_MAX,
            skips: [Skip::Floor; RULES_MAX],
        };
        pricing.keep(u64::MAX, |number, rule| rule.check_open(number, given));
        taken.clear();
        if pricing.active != 0 {
            pricing.load(context, tickets, &mut items);
            pricing.find_lowest(&mut items, &mut taken);
        }
        taken.sort_unstable_by_key(|off| (off.rule, off.ticket));
        let mut by_rule = taken.chunk_by(|a, b| a.rule == b.rule).peekable();
        for ((rule, _), why) in self.numbered(u64::MAX).zip(pricing.skips) {
            let is_next = |all: &&[Off]| all.first().is_some_and(|off| off.rule == rule);
            let Some(all) = by_rule.next_if(is_next) else {
                tell(Step::Skipped { rule, why });
                continue;
            };
            for &Off { ticket, amount, .. } in all {
                if let Some(ticket) = tickets.get_mut(usize::from(ticket)) {
                    ticket.price = ticket.price.saturating_sub(amount);
                    ticket.rules |= bit(rule);
                }
                tell(Step::Off {
                    rule,
                    ticket,
                    amount,
                });
            }
        }
        (scratch.items, scratch.taken) = (items, taken);
    }
}

impl Pricing<'_> {
    /// Activates those of `rules` that pass a check, and notes why the others do not.
    fn keep<T>(&mut self, rules: u64, check: impl Fn(u8, &Rule) -> Result<T, Skip>) {
        self.active = 0;
        for (number, rule) in self.terms.numbered(rules) {
            match check(number, rule) {
                Ok(_) => self.active |= bit(number),
                Err(why) => self.note(number, why),
            }
        }
    }

    fn note(&mut self, rule: u8, why: Skip) {
        if let Some(skip) = self.skips.get_mut(usize::from(rule)) {
            *skip = why;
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
                at,
                kind: ticket.kind,
                price: ticket.price,
                matches,
                counts: matches & counts,
                had: ticket.rules,
                ..Item::default()
            }
        }));
        self.keep(self.active, |number, rule| rule.check_size(number, items));
        self.repeatable = self.active
            & !context.restricted
            & terms.select(|number, rule| {
                rule.is_repeatable() && self.given.stock_of(number).budget.is_none()
            });
    }

    /// Fills `taken` with the discounts of the order as a whole, or of its parts if they cost less.
    fn find_lowest(&mut self, items: &mut [Item], taken: &mut Vec<Off>) {
        let parts = self.split(items);
        self.effort = EFFORT_MAX;
        let whole = self.run(items, 0, |off| taken.push(off));
        if let Some(mut parts) = parts {
            let (skips, mut apart) = (self.skips, Vec::new());
            self.effort = EFFORT_MAX;
            if self.run(&mut parts, self.repeatable, |off| apart.push(off)) < whole {
                *taken = apart;
            }
            self.skips = skips;
        }
    }

    /// Applies the active rules and returns the total. The rules in `by_part` see each part as an order of its own.
    pub(super) fn run(
        &mut self,
        items: &mut [Item],
        by_part: u64,
        mut take: impl FnMut(Off),
    ) -> i64 {
        let mut rules = self.terms.numbered(self.active).peekable();
        while let Some((number, rule)) = rules.next() {
            let mut rivals = bit(number);
            let is_rival =
                |(_, next): &(u8, &Rule)| rule.best_of.is_some() && next.best_of == rule.best_of;
            while let Some((number, _)) = rules.next_if(is_rival) {
                rivals |= bit(number);
            }
            let mut best = 0_i64;
            if rivals & by_part != 0 {
                items.sort_by_key(|item| item.part);
                for part in items.chunk_by_mut(|a, b| a.part == b.part) {
                    best = best.saturating_add(self.choose(rivals & by_part, part, 0));
                }
            }
            self.choose(rivals & !by_part, items, best);
            for item in items.iter_mut() {
                self.accept(item, &mut take);
            }
        }
        (items.iter().map(|item| item.price)).fold(0, i64::saturating_add)
    }

    /// Keeps the largest offer of these rules if it beats `best`. Returns the larger of the two.
    fn choose(&mut self, rules: u64, items: &mut [Item], mut best: i64) -> i64 {
        for (number, rule) in self.terms.numbered(rules) {
            let offered = self.offer(number, rule, items);
            self.note(number, offered.err().unwrap_or(Skip::BestOf));
            if let Some(sum) = offered.ok().filter(|sum| *sum > best) {
                best = sum;
                for item in items.iter_mut() {
                    item.best = item.offer.map(|amount| (number, amount));
                }
            }
        }
        best
    }

    fn accept(&self, item: &mut Item, take: &mut impl FnMut(Off)) {
        let Some((rule, amount)) = item.best.take() else {
            return;
        };
        match self
            .terms
            .rules
            .get(usize::from(rule))
            .map(|rule| &rule.kind)
        {
            Some(Kind::Bundle { .. }) => (item.is_bundled, item.is_shared) = (true, true),
            Some(Kind::Amount { .. }) => item.is_shared |= self.repeatable & bit(rule) != 0,
            _ => {}
        }
        if amount > 0 {
            item.price = item.price.saturating_sub(amount);
            let ticket = item.at;
            take(Off {
                rule,
                ticket,
                amount,
            });
        }
    }
}
