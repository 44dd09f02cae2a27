//! Defines a sale of multi-day passes, train trips and time slots, with its random holds and its own checks. `verdict`
//! also checks its orders and seat map like those of any sale.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use onsale_core::inventory;
use onsale_core::inventory::{Inventory, Pass, Slot};
use onsale_core::venue::{SectionPlan, Venue};
use onsale_domain::event::policy::Policy;
use onsale_tools::load::Run;
use rand::RngExt as _;
use rand::rngs::StdRng;

use super::computer::START_MS;
use super::coverage::{Activity, Counts};
use super::plan::Plan;
use super::setup::seated;
use super::shop::history::{History, Intent, Line, Outcome};

/// The event ID.
pub(crate) const SALE: u64 = 4_900;
pub(crate) const STOPS: [&str; 5] = ["Hamburg", "Hannover", "Kassel", "Frankfurt", "Basel"];

/// The single coach has one section for each leg of the route. All later sections are standing areas.
const LEGS: Range<u32> = 0..4;
const DAYS: Range<u32> = 4..7;
/// The section of each pass, and its days. The passes compete with each other and with day tickets.
const PASSES: [(u32, Range<u32>); 2] = [(7, 4..7), (8, 5..7)];
/// This slot stops selling during the fault phase.
const EARLY_SLOT: u32 = 9;
const LATE_SLOT: u32 = 10;
const COACH_ROWS: usize = 2;
/// The places of each standing section: few enough to sell out in a busy run.
const CAPACITY: u32 = 16;

pub fn venue() -> Venue {
    let legs = LEGS.map(|_| seated(COACH_ROWS));
    let standing = (DAYS.start..=LATE_SLOT).map(|_| SectionPlan::General { capacity: CAPACITY, category: 0 });
    Venue { sections: legs.chain(standing).collect() }
}

pub fn policy(plan: &Plan) -> Policy {
    let sections = |range: Range<u32>| range.map(|section| section as u16).collect::<Vec<_>>();
    let passes = PASSES.map(|(section, days)| Pass { section: section as u16, includes: sections(days) });
    let slots = [EARLY_SLOT, LATE_SLOT].map(|section| Slot {
        section: section as u16,
        starts_ms: sold_until_ms(plan, section),
        sold_until_ms: sold_until_ms(plan, section),
    });
    // This `Line` is a railway line. Elsewhere in this file, a `Line` is one item of a hold request.
    let line = inventory::Line {
        stops: STOPS.map(String::from).into(),
        coaches: vec![sections(LEGS)],
        fares: (1..=LEGS.len()).rev().map(|legs| vec![1; legs]).collect(),
        minutes: Vec::new(),
        zones: Vec::new(),
    };
    Policy {
        inventory: Inventory { passes: passes.into(), slots: slots.into(), line: Some(line), ..Inventory::default() },
        ..Policy::default()
    }
}

fn sold_until_ms(plan: &Plan, section: u32) -> u64 {
    match section {
        EARLY_SLOT => START_MS + plan.fault_phase.as_millis() as u64,
        _ => START_MS + 24 * 3_600_000,
    }
}

/// Returns a random line for a single-line hold.
pub(crate) fn random_line(rng: &mut StdRng) -> Line {
    let quantity = rng.random_range(1..=3);
    if rng.random_bool(0.3) {
        let from = rng.random_range(LEGS);
        let legs = from..rng.random_range(from + 1..=LEGS.end);
        Line::Trip { legs, quantity }
    } else {
        let section = rng.random_range(DAYS.start..=LATE_SLOT);
        Line::Places { section, quantity }
    }
}

