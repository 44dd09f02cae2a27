//! Matches the sections and seats of a revised (*wanted*) plan with those of the current plan.
//!
//! Sketches, seat lists and the hall editor derive a seat's ID from its place in the file, so a new front row hands
//! every ID to another seat. Only a UUID therefore counts for more than the labels, which are printed on tickets.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap, VecDeque};
use std::hash::Hash;

use onsale_proto::channel::v1::{Seat, SeatMap, Section};

use super::{Hints, capacity, fold, seats};
use crate::model::tenths;

/// A one-to-one matching of indices, which grows from the strongest evidence to the weakest.
struct Pairs {
    /// The current items that are neither retired nor matched.
    is_unmatched: Vec<bool>,
    /// The current index of each wanted item.
    sources: Vec<Option<usize>>,
}

impl Pairs {
    /// Matches the remaining items that have equal keys, in order.
    fn match_by_key<K: Hash + Eq>(
        &mut self,
        current: impl Fn(usize) -> Option<K>,
        wanted: impl Fn(usize) -> Option<K>,
    ) {
        let mut unmatched = HashMap::<K, VecDeque<usize>>::new();
        for index in (0..self.is_unmatched.len()).filter(|index| self.is_unmatched[*index]) {
            if let Some(key) = current(index) {
                unmatched.entry(key).or_default().push_back(index);
            }
        }
        for (at, source) in self.sources.iter_mut().enumerate() {
            if source.is_none()
                && let Some(index) = wanted(at).and_then(|key| unmatched.get_mut(&key)?.pop_front())
            {
                (*source, self.is_unmatched[index]) = (Some(index), false);
            }
        }
    }

    /// Matches each wanted item with at most one candidate, those with more votes first.
    fn match_by_votes(&mut self, votes: BTreeMap<(usize, usize), u32>) {
        let mut votes = Vec::from_iter(votes);
        votes.sort_by_key(|(_, count)| Reverse(*count));
        for ((index, at), _) in votes {
            if self.is_unmatched[index] && self.sources[at].is_none() {
                (self.sources[at], self.is_unmatched[index]) = (Some(index), false);
            }
        }
    }
}

/// Returns the current index of each wanted section.
pub(super) fn sections(current: &SeatMap, wanted: &SeatMap, hints: &Hints) -> Vec<Option<usize>> {
    let (old, new) = (&current.sections, &wanted.sections);
    let mut pairs =
        Pairs { is_unmatched: old.iter().map(|section| !section.retired).collect(), sources: vec![None; new.len()] };
    let mut by_id = HashMap::new();
    for (index, section) in old.iter().enumerate() {
        let live = seats(section).filter(|(_, seat)| !seat.retired);
        by_id.extend(live.map(|(row, seat)| (&*seat.guid, (index, row, &*seat.number))));
    }
    // A section continues another one if it has most of its seats.
    let (mut certain, mut likely) = (BTreeMap::<_, u32>::new(), BTreeMap::new());
    for (at, section) in new.iter().enumerate() {
        for (row, seat) in seats(section) {
            let Some(&(index, old_row, number)) = by_id.get(&*seat.guid) else { continue };
            if trusted_id(seat, hints.trusts_ids).is_some() {
                *certain.entry((index, at)).or_default() += 1;
            } else if (old_row, number) == (row, &*seat.number) {
                *likely.entry((index, at)).or_default() += 1;
            }
        }
    }
    let sizes = Vec::from_iter(old.iter().map(capacity));
    for votes in [&mut certain, &mut likely] {
        votes.retain(|&(index, at), count| {
            *count * 2 > sizes[index] && fixed_properties(&old[index]) == fixed_properties(&new[at])
        });
    }
    let renames = hints.renames.iter().map(|(old, new)| (fold(old), fold(new)));
    let renames = HashMap::<_, _>::from_iter(renames);
    let name = |section: &Section| Some((fold(&section.name), fixed_properties(section)));
    pairs.match_by_key(
        |index| Some((renames.get(&fold(&old[index].name))?.clone(), fixed_properties(&old[index]))),
        |at| name(&new[at]),
    );
    pairs.match_by_votes(certain);
    pairs.match_by_key(|index| name(&old[index]), |at| name(&new[at]));
    pairs.match_by_votes(likely);
    // A standing area that differs only in its name has been renamed.
    let area = |map: &SeatMap, index: usize| {
        let section = Some(&map.sections[index]).filter(|section| !section.outline.is_empty())?;
        let outline = Vec::from_iter(section.outline.iter().copied().map(tenths));
        let category = fold(&map.categories.get(section.category as usize)?.name);
        Some((outline, category, section.capacity, fixed_properties(section)))
    };
    pairs.match_by_key(|index| area(current, index), |at| area(wanted, at));
    pairs.sources
}

