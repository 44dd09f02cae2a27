//! Applies random commands to a sale and to the reference model, and compares them after every step. A second replica,
//! which is occasionally exported and restored, must agree too.

use std::sync::Arc;

use onsale_core::bounds::FIRST_LEVEL;
use onsale_core::change::{Change, Fact};
use onsale_core::features::Feature;
use onsale_core::hold_request::{CategoryChoice, HoldLine, PlaceHold};
use onsale_core::ids::SeatRef;
use onsale_core::outcome::{Outcome, SeatRuns};
use onsale_core::seating::SectionPlanes;
use onsale_core::venue::{SectionPlan, Venue};
use onsale_domain::Sale;
use onsale_domain::administration::plan::PlanRevision;
use onsale_domain::command::{Command, Request};
use onsale_domain::sale::invariants;
use proptest::prelude::*;

use crate::model::random::{self, Rng};
use crate::model::reference::Reference;
use crate::model::seating::{Section, State};
use crate::model::steps::{Action, Step, best_line, key};

/// Picks a seat, which occasionally does not exist.
fn seat_ref(rng: &mut Rng, venue: &Venue) -> SeatRef {
    let section = pick_section(rng, venue, true);
    let seats = match venue.sections.get(usize::from(section)) {
        Some(SectionPlan::Seated { rows, .. }) => rows.iter().map(|row| row.seats.len()).sum(),
        _ => 3,
    };
    // Occasionally allow a seat just past the end, or shift the section number, to provoke rejections.
    let overshoot = u64::from(rng.one_in(40));
    let section = if rng.one_in(60) { section + 9 } else { section };
    SeatRef { section, seat: rng.below(seats as u64 + overshoot) as u32 }
}

fn seat_refs(rng: &mut Rng, venue: &Venue, max: u64) -> Vec<SeatRef> {
    let first = seat_ref(rng, venue);
    let neighbours = rng.one_in(2);
    (0..rng.below(max + 1) as u32)
        .map(|at| {
            if neighbours {
                let seat = first.seat + at;
                SeatRef { seat, ..first }
            } else {
                seat_ref(rng, venue)
            }
        })
        .collect()
}

/// Picks a section, which usually exists and is of the requested kind.
fn pick_section(rng: &mut Rng, venue: &Venue, seated: bool) -> u16 {
    let all = 0..venue.sections.len() as u16 + u16::from(rng.one_in(60));
    let has_kind = |section: &u16| match venue.sections.get(usize::from(*section)) {
        Some(plan) => matches!(plan, SectionPlan::Seated { .. }) == seated,
        None => true,
    };
    let matching: Vec<u16> = all.clone().filter(has_kind).collect();
    let candidates = if matching.is_empty() || rng.one_in(30) { all.collect() } else { matching };
    candidates[rng.below(candidates.len() as u64) as usize]
}

/// Returns a random request for a hold.
fn random_hold(rng: &mut Rng, venue: &Venue, hold: u128) -> Action {
    let (mut lines, mut seats, mut sections) = (Vec::new(), Vec::new(), Vec::new());
    let lines_max = if rng.one_in(3) { 3 } else { 1 };
    for _ in 0..1 + rng.below(lines_max) {
        match rng.below(8) {
            0 | 1 => {
                let chosen = seat_refs(rng, venue, 5);
                lines.push(HoldLine::Seats { count: chosen.len() as u16 });
                seats.extend(chosen);
            }
            2 => lines.push(HoldLine::General {
                section: pick_section(rng, venue, false),
                quantity: (1 + rng.below(6)) as u16,
            }),
            _ => {
                let category = match rng.below(4) {
                    0 => CategoryChoice::Exactly(rng.below(3) as u16),
                    1 => CategoryChoice::AtMost(rng.below(3) as u16),
                    _ => CategoryChoice::Any,
                };
                let listed = if rng.one_in(3) { 1 + rng.below(2) } else { 0 };
                sections.extend((0..listed).map(|_| pick_section(rng, venue, true)));
                let quantity = if rng.one_in(12) { rng.below(20) } else { 1 + rng.below(8) };
                let accessible = rng.one_in(5);
                let split = rng.one_in(2);
                let line = best_line(quantity as u16, category, listed as usize, accessible, split);
                lines.push(line);
            }
        }
    }
    // Occasionally make the request malformed, with fewer seats than its lines announce.
    if rng.one_in(30) {
        seats.pop();
    }
    let ttl_ms = match rng.below(6) {
        0 => 1 + rng.below(3_000) as u32,
        _ => 0,
    };
    Action::Place { hold, buyer: u128::from(rng.below(8)), ttl_ms, lines, seats, sections }
}