/// Checks that holds and orders are complete, and that nothing is oversold or held after its slot has closed. Counts
/// the kinds of ticket sold.
pub fn check(plan: &Plan, history: &History, coverage: &mut Counts) -> Vec<String> {
    let mut violations = Vec::new();
    let mut report = |message: String| violations.push(format!("sale {SALE}: {message}"));
    let mut hold_lines = BTreeMap::new();
    for call in history.records.iter().filter(|call| call.sale == SALE) {
        match &call.intent {
            Intent::Place { lines, ttl_s, .. } => {
                let (hold, line) = (call.hold, &lines[0]);
                hold_lines.insert(hold, line);
                let is_early = matches!(line, Line::Places { section, .. } if *section == EARLY_SLOT);
                match &call.outcome {
                    Outcome::Done(held) => {
                        if !is_complete(line, &held.seats) {
                            report(format!("hold {hold:x} of {line:?} has {:?}", held.seats));
                        }
                        let placed_ms = held.deadline_ms - u64::from(*ttl_s) * 1_000;
                        if is_early && placed_ms >= sold_until_ms(plan, EARLY_SLOT) {
                            report(format!("hold {hold:x} was placed after its slot closed"));
                        }
                    }
                    Outcome::Rejected(reason) if reason == "SECTION_NOT_ON_SALE" => {
                        if is_early {
                            coverage.add(Activity::CloseSlot, 1);
                        } else {
                            report(format!("{line:?} was refused as not on sale"));
                        }
                    }
                    _ => {}
                }
            }
            // An order whose response was lost must be complete too.
            Intent::Confirm { order } => {
                let Some(Some(actual)) = history.orders.get(&(SALE, *order)) else {
                    continue;
                };
                let line = hold_lines[&call.hold];
                if !is_complete(line, &actual.seats) {
                    report(format!("order {order:x} of {line:?} has {:?}", actual.seats));
                }
                let activity = match line {
                    Line::Places { section, .. } if DAYS.contains(section) => continue,
                    Line::Places { section, .. } if *section < EARLY_SLOT => Activity::SellPass,
                    Line::Places { .. } => Activity::SellSlot,
                    _ => Activity::SellTrip,
                };
                coverage.add(activity, 1);
            }
            _ => {}
        }
    }
    // `verdict` checks that these are the counts of the paid orders.
    let seats = history.seats.get(&SALE).into_iter();
    for (section, sold) in seats.flat_map(|actual| &actual.sold_standing) {
        if *sold > CAPACITY {
            report(format!("section {section} has sold {sold} of {CAPACITY}"));
        }
    }
    violations
}

/// Returns whether these are exactly a line's places: all days of a pass, or the same seats in every leg of a trip.
fn is_complete(line: &Line, runs: &[Run]) -> bool {
    let (sections, quantity): (BTreeSet<u32>, _) = match line {
        Line::Trip { legs, quantity } => (legs.clone().collect(), *quantity),
        Line::Places { section, quantity } => {
            let pass = PASSES.into_iter().filter(|(pass, _)| pass == section);
            let days = pass.flat_map(|(_, days)| days);
            (days.chain([*section]).collect(), *quantity)
        }
        _ => return false,
    };
    let mut places = BTreeMap::<u32, Vec<u32>>::new();
    for run in runs {
        let seats = places.entry(run.section.into()).or_default();
        seats.extend(run.first..run.first + u32::from(run.count));
        seats.sort_unstable();
    }
    // Every expected section, and no other, must have the same `quantity` seats.
    let first = places.values().next();
    places.keys().eq(&sections)
        && (places.values()).all(|seats| seats.len() == quantity as usize && Some(seats) == first)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ticket_is_complete_only_with_exactly_its_places() {
        let has = |line: &Line, runs: &[(u16, u32, u16)]| {
            let runs = runs.iter().map(|&(section, first, count)| Run { section, first, count });
            is_complete(line, &runs.collect::<Vec<_>>())
        };
        // Each tuple is `(section, first seat, count)`. The pass in section 8 covers the days in sections 5 and 6.
        let (section, legs, quantity) = (8, 1..3, 2);
        let pass = Line::Places { section, quantity };
        assert!(has(&pass, &[(5, 0, 2), (6, 0, 2), (8, 0, 2)]));
        assert!(!has(&pass, &[(5, 0, 2), (8, 0, 2)]));
        assert!(!has(&pass, &[(5, 0, 1), (6, 0, 1), (8, 0, 1)]));
        let trip = Line::Trip { legs, quantity };
        assert!(has(&trip, &[(1, 4, 2), (2, 4, 2)]));
        assert!(!has(&trip, &[(1, 4, 2), (2, 5, 2)]));
        assert!(!has(&trip, &[(1, 4, 2), (2, 4, 2), (3, 4, 2)]));
    }
}
