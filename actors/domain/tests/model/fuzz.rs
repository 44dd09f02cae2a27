//! Tests that `apply` and `restore` neither panic nor leave a sale inconsistent, whatever their input.

use onsale_core::change::Change;
use onsale_core::hold_request::{CategoryChoice, HoldLine};
use onsale_core::ids::{ChannelId, Revision, SeatRef};
use onsale_core::outcome::{SeatRun, SeatRuns};
use onsale_core::rules::{ChannelRules, SaleRules};
use onsale_core::venue::{Attributes, RowPlan, SeatPlan, SectionPlan, Venue};
use onsale_domain::Sale;
use onsale_domain::sale::invariants;
use proptest::prelude::*;

use crate::model::random::{self, Rng};
use crate::model::steps::{Action, Step, best_line, key};

/// Returns a number that is often small, and often near the limit of an integer type.
fn any_int(rng: &mut Rng) -> u64 {
    match rng.below(8) {
        0 => u64::MAX - rng.below(3),
        1 => rng.next(),
        2 => u64::from(u32::MAX) + rng.below(3),
        3 => u64::from(u16::MAX) + rng.below(3),
        _ => rng.below(20),
    }
}

fn any_id(rng: &mut Rng) -> u128 {
    if rng.one_in(4) { u128::MAX - u128::from(rng.below(2)) } else { u128::from(any_int(rng)) }
}

fn any_seats(rng: &mut Rng) -> Vec<SeatRef> {
    (0..rng.below(5)).map(|_| SeatRef { section: any_int(rng) as u16, seat: any_int(rng) as u32 }).collect()
}

fn any_rules(rng: &mut Rng) -> SaleRules {
    let channels = (0..rng.below(3)).map(|_| ChannelRules {
        channel: ChannelId(any_int(rng) as u16),
        floor: any_int(rng) as u32,
        cap: any_int(rng) as u32,
        hold_ttl_ms: any_int(rng) as u32,
    });
    let channels = channels.collect();
    SaleRules {
        hold_ttl_ms: any_int(rng) as u32,
        hold_lifetime_max_ms: u32::MAX - rng.below(3) as u32,
        buyer_limit: any_int(rng) as u32,
        hold_seats_max: any_int(rng) as u32,
        shared_buyers: rng.one_in(2),
        test_mode: rng.one_in(2),
        channels,
    }
}

fn any_lines(rng: &mut Rng) -> Vec<HoldLine> {
    (0..rng.below(4))
        .map(|_| match rng.below(3) {
            0 => HoldLine::Seats { count: any_int(rng) as u16 },
            1 => HoldLine::General { section: any_int(rng) as u16, quantity: any_int(rng) as u16 },
            _ => HoldLine::BestAvailable {
                quantity: any_int(rng) as u16,
                category: match rng.below(3) {
                    0 => CategoryChoice::Any,
                    1 => CategoryChoice::Exactly(any_int(rng) as u16),
                    _ => CategoryChoice::AtMost(any_int(rng) as u16),
                },
                section_count: any_int(rng) as u16,
                accessible: rng.one_in(2),
                split: rng.one_in(2),
            },
        })
        .collect()
}

fn any_action(rng: &mut Rng) -> Action {
    let (hold, order, ttl_ms) = (any_id(rng), any_id(rng), any_int(rng) as u32);
    match rng.below(14) {
        0 => Action::Open,
        1 => Action::Pause,
        2 => Action::Resume,
        3 => Action::Reopen,
        4 => Action::SetRules(any_rules(rng)),
        5 => Action::Block(any_seats(rng)),
        6 => Action::Unblock(any_seats(rng)),
        7 => Action::Extend { hold, ttl_ms },
        8 => Action::Release { hold },
        9 => Action::Confirm { hold, order },
        10 => Action::Cancel { order },
        11 => Action::Expire,
        _ => {
            let mut lines = any_lines(rng);
            let mut seats = any_seats(rng);
            let mut sections: Vec<u16> = (0..rng.below(4)).map(|_| any_int(rng) as u16).collect();
            if rng.one_in(2) {
                // Make the lines and seats agree, to get past the first check.
                let count = 1 + rng.below(3) as u16;
                lines = vec![HoldLine::Seats { count }];
                seats = (0..3).map(|_| SeatRef { section: 0, seat: rng.below(9) as u32 }).collect();
                sections.clear();
                seats.truncate(usize::from(count));
            }
            Action::Place { hold, buyer: any_id(rng), ttl_ms, lines, seats, sections }
        }
    }
}

fn any_venue(rng: &mut Rng) -> Venue {
    let mut venue = random::venue(rng);
    let corner = |rng: &mut Rng| if rng.one_in(2) { i32::MAX } else { i32::MIN };
    let seats = (0..4)
        .map(|_| SeatPlan {
            x: corner(rng),
            y: corner(rng),
            category: any_int(rng) as u16,
            attributes: Attributes(rng.next() as u8),
            aisle_after: rng.one_in(2),
        })
        .collect();
    let rows = vec![RowPlan { seats }, RowPlan::default()];
    venue.sections.insert(0, SectionPlan::Seated { focal_x: corner(rng), focal_y: corner(rng), rows });
    venue
}

