//! Tests how a hold is repriced when some of its seats are released.
//!
//! Seats 0 to 9 cost an adult 6,000 cents and seats 10 to 19 cost 4,000, plus a fee of 200. `hold` takes an ID and
//! seats, `release_seat` takes a hold, a section and a seat, and `paid` lists each ticket's type and price.

use super::*;

/// Returns a rule that sells the first `until_sold` tickets at `price`.
fn tier(until_sold: u32, price: i64) -> Rule {
    rule(Kind::First { until_sold, price })
}

#[test]
fn rules_apply_in_order_to_remaining_seats() {
    let tenth = rule(Kind::Percent { off_ppm: 100_000 });
    let mut best = [tenth.clone(), tier(9, 3_500)];
    best.iter_mut().for_each(|rule| rule.best_of = Some(1));
    for [first, second] in [[tenth, tier(9, 3_500)], best] {
        let mut event = TestEvent::new(vec![(first, limits("tenth")), (second, limits("early"))]);
        let two = event.hold(1, &[0, 1], &no_options()).unwrap();
        assert_eq!(paid(&two), [(ADULT, 3_500); 2]);
        event.run(release_seat(1, 0, 0));
        assert_eq!(paid(&event.price(1)), [(ADULT, 3_500)]);
    }
}

/// Under a later list, another hold exceeds the original limits. The first hold still keeps its discounts.
#[test]
fn remaining_seats_keep_their_share_of_each_rule() {
    let cap = |budget: i64, uses: u32| Limits { budget: Some(budget), uses: Some(uses), ..limits("welcome") };
    let half = || rule(Kind::Percent { off_ppm: 500_000 });
    let mut event = TestEvent::new(vec![(tier(3, 4_000), limits("early")), (half(), cap(6_000, 2))]);
    let first = event.hold(1, &[0, 1], &no_options()).unwrap();
    assert_eq!(paid(&first), [(ADULT, 2_000); 2]);
    let rules = vec![(tier(50, 4_000), limits("early")), (half(), cap(90_000, 9))];
    event.set_prices(list(rules)).unwrap();
    event.hold(2, &[2, 3, 4, 5, 6], &no_options()).unwrap();
    event.run(release_seat(1, 0, 1));
    assert_eq!(paid(&event.price(1)), [(ADULT, 2_000)]);
}

#[test]
fn release_that_would_raise_the_total_is_rejected() {
    let mut groups = rule(Kind::Percent { off_ppm: 500_000 });
    groups.min_count = 3;
    let mut event = TestEvent::new(vec![(groups, limits("groups"))]);
    let three = event.hold(1, &[0, 1, 2], &no_options()).unwrap();
    assert_eq!(three.total, 9_600);
    let reason = Rejection::PriceAboveMaximum { total: 12_400 };
    let outcome = event.apply(release_seat(1, 0, 2));
    assert_eq!(outcome, Outcome::Rejected(reason));
    assert_eq!(event.price(1), three);
    event.run(Command::ReleaseHold { hold: HoldId(1) });
}

/// The early-bird price stays with the remaining tickets, whichever seat is released.
#[test]
fn remaining_seats_cost_the_same_as_a_new_hold() {
    let bundle = Kind::Bundle { of: vec![(ADULT, 1), (CHILD, 1)], price: 5_000 };
    let mut event = TestEvent::new(vec![(tier(1, 3_500), limits("early")), (rule(bundle), limits("pair"))]);
    let four = types(&[("adult", 2), ("child", 2)]);
    event.hold(1, &[1, 0, 2, 3], &four).unwrap();
    event.run(release_seat(1, 0, 3));
    let total = event.price(1).total;
    event.run(Command::ReleaseHold { hold: HoldId(1) });
    let three = types(&[("adult", 2), ("child", 1)]);
    let fresh = event.hold(2, &[0, 1, 2], &three).unwrap();
    assert_eq!(total, fresh.total);
}

/// Each of these rules chooses between tickets or divides an amount among them.
#[test]
fn total_is_independent_of_seat_order() {
    let mut event = TestEvent::new(vec![
        (tier(2, 3_500), limits("early")),
        (rule(Kind::Amount { off: 1_000 }), limits("welcome")),
        (rule(Kind::Cheapest { group: 3, take: 1, off_ppm: 1_000_000 }), limits("three for two")),
    ]);
    let mut totals = Vec::new();
    for seats in [[10, 11, 0], [0, 10, 11], [11, 0, 10]] {
        totals.push(event.hold(1, &seats, &no_options()).unwrap().total);
        event.run(Command::ReleaseHold { hold: HoldId(1) });
    }
    assert_eq!(totals, [7_418; 3]);
}

/// A tier price of 35.00 does not help a ticket that costs 20.00.
#[test]
fn cheaper_tickets_take_no_place_in_a_tier() {
    let mut event = TestEvent::new(vec![(tier(1, 3_500), limits("early"))]);
    let children = types(&[("child", 2)]);
    event.hold(1, &[10, 11], &children).unwrap();
    let adult = event.hold(2, &[0], &no_options()).unwrap();
    assert_eq!(paid(&adult), [(ADULT, 3_500)]);
}
