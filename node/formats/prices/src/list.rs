//! A parsed price list, which refers to categories and sections by name, and its resolution against an event's plan.

use jiff::civil::DateTime;
use onsale_core::price::{AddOnSlots, List};
use onsale_units::Message;
use onsale_units::slot::SlotStart;
use onsale_units::text::{self, Names};

use super::slot::{Slot, Zone};
use super::{Currency, Section};

/// The most sections that an error lists.
const SHOWN_MAX: usize = 20;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PriceList {
    /// The unresolved list. Its indices refer to `categories` and `sections` below, and it has no event start time.
    pub list: List,
    pub categories: Vec<String>,
    /// Every section that a rule names.
    pub sections: Vec<Section>,
    pub(super) zone: Option<Zone>,
    /// Each rule's slot: the weekdays and hours in which a performance must start for the rule to apply.
    pub(super) slots: Vec<Option<Slot>>,
    /// The indexes of the single-use rules that omit `tickets_per_use`.
    pub(super) rules_with_default_limit: Vec<usize>,
    /// Likely mistakes in the file, each with its line.
    pub(super) warnings: Vec<Message>,
}

/// The properties of an event that are needed to resolve a price list.
#[derive(Clone, Copy, Debug, Default)]
pub struct Event<'a> {
    /// The category names, in the plan's order.
    pub categories: &'a [&'a str],
    pub sections: &'a [&'a str],
    /// The start in Unix milliseconds, if it is set.
    pub starts_at_ms: Option<i64>,
}

/// The names that appear in only one of a plan and a price list.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Unmatched {
    /// Categories of the plan that have no price.
    pub without_price: Vec<String>,
    pub not_in_plan: Vec<String>,
    /// Sections that rules name, but that the plan does not have.
    pub sections: Vec<Section>,
}

impl PriceList {
    /// Chooses between the current ("corrected") price arithmetic and that of release 0.2. The current one is used only
    /// if it is allowed and the parser found the list suitable for it.
    pub fn allow_corrected(&mut self, is_allowed: bool) {
        let terms = &mut self.list.terms;
        terms.set_corrected(is_allowed && terms.is_corrected());
        // The earlier arithmetic has no limit on tickets.
        if !terms.is_corrected() {
            self.keep_unlimited_codes(|_| true);
        }
    }

    /// Lets single-use codes that omit `tickets_per_use` cover any number of tickets, if `is_kept` accepts their ID.
    pub fn keep_unlimited_codes(&mut self, is_kept: impl Fn(&str) -> bool) {
        for &at in &self.rules_with_default_limit {
            if is_kept(&self.list.limits[at].id) {
                self.list.terms.remove_ticket_limit(at);
            }
        }
    }

    /// Returns the IDs of the rules that omit `tickets_per_use` here, but have no limit in `stored`. That is the form
    /// which an earlier release has given this list.
    pub fn unlimited_codes_in(&self, stored: &List) -> Vec<String> {
        let has_no_limit = |at: &&usize| stored.terms.rules().get(**at).is_some_and(|it| it.tickets_per_use.is_none());
        self.rules_with_default_limit.iter().filter(has_no_limit).map(|at| self.list.limits[*at].id.clone()).collect()
    }

    pub fn currency(&self) -> Currency {
        Currency { code: self.list.currency.clone(), exponent: self.list.decimals.into(), step: self.list.terms.step() }
    }

    /// Finds a category by its name, in any spelling.
    pub fn category(&self, name: &str) -> Option<u16> {
        u16::try_from(text::find(&self.categories, name)?).ok()
    }

    /// Resolves the list into the form that the event's sale stores. Prices follow the plan's category order, rules use
    /// the plan's section indices, and each rule's `slot` is evaluated. Categories without a price are not sold.
    /// `slots` has the time slot of each section.
    pub fn for_event(&self, event: &Event<'_>, slots: &[Option<SlotStart>]) -> (List, Unmatched) {
        let mut unmatched = Unmatched::default();
        let mut list = self.list.clone();
        list.prices = self.resolve_prices(event, &mut unmatched);
        let section_indices = self.resolve_sections(event, slots, &mut unmatched);
        let rules = self.resolve_rules(event, slots, &section_indices);
        list.terms = list.terms.for_event(|at, _| (rules[at].sections.clone(), rules[at].misses_slot));
        list.terms = list.terms.with_add_on_slots(rules.into_iter().map(|rule| rule.add_ons));
        (list, unmatched)
    }

    /// Returns the price of each ticket type, for each of the plan's categories.
    fn resolve_prices(&self, event: &Event<'_>, unmatched: &mut Unmatched) -> Vec<Vec<Option<i64>>> {
        let (priced, in_plan) = (Names::new(&self.categories), Names::new(event.categories));
        let (mut prices, mut is_used) = (Vec::new(), vec![false; self.categories.len()]);
        for (category, name) in event.categories.iter().enumerate() {
            // A row that is meant for one category does not price another with a similar name.
            let matches_back = |row: &usize| in_plan.all(&self.categories[*row]).contains(&category);
            if let Some(row) = priced.find(name).filter(matches_back)
                && let Some(row_prices) = self.list.prices.get(row)
            {
                is_used[row] = true;
                prices.push(row_prices.clone());
            } else {
                unmatched.without_price.push((*name).to_owned());
                prices.push(vec![None; self.list.types.len()]);
            }
        }
        let unused = self.categories.iter().zip(is_used).filter(|(_, is_used)| !is_used);
        unmatched.not_in_plan = unused.map(|(name, _)| name.clone()).collect();
        prices
    }

