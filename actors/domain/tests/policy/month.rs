//! Best fit against first fit over a month of trains, both sold by the real sale to the same travellers.
//!
//! `cargo test --workspace policy::month -- --nocapture` prints the comparison.

use domain::rejection::Rejection;
use domain::rules::SaleRules;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use crate::policy::house::{House, Want};

const STOPS: [&str; 16] = [
    "A", "B", "C", "D", "E", "F", "G", "H", "I", "J", "K", "L", "M", "N", "O", "P",
];
const DAYS: u64 = 30;
const SEATS: usize = 120;

#[derive(Clone, Copy)]
enum Call {
    Books {
        from: usize,
        to: usize,
    },
    /// The nth call's traveller stays at home.
    Cancels(usize),
}

#[derive(Clone, Copy, Default)]
struct Figures {
    unsold: u32,
    /// Travellers who were refused though every leg had room.
    broken: u32,
}

/// Draws single travellers until they fill every leg. After each leg one in `mean` gets off, and one in ten cancels.
fn calls(legs: usize, mean: u32, seed: u64) -> Vec<Call> {
    let (mut rng, mut calls) = (StdRng::seed_from_u64(seed), Vec::new());
    let (mut asked, mut booked) = (0, Vec::new());
    while asked < SEATS * legs {
        if !booked.is_empty() && rng.random_ratio(1, 11) {
            let (call, length) = booked.swap_remove(rng.random_range(0..booked.len()));
            calls.push(Call::Cancels(call));
            asked -= length;
            continue;
        }
        let length = 1 + (0..).take_while(|_| !rng.random_ratio(1, mean)).count();
        // Trips are cut at the line's ends, so that all legs are equally wanted.
        let end = rng.random_range(1..legs + length);
        let (from, to) = (end.saturating_sub(length), end.min(legs));
        booked.push((calls.len(), to - from));
        calls.push(Call::Books { from, to });
        asked += to - from;
    }
    calls
}

fn sell(mut house: House, calls: &[Call], is_best_fit: bool) -> Figures {
    // The test's own picture of the train: the taken legs of each seat, as bits.
    let (mut taken, mut sold, mut broken) = ([0_u32; SEATS], vec![None; calls.len()], 0);
    for (at, call) in calls.iter().enumerate() {
        let (from, to) = match *call {
            Call::Books { from, to } => (from, to),
            Call::Cancels(call) => {
                if let Some((order, seat, legs)) = sold[call] {
                    house.give_back(order, &[]).unwrap();
                    taken[seat as usize] ^= legs;
                }
                continue;
            }
        };
        let legs: u32 = (1 << to) - (1 << from);
        let first = (0_u32..).zip(taken).find(|(_, taken)| taken & legs == 0);
        let want = match first.filter(|_| !is_best_fit) {
            Some((seat, _)) => Want::Seats(0, seat..seat + 1),
            None => Want::Best(1, Vec::new()),
        };
        house.trip = Some((STOPS[from], STOPS[to]));
        let bought = house.buy(&[want]);
        assert_eq!(
            bought.is_ok(),
            first.is_some(),
            "nobody is refused while a seat is free throughout"
        );
        broken += u32::from(matches!(bought, Err(Rejection::NoSeatThroughout { .. })));
        if let Ok(order) = bought {
            let seat = house.sale.order(order).unwrap().seats.as_slice()[0].first;
            assert_eq!(taken[seat as usize] & legs, 0);
            taken[seat as usize] |= legs;
            sold[at] = Some((order, seat, legs));
        }
    }
    Figures {
        unsold: house.sale.counts().free,
        broken,
    }
}

#[test]
fn best_fit_leaves_fewer_places_unsold_than_first_fit() {
    for (legs, mean) in [(6, 3), (15, 4)] {
        let stops = format!("stops = {:?}", &STOPS[..=legs]);
        let sketch = format!(
            "{stops}\n[[section]]\nname = 'Second'\nrows = {}\nseats = 4",
            SEATS / 4
        );
        let (policy, now) = (format!("[line]\n{stops}"), "2083-03-01T00:00Z");
        let mut empty = House::new("railway", &sketch, &policy, SaleRules::default(), now).open();
        empty.is_checked = false;
        let [first, best] = [false, true].map(|is_best_fit| {
            let days = (0..DAYS).map(|day| sell(empty.clone(), &calls(legs, mean, day), is_best_fit));
            let month = days.fold(Figures::default(), |sum, day| Figures {
                unsold: sum.unsold + day.unsold,
                broken: sum.broken + day.broken,
            });
            let (Figures { unsold, broken }, all) = (month, DAYS as usize * SEATS * legs);
            let rule = if is_best_fit { "best" } else { "first" };
            println!("{legs} legs, {rule} fit: {unsold} of {all} seat-legs unsold, {broken} refused for broken seats");
            month
        });
        assert!(best.unsold < first.unsold && best.broken < first.broken);
    }
}
