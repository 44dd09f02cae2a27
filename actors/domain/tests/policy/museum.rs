//! Time slots and a yearly card, by the museum's files.

use domain::rejection::Rejection::SectionNotOnSale;
use domain::rules::SaleRules;

use crate::policy::house::{House, at, file};

const SLOT: &str = "Entry 2083-03-02 11:00";

fn museum() -> House {
    House::example("museum", SaleRules::default(), "2083-02-01T10:00Z").open()
}

#[test]
fn a_slot_is_sold_until_a_quarter_past_and_enters_in_its_window_by_the_museum_s_clocks() {
    let mut house = museum();
    let order = house.buy(&[house.standing(SLOT, 2)]).unwrap();
    assert!(!house.enters(order, 0, "door", "2083-03-02T10:49+01:00"));
    assert!(house.enters(order, 0, "door", "2083-03-02T10:50+01:00"));
    assert!(!house.enters(order, 0, "door", "2083-03-02T10:51+01:00"));
    house.now_ms = at("2083-03-02T11:14+01:00");
    house.buy(&[house.standing(SLOT, 1)]).unwrap();
    house.now_ms = at("2083-03-02T11:15+01:00");
    let section = house.section(SLOT);
    assert_eq!(
        house.buy(&[house.standing(SLOT, 1)]),
        Err(SectionNotOnSale {
            section,
            from_ms: 0
        })
    );
    assert_eq!(house.sale.tickets_left(house.now_ms), (200 + 46 * 60, 0));
    assert!(!house.enters(order, 1, "door", "2083-03-02T11:30+01:00"));
}

#[test]
fn a_way_in_for_all_sections_does_not_open_the_slots() {
    let mut house = museum();
    house
        .set_policy("time_zone = 'Europe/Berlin'\nslots = { lasts = '1 h' }\nentry = { times = 3 }")
        .unwrap();
    let order = house
        .buy(&[house.standing("Yearly card", 1), house.standing(SLOT, 1)])
        .unwrap();
    assert!(house.enters(order, 0, "door", "2083-03-01T10:00Z"));
    assert!(!house.enters(order, 1, "door", "2083-03-01T10:00Z"));
}

#[test]
fn a_yearly_card_enters_on_twelve_days() {
    let mut house = museum();
    let order = house.buy(&[house.standing("Yearly card", 1)]).unwrap();
    for day in 10..=22 {
        let enters = ["10", "15"]
            .map(|hour| house.enters(order, 0, "door", &format!("2083-08-{day}T{hour}:00Z")));
        assert_eq!(enters, [day < 22, false], "{day}");
    }
}

#[test]
fn a_thousand_slots_are_taken_and_more_are_refused() {
    let sketch = |times: u32| {
        let days =
            (1..=10).flat_map(|month| (1..=10).map(move |day| format!("'2083/{month}/{day}'")));
        let times = (0..times).map(|hour| format!("'{}:30'", 8 + hour));
        let (days, times) = (
            days.collect::<Vec<_>>().join(","),
            times.collect::<Vec<_>>().join(","),
        );
        format!(
            "[[section]]\nname = 'Yearly card'\nplaces = 1\n[[section]]\nname = 'Entry'\nplaces = 5\ndays = [{days}]\ntimes = [{times}]"
        )
    };
    let (policy, now) = (file("policies", "museum"), "2082-12-01T00:00Z");
    let house = House::new("museum", &sketch(10), &policy, SaleRules::default(), now);
    assert_eq!(house.left("Entry 2083-10-09 08:30"), 5);
    let house = House::new("museum", &sketch(11), "", SaleRules::default(), now);
    assert!(
        house
            .read(&policy)
            .unwrap_err()
            .contains("the plan has 1100")
    );
}
