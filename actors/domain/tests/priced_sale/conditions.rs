//! Tests price rules that apply only to certain sections, or to events that start at certain times.
//!
//! Section 0 has seats, and section 1 is standing. Category 1 costs 4,000 cents, plus a fee of 200. `quote` takes one
//! `PriceLocation` per ticket and returns the total and the skipped rules. `paid` lists each ticket's type and price, and
//! `release_seat` takes a hold, a section and a seat.

use super::*;

const STANDING: HoldLine = HoldLine::General { section: 1, quantity: 2 };

fn in_section(section: u16, kind: Kind) -> (Rule, Limits) {
    let mut rule = rule(kind);
    rule.sections = vec![section];
    (rule, limits(&format!("section {section}")))
}

/// A seat and a standing place of the same category are priced separately, even after a partial release.
#[test]
fn rule_applies_only_to_its_sections() {
    let half = Kind::Percent { off_ppm: 500_000 };
    let mut event = TestEvent::new(vec![in_section(1, half)]);
    let lines = [STANDING, HoldLine::Seats { count: 1 }];
    let back = SeatRef { section: 0, seat: 10 };
    let three = event.place(1, &lines, &[back], &no_options());
    let prices = [(ADULT, 4_000), (ADULT, 2_000), (ADULT, 2_000)];
    assert_eq!(paid(&three.unwrap()), prices);
    event.run(release_seat(1, 1, 0));
    assert_eq!(paid(&event.price(1)), prices[..2]);

    let quote_in = |section| {
        let category = 1;
        event.quote(&[PriceLocation { category, section }], &no_options())
    };
    let skipped = vec![(0, Skip::Section)];
    assert_eq!(quote_in(Some(1)), (2_200, vec![]));
    assert_eq!(quote_in(Some(0)), (4_200, skipped.clone()));
    assert_eq!(quote_in(None), (4_200, skipped));
}

/// Of two equally priced tickets in different sections, the same one always gets the tier price.
#[test]
fn quote_is_independent_of_section_order() {
    let tier = Kind::First { until_sold: 1, price: 3_000 };
    let half = Kind::Percent { off_ppm: 500_000 };
    let event = TestEvent::new(vec![(rule(tier), limits("early")), in_section(1, half)]);
    let spot = |section| PriceLocation { category: 1, section: Some(section) };
    let quote = event.quote(&[spot(0), spot(1)], &no_options());
    assert_eq!(quote, (3_000 + 2_000 + 400, vec![]));
    assert_eq!(event.quote(&[spot(1), spot(0)], &no_options()), quote);
}

#[test]
fn rule_for_another_time_slot_is_reported_as_skipped() {
    let mut matinee = rule(Kind::Percent { off_ppm: 500_000 });
    matinee.misses_slot = true;
    let mut event = TestEvent::new(vec![(matinee, limits("matinee"))]);
    let quoted = event.quote(&[FRONT], &no_options());
    assert_eq!(quoted, (6_200, vec![(0, Skip::Slot)]));
    assert_eq!(event.hold(1, &[0], &no_options()).unwrap().total, 6_200);
}
