//! Checks by brute force that best-available seating is optimal, both for adjacent seats and for split parties.

use onsale_core::features::Feature;
use onsale_core::hold_request::CategoryChoice;
use onsale_core::ids::SeatRef;
use onsale_core::outcome::Outcome;
use onsale_core::rejection::Rejection;
use onsale_core::rules::SaleRules;
use onsale_core::venue::{RowPlan, SeatPlan, SectionPlan, Venue};
use onsale_domain::Sale;
use proptest::prelude::*;

use crate::model::random::{Rng, long_row, row};
use crate::model::seating::{self, Filter, Section, State, Stock};
use crate::model::steps::{Client, best_line};

/// Returns a random venue that is small enough for brute force, and some seats to block.
fn small_venue(rng: &mut Rng, seats_max: u64) -> (Venue, Vec<SeatRef>) {
    let sections: Vec<SectionPlan> = (0..1 + rng.below(3))
        .map(|_| {
            let rows = if rng.one_in(5) && seats_max > 12 {
                vec![long_row(rng)]
            } else {
                (0..1 + rng.below(3)).map(|y| row(rng, y as i32 * 10, seats_max)).collect()
            };
            SectionPlan::Seated { focal_x: rng.below(140) as i32, focal_y: -30, rows }
        })
        .collect();
    let blocked_fifths = 1 + rng.below(4);
    let mut blocked = Vec::new();
    for (section, plan) in (0..).zip(&sections) {
        let SectionPlan::Seated { rows, .. } = plan else {
            continue;
        };
        let seats: usize = rows.iter().map(|row| row.seats.len()).sum();
        let chosen = (0..seats as u32).filter(|_| rng.below(5) < blocked_fifths);
        blocked.extend(chosen.map(|seat| SeatRef { section, seat }));
    }
    (Venue { sections }, blocked)
}

/// Returns an open sale with the given seats blocked, and the same state in the brute-force model.
fn set_up(venue: &Venue, blocked: &[SeatRef], level: u32) -> (Client, Vec<Section>) {
    let rules = SaleRules { hold_seats_max: 1_000, ..SaleRules::default() };
    let mut client = Client::new(Sale::new(venue, rules, 1, level).unwrap());
    client.open();
    if !blocked.is_empty() {
        client.block(blocked);
    }
    let mut sections = seating::sections(venue);
    for seat in blocked {
        if let Some(Section::Seats(seats)) = sections.get_mut(usize::from(seat.section)) {
            seats[seat.seat as usize].state = State::Blocked;
        }
    }
    (client, sections)
}

fn assert_optimal(seed: u64, level: u32) {
    let mut rng = Rng(seed);
    let (venue, blocked) = small_venue(&mut rng, 16);
    let (mut client, mut sections) = set_up(&venue, &blocked, level);
    // Place several holds, to check the search trees after updates as well as when they are new.
    for _ in 0..8 {
        let n = 1 + rng.below(11) as u16;
        let category = match rng.below(3) {
            0 => CategoryChoice::Any,
            1 => CategoryChoice::Exactly(rng.below(2) as u16),
            _ => CategoryChoice::AtMost(rng.below(2) as u16),
        };
        let only_in: Vec<u16> = if rng.one_in(3) { vec![0] } else { vec![] };
        let accessible = rng.one_in(3);
        let filter = Filter { accessible, category, sections: &only_in };
        let expected = seating::best_for_party(&sections, &filter, usize::from(n), level);
        let line = best_line(n, category, only_in.len(), accessible, false);
        let outcome = client.place(&[line], &[], &only_in);
        match (expected, outcome) {
            (Some((section, first)), Outcome::Done(done)) => {
                let run = done.seats.as_slice()[0];
                let actual = (usize::from(run.section), run.first as usize, run.count);
                assert_eq!(actual, (section, first, n), "seed {seed}");
                let Section::Seats(seats) = &mut sections[section] else { unreachable!() };
                for seat in &mut seats[first..first + usize::from(n)] {
                    seat.state = State::Held;
                }
            }
            (None, Outcome::Rejected(rejection)) => {
                let Stock { free, runs, .. } = seating::stock(&sections, &filter);
                match rejection {
                    Rejection::SoldOut { free: reported, .. } => {
                        assert!(reported == free && free < u32::from(n), "seed {seed}: {rejection:?}");
                    }
                    Rejection::NotEnoughAdjacent { longest, free: reported } => {
                        let max = runs.iter().map(|(_, len)| *len).max().unwrap_or(0);
                        assert_eq!((usize::from(longest), reported), (max, free), "seed {seed}");
                    }
                    Rejection::NoSuchSeats => {
                        assert!(!seating::has_match(&sections, &filter), "seed {seed}")
                    }
                    other => panic!("seed {seed}: {other:?}"),
                }
            }
            (expected, outcome) => panic!("seed {seed}: {expected:?} but {outcome:?}"),
        }
    }
}