    /// Returns the plan's section indices for each of `self.sections`. A time slot matches both its own name and
    /// that of its product.
    fn resolve_sections(
        &self,
        event: &Event<'_>,
        slots: &[Option<SlotStart>],
        unmatched: &mut Unmatched,
    ) -> Vec<Vec<u16>> {
        if self.sections.is_empty() {
            return Vec::new();
        }
        let in_plan = event.sections;
        let products =
            in_plan.iter().zip(slots).map(|(name, slot)| slot.as_ref().map_or(*name, |slot| slot.product.as_str()));
        let (names, products) = (Names::new(in_plan), Names::new(products));
        let indices = self.sections.iter().map(|section| {
            let matches = [names.all(&section.name), products.all(&section.name)].concat();
            if matches.is_empty() {
                unmatched.sections.push(section.clone());
            }
            matches.iter().map(|at| *at as u16).collect()
        });
        indices.collect()
    }

    /// Works out where each rule applies. `indices` is the result of `resolve_sections`.
    fn resolve_rules(&self, event: &Event<'_>, slots: &[Option<SlotStart>], indices: &[Vec<u16>]) -> Vec<Coverage> {
        // Only the corrected calculation considers the start times of timed sections.
        let has_slots = self.list.terms.is_corrected() && self.slots.iter().any(Option::is_some);
        let timed = if has_slots { slots } else { &[] };
        let starts: Vec<_> = timed.iter().map(|slot| slot.as_ref().map(|it| it.start)).collect();
        let rules = self.list.terms.rules().iter().enumerate();
        let rules = rules.map(|(at, rule)| {
            let indices = rule.sections.iter().filter_map(|section| indices.get(usize::from(*section)));
            let mut sections: Vec<u16> = indices.flatten().copied().collect();
            sections.sort_unstable();
            sections.dedup();
            // An empty list would mean all sections, so use an index that matches none.
            if sections.is_empty() && !rule.sections.is_empty() {
                sections.push(u16::MAX);
            }
            let Some(slot) = self.slots.get(at).copied().flatten() else {
                return Coverage { sections, misses_slot: false, add_ons: None };
            };
            let start = event.starts_at_ms.zip(self.zone.as_ref());
            let event_matches = start.is_some_and(|(starts_at_ms, zone)| slot.contains(starts_at_ms, zone));
            if starts.iter().all(Option::is_none) {
                return Coverage { sections, misses_slot: !event_matches, add_ons: None };
            }
            timed_coverage(slot, sections, &starts, event_matches)
        });
        rules.collect()
    }
}

/// The fields of a `Rule` that depend on the event.
struct Coverage {
    /// The sections in which the rule applies, or empty for all.
    sections: Vec<u16>,
    /// Whether everything that the rule covers starts outside its slot.
    misses_slot: bool,
    /// Lets an add-on, which has no start time, qualify through the timed ticket that it is bought with.
    add_ons: Option<AddOnSlots>,
}

/// Resolves a rule for a plan whose sections have their own start times. There, the event's start says nothing about
/// the time of a visit, so it counts only for untimed sections that the rule names.
fn timed_coverage(slot: Slot, named: Vec<u16>, starts: &[Option<DateTime>], event_matches: bool) -> Coverage {
    // `covered` has the sections in which the rule applies, `untimed` its sections without a start time, and `slots`
    // all timed sections that start within the slot. An empty `named` selects every section.
    let (mut covered, mut untimed, mut slots) = (Vec::new(), Vec::new(), Vec::new());
    for (section, start) in (0..=u16::MAX).zip(starts) {
        let is_named = named.binary_search(&section).is_ok();
        let is_in_time = start.map_or(is_named && event_matches, |start| slot.contains_local(start));
        slots.extend((is_in_time && start.is_some()).then_some(section));
        if is_named || named.is_empty() {
            covered.extend(is_in_time.then_some(section));
            untimed.extend(start.is_none().then_some(section));
        }
    }
    let is_unused = slots.is_empty() && covered.is_empty();
    let add_ons = (!untimed.is_empty() && !is_unused).then_some(AddOnSlots { untimed, slots });
    // Narrow the rule's sections only if the slot matches some but not all of the plan. With tours at 10:00 and 15:00,
    // a morning rule is narrowed to the first, and an evening rule misses its slot altogether.
    let misses_slot = covered.is_empty();
    let sections = if misses_slot || covered.len() == starts.len() { named } else { covered };
    Coverage { sections, misses_slot, add_ons }
}

impl Unmatched {
    /// Returns an error message for each unknown section, which also lists the event's sections.
    pub fn section_errors(&self, event: &Event<'_>) -> Vec<String> {
        let mut names = event.sections.to_vec();
        names.sort_unstable();
        names.dedup();
        let more = names.len().saturating_sub(SHOWN_MAX);
        names.truncate(SHOWN_MAX);
        let mut names = names.join(", ");
        if more > 0 {
            names += &format!(" and {more} more");
        }
        let sections = self.sections.iter().take(SHOWN_MAX);
        let errors = sections.map(|Section { name, line, column }| {
            format!("line {line}, column {column}: unknown section {name:?}, expected one of: {names}")
        });
        errors.collect()
    }
}