/// Returns what a section cannot change: whether it is a standing area, and the start of its time slot.
fn fixed_properties(section: &Section) -> (bool, Option<i64>) {
    (section.rows.is_empty(), section.slot.as_ref().map(|slot| slot.local_start_ms))
}

/// Returns the wanted index of each current seat of a section. Seats match by UUID, by labels, and then by position.
pub(super) fn pair_seats(current: &Section, wanted: &Section, trusts_ids: bool) -> Vec<Option<usize>> {
    let (old, new) = (Vec::from_iter(seats(current)), Vec::from_iter(seats(wanted)));
    let mut pairs =
        Pairs { is_unmatched: old.iter().map(|(_, seat)| !seat.retired).collect(), sources: vec![None; new.len()] };
    pairs.match_by_key(|index| trusted_id(old[index].1, trusts_ids), |at| trusted_id(new[at].1, trusts_ids));
    let labels = |(row, seat): (&str, &Seat)| (fold(row), fold(&seat.number));
    // The ID distinguishes seats with the same labels.
    pairs.match_by_key(
        |index| Some((labels(old[index]), &old[index].1.guid)),
        |at| Some((labels(new[at]), &new[at].1.guid)),
    );
    pairs.match_by_key(|index| Some(labels(old[index])), |at| Some(labels(new[at])));

    // The section may have moved as a whole: as far as most of its matched seats, or else as far as its corner.
    let mut shifts = BTreeMap::<_, u32>::new();
    for ((_, seat), source) in new.iter().zip(&pairs.sources) {
        if let Some(index) = *source {
            *shifts.entry(minus(position(seat), position(old[index].1))).or_default() += 1;
        }
    }
    let usual = shifts.into_iter().max_by_key(|(_, count)| *count);
    let shift = usual.map_or_else(|| minus(corner(wanted), corner(current)), |(shift, _)| shift);
    pairs.match_by_key(|index| Some(position(old[index].1)), |at| Some(minus(position(new[at].1), shift)));

    let mut targets = vec![None; old.len()];
    for (at, source) in pairs.sources.into_iter().enumerate() {
        if let Some(index) = source {
            targets[index] = Some(at);
        }
    }
    targets
}

fn trusted_id(seat: &Seat, trusts_all: bool) -> Option<&str> {
    let id = seat.guid.as_str();
    let is_uuid = || {
        id.split('-').map(str::len).eq([8, 4, 4, 4, 12])
            && id.bytes().all(|byte| byte == b'-' || byte.is_ascii_hexdigit())
    };
    (trusts_all || is_uuid()).then_some(id)
}

/// A position in thousandths of a unit, to which an import rounds.
type Position = (i64, i64);

fn position(seat: &Seat) -> Position {
    [seat.x, seat.y].map(|value| (value * 1000.0).round() as i64).into()
}

fn minus(a: Position, b: Position) -> Position {
    (a.0 - b.0, a.1 - b.1)
}

fn corner(section: &Section) -> Position {
    let live = seats(section).filter(|(_, seat)| !seat.retired);
    let corner = live.map(|(_, seat)| position(seat)).reduce(|a, b| (a.0.min(b.0), a.1.min(b.1)));
    corner.unwrap_or_default()
}