/// Returns the fewest pieces (runs of adjacent seats) that any `n` available seats form, by trying every subset.
fn fewest_pieces(sections: &[Section], n: u32) -> Option<usize> {
    // One entry per available ordinary seat: whether a party can continue from it into the next seat.
    let mut joined_to_next = Vec::new();
    for section in sections {
        let Section::Seats(seats) = section else {
            continue;
        };
        for (at, seat) in seats.iter().enumerate() {
            if seat.state == State::Free && !seat.accessible_class {
                let next_is_free = seats.get(at + 1).is_some_and(|next| next.state == State::Free);
                joined_to_next.push(seat.joined && next_is_free);
            }
        }
    }
    let count = joined_to_next.len();
    // Bit `i` of `set` says whether the `i`th of those seats is chosen.
    (0_u32..1 << count)
        .filter(|set| set.count_ones() == n)
        .map(|set| {
            // A chosen seat starts a piece unless it adjoins the previous chosen seat.
            let starts =
                |at: usize| set >> at & 1 == 1 && !(at > 0 && joined_to_next[at - 1] && set >> (at - 1) & 1 == 1);
            (0..count).filter(|at| starts(*at)).count()
        })
        .min()
}

/// Checks that a party that may split gets as few pieces as possible. `level` is the version of the sale's rules;
/// version 2 adds `NearbySplits`, which keeps the pieces close together.
fn assert_minimal_split(seed: u64, level: u32) {
    let mut rng = Rng(seed);
    let (venue, blocked) = small_venue(&mut rng, 5);
    let (mut client, sections) = set_up(&venue, &blocked, level);
    let filter = Filter { accessible: false, category: CategoryChoice::Any, sections: &[] };
    let Stock { free, runs, .. } = seating::stock(&sections, &filter);
    // `fewest_pieces` takes exponential time.
    if free > 16 {
        return;
    }
    let n = 1 + rng.below(9) as u16;
    // Ask for `n` seats in any section (0), not accessible (`false`), with splitting allowed (`true`).
    let line = best_line(n, CategoryChoice::Any, 0, false, true);
    match client.place(&[line], &[], &[]) {
        Outcome::Done(_) => {
            // The section and last seat of each piece.
            let mut pieces: Vec<(usize, usize)> = Vec::new();
            let mut lengths: Vec<usize> = Vec::new();
            for seat in client.held_seats() {
                let joins = pieces.last().is_some_and(|(section, last)| {
                    let Section::Seats(seats) = &sections[*section] else { unreachable!() };
                    *section == usize::from(seat.section) && *last + 1 == seat.seat as usize && seats[*last].joined
                });
                match (pieces.last_mut(), lengths.last_mut()) {
                    (Some((_, last)), Some(length)) if joins => {
                        *last += 1;
                        *length += 1;
                    }
                    _ => {
                        pieces.push((usize::from(seat.section), seat.seat as usize));
                        lengths.push(1);
                    }
                }
            }
            let fewest = fewest_pieces(&sections, u32::from(n)).unwrap();
            if Feature::NearbySplits.is_active_at(level) && pieces.len() == fewest + 1 {
                // One extra piece is allowed to bring the party closer together, unless someone would sit alone.
                assert!(!lengths.contains(&1), "seed {seed}: {lengths:?}");
                return;
            }
            assert_eq!(pieces.len(), fewest, "seed {seed}");
            // If the model fits all pieces into one section, the sale must do so too.
            let (section, sizes) = seating::split(&runs, usize::from(n)).unwrap();
            assert_eq!(pieces.len(), sizes.len(), "seed {seed}");
            if let Some(section) = section {
                // With `NearbySplits`, any section with room for the same pieces is acceptable.
                let expected = if Feature::NearbySplits.is_active_at(level) { pieces[0].0 } else { section };
                let fits_one = pieces.iter().all(|(number, _)| *number == expected);
                assert!(fits_one || sizes.len() == 1, "seed {seed}: not in section {expected}");
            }
        }
        Outcome::Rejected(rejection) => {
            assert!(free < u32::from(n), "seed {seed}: {rejection:?} with {free} free");
        }
    }
    client.check();
}

