//! Decides which categories and sections of a new hall replace the event's, so that its prices and policy carry over.

use std::collections::{BTreeMap, BTreeSet};

use onsale_api::hall_move::MoveToHall;
use onsale_api::problem::Problem;
use onsale_core::orders::PriceList;
use onsale_domain::event::policy::Policy;
use onsale_domain::event::sections::{PlanState, SectionStatus};
use onsale_plan::revision::{Hints, is_live, seats};
use onsale_proto::channel::v1::{SeatMap, Section};
use onsale_units::text::Names;
use onsale_units::{Message, message};

/// The most sections that a warning names.
const NAMED_MAX: usize = 10;

pub(super) struct Matching {
    /// The event's category for each of the hall's, by name.
    pub categories: BTreeMap<String, String>,
    /// The new section for each old one, by name. It is empty if there is none.
    pub sections: BTreeMap<String, String>,
    /// `sections` as indices in the revised plan.
    pub successors: BTreeMap<u16, u16>,
    /// Passes, their days, add-ons and time slots without seats, which belong to no hall. A cancelled day stays too.
    staying: BTreeSet<u16>,
    /// The sections that the move retires.
    leaving: Vec<u16>,
    /// Those of `leaving` that are not on sale.
    stopped: Vec<u16>,
    /// The index of the new hall's first section in the revised plan.
    first_section: usize,
}

impl Matching {
    /// Edits `hall` too: gives it the event's categories, and retires its sections whose names a product has.
    pub fn new(
        current: &SeatMap,
        policy: &Policy,
        state: &PlanState,
        online_sections: &BTreeSet<u16>,
        hall: &mut SeatMap,
        request: &MoveToHall,
    ) -> Result<Matching, Problem> {
        let inventory = &policy.inventory;
        if inventory.line.is_some() {
            return Err(Problem::bad_request(message!("move.line")));
        }
        let old = |index: &u16| &current.sections[usize::from(*index)];
        let passes = inventory.passes.iter().flat_map(|it| it.includes.iter().chain([&it.section]));
        let products = passes
            .chain(inventory.additions.iter().map(|it| &it.section))
            .chain(inventory.slots.iter().map(|it| &it.section))
            .chain(online_sections);
        // A cancelled area is left behind with its hall, unless the new one has it too or it stands for a day.
        let stays_cancelled = |index: &u16| {
            let mut rules = policy.entry.rules.iter();
            hall.sections.iter().any(|it| it.name == old(index).name)
                || inventory.slots.is_empty() && rules.any(|it| it.from_ms > 0 && it.sections == [*index])
        };
        let staying = BTreeSet::from_iter(
            products
                .copied()
                .chain(state.sections(SectionStatus::Cancelled).filter(stays_cancelled))
                .filter(|it| old(it).rows.is_empty() && is_live(old(it))),
        );
        let all = (0..=u16::MAX).take(current.sections.len());
        let leaving = Vec::from_iter(all.filter(|it| !staying.contains(it) && is_live(old(it))));
        if leaving.is_empty() {
            return Err(Problem::bad_request(message!("move.nothing")));
        }
        // A second section with the name of a product would make the terms ambiguous.
        let taken = Names::new(Vec::from_iter(staying.iter().map(|it| old(it).name.clone())));
        for section in &mut hall.sections {
            section.retired = taken.find(&section.name).is_some();
        }

        let old_names = Vec::from_iter(leaving.iter().map(|it| old(it).name.clone()));
        let new_names = Names::new(Vec::from_iter(hall.sections.iter().map(|it| it.name.clone())));
        let requested = resolve(&request.sections, &Names::new(old_names))?;
        let (mut sections, mut successors) = (BTreeMap::new(), BTreeMap::new());
        // If both halls have exactly one standing section, or one seated section, these match whatever their names.
        let sole_pairs = [true, false]
            .map(|is_standing| sole(leaving.iter().map(old), is_standing).zip(sole(hall.sections.iter(), is_standing)));
        for (at, index) in leaving.iter().enumerate() {
            let name = &old(index).name;
            let sole_pair = sole_pairs.iter().flatten().find(|(old_at, _)| *old_at == at);
            let new = match requested.get(&at) {
                Some(&"") => None,
                Some(new) => Some(find(&new_names, new)?),
                None => new_names.find(name).or(sole_pair.map(|(_, new_at)| *new_at)),
            };
            let new = new.filter(|it| !hall.sections[*it].retired);
            successors.extend(new.map(|it| (*index, (current.sections.len() + it) as u16)));
            sections.insert(name.clone(), new.map(|it| hall.sections[it].name.clone()).unwrap_or_default());
        }
        let in_use = categories_of(leaving.iter().map(old));
        let cancelled = Vec::from_iter(state.sections(SectionStatus::Cancelled));
        let known = categories_of(leaving.iter().chain(&cancelled).map(old));
        Ok(Matching {
            categories: adopt_categories(current, &in_use, &known, hall, &request.categories)?,
            sections,
            successors,
            stopped: leaving.iter().copied().filter(|it| state.statuses.contains_key(it)).collect(),
            staying,
            leaving,
            first_section: current.sections.len(),
        })
    }

