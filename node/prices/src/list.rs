//! A price list with the names that its file has for categories, beside what a sale knows of it.

use std::collections::BTreeMap;

use domain::price::List;

use super::slot::{Slot, Zone};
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
    pub fn currency(&self) -> Currency {
        Currency {
            code: self.list.currency.clone(),
            exponent: self.list.decimals.into(),
            step: self.list.terms.step(),
        }
    }

    /// Finds a category by its name, in any case.
    pub fn category(&self, name: &str) -> Option<u16> {
        let mut known = self.categories.iter();
        let at = known.position(|known| is_same(known, name))?;
        u16::try_from(at).ok()
    }

    /// Finds a section that rules name, in any case.
    pub(super) fn section(&self, name: &str) -> Option<u16> {
        let mut known = self.sections.iter();
        let at = known.position(|known| is_same(&known.name, name))?;
        u16::try_from(at).ok()
    }

    /// Makes of the list what a sale of the event keeps: prices in the sequence of its categories, rules for its sections,
    /// and of each slot whether the event starts in it. Categories that have no price are not sold.
    pub fn for_event(&self, event: &Event<'_>) -> (List, Unmatched) {
        let mut unmatched = Unmatched::default();
        let mut list = self.list.clone();
        let none = || vec![None; self.list.types.len()];
        let prices = event.categories.iter().map(|name| {
            let row = self.category(name).and_then(|at| {
                let at = usize::from(at);
                self.list.prices.get(at).cloned()
            });
            row.unwrap_or_else(|| {
                unmatched.without_price.push((*name).to_owned());
                none()
            })
        });
        list.prices = prices.collect();
        let is_there = |name: &String| event.categories.iter().any(|known| is_same(known, name));
        let alone = self.categories.iter().filter(|name| !is_there(name));
        unmatched.not_in_plan = alone.cloned().collect();

        // Several sections may have one name: all of them are meant.
        let mut known: BTreeMap<String, Vec<u16>> = BTreeMap::new();
        for (at, name) in (0_u16..).zip(event.sections) {
            known.entry(in_any_case(name)).or_default().push(at);
        }
        let places = self.sections.iter().map(|section| {
            let meant = known.get(&in_any_case(&section.name));
            if meant.is_none() {
                unmatched.sections.push(section.clone());
            }
            meant.cloned().unwrap_or_default()
        });
        let places: Vec<Vec<u16>> = places.collect();
        list.terms = self.list.terms.clone().for_event(|at, rule| {
            let named = rule.sections.iter();
            let places = named.filter_map(|section| places.get(usize::from(*section)));
            let mut sections: Vec<u16> = places.flatten().copied().collect();
            sections.sort_unstable();
            // A rule whose sections are all unknown is not for everywhere.
            if sections.is_empty() && !rule.sections.is_empty() {
                sections.push(u16::MAX);
            }
            let slot = self.slots.get(at).copied().flatten();
            let is_in = |slot: Slot| {
                let start = event.starts_at_ms.zip(self.zone.as_ref());
                start.is_some_and(|(starts_at_ms, zone)| slot.has(starts_at_ms, zone))
            };
            (sections, slot.is_some_and(|slot| !is_in(slot)))
        });
        (list, unmatched)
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

fn is_same(a: &str, b: &str) -> bool {
    in_any_case(a) == in_any_case(b)
}

fn in_any_case(name: &str) -> String {
    name.trim().to_lowercase()
}