/// Returns a revision that resizes, extends, recategorises and retires parts of the venue. It is occasionally stale.
fn random_revision(rng: &mut Rng, venue: &Venue, version: u32) -> Action {
    let (mut venue, mut retired_seats) = (venue.clone(), Vec::new());
    for (section, plan) in (0..).zip(&mut venue.sections) {
        match plan {
            _ if rng.one_in(2) => {}
            SectionPlan::General { capacity, .. } => *capacity = (*capacity + rng.below(12) as u32).saturating_sub(7),
            SectionPlan::Seated { rows, .. } => {
                // Long rows would slow down the brute-force model.
                rows.extend(rows.last().filter(|row| row.seats.len() < 20).cloned());
                for (seat, plan) in (0..).zip(rows.iter_mut().flat_map(|row| &mut row.seats)) {
                    match rng.below(40) {
                        0 => retired_seats.push(SeatRef { section, seat }),
                        1 | 2 => plan.category = rng.below(3) as u16,
                        _ => {}
                    }
                }
            }
        }
    }
    if rng.one_in(8) {
        venue.sections.extend(random::venue(rng).sections.pop());
    }
    let replaces = version.saturating_sub(rng.one_in(10).into());
    Action::Revise(Arc::new(PlanRevision { replaces, venue, retired_seats, ..PlanRevision::default() }))
}

/// Returns a random action. The hold or order that it refers to usually exists.
fn action(rng: &mut Rng, venue: &Venue, reference: &Reference, number: u64) -> Action {
    let (holds, orders) = (&reference.holds, &reference.orders);
    let mut hold = 1 + u128::from(rng.below(number + 1));
    if !holds.is_empty() && !rng.one_in(4) {
        hold = holds[rng.below(holds.len() as u64) as usize].id;
    }
    let mut order = 1 + u128::from(rng.below(number + 1));
    if !orders.is_empty() && !rng.one_in(4) {
        order = orders[rng.below(orders.len() as u64) as usize].id;
    }
    // New IDs occasionally collide with existing ones.
    let new_order = if rng.one_in(15) { order } else { 1_000 + u128::from(number) };
    let new_hold = if rng.one_in(15) { hold } else { 1 + u128::from(number) };
    match rng.below(100) {
        0..55 => random_hold(rng, venue, new_hold),
        55..70 => Action::Confirm { hold, order: new_order },
        70..76 => Action::Release { hold },
        76..80 => Action::Extend { hold, ttl_ms: rng.below(4_000) as u32 },
        80..87 => Action::Cancel { order },
        87..89 => Action::Block(seat_refs(rng, venue, 4)),
        89..91 => Action::Unblock(seat_refs(rng, venue, 2)),
        91 if rng.one_in(3) => Action::Pause,
        91..94 => Action::Resume,
        94 if rng.one_in(10) => Action::Close,
        94 => Action::Open,
        95 => Action::Reopen,
        96 => Action::SetRules(random::rules(rng, venue)),
        97 => random_revision(rng, venue, reference.plan_version),
        _ => Action::Expire,
    }
}

