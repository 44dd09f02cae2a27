//! Finds adjacent seats that are available on every date. The engine's best available considers only the first date.

use std::collections::BTreeMap;

use crate::plan::availability::Availability;
use crate::plan::stage_distance;
use crate::prelude::*;

const PER_CATEGORY: usize = 3;

/// Places for the whole party. Standing places have no row, and `first` is 0.
#[derive(Debug, PartialEq)]
pub struct Suggestion {
    pub section: u32,
    pub first: u32,
    pub names: api::NamedSeats,
}

/// Returns the best suggestions for each category, at most one per row, nearest to the stage first.
pub fn find(
    map: &api::SeatMap,
    dates: &[Arc<api::GetSeatsResponse>],
    available: &Availability,
    party: u32,
    wheelchair: bool,
) -> BTreeMap<u32, Vec<Suggestion>> {
    // Each candidate is a distance from the stage, a category and a suggestion.
    let mut candidates = Vec::new();
    for (index, section) in (0_u32..).zip(&map.sections) {
        let states = dates.iter().map(|date| date.sections.get(index as usize));
        let Some(states) = states.collect::<Option<Vec<_>>>().filter(|_| party > 0) else {
            continue;
        };
        let names = api::NamedSeats { count: party, ..api::NamedSeats::of_section(section) };
        let has_room = states
            .iter()
            .all(|state| state.held_count + state.sold_count + state.blocked_count + party <= state.capacity);
        // A section without rows is for standing. It gets distance 0, so it ranks first in its category.
        if section.rows.is_empty() && has_room {
            let standing = Suggestion { section: index, first: 0, names: names.clone() };
            candidates.push((0.0, section.category, standing));
        }
        let is_available = |seat| available.contains(api::SeatRef { section: index, seat });
        let mut row_start = 0_u32;
        for row in &section.rows {
            // Find each run of `party` free seats, with its total distance from the stage and its first seat's index.
            let mut runs: Vec<_> = (row_start..)
                .zip(row.seats.windows(party as usize))
                .filter(|(first, run)| is_suitable(run, wheelchair) && (*first..first + party).all(is_available))
                .map(|(first, run)| (stage_distance(map, run), first, run))
                .collect();
            // Keep the row's nearest run in each category.
            runs.sort_by(|(a_distance, _, a), (b_distance, _, b)| {
                let by_category = a[0].category.cmp(&b[0].category);
                by_category.then(a_distance.total_cmp(b_distance))
            });
            runs.dedup_by_key(|(.., run)| run[0].category);
            for (distance, first, run) in runs {
                let names = api::NamedSeats {
                    row: row.label.clone(),
                    first: run[0].number.clone(),
                    last: run[run.len() - 1].number.clone(),
                    ..names.clone()
                };
                let seats = Suggestion { section: index, first, names };
                candidates.push((distance, run[0].category, seats));
            }
            row_start += row.seats.len() as u32;
        }
    }
    candidates.sort_by(|(a_distance, ..), (b_distance, ..)| a_distance.total_cmp(b_distance));
    let mut best: BTreeMap<u32, Vec<Suggestion>> = BTreeMap::new();
    for (_, category, suggestion) in candidates {
        let listed = best.entry(category).or_default();
        if listed.len() < PER_CATEGORY {
            listed.push(suggestion);
        }
    }
    best
}

/// Returns whether the seats are adjacent, in one category and with a clear view. A wheelchair party needs exactly one
/// wheelchair seat, and others get no wheelchair or companion seat.
fn is_suitable(run: &[api::Seat], wheelchair: bool) -> bool {
    let is_together = run.windows(2).all(|pair| !pair[0].aisle_after && pair[0].category == pair[1].category);
    is_together
        && run.iter().filter(|seat| seat.accessible).count() == usize::from(wheelchair)
        && run.iter().all(|seat| !seat.restricted_view && (wheelchair || !seat.companion))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn suggestions_avoid_seats_taken_on_any_date_and_aisles() {
        let seat =
            |at: u32| api::Seat { x: at.into(), aisle_after: at == 3, accessible: at == 7, ..Default::default() };
        let rows = vec![api::Row { seats: (0..8).map(seat).collect(), ..Default::default() }];
        let map = api::SeatMap { sections: vec![api::Section { rows, ..Default::default() }], ..Default::default() };
        // Seat 0 is sold on the first date, and seat 2 on the second.
        let dates = [0b001_u8, 0b100].map(|sold| {
            let sections = vec![api::SectionSeats { seat_count: 8, sold: vec![sold].into(), ..Default::default() }];
            Arc::new(api::GetSeatsResponse { sections, ..Default::default() })
        });
        let mut available = Availability::new(&dates[0]);
        available.intersect(&Availability::new(&dates[1]));
        let first =
            |party, wheelchair| find(&map, &dates, &available, party, wheelchair).get(&0).map(|best| best[0].first);
        assert_eq!([0, 1, 2, 4].map(|party| first(party, false)), [None, Some(1), Some(4), None]);
        assert_eq!(first(2, true), Some(6));
    }
}
