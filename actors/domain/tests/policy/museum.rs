//! Tests the museum example: timed entry slots and an annual pass.
//!
//! `TestEvent` is the fixture: `standing` makes a general-admission basket item, `left` counts a section's available
//! tickets, and `enters` scans an order's nth ticket at a door.

use onsale_core::rejection::Rejection::RulesInvalid;
use onsale_core::rules::SaleRules;

use crate::policy::test_event::{TestEvent, at, file};

const SLOT: &str = "Entry 2083-03-02 11:00";

fn museum() -> TestEvent {
    TestEvent::example("museum", SaleRules::default(), "2083-02-01T10:00Z").open()
}

#[test]
fn general_entry_rule_does_not_override_slot_times() {
    let mut event = museum();
    event.set_policy("time_zone = 'Europe/Berlin'\nslots = { lasts = '1 h' }\nentry = { times = 3 }").unwrap();
    let order = event.buy(&[event.standing("Yearly card", 1), event.standing(SLOT, 1)]).unwrap();
    assert!(event.enters(order, 0, "door", "2083-03-01T10:00Z"));
    assert!(!event.enters(order, 1, "door", "2083-03-01T10:00Z"));
}

#[test]
fn annual_pass_admits_once_a_day_on_twelve_days() {
    let mut event = museum();
    let order = event.buy(&[event.standing("Yearly card", 1)]).unwrap();
    for day in 10..=22 {
        let enters = ["10", "15"].map(|hour| event.enters(order, 0, "door", &format!("2083-08-{day}T{hour}:00Z")));
        assert_eq!(enters, [day < 22, false], "{day}");
    }
}

#[test]
fn deadlines_of_an_add_on_count_from_the_slot_of_its_ticket() {
    let mut event = museum();
    event.set_policy("time_zone = 'UTC'\nslots.lasts = '1 h'\naddition.section = 'Yearly card'").unwrap();
    let order = event.buy(&[event.standing("Yearly card", 1), event.standing(SLOT, 1)]).unwrap();
    let tickets = event.sale.tickets(order).unwrap();
    let starts = tickets.iter().map(|it| event.sale.ticket_starts_ms(it));
    assert_eq!(Vec::from_iter(starts), [at("2083-03-02T11:00Z"); 2]);
}

/// Returns a museum with 1,100 slots, whose days are not in order.
fn long_calendar(policy: &str) -> TestEvent {
    let days = (1..=10).flat_map(|day| (1..=10).map(move |month| format!("2083/{month}/{day}")));
    let (days, times) = (Vec::from_iter(days), Vec::from_iter((8..=18).map(|hour| format!("{hour}:00"))));
    let sketch = format!(
        "[[section]]\nname = 'Entry'\nplaces = 5\ndays = {days:?}\ntimes = {times:?}\n\
         [[section]]\nname = 'Yearly card'\nplaces = 1"
    );
    TestEvent::new("museum", &sketch, policy, SaleRules::default(), "2082-12-01T00:00Z").open()
}

#[test]
fn long_calendar_needs_level_4() {
    let mut event = long_calendar("");
    event.sale = onsale_domain::Sale::new(event.sale.venue(), SaleRules::default(), 1, 3).unwrap();
    assert_eq!(event.set_policy(&file("policies", "museum")), Err(RulesInvalid));
}

#[test]
fn replaced_policy_drops_its_long_calendar_and_its_tickets_still_admit() {
    let policy = file("policies", "museum");
    let mut event = long_calendar(&policy);
    let order = event.buy(&[event.standing(SLOT, 1)]).unwrap();
    event.set_policy(&format!("transfer = 'none'\n{policy}")).unwrap();
    assert!(event.sale.policy_of_order(order).unwrap().entry.rules.is_empty());
    assert!(!event.enters(order, 0, "door", "2083-03-02T10:00+01:00"));
    assert!(event.enters(order, 0, "door", "2083-03-02T11:00+01:00"));
    for (now, next) in [("11:14", SLOT), ("11:15", "Entry 2083-03-02 12:00")] {
        let upcoming = event.sale.upcoming_slots(at(&format!("2083-03-02T{now}+01:00")));
        assert_eq!(upcoming[0].section, event.section(next));
    }
    assert_eq!(Vec::from_iter(event.sale.untimed_sections()), [1_100]);
}

#[test]
fn name_of_a_timed_product_stands_for_its_slots_except_in_entry_rules() {
    let error = museum().parse_policy("entry = { sections = 'Entry' }").unwrap_err();
    assert!(error.contains("admits by time slot"), "{error}");
    let policy = museum().parse_policy("addition = { section = 'Yearly card', with = ['entry', 'Entry'] }");
    assert_eq!(policy.unwrap().inventory.additions[0].with, Vec::from_iter(1..=48_u16));
}

#[test]
fn membership_card_takes_a_place_of_the_current_slot() {
    use onsale_core::rejection::Rejection::SoldOut;
    use onsale_domain::command::Service;
    use onsale_domain::promotions::memberships::Visit;

    let mut event = TestEvent::new(
        "museum",
        "[[section]]\nname = 'Entry'\nplaces = 2\ndays = ['2083/3/2']\ntimes = ['11:00', '12:00']\n\
         [[section]]\nname = 'Yearly card'\nplaces = 1",
        "time_zone = 'UTC'\nslots.lasts = '1 h'",
        SaleRules::default(),
        "2083-03-02T11:00Z",
    )
    .open();
    let scan = |event: &mut TestEvent, card, is_exit, needs_place| {
        let visit = Visit { day: 1, scan_id: event.next_id() as u64, is_exit };
        event.apply(Service::RecordVisit { card, visit, needs_place }).map(drop)
    };
    scan(&mut event, 1, false, true).unwrap();
    assert_eq!(event.left(SLOT), 1);
    event.buy(&[event.standing(SLOT, 1)]).unwrap();
    assert!(matches!(scan(&mut event, 2, false, true), Err(SoldOut { .. })));
    // A card keeps its place after an exit, and one of an earlier release needs none.
    for (card, is_exit, needs_place) in [(1, true, true), (1, false, true), (3, false, false)] {
        scan(&mut event, card, is_exit, needs_place).unwrap();
    }
}
