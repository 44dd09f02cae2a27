//! Revises the seating plan of an event that is already on sale, by merging a new (*wanted*) plan into the current one.
//!
//! The indices of sections, seats and categories only grow, so a partner with an old seat map cannot buy the wrong
//! seat. A new seat is appended to its section, in a further row. A seat or section that the wanted plan lacks is
//! *retired*: it keeps its index and its labels, and never returns.

mod changes;
mod compaction;
mod matching;

use std::collections::HashSet;

use onsale_core::ids::SeatRef;
use onsale_core::venue::{SectionPlan, Venue};
use onsale_proto::channel::v1::{Row, Seat, SeatMap, Section};

pub use self::changes::{SectionChange, capacity};
pub use self::compaction::{compact, compact_indices};
use crate::error::invalid;
use crate::{Imported, PlanError, export};

/// The plan that an event should have.
#[derive(Clone, Debug, Default)]
pub enum Wanted {
    #[default]
    Same,
    /// A whole plan, whose seats and sections are matched with the current ones.
    Plan(Box<Imported>),
    /// A plan that shares no seat with the current one.
    AnotherHall(Box<Imported>),
    /// The current seat map, edited without changing any index.
    Edited(SeatMap),
}

/// What the caller knows about how the two plans relate.
#[derive(Clone, Debug, Default)]
pub struct Hints {
    /// Sections that stay even if the wanted plan lacks them.
    pub keep: Vec<u16>,
    /// The old and new names of renamed sections.
    pub renames: Vec<(String, String)>,
    /// Whether equal IDs always mean the same seat. By default, only UUIDs do.
    pub trusts_ids: bool,
}

#[derive(Clone, Debug)]
pub struct Merged {
    pub venue: Venue,
    /// It still has the current version.
    pub seat_map: SeatMap,
    /// The new seats that the wanted plan keeps off sale.
    pub blocked: Vec<SeatRef>,
    /// The existing seats that it keeps off sale, in whatever state they are now.
    pub blocked_existing: Vec<SeatRef>,
    pub changes: Vec<SectionChange>,
}

/// The point that a section's best seats are closest to, in tenths of a unit.
type Focal = (i32, i32);

pub fn merge(current: &SeatMap, venue: &Venue, wanted: Wanted, hints: &Hints) -> Result<Merged, PlanError> {
    let mut focals = Vec::from_iter(venue.sections.iter().map(focal));
    let (mut map, marked) = match wanted {
        Wanted::Same => (current.clone(), Vec::new()),
        Wanted::Edited(map) => (map, Vec::new()),
        Wanted::Plan(plan) => {
            let pairs = matching::sections(current, &plan.seat_map, hints);
            combine(current, *plan, &pairs, hints, &mut focals)
        }
        Wanted::AnotherHall(plan) => combine(current, *plan, &[], hints, &mut focals),
    };
    if map.sections.len().max(map.categories.len()) > usize::from(u16::MAX) {
        let reason = "an event can have at most 65,535 sections and categories, including retired ones";
        return Err(invalid("plan", reason));
    }
    map.sections.iter_mut().for_each(detach_retired);
    crate::products::assign_ids(&mut map.sections, &current.sections);
    let counts = Vec::from_iter(current.sections.iter().map(|section| seats(section).count()));
    make_ids_unique(&mut map, current, &counts);
    map.version = current.version;
    let (blocked, blocked_existing): (Vec<SeatRef>, _) = marked.into_iter().partition(|place| {
        let count = counts.get(usize::from(place.section));
        count.is_none_or(|count| place.seat as usize >= *count)
    });
    Ok(Merged {
        venue: to_venue(&map, &focals),
        changes: changes::between(current, &map),
        seat_map: map,
        blocked,
        blocked_existing,
    })
}