    pub(crate) fn hints(&self) -> Hints {
        let renames = self.sections.clone().into_iter();
        Hints {
            keep: self.staying.iter().copied().collect(),
            renames: renames.filter(|(old, new)| !new.is_empty() && old != new).collect(),
            ..Hints::default()
        }
    }

    /// Says which terms do not carry over to the revised plan `map`.
    pub fn warnings(&self, map: &SeatMap, before: &Policy, after: &Policy, prices: Option<&PriceList>) -> Vec<Message> {
        let names = |sections: &mut dyn Iterator<Item = u16>| {
            let names = sections.take(NAMED_MAX).map(|it| map.sections[usize::from(it)].name.as_str());
            Some(Vec::from_iter(names).join(", ")).filter(|it| !it.is_empty())
        };
        let discounts = prices.into_iter().flat_map(|it| it.list.terms.rules());
        let lists = discounts
            .map(|it| &it.sections)
            .chain(before.entry.rules.iter().map(|it| &it.sections))
            .chain(before.suppliers.iter().map(|it| &it.sections))
            .chain(before.inventory.batches.iter().map(|it| &it.sections))
            .chain(before.inventory.additions.iter().map(|it| &it.with));
        let named = BTreeSet::from_iter(lists.flatten().copied());
        let mut dropped =
            self.leaving.iter().copied().filter(|it| named.contains(it) && !self.successors.contains_key(it));
        let rules = &after.entry.rules;
        let mut without_entry = (self.first_section as u16..map.sections.len() as u16).filter(|section| {
            let admits = rules.iter().any(|it| it.sections.is_empty() || it.sections.contains(section));
            !rules.is_empty() && !admits && is_live(&map.sections[usize::from(*section)])
        });
        let warnings = [
            names(&mut dropped).map(|it| message!("move.dropped", it)),
            names(&mut self.stopped.iter().copied()).map(|it| message!("move.reopened", it)),
            names(&mut without_entry).map(|it| message!("move.shut", it)),
            names(&mut self.staying.iter().copied()).map(|it| message!("move.staying", it)),
        ];
        warnings.into_iter().flatten().collect()
    }
}

/// Returns the position of the only standing, or the only seated, section.
fn sole<'a>(sections: impl Iterator<Item = &'a Section>, is_standing: bool) -> Option<usize> {
    let mut found = sections.enumerate().filter(|(_, it)| !it.retired && it.rows.is_empty() == is_standing);
    found.next().filter(|_| found.next().is_none()).map(|(position, _)| position)
}

fn find(names: &Names, name: &str) -> Result<usize, Problem> {
    names.find(name).ok_or_else(|| Problem::bad_request(message!("move.unknown", name)))
}

/// Replaces the keys by their positions in `names`.
fn resolve<'a>(requested: &'a BTreeMap<String, String>, names: &Names) -> Result<BTreeMap<usize, &'a str>, Problem> {
    requested.iter().map(|(key, value)| Ok((find(names, key)?, value.as_str()))).collect()
}

fn categories_of<'a>(sections: impl Iterator<Item = &'a Section>) -> Vec<usize> {
    let mut used = BTreeSet::new();
    for section in sections.filter(|it| !it.retired) {
        used.extend(section.rows.is_empty().then_some(section.category));
        used.extend(seats(section).filter(|(_, it)| !it.retired).map(|(_, it)| it.category));
    }
    used.into_iter().map(|it| it as usize).collect()
}

/// Replaces each category of `hall` by one of the event's, and returns the pairs of names. A category matches one of
/// `known` by name, or else one of `in_use`, which is not empty, by position.
fn adopt_categories(
    current: &SeatMap,
    in_use: &[usize],
    known: &[usize],
    hall: &mut SeatMap,
    requested: &BTreeMap<String, String>,
) -> Result<BTreeMap<String, String>, Problem> {
    let names = |map: &SeatMap| Names::new(Vec::from_iter(map.categories.iter().map(|it| it.name.clone())));
    let (own, requested) = (names(current), resolve(requested, &names(hall))?);
    let (used, mut pairs) = (categories_of(hall.sections.iter()), BTreeMap::new());
    for (at, category) in hall.categories.iter_mut().enumerate() {
        let position = used.binary_search(&at).ok(); // `None` for a category without places.
        let by_position = in_use[position.unwrap_or(0).min(in_use.len() - 1)];
        let index = match requested.get(&at) {
            Some(name) => find(&own, name)?,
            None => own.find(&category.name).filter(|it| known.contains(it)).unwrap_or(by_position),
        };
        let name = std::mem::replace(category, current.categories[index].clone()).name;
        pairs.extend(position.map(|_| (name, category.name.clone())));
    }
    Ok(pairs)
}
