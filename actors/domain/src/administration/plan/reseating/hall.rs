//! When an event moves to another hall, lists the places of both halls and judges a party's new places. `propose`
//! chooses them.

use std::collections::{BTreeMap, BTreeSet};

use onsale_core::ids::SeatRef;
use onsale_core::price::List;
use onsale_core::venue::{Attributes, SectionPlan, Venue};

use super::{MovedTicket, Obstacle, Party};
use crate::event::policy::Policy;
use crate::event::schedule::Timetable;
use crate::sale::Sale;

pub(super) const WHEELCHAIR: u8 = Attributes::ACCESSIBLE.0;
pub(super) const COMPANION: u8 = Attributes::COMPANION.0;
pub(super) const STANDING: u8 = 0x80;
const DRAWBACKS: u8 = Attributes::RESTRICTED_VIEW.0 | STANDING;

/// The event as a revision leaves it.
pub(super) struct NewHall<'a> {
    /// The new hall's sections follow all current ones.
    pub(super) venue: &'a Venue,
    /// The retired sections.
    pub(super) leaving: BTreeSet<u16>,
    /// The new seats that are not for sale.
    pub(super) blocked: Vec<SeatRef>,
    pub(super) policy: &'a Policy,
    /// `None` if the price list stays.
    pub(super) prices: Option<&'a List>,
}

/// What a place offers, or what a ticket is entitled to.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Class {
    /// Higher is better: the category's full price.
    pub(super) grade: i64,
    pub(super) category: u16,
    /// The seat's attributes, and `STANDING`.
    pub(super) traits: u8,
    /// Equal for sections that admit the same ticket types at the same times, and qualify for the same add-ons.
    pub(super) entry: usize,
    /// The size of the table, or 0 if places are sold singly.
    pub(super) table: usize,
}

impl Class {
    pub(super) fn has(self, traits: u8) -> bool {
        self.traits & traits != 0
    }

    pub(super) fn is_worse_than(self, need: Class) -> bool {
        self.grade < need.grade || self.has(DRAWBACKS & !need.traits) || need.has(WHEELCHAIR & !self.traits)
    }
}

/// A seat, or a whole standing area.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Spot {
    pub(super) place: SeatRef,
    pub(super) class: Class,
    /// The index of the first seat after the previous aisle, or of the table's first seat.
    pub(super) stretch: usize,
    /// The squared distance of the row from the stage.
    pub(super) depth: u64,
    pub(super) point: (i32, i32),
    /// How many more tickets can move here.
    pub(super) free: u32,
}

#[derive(Clone)]
pub(super) struct Hall<'a> {
    pub(super) spots: Vec<Spot>,
    pub(super) successors: &'a BTreeMap<u16, u16>,
    /// The index of each section's first spot.
    starts: Vec<usize>,
    /// The grade of each category.
    grades: Vec<i64>,
    /// The sections that admit every ticket type.
    open_to_all: BTreeSet<u16>,
    /// The sections of passes, their days, add-ons and trips.
    composed: BTreeSet<u16>,
    /// The add-ons for which each section's tickets qualify.
    add_ons: Vec<BTreeSet<u16>>,
}

pub(super) fn squared_distance(a: (i32, i32), b: (i32, i32)) -> u64 {
    let square = |a: i32, b: i32| u64::from(a.abs_diff(b)).saturating_pow(2);
    square(a.0, b.0).saturating_add(square(a.1, b.1))
}

fn composed_sections(policy: &Policy) -> impl Iterator<Item = u16> {
    let inventory = &policy.inventory;
    let passes = inventory.passes.iter().flat_map(|it| it.includes.iter().chain([&it.section]));
    let legs = inventory.line.iter().flat_map(|it| it.coaches.iter().flatten());
    let add_ons = inventory.additions.iter().map(|it| &it.section);
    passes.chain(legs).chain(add_ons).copied()
}