fn assert_same_state(sale: &Sale, reference: &Reference, context: &str) {
    assert_eq!(sale.revision().0, reference.revision, "{context}");
    assert_eq!(sale.now_ms(), reference.now_ms, "{context}");
    let holds: Vec<_> = sale.holds().map(|hold| hold.id).collect();
    assert_eq!(holds, reference.hold_ids(), "{context}");
    let orders: Vec<_> = sale.orders().map(|order| order.id.0).collect();
    let expected: Vec<_> = reference.orders.iter().map(|order| order.id).collect();
    assert_eq!(orders, expected, "{context}");
    // A section's `planes` are its bitmaps of held, sold and blocked seats.
    for (number, section) in (0..).zip(&reference.sections) {
        match (section, sale.planes(number).unwrap()) {
            (Section::General { capacity, held, sold }, planes) => {
                let expected = SectionPlanes::General { capacity: *capacity, held: *held, sold: *sold };
                assert_eq!(planes, expected, "{context}");
            }
            (Section::Seats(seats), SectionPlanes::Seated { seats: count, held, sold, blocked }) => {
                assert_eq!(seats.len(), count as usize);
                for (at, seat) in seats.iter().enumerate() {
                    let bit = |plane: &[u64]| plane[at / 64] >> (at % 64) & 1 == 1;
                    let expected = match seat.state {
                        State::Free => [false, false, false],
                        State::Held => [true, false, false],
                        State::Sold => [false, true, false],
                        State::Blocked => [false, false, true],
                    };
                    let actual = [bit(&held), bit(&sold), bit(&blocked)];
                    assert_eq!(actual, expected, "{context}, seat {at}");
                }
            }
            other => panic!("{other:?}"),
        }
    }
}

/// Checks that the changes are numbered consecutively after `revision`, and that none is a no-op.
fn check_changes(revision: u64, changes: &[Change], context: &str) {
    let revisions: Vec<u64> = changes.iter().map(|change| change.revision.0).collect();
    let expected: Vec<u64> = (revision + 1..=revision + changes.len() as u64).collect();
    assert_eq!(revisions, expected, "{context}");
    for change in changes {
        if let Fact::SeatsChanged { run, from, to } = change.fact {
            assert!(run.count > 0 && from != to, "{context}");
        }
    }
}

/// Returns the value of `Reference::splits` for a call, by trying its first lines on copies of the sale.
fn splits(sale: &Sale, at_ms: u64, step: &Step) -> Vec<SeatRuns> {
    let request = step.request();
    let Command::PlaceHold(whole) = &request.command else {
        return Vec::new();
    };
    let (mut seats, mut sections, mut found) = (0, 0, Vec::new());
    for (number, line) in whole.lines.iter().enumerate() {
        match line {
            HoldLine::Seats { count } => seats += usize::from(*count),
            HoldLine::BestAvailable { section_count, .. } => sections += usize::from(*section_count),
            HoldLine::General { .. } => {}
        }
        let mut picked = SeatRuns::default();
        if let HoldLine::BestAvailable { split: true, .. } = line
            && let (Some(seats), Some(sections)) = (whole.seats.get(..seats), whole.sections.get(..sections))
        {
            let command = Command::PlaceHold(PlaceHold { lines: &whole.lines[..=number], seats, sections, ..*whole });
            let first_lines = Request { command, ..request };
            if let Outcome::Done(done) = sale.clone().apply(at_ms, &first_lines, &mut Vec::new()) {
                picked = done.seats;
            }
        }
        found.push(picked);
    }
    found
}