/// Returns the merged map, and the seats in it that `plan` blocks. `pairs` has the current index of each wanted section.
fn combine(
    current: &SeatMap,
    plan: Imported,
    pairs: &[Option<usize>],
    hints: &Hints,
    focals: &mut Vec<Option<Focal>>,
) -> (SeatMap, Vec<SeatRef>) {
    let mut map = plan.seat_map;
    let sections = std::mem::replace(&mut map.sections, current.sections.clone());
    // The merged index of each wanted category.
    let mut categories = Vec::new();
    for category in std::mem::replace(&mut map.categories, current.categories.clone()) {
        let exact = current.categories.iter().position(|old| old.name == category.name);
        let name = fold(&category.name);
        let index = exact.or_else(|| current.categories.iter().position(|old| fold(&old.name) == name));
        categories.push(index.unwrap_or(map.categories.len()) as u32);
        match index {
            Some(index) => map.categories[index] = category,
            None => map.categories.push(category),
        }
    }
    let kept = HashSet::<&u16>::from_iter(&hints.keep);
    for (index, section) in (0..=u16::MAX).zip(&mut map.sections) {
        section.retired |= !kept.contains(&index);
    }
    // For each wanted section, its merged index and those of its seats. Replacing a section undoes its retirement.
    let mut places = Vec::new();
    for (at, (mut section, geometry)) in sections.into_iter().zip(&plan.venue.sections).enumerate() {
        if section.rows.is_empty() {
            section.category = categories[section.category as usize];
        }
        seats_mut(&mut section).for_each(|seat| seat.category = categories[seat.category as usize]);
        if let Some(index) = pairs.get(at).copied().flatten() {
            let (rows, indices) = merge_rows(&current.sections[index], &section, hints);
            map.sections[index] = Section { rows, ..section };
            focals[index] = focal(geometry);
            places.push((index, indices));
        } else {
            places.push((map.sections.len(), Vec::from_iter(0..seats(&section).count())));
            map.sections.push(section);
            focals.push(focal(geometry));
        }
    }
    let blocked = plan.blocked.iter().map(|place| {
        let (section, indices) = &places[usize::from(place.section)];
        SeatRef { section: *section as u16, seat: indices[place.seat as usize] as u32 }
    });
    (map, blocked.collect())
}

/// Returns a section's rows after the revision, and the index in them of each wanted seat.
fn merge_rows(current: &Section, wanted: &Section, hints: &Hints) -> (Vec<Row>, Vec<usize>) {
    let targets = matching::pair_seats(current, wanted, hints.trusts_ids);
    let (labels, new): (Vec<&str>, Vec<&Seat>) = seats(wanted).unzip();
    let mut indices = vec![None; new.len()];
    let (mut rows, mut index) = (Vec::<Row>::new(), 0);
    // Each current seat keeps its index, and is either updated or retired.
    for row in &current.rows {
        let row_targets = &targets[index..index + row.seats.len()];
        let mut label = row_targets.iter().flatten().next().map_or(&*row.label, |at| labels[*at]);
        for (place, (old, target)) in row.seats.iter().zip(row_targets).enumerate() {
            let mut seat = old.clone();
            if let Some(at) = *target {
                indices[at] = Some(index);
                label = labels[at];
                // The next index is adjacent only if it is still a neighbour, on either side.
                let next = row_targets.get(place + 1).copied().flatten();
                let is_adjacent = |next: usize| next.abs_diff(at) == 1 && !new[next.min(at)].aisle_after;
                seat = Seat { guid: seat.guid, aisle_after: !next.is_some_and(is_adjacent), ..new[at].clone() };
            } else {
                seat.retired = true;
            }
            push(&mut rows, label, seat, place == 0);
            index += 1;
        }
    }
    // Append the wanted seats that matched none, in further rows.
    let mut at = 0;
    for row in &wanted.rows {
        let first = index;
        for seat in &row.seats {
            if indices[at].is_none() {
                let mut seat = seat.clone();
                let is_next_new = indices.get(at + 1) == Some(&None);
                seat.aisle_after |= !is_next_new;
                push(&mut rows, &row.label, seat, index == first);
                indices[at] = Some(index);
                index += 1;
            }
            at += 1;
        }
    }
    (rows, indices.into_iter().flatten().collect())
}

/// Appends a seat. A row is split where its seats get different labels.
fn push(rows: &mut Vec<Row>, label: &str, seat: Seat, starts_row: bool) {
    match rows.last_mut() {
        Some(row) if !starts_row && row.label == label => row.seats.push(seat),
        _ => rows.push(Row { label: label.into(), seats: vec![seat] }),
    }
}