fn fuzz_apply(seed: u64) {
    let mut rng = Rng(seed);
    let venue = any_venue(&mut rng);
    let rules = SaleRules { test_mode: true, ..SaleRules::default() };
    let Ok(mut sale) = Sale::new(&venue, rules, seed, onsale_core::features::Feature::HIGHEST_LEVEL) else {
        panic!("seed {seed}: a valid venue was rejected");
    };
    let mut changes: Vec<Change> = Vec::new();
    for number in 0..60_u64 {
        let at_ms = if rng.one_in(3) { any_int(&mut rng) } else { number };
        let step = Step {
            partner: any_int(&mut rng) as u32,
            channel: any_int(&mut rng) as u16,
            key: if rng.one_in(5) { any_id(&mut rng) } else { u128::from(number) + 1 },
            hash: any_int(&mut rng),
            action: if number == 0 { Action::Open } else { any_action(&mut rng) },
        };
        // `early_rejection` predicts rejections, and must not panic either.
        let _ = sale.early_rejection(&step.request(), at_ms);
        let _ = sale.apply(at_ms, &step.request(), &mut changes);
        assert!(!sale.is_changing(), "seed {seed}, step {number}");
    }
    assert_eq!(invariants::check(&sale), [], "seed {seed}");
    let restored = Sale::restore(sale.export()).unwrap_or_else(|error| panic!("seed {seed}: {error:?}"));
    assert_eq!(restored.full_hash(), sale.full_hash(), "seed {seed}");
}

/// Corrupts one part of an exported state. `restore` must reject it, or return a consistent sale.
fn fuzz_restore(seed: u64) {
    let mut rng = Rng(seed);
    let venue = random::venue(&mut rng);
    let mut sale =
        Sale::new(&venue, SaleRules::default(), seed, onsale_core::features::Feature::HIGHEST_LEVEL).unwrap();
    for number in 0..40_u64 {
        let best = |n: u64| best_line(n as u16, CategoryChoice::Any, 0, false, true);
        let action = match (number, rng.below(3)) {
            (0, _) => Action::Open,
            (_, 0) => Action::Confirm { hold: u128::from(rng.below(number)), order: u128::from(number) },
            _ => Action::Place {
                hold: u128::from(number),
                buyer: 1,
                ttl_ms: 0,
                lines: vec![best(1 + rng.below(4))],
                seats: Vec::new(),
                sections: Vec::new(),
            },
        };
        let step = Step { partner: 1, channel: 1, key: key(number, number + 1), hash: number, action };
        sale.apply(number, &step.request(), &mut Vec::new());
    }
    let mut state = sale.export();
    let junk = SeatRuns::from_slice(&[SeatRun {
        section: rng.below(4) as u16,
        count: any_int(&mut rng) as u16,
        first: any_int(&mut rng) as u32,
    }]);
    match rng.below(12) {
        0 => state.planes.truncate(rng.below(2) as usize),
        1 => state.planes.reverse(),
        2 => state.holds.reverse(),
        3 => state.holds.extend(state.holds.clone()),
        4 => state.orders.extend(state.orders.clone()),
        5 => state.holds.iter_mut().for_each(|hold| hold.seats = junk.clone()),
        6 => state.orders.iter_mut().for_each(|order| order.seats = junk.clone()),
        7 => state.now_ms = any_int(&mut rng),
        8 => state.successes.extend(state.successes.clone()),
        9 => state.successes.iter_mut().for_each(|success| success.done.deadline_ms = any_int(&mut rng)),
        10 => state.orders.truncate(1),
        _ => state.revision = Revision(any_int(&mut rng)),
    }
    if let Ok(restored) = Sale::restore(state.clone()) {
        assert_eq!(invariants::check(&restored), [], "seed {seed}");
        assert_eq!(restored.export(), state, "seed {seed}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 600, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn apply_handles_any_request(seed in any::<u64>()) {
        fuzz_apply(seed);
    }

    #[test]
    fn restore_never_returns_an_inconsistent_sale(seed in any::<u64>()) {
        fuzz_restore(seed);
    }
}

#[test]
fn a_venue_that_is_too_large_is_refused() {
    let general = |capacity| SectionPlan::General { capacity, category: 0 };
    let refused = |sections| {
        Sale::new(&Venue { sections }, SaleRules::default(), 1, onsale_core::features::Feature::HIGHEST_LEVEL).is_err()
    };
    assert!(refused(vec![general(u32::MAX), general(u32::MAX)]));
    assert!(refused(vec![general(0); 70_000]));
    let rows = vec![RowPlan { seats: vec![SeatPlan::default(); 65_536] }];
    assert!(refused(vec![SectionPlan::Seated { focal_x: 0, focal_y: 0, rows }]));
}
