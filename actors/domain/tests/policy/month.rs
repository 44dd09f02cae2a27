//! Compares best-fit with first-fit seat assignment over a month of trains. Both use a real sale and the same
//! travellers. A *leg* is the part of the line between two consecutive stops.
//!
//! `cargo test --workspace policy::month -- --nocapture` prints the comparison.

use onsale_core::rejection::Rejection;
use onsale_core::rules::SaleRules;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use crate::policy::test_event::{BasketItem, TestEvent};

const STOPS: [&str; 16] = ["A", "B", "C", "D", "E", "F", "G", "H", "I", "J", "K", "L", "M", "N", "O", "P"];
const DAYS: u64 = 30;
const SEATS: usize = 120;

#[derive(Clone, Copy)]
enum Call {
    Book {
        from: usize,
        to: usize,
    },
    /// Cancels the booking of the call with this index.
    Cancel(usize),
}

#[derive(Clone, Copy, Default)]
struct Stats {
    unsold: u32,
    /// Travellers who were refused though every leg had room.
    fragmented: u32,
}

/// Generates bookings for single travellers until demand equals capacity. One in `mean` gets off after each leg, and
/// one in ten cancels.
fn calls(legs: usize, mean: u32, seed: u64) -> Vec<Call> {
    let (mut rng, mut calls) = (StdRng::seed_from_u64(seed), Vec::new());
    let (mut demand, mut booked) = (0, Vec::new());
    while demand < SEATS * legs {
        if !booked.is_empty() && rng.random_ratio(1, 11) {
            let (call, length) = booked.swap_remove(rng.random_range(0..booked.len()));
            calls.push(Call::Cancel(call));
            demand -= length;
            continue;
        }
        let length = 1 + (0..).take_while(|_| !rng.random_ratio(1, mean)).count();
        // Clip trips at the ends of the line, so that every leg has the same demand.
        let end = rng.random_range(1..legs + length);
        let (from, to) = (end.saturating_sub(length), end.min(legs));
        booked.push((calls.len(), to - from));
        calls.push(Call::Book { from, to });
        demand += to - from;
    }
    calls
}

fn sell(mut event: TestEvent, calls: &[Call], is_best_fit: bool) -> Stats {
    // `taken` is an independent model of the train: a bitmask of the sold legs of each seat.
    let (mut taken, mut sold, mut fragmented) = ([0_u32; SEATS], vec![None; calls.len()], 0);
    for (at, call) in calls.iter().enumerate() {
        let (from, to) = match *call {
            Call::Book { from, to } => (from, to),
            Call::Cancel(call) => {
                if let Some((order, seat, legs)) = sold[call] {
                    event.refund(order, &[]).unwrap();
                    taken[seat as usize] ^= legs;
                }
                continue;
            }
        };
        let legs: u32 = (1 << to) - (1 << from);
        let first = (0_u32..).zip(taken).find(|(_, taken)| taken & legs == 0);
        let item = match first.filter(|_| !is_best_fit) {
            Some((seat, _)) => BasketItem::Seats(0, seat..seat + 1),
            None => BasketItem::Best(1, Vec::new()),
        };
        event.trip = Some((STOPS[from], STOPS[to]));
        let result = event.buy(&[item]);
        // A traveller is refused only if no seat is available for the whole trip.
        assert_eq!(result.is_ok(), first.is_some());
        fragmented += u32::from(matches!(result, Err(Rejection::NoSeatThroughout { .. })));
        if let Ok(order) = result {
            let seat = event.sale.order(order).unwrap().seats.as_slice()[0].first;
            assert_eq!(taken[seat as usize] & legs, 0);
            taken[seat as usize] |= legs;
            sold[at] = Some((order, seat, legs));
        }
    }
    Stats { unsold: event.sale.counts().free, fragmented }
}

#[test]
fn best_fit_leaves_fewer_places_unsold_than_first_fit() {
    for (legs, mean) in [(6, 3), (15, 4)] {
        let stops = format!("stops = {:?}", &STOPS[..=legs]);
        let sketch = format!("{stops}\n[[section]]\nname = 'Second'\nrows = {}\nseats = 4", SEATS / 4);
        let (policy, now) = (format!("[line]\n{stops}"), "2083-03-01T00:00Z");
        let mut empty = TestEvent::new("railway", &sketch, &policy, SaleRules::default(), now).open();
        empty.is_checked = false;
        let [first, best] = [false, true].map(|is_best_fit| {
            let days = (0..DAYS).map(|day| sell(empty.clone(), &calls(legs, mean, day), is_best_fit));
            let month = days.fold(Stats::default(), |sum, day| Stats {
                unsold: sum.unsold + day.unsold,
                fragmented: sum.fragmented + day.fragmented,
            });
            let (Stats { unsold, fragmented }, all) = (month, DAYS as usize * SEATS * legs);
            let rule = if is_best_fit { "best" } else { "first" };
            println!(
                "{legs} legs, {rule} fit: {unsold} of {all} seat-legs unsold, {fragmented} refused due to fragmentation"
            );
            month
        });
        assert!(best.unsold < first.unsold && best.fragmented < first.fragmented);
    }
}