/// Retires the places of a retired section, and ends each run of adjacent seats at a retired one.
fn detach_retired(section: &mut Section) {
    if section.retired {
        section.capacity = 0;
    }
    for row in &mut section.rows {
        let mut is_next_retired = false;
        for seat in row.seats.iter_mut().rev() {
            seat.retired |= section.retired;
            seat.aisle_after |= seat.retired || is_next_retired;
            is_next_retired = seat.retired;
        }
    }
}

/// Changes the IDs of new seats that other seats have or had. `counts` are the sizes of the current sections.
fn make_ids_unique(map: &mut SeatMap, current: &SeatMap, counts: &[usize]) {
    let old = HashSet::<&str>::from_iter(current.sections.iter().flat_map(seats).map(|(_, seat)| &*seat.guid));
    let mut new = HashSet::new();
    for (index, section) in map.sections.iter_mut().enumerate() {
        let count = counts.get(index).copied().unwrap_or(0);
        for (at, seat) in seats_mut(section).enumerate().skip(count) {
            while old.contains(&*seat.guid) || !new.insert(seat.guid.clone()) {
                seat.guid = format!("{}~{index}.{at}", seat.guid);
            }
        }
    }
}

fn focal(section: &SectionPlan) -> Option<Focal> {
    match *section {
        SectionPlan::Seated { focal_x, focal_y, .. } => Some((focal_x, focal_y)),
        SectionPlan::General { .. } => None,
    }
}

fn to_venue(map: &SeatMap, focals: &[Option<Focal>]) -> Venue {
    let mut live = focals.iter().zip(&map.sections).filter(|(_, section)| !section.retired);
    let first = live.find_map(|(focal, _)| *focal).unwrap_or_default();
    let sections = map.sections.iter().enumerate().map(|(index, section)| {
        if section.rows.is_empty() {
            return SectionPlan::General { capacity: section.capacity, category: section.category as u16 };
        }
        // An export takes its stage from the first seated section, even a retired one.
        let own = focals.get(index).copied().flatten().filter(|_| !section.retired);
        let (focal_x, focal_y) = own.unwrap_or(first);
        SectionPlan::Seated { focal_x, focal_y, rows: export::row_plans(&section.rows) }
    });
    Venue { sections: sections.collect() }
}

/// Returns the retired seats in index order.
pub fn retired(map: &SeatMap) -> impl Iterator<Item = SeatRef> {
    (0..=u16::MAX).zip(&map.sections).flat_map(|(section, contents)| {
        let retired = (0..).zip(seats(contents)).filter(|(_, (_, seat))| seat.retired);
        retired.map(move |(seat, _)| SeatRef { section, seat })
    })
}

/// Returns whether a section has any place that is not retired.
pub fn is_live(section: &Section) -> bool {
    capacity(section) > 0
}

/// Returns the names by which price lists and policies refer to sections. A retired section gives up its name to a
/// later one.
pub fn section_names(map: &SeatMap) -> Vec<String> {
    let mut names = Vec::from_iter(map.sections.iter().map(|section| section.name.clone()));
    if map.sections.iter().any(|section| section.retired) {
        let live = map.sections.iter().filter(|section| !section.retired);
        let mut taken = HashSet::<String>::from_iter(live.map(|section| fold(&section.name)));
        for (index, section) in map.sections.iter().enumerate().rev() {
            if section.retired && !taken.insert(fold(&section.name)) {
                names[index] = format!("{} (retired {index})", section.name);
            }
        }
    }
    names
}

/// Returns a section's seats in index order, each with its row's label.
pub fn seats(section: &Section) -> impl Iterator<Item = (&str, &Seat)> {
    section.rows.iter().flat_map(|row| row.seats.iter().map(|seat| (row.label.as_str(), seat)))
}

fn seats_mut(section: &mut Section) -> impl Iterator<Item = &mut Seat> {
    section.rows.iter_mut().flat_map(|row| &mut row.seats)
}

fn fold(name: &str) -> String {
    name.trim().to_lowercase()
}

#[cfg(test)]
mod tests;
