//! Tests the museum example: timed entry slots and an annual pass.
//!
//! `TestEvent` is the fixture: `standing` makes a general-admission basket item, `left` counts a section's available
//! tickets, and `enters` scans an order's nth ticket at a door.

use domain::rejection::Rejection::SectionNotOnSale;
use domain::rules::SaleRules;

use crate::policy::test_event::{TestEvent, at, file};

const SLOT: &str = "Entry 2083-03-02 11:00";

fn museum() -> TestEvent {
    TestEvent::example("museum", SaleRules::default(), "2083-02-01T10:00Z").open()
}

#[test]
fn slot_sells_and_admits_only_within_its_local_time_windows() {
    let mut event = museum();
    let order = event.buy(&[event.standing(SLOT, 2)]).unwrap();
    // A ticket admits once, from 10 minutes before the slot until 30 minutes after its start. The sale ends at 11:15.
    assert!(!event.enters(order, 0, "door", "2083-03-02T10:49+01:00"));
    assert!(event.enters(order, 0, "door", "2083-03-02T10:50+01:00"));
    assert!(!event.enters(order, 0, "door", "2083-03-02T10:51+01:00"));
    event.now_ms = at("2083-03-02T11:14+01:00");
    event.buy(&[event.standing(SLOT, 1)]).unwrap();
    event.now_ms = at("2083-03-02T11:15+01:00");
    let section = event.section(SLOT);
    assert_eq!(
        event.buy(&[event.standing(SLOT, 1)]),
        Err(SectionNotOnSale {
            section,
            from_ms: 0
        })
    );
    // The annual passes and the 46 later slots are still on sale.
    assert_eq!(event.sale.tickets_left(event.now_ms), (200 + 46 * 60, 0));
    assert!(!event.enters(order, 1, "door", "2083-03-02T11:30+01:00"));
}

#[test]
fn general_entry_rule_does_not_override_slot_times() {
    let mut event = museum();
    event
        .set_policy("time_zone = 'Europe/Berlin'\nslots = { lasts = '1 h' }\nentry = { times = 3 }")
        .unwrap();
    let order = event
        .buy(&[event.standing("Yearly card", 1), event.standing(SLOT, 1)])
        .unwrap();
    assert!(event.enters(order, 0, "door", "2083-03-01T10:00Z"));
    assert!(!event.enters(order, 1, "door", "2083-03-01T10:00Z"));
}

#[test]
fn annual_pass_admits_once_a_day_on_twelve_days() {
    let mut event = museum();
    let order = event.buy(&[event.standing("Yearly card", 1)]).unwrap();
    for day in 10..=22 {
        let enters = ["10", "15"]
            .map(|hour| event.enters(order, 0, "door", &format!("2083-08-{day}T{hour}:00Z")));
        assert_eq!(enters, [day < 22, false], "{day}");
    }
}

#[test]
fn plan_may_have_1000_slots_but_not_1100() {
    let plan_for_100_days = |slots_per_day: u32| {
        let days =
            (1..=10).flat_map(|month| (1..=10).map(move |day| format!("'2083/{month}/{day}'")));
        let times = (0..slots_per_day).map(|hour| format!("'{}:30'", 8 + hour));
        let days = days.collect::<Vec<_>>().join(",");
        let times = times.collect::<Vec<_>>().join(",");
        format!(
            "[[section]]\nname = 'Yearly card'\nplaces = 1\n[[section]]\nname = 'Entry'\nplaces = 5\ndays = [{days}]\ntimes = [{times}]"
        )
    };
    let (policy, now) = (file("policies", "museum"), "2082-12-01T00:00Z");
    let event = TestEvent::new(
        "museum",
        &plan_for_100_days(10),
        &policy,
        SaleRules::default(),
        now,
    );
    assert_eq!(event.left("Entry 2083-10-09 08:30"), 5);
    let event = TestEvent::new(
        "museum",
        &plan_for_100_days(11),
        "",
        SaleRules::default(),
        now,
    );
    let error = event.parse_policy(&policy).unwrap_err();
    assert!(error.contains("the plan has 1100"));
}
