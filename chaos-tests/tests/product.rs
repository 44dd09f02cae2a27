//! Runs the workload that covers the whole product, on actors in memory.

use std::collections::BTreeSet;
use std::time::Duration;

use onsale_chaos_tests::product::generators::EXEMPT;
use onsale_chaos_tests::product::memory::{self, Report};
use onsale_chaos_tests::sim::coverage::Activity;
use onsale_chaos_tests::sim::product::outage;
use onsale_domain::command::CommandKind;

#[track_caller]
fn run(seed: u64) -> Report {
    memory::run(seed).unwrap_or_else(|error| panic!("{error}\nrepeat it: sim --in-memory --seed {seed} --log debug"))
}

/// A generator whose command is always refused does not count.
#[test]
fn every_command_is_generated_or_exempt() {
    let exempt = Vec::from_iter(EXEMPT.iter().map(|(kind, _)| format!("{kind:?}")));
    let mut missing = BTreeSet::from_iter(CommandKind::ALL.iter().map(|kind| format!("{kind:?}")));
    missing.retain(|kind| !exempt.contains(kind));
    missing.extend(Activity::ACROSS_ACTORS.map(|it| it.name().to_owned()));
    for seed in 0..200 {
        for name in run(seed).keys() {
            assert!(!exempt.contains(name), "{name} needs no exemption");
            missing.remove(name);
        }
        if missing.is_empty() {
            return;
        }
    }
    panic!("{missing:?} never succeeded. Add a generator or an exemption in src/product/generators.rs.");
}

#[test]
fn seats_and_money_are_conserved_across_actors() {
    for seed in crate::seeds::of_commit(12) {
        run(seed);
    }
}

#[test]
fn event_keeps_selling_while_its_organiser_has_no_quorum() {
    let observed = outage::observe(0).expect("the scenario runs");
    assert_eq!(observed.tickets, 2, "{observed:?}");
    assert!(observed.slowest_call < Duration::from_millis(500), "{observed:?}");
    assert!(observed.waiting_messages > 0, "{observed:?}");
    assert_eq!(observed.code_worked, [true, false, true]);
    assert_eq!(observed.violations, [""; 0]);
}