fn walk(seed: u64, steps: usize, level: u32) {
    let mut rng = Rng(seed);
    let venue = random::venue(&mut rng);
    let mut rules = random::rules(&mut rng, &venue);
    if rng.one_in(2) {
        rules.channels.clear();
    }
    let mut sale = Sale::new(&venue, rules.clone(), seed, level).unwrap();
    let mut replica = sale.clone();
    let mut reference = Reference::new(&venue, rules, level);
    let mut past: Vec<Step> = Vec::new();
    let mut snapshot = None;
    let mut at_ms = 1_000_000_u64;
    for number in 0..steps as u64 {
        // Time mostly advances a little, but sometimes jumps ahead or goes back. The 30-hour jump outlasts the 24 hours
        // for which idempotency keys are remembered.
        at_ms = match rng.below(60) {
            0 => at_ms + 3_000,
            1 => at_ms - at_ms.min(5_000),
            2 if rng.one_in(8) => at_ms + 30 * 60 * 60 * 1000,
            _ => at_ms + rng.below(60),
        };
        let mut step = Step {
            partner: 1 + u32::from(rng.one_in(4)),
            channel: rng.below(4) as u16,
            key: key(at_ms, number + 1),
            hash: rng.next(),
            action: if number == 0 { Action::Open } else { action(&mut rng, sale.venue(), &reference, number) },
        };
        // Occasionally retry an earlier request, or use an idempotency key that is reused, zero or from the future.
        match rng.below(25) {
            0 if !past.is_empty() => step = past[rng.below(past.len() as u64) as usize].clone(),
            1 if !past.is_empty() => step.key = past[rng.below(past.len() as u64) as usize].key,
            2 if rng.one_in(10) => step.key = 0,
            3 if rng.one_in(10) => step.key = key(at_ms + 400_000, number + 1),
            _ => {}
        }
        let context = format!("seed {seed}, step {number} {step:?}");
        let mut changes = Vec::new();
        let before = sale.revision().0;
        // `early_rejection` predicts a rejection. It must be right, and must not change the sale.
        let predicted = sale.clone().early_rejection(&step.request(), at_ms);
        let digest_before = sale.digest();
        let repeated = sale.early_rejection(&step.request(), at_ms);
        assert_eq!(repeated, predicted, "{context}");
        assert_eq!(sale.digest(), digest_before);

        // Apply the step to the sale and the model, and compare them.
        reference.splits = splits(&sale, at_ms, &step);
        let outcome = sale.apply(at_ms, &step.request(), &mut changes);
        let expected = reference.apply(at_ms, &step);
        assert_eq!(outcome, expected, "{context}");
        if let Some(rejection) = predicted {
            // With several lines, the prediction may blame a different line.
            let one_line = matches!(&step.action, Action::Place { lines, .. } if lines.len() == 1);
            assert!(matches!(outcome, Outcome::Rejected(_)), "{context}");
            assert!(!one_line || outcome == Outcome::Rejected(rejection), "{context}: {rejection:?}");
        }
        assert!(!sale.is_changing());
        check_changes(before, &changes, &context);
        assert_same_state(&sale, &reference, &context);
        assert_eq!(invariants::check(&sale), [], "{context}");

        // An `image` is a snapshot that shares memory with the sale, so later commands must not alter it. Store a new
        // one with a full export, and check that the previous one still equals its export.
        if rng.one_in(20)
            && let Some((image, state)) = snapshot.replace((sale.image(), sale.export()))
        {
            assert!(image.state() == state, "an image changed: {context}");
        }
        if rng.one_in(12) {
            replica = Sale::restore(replica.export()).unwrap_or_else(|error| panic!("{error:?} {context}"));
        }
        let mut replica_changes = Vec::new();
        let replica_outcome = replica.apply(at_ms, &step.request(), &mut replica_changes);
        assert_eq!(replica_outcome, outcome, "{context}");
        assert_eq!(replica_changes, changes, "{context}");
        assert_eq!(replica.digest(), sale.digest(), "{context}");
        past.push(step);
    }
    assert_eq!(replica.export(), sale.export(), "seed {seed}");
    assert_eq!(replica.full_hash(), sale.full_hash(), "seed {seed}");
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 1_000, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn sale_matches_the_reference_model(seed in any::<u64>(), steps in 1..220_usize) {
        walk(seed, steps, Feature::HIGHEST_LEVEL);
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 300, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn sale_matches_the_reference_model_at_older_levels(
        seed in any::<u64>(),
        steps in 1..220_usize,
        level in FIRST_LEVEL..Feature::HIGHEST_LEVEL,
    ) {
        walk(seed, steps, level);
    }
}
