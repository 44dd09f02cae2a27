//! A price list with the names that its file has for categories, beside what a sale knows of it.

use domain::price::{AddOnSlots, List};
use jiff::civil::DateTime;
use units::text::{self, Names};

use super::slot::{Slot, Zone, start_of_section, stem_of_section};
use super::{Currency, Section};

/// Most sections that a person is told at once.
const TOLD_MAX: usize = 20;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PriceList {
    /// Its categories and sections are counted as they stand in the file, and the event starts at no known time.
    pub list: List,
    pub categories: Vec<String>,
    /// All that rules name.
    pub sections: Vec<Section>,
    pub(super) zone: Option<Zone>,
    /// Of each rule.
    pub(super) slots: Vec<Option<Slot>>,
    /// Likely mistakes in the file, each with its line.
    pub(super) warnings: Vec<String>,
}

/// What a price list has to know of the event that it is for.
#[derive(Clone, Copy, Debug, Default)]
pub struct Event<'a> {
    /// Names in the sequence of the plan.
    pub categories: &'a [&'a str],
    pub sections: &'a [&'a str],
    /// Unix milliseconds; `None`: not known.
    pub starts_at_ms: Option<i64>,
}

/// What of a plan and of a price list does not meet.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Unmatched {
    /// In the plan, but without a price.
    pub without_price: Vec<String>,
    pub not_in_plan: Vec<String>,
    /// Rules are for them, and the plan has none of these names.
    pub sections: Vec<Section>,
}

impl PriceList {
    /// Selects the calculation of 0.2, unless the corrected one is allowed and suits the list.
    #[doc(hidden)]
    pub fn allow_corrected(&mut self, is_allowed: bool) {
        let terms = &mut self.list.terms;
        terms.set_corrected(is_allowed && terms.is_corrected());
    }

    pub fn currency(&self) -> Currency {
        Currency {
            code: self.list.currency.clone(),
            exponent: self.list.decimals.into(),
            step: self.list.terms.step(),
        }
    }

    /// Finds a category by its name, in any spelling.
    pub fn category(&self, name: &str) -> Option<u16> {
        u16::try_from(text::find(&self.categories, name)?).ok()
    }

    /// Makes of the list what a sale of the event keeps: prices in the sequence of its categories, rules for its sections,
    /// and of each slot which tickets start in it. Categories that have no price are not sold.
    pub fn for_event(&self, event: &Event<'_>) -> (List, Unmatched) {
        let mut unmatched = Unmatched::default();
        let mut list = self.list.clone();
        let none = || vec![None; self.list.types.len()];
        let (priced, in_plan) = (Names::new(&self.categories), Names::new(event.categories));
        let mut is_used = vec![false; self.categories.len()];
        let prices = event.categories.iter().enumerate().map(|(category, name)| {
            // A row that is meant for one category does not price another with a similar name.
            let is_meant = |row: &usize| in_plan.all(&self.categories[*row]).contains(&category);
            let row = priced.find(name).filter(is_meant).and_then(|row| {
                is_used[row] = true;
                self.list.prices.get(row).cloned()
            });
            row.unwrap_or_else(|| {
                unmatched.without_price.push((*name).to_owned());
                none()
            })
        });
        list.prices = prices.collect();
        let alone = self
            .categories
            .iter()
            .zip(is_used)
            .filter(|(_, is_used)| !is_used);
        unmatched.not_in_plan = alone.map(|(name, _)| name.clone()).collect();

        // Several sections may have one name: all of them are meant.
        let in_plan = if self.sections.is_empty() {
            &[]
        } else {
            event.sections
        };
        let stems = in_plan
            .iter()
            .map(|name| stem_of_section(name).unwrap_or(name));
        let (known, stems) = (Names::new(in_plan), Names::new(stems));
        let places = self.sections.iter().map(|section| {
            let meant = [known.all(&section.name), stems.all(&section.name)].concat();
            if meant.is_empty() {
                unmatched.sections.push(section.clone());
            }
            meant.iter().map(|at| *at as u16).collect()
        });
        let places: Vec<Vec<u16>> = places.collect();
        let has_slots = self.list.terms.is_corrected() && self.slots.iter().any(Option::is_some);
        let timed = if has_slots { event.sections } else { &[] };
        let starts: Vec<_> = timed.iter().map(|name| start_of_section(name)).collect();
        let rules = self
            .list
            .terms
            .rules()
            .iter()
            .enumerate()
            .map(|(at, rule)| {
                let named = rule.sections.iter();
                let places = named.filter_map(|section| places.get(usize::from(*section)));
                let mut sections: Vec<u16> = places.flatten().copied().collect();
                sections.sort_unstable();
                sections.dedup();
                // A rule whose sections are all unknown is not for everywhere.
                if sections.is_empty() && !rule.sections.is_empty() {
                    sections.push(u16::MAX);
                }
                let Some(slot) = self.slots.get(at).copied().flatten() else {
                    return ((sections, false), None);
                };
                let start = event.starts_at_ms.zip(self.zone.as_ref());
                let has_event =
                    start.is_some_and(|(starts_at_ms, zone)| slot.has(starts_at_ms, zone));
                if starts.iter().all(Option::is_none) {
                    return ((sections, !has_event), None);
                }
                among_time_slots(slot, sections, &starts, has_event)
            });
        let (rules, add_ons): (Vec<_>, Vec<_>) = rules.unzip();
        list.terms = list
            .terms
            .for_event(|at, _| rules[at].clone())
            .with_add_on_slots(add_ons);
        (list, unmatched)
    }
}

/// Returns a rule's `sections`, `misses_slot` and `add_on_slots` in a plan that has time slots. There, the event's start
/// says nothing about a visit, so it counts only for sections that the rule names.
fn among_time_slots(
    slot: Slot,
    named: Vec<u16>,
    starts: &[Option<DateTime>],
    has_event: bool,
) -> ((Vec<u16>, bool), Option<AddOnSlots>) {
    let (mut covered, mut untimed, mut slots) = (Vec::new(), Vec::new(), Vec::new());
    for (section, start) in (0..=u16::MAX).zip(starts) {
        let is_named = named.binary_search(&section).is_ok();
        let is_in_time = start.map_or(is_named && has_event, |start| slot.has_local(start));
        slots.extend((is_in_time && start.is_some()).then_some(section));
        if is_named || named.is_empty() {
            covered.extend(is_in_time.then_some(section));
            untimed.extend(start.is_none().then_some(section));
        }
    }
    let is_unused = slots.is_empty() && covered.is_empty();
    let add_ons = (!untimed.is_empty() && !is_unused).then_some(AddOnSlots { untimed, slots });
    match covered.len() {
        0 => ((named, true), add_ons),
        count if count == starts.len() => ((named, false), add_ons),
        _ => ((covered, false), add_ons),
    }
}

impl Unmatched {
    /// Says where rules name sections that the event does not have, and which it has; empty: nowhere.
    pub fn told_sections(&self, event: &Event<'_>) -> Vec<String> {
        let mut known = event.sections.to_vec();
        known.sort_unstable();
        known.dedup();
        let more = known.len().saturating_sub(TOLD_MAX);
        known.truncate(TOLD_MAX);
        let mut known = known.join(", ");
        if more > 0 {
            known += &format!(" and {more} more");
        }
        let sections = self.sections.iter().take(TOLD_MAX);
        let told = sections.map(|Section { name, line, column }| {
            format!(
                "line {line}, column {column}: unknown section {name:?}, expected one of: \
                 {known}"
            )
        });
        told.collect()
    }
}