/// Returns a venue with one rectangular section, and all its seats other than `free`.
fn grid(rows: i32, width: i32, focal_x: i32, free: &[u32]) -> (Venue, Vec<SeatRef>) {
    let row = |y: i32| RowPlan { seats: (0..width).map(|x| SeatPlan { x: x * 5, y, ..SeatPlan::default() }).collect() };
    let sections = vec![SectionPlan::Seated { focal_x, focal_y: -50, rows: (0..rows).map(|y| row(y * 8)).collect() }];
    let blocked =
        (0..(rows * width) as u32).filter(|seat| !free.contains(seat)).map(|seat| SeatRef { section: 0, seat });
    (Venue { sections }, blocked.collect())
}

/// A pair of seats is available at each end of the first row, and a third pair behind the left one.
#[test]
fn split_party_sits_in_neighbouring_rows_rather_than_at_opposite_ends() {
    let (venue, blocked) = grid(6, 10, 22, &[0, 1, 8, 9, 10, 11]);
    let seats_at = |level| {
        let (mut client, _) = set_up(&venue, &blocked, level);
        let line = best_line(4, CategoryChoice::Any, 0, false, true);
        client.place(&[line], &[], &[]);
        let held = client.held_seats();
        held.iter().map(|seat| seat.seat).collect::<Vec<u32>>()
    };
    assert_eq!(seats_at(1), [0, 1, 8, 9]);
    assert_eq!(seats_at(Feature::HIGHEST_LEVEL), [0, 1, 10, 11]);
}

/// Three seats are available at each end of the first row, and two pairs behind the left ones.
#[test]
fn party_sits_in_three_close_pairs_rather_than_two_distant_triples() {
    let (venue, blocked) = grid(3, 40, 100, &[0, 1, 2, 37, 38, 39, 40, 41, 80, 81]);
    let farthest = |level| {
        let (mut client, _) = set_up(&venue, &blocked, level);
        let line = best_line(6, CategoryChoice::Any, 0, false, true);
        client.place(&[line], &[], &[]);
        let held = client.held_seats();
        assert_eq!(held.len(), 6);
        held.iter().map(|seat| seat.seat % 40).max()
    };
    assert_eq!((farthest(1), farthest(Feature::HIGHEST_LEVEL)), (Some(39), Some(2)));
}

#[test]
fn unknown_category_is_not_reported_as_sold_out() {
    let row = RowPlan { seats: vec![SeatPlan::default(); 4] };
    let venue = Venue { sections: vec![SectionPlan::Seated { focal_x: 0, focal_y: 0, rows: vec![row] }] };
    let hold = |level, category, blocked: &[SeatRef]| {
        let (mut client, _) = set_up(&venue, blocked, level);
        let line = best_line(1, CategoryChoice::Exactly(category), 1, false, false);
        client.place(&[line], &[], &[0])
    };
    let sold_out = Outcome::Rejected(Rejection::SoldOut { free: 0, held: 0, next_deadline_ms: 0 });
    assert_eq!(hold(1, 7, &[]), sold_out);
    assert_eq!(hold(Feature::HIGHEST_LEVEL, 7, &[]), Outcome::Rejected(Rejection::NoSuchSeats));
    let all: Vec<SeatRef> = (0..4).map(|seat| SeatRef { section: 0, seat }).collect();
    assert_eq!(hold(Feature::HIGHEST_LEVEL, 0, &all), sold_out);
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 1_500, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn adjacent_seats_are_optimal(seed in any::<u64>()) {
        assert_optimal(seed, Feature::HIGHEST_LEVEL);
assert_optimal(seed, 1);
    }

    #[test]
    fn a_split_party_sits_in_the_fewest_pieces(seed in any::<u64>()) {
        assert_minimal_split(seed, 1);
        assert_minimal_split(seed, Feature::HIGHEST_LEVEL);
    }
}
