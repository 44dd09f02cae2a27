//! Finds the same physical place in the plans of different events, which are revised separately.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use onsale_core::ids::SeatRef;
use onsale_proto::channel::v1::SeatMap;

/// A seat, or a standing area.
struct Place<'a> {
    index: SeatRef,
    guid: &'a str,
    /// The section, the row and the seat.
    labels: [&'a str; 3],
}

impl Place<'_> {
    /// A GUID that is shorter than a UUID may be a counter, which another plan uses for a seat elsewhere.
    fn identity(&self) -> (&str, &str) {
        (self.guid, if self.guid.len() < 32 { self.labels[0] } else { "" })
    }
}

fn places(map: &SeatMap) -> Vec<Place<'_>> {
    let mut places = Vec::new();
    for (section, details) in (0..=u16::MAX).zip(&map.sections).filter(|(_, it)| !it.retired) {
        let name = details.name.as_str();
        if details.rows.is_empty() {
            places.push(Place { index: SeatRef { section, seat: 0 }, guid: "", labels: [name, "", ""] });
        }
        let seats = details.rows.iter().flat_map(|row| row.seats.iter().map(move |seat| (row, seat)));
        for (index, (row, seat)) in (0..).zip(seats).filter(|(_, (_, seat))| !seat.retired) {
            let labels = [name, &row.label, &seat.number];
            places.push(Place { index: SeatRef { section, seat: index }, guid: &seat.guid, labels });
        }
    }
    places
}

/// Returns the places of `first` whose index is another place, or none, in `other`.
pub fn differing(first: &SeatMap, other: &SeatMap) -> BTreeSet<SeatRef> {
    if std::ptr::eq(first, other) {
        return BTreeSet::new();
    }
    let labels = BTreeMap::from_iter(places(other).into_iter().map(|it| (it.index, it.labels)));
    let changed = places(first).into_iter().filter(|it| labels.get(&it.index) != Some(&it.labels));
    changed.map(|it| it.index).collect()
}

/// Returns the index in `new` of each place of `old` that it has: by GUID, or else by labels.
pub fn matching(old: &SeatMap, new: &SeatMap) -> BTreeMap<SeatRef, SeatRef> {
    let (old, new) = (places(old), places(new));
    let mut by_guid: HashMap<_, _> = new.iter().map(|it| (it.identity(), it.index)).collect();
    by_guid.retain(|(guid, _), _| !guid.is_empty());
    let mut matches = BTreeMap::from_iter(old.iter().filter_map(|it| Some((it.index, *by_guid.get(&it.identity())?))));
    let matched = BTreeSet::from_iter(matches.values().copied());
    let unmatched = new.iter().filter(|it| !matched.contains(&it.index));
    let by_labels: HashMap<_, _> = unmatched.map(|it| (it.labels, it.index)).collect();
    for place in &old {
        if let Some(index) = by_labels.get(&place.labels) {
            matches.entry(place.index).or_insert(*index);
        }
    }
    matches
}

#[cfg(test)]
mod tests {
    use onsale_proto::channel::v1::{Row, Seat, Section};

    use super::*;

    fn plan(seats: &[(&str, &str)]) -> SeatMap {
        let seats =
            seats.iter().map(|&(guid, number)| Seat { guid: guid.into(), number: number.into(), ..Seat::default() });
        let rows = vec![Row { seats: seats.collect(), ..Row::default() }];
        SeatMap { sections: vec![Section { rows, ..Section::default() }], ..SeatMap::default() }
    }

    #[test]
    fn seat_keeps_its_identity_when_its_row_is_renumbered() {
        let old = plan(&[("a", "1"), ("b", "2"), ("c", "3")]);
        let new = plan(&[("b", "1"), ("other", "3")]);
        let matches = Vec::from_iter(matching(&old, &new).into_iter().map(|(old, new)| (old.seat, new.seat)));
        assert_eq!(matches, [(1, 0), (2, 1)]);
        assert_eq!(differing(&old, &new).len(), 2);
    }
}