/// Returns the grade of each category. Without prices, the first category is the best.
fn grades(sale: &Sale, new: &NewHall<'_>) -> Vec<i64> {
    let current = sale.price_list();
    let lists = [new.prices, current.as_ref().map(|(_, it)| &it.list)];
    // A category may remain only in the tickets that were bought in it.
    let former = sale.extensions.plan.former_categories.values().max();
    let former = former.map_or(0, |it| usize::from(*it).saturating_add(1));
    let count = new.venue.categories().max(sale.venue.categories()).max(former);
    Vec::from_iter((0..count).map(|category| {
        let full_price = |list: &List| list.prices.get(category)?.iter().flatten().max().copied();
        lists.into_iter().flatten().find_map(full_price).unwrap_or((category as i64).saturating_neg())
    }))
}

impl<'a> Hall<'a> {
    pub(super) fn new(sale: &Sale, new: &NewHall<'_>, successors: &'a BTreeMap<u16, u16>) -> Hall<'a> {
        let mut hall = Hall {
            spots: Vec::new(),
            successors,
            starts: Vec::new(),
            grades: Vec::new(),
            open_to_all: BTreeSet::new(),
            composed: composed_sections(sale.policy()).chain(composed_sections(new.policy)).collect(),
            add_ons: Vec::new(),
        };
        let (grades, new_timetable) = (grades(sale, new), Timetable::new(new.policy));
        let mut entries = BTreeMap::new();
        for (section, plan) in (0..=u16::MAX).zip(&new.venue.sections) {
            let old_plan = sale.venue.sections.get(usize::from(section));
            let (policy, timetable): (&Policy, _) = match old_plan {
                Some(_) => (sale.policy(), &sale.after_sale.timetable),
                None => (new.policy, &new_timetable),
            };
            let rules = timetable.rules_in(policy, section);
            let times = BTreeSet::from_iter(rules.map(|it| (&it.types, it.from_ms, it.until_ms, it.weekdays)));
            let has_no_rules = policy.entry.rules.is_empty();
            if has_no_rules || times.iter().any(|(types, ..)| types.is_empty()) {
                hall.open_to_all.insert(section);
            }
            let is_available = old_plan.is_none()
                && !new.leaving.contains(&section)
                && !hall.is_composed(section)
                && (has_no_rules || !times.is_empty());
            let (slot, next) = (timetable.slot(section).map(|it| it.starts_ms), entries.len());
            let add_ons =
                policy.inventory.additions.iter().filter(|it| it.with.is_empty() || it.with.contains(&section));
            let add_ons = BTreeSet::from_iter(add_ons.map(|it| it.section));
            hall.add_ons.push(add_ons.clone());
            let entry = *entries.entry((times, slot, add_ons)).or_insert(next);
            let class = |category: u16| Class {
                grade: grades.get(usize::from(category)).copied().unwrap_or(0),
                category,
                entry,
                ..Class::default()
            };
            let has_tables = policy.inventory.tables.contains(&section);
            hall.add(section, old_plan.unwrap_or(plan), class, is_available, has_tables);
        }
        hall.grades = grades;
        for seat in &new.blocked {
            if let Some(at) = hall.index(*seat) {
                hall.take(at);
            }
        }
        hall
    }

    fn add(
        &mut self,
        section: u16,
        plan: &SectionPlan,
        class: impl Fn(u16) -> Class,
        is_available: bool,
        has_tables: bool,
    ) {
        let start = self.spots.len();
        self.starts.push(start);
        let (stage, rows) = match plan {
            SectionPlan::Seated { focal_x, focal_y, rows } => ((*focal_x, *focal_y), rows),
            SectionPlan::General { capacity, category } => {
                return self.spots.push(Spot {
                    place: SeatRef { section, seat: 0 },
                    class: Class { traits: STANDING, ..class(*category) },
                    stretch: start,
                    free: if is_available { *capacity } else { 0 },
                    ..Spot::default()
                });
            }
        };
        for row in rows {
            let distances = row.seats.iter().map(|it| squared_distance((it.x, it.y), stage));
            let (depth, mut stretch) = (distances.min().unwrap_or(0), self.spots.len());
            for plan in &row.seats {
                let seat = self.spots.len().saturating_sub(start) as u32;
                self.spots.push(Spot {
                    place: SeatRef { section, seat },
                    class: Class {
                        traits: plan.attributes.0 & !STANDING,
                        table: if has_tables { row.seats.len() } else { 0 },
                        ..class(plan.category)
                    },
                    stretch,
                    depth,
                    point: (plan.x, plan.y),
                    free: is_available.into(),
                });
                if plan.aisle_after && !has_tables {
                    stretch = self.spots.len();
                }
            }
        }
    }

    pub(super) fn index(&self, place: SeatRef) -> Option<usize> {
        let at = self.starts.get(usize::from(place.section))?.checked_add(place.seat as usize)?;
        (self.spots.get(at)?.place == place).then_some(at)
    }

    pub(super) fn spot(&self, place: SeatRef) -> Spot {
        self.index(place).and_then(|at| self.spots.get(at)).copied().unwrap_or_default()
    }

    pub(super) fn take(&mut self, at: usize) -> Option<SeatRef> {
        let spot = self.spots.get_mut(at)?;
        spot.free = spot.free.checked_sub(1)?;
        Some(spot.place)
    }

    pub(super) fn is_composed(&self, section: u16) -> bool {
        self.composed.contains(&section)
    }

    pub(super) fn is_wheelchair(&self, place: SeatRef) -> bool {
        self.spot(place).class.has(WHEELCHAIR)
    }

    /// Returns the `Class::entry` that a ticket needs in the new hall.
    fn entry_for(&self, from: SeatRef) -> usize {
        let section = *self.successors.get(&from.section).unwrap_or(&from.section);
        self.spot(SeatRef { section, seat: 0 }).class.entry
    }

    /// Returns whether the gates would admit a ticket at a new place.
    pub(super) fn admits(&self, from: SeatRef, to: SeatRef) -> bool {
        self.open_to_all.contains(&to.section) || self.spot(to).class.entry == self.entry_for(from)
    }

    pub(super) fn need(&self, ticket: &MovedTicket) -> Class {
        Class {
            grade: self.grades.get(usize::from(ticket.category)).copied().unwrap_or(0),
            category: ticket.category,
            entry: self.entry_for(ticket.from),
            table: self.spot(ticket.from).class.table,
            ..self.spot(ticket.bought).class
        }
    }

    /// Records what is wrong with a party's new places.
    pub(super) fn judge(&self, party: &mut Party) {
        for ticket in &mut party.tickets {
            let need = self.need(ticket);
            match ticket.to {
                Some(to) => ticket.is_worse = to != ticket.from && self.spot(to).class.is_worse_than(need),
                None if ticket.is_wheelchair => party.obstacle = party.obstacle.or(Some(Obstacle::NoWheelchairPlace)),
                None => party.obstacle = party.obstacle.or(Some(Obstacle::NoPlace)),
            }
        }
        let before = Vec::from_iter(party.tickets.iter().map(|it| it.from));
        let mut after = Vec::from_iter(party.tickets.iter().filter_map(|it| it.to));
        after.sort_unstable();
        party.is_split = self.blocks(&after).count() > self.blocks(&before).count();
        let shares_table = self.blocks(&after).any(|block| {
            let table = block.first().map_or(0, |it| self.spot(*it).class.table);
            table > block.len()
        });
        if shares_table || party.tickets.iter().any(|it| self.loses_add_on(it)) {
            party.obstacle = party.obstacle.or(Some(Obstacle::Incomplete));
        }
    }

    /// Groups sorted places into those that are side by side.
    fn blocks<'p>(&self, places: &'p [SeatRef]) -> impl Iterator<Item = &'p [SeatRef]> {
        places.chunk_by(|a, b| a.seat.abs_diff(b.seat) <= 1 && self.spot(*a).stretch == self.spot(*b).stretch)
    }

    /// Returns whether a ticket no longer qualifies for an add-on, which may be in another order.
    fn loses_add_on(&self, ticket: &MovedTicket) -> bool {
        let add_ons = |place: SeatRef| self.add_ons.get(usize::from(place.section));
        add_ons(ticket.from).zip(ticket.to.and_then(add_ons)).is_some_and(|(before, after)| !before.is_subset(after))
    }
}
