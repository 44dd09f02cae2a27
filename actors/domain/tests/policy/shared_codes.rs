//! Tests promo codes whose limits span events. Tickets cost 100 in section 0, 200 in section 1 and 40 in section 2.

mod other_date;
mod restore;
mod theatre;

use std::sync::Arc;

use onsale_core::hold_request::HoldLine;
use onsale_core::ids::HoldId;
use onsale_core::orders::Deal;
use onsale_core::outcome::SeatRun;
use onsale_core::promo_codes::{Target, TargetKind};
use onsale_core::rejection::Rejection;
use onsale_domain::command::{Command, Service};
use onsale_domain::holds::ChangeHold;
use onsale_domain::holds::cart::CounterCart;
use theatre::{LIST, ORGANISER, Theatre, options, place};

use super::shop::DAY_MS;

fn single_use() -> Theatre {
    Theatre::sharing("half", |terms| terms.uses_per_code = Some(1))
}

#[test]
fn single_use_code_works_once_and_returns_with_its_hold_or_order() {
    let theatre = &mut single_use();
    assert_eq!(theatre.totals("A"), [50, 100, 100]);
    theatre.wait(DAY_MS);
    let order = theatre.buy(2, 1, "A");
    assert_eq!(theatre.totals("A"), [100; 3]);
    assert_eq!(theatre.total(1, 0, "A B"), Ok(50));
    theatre.actors[2].refund(order, &[]).unwrap();
    // The request of event 0 overtakes the report of event 2.
    assert_eq!(theatre.total(0, 0, "A"), Ok(50));
}

#[test]
fn simultaneous_holds_get_the_last_use_once() {
    let theatre = &mut Theatre::sharing("half", |terms| terms.uses = Some(1));
    let (lines, options) = (&[HoldLine::General { section: 0, quantity: 1 }], options("A"));
    let holds = [(1, HoldId(901)), (1, HoldId(902)), (2, HoldId(903))];
    for (event, hold) in holds {
        let first = theatre.actors[event].apply(Command::PlaceHold(place(hold, lines, &options)));
        assert!(first.unwrap_err().is_pending());
    }
    let totals = holds.map(|(event, hold)| {
        theatre.send(event, Command::PlaceHold(place(hold, lines, &options))).unwrap();
        theatre.price(event, hold)
    });
    assert_eq!(totals, [50, 100, 100]);
}

#[test]
fn rest_of_a_budget_is_available_to_every_event() {
    let theatre = &mut Theatre::sharing("half", |terms| terms.budget = Some(7_000));
    assert_eq!(theatre.totals("A"), [50, 100, 100]);
    assert_eq!(theatre.total(1, 2, "A"), Ok(20));
    let theatre = &mut Theatre::sharing("rest", |terms| terms.budget = Some(4_000));
    assert_eq!(theatre.totals("R"), [70, 90, 100]);
}

#[test]
fn unreachable_organiser_refuses_only_shared_codes() {
    let theatre = &mut single_use();
    theatre.is_cut_off = true;
    let (start_ms, refused) = (theatre.actors[0].now_ms, Err(Rejection::CodeUnconfirmed { wait_ms: 0 }));
    let totals = ["A", "B", "", "R"].map(|code| theatre.total(0, 0, code));
    assert_eq!(totals, [refused, refused, Ok(100), Ok(70)]);
    assert_eq!(theatre.actors[0].now_ms - start_ms, 2_000, "only the first waits");
    theatre.is_cut_off = false;
    assert_eq!(theatre.total(1, 0, "A"), Ok(50));
}

#[test]
fn slow_organiser_gets_its_time_for_each_answer() {
    let theatre = &mut single_use();
    theatre.buy(1, 1, "A");
    let (lines, options) = (&[HoldLine::General { section: 0, quantity: 1 }], options("A"));
    let pending = [(); 3].map(|()| {
        let result = theatre.actors[0].apply(Command::PlaceHold(place(HoldId(900), lines, &options)));
        theatre.wait(1_500);
        theatre.wait(600);
        result.map_err(Rejection::is_pending)
    });
    assert_eq!(pending, [Err(true), Err(true), Ok(())]);
    assert_eq!(theatre.price(0, HoldId(900)), 100);
}

#[test]
fn abandoned_reservation_returns() {
    let theatre = &mut single_use();
    let lines = &[HoldLine::General { section: 0, quantity: 1 }];
    let first = theatre.actors[0].apply(Command::PlaceHold(place(HoldId(900), lines, &options("A"))));
    assert!(first.unwrap_err().is_pending());
    assert_eq!(theatre.total(1, 0, "A"), Ok(100));
    let due_ms = theatre.actors[0].sale.next_deadline_ms().unwrap();
    theatre.wait(due_ms - theatre.actors[0].now_ms);
    assert_eq!(theatre.total(1, 0, "A"), Ok(50));
}

#[test]
fn changed_holds_and_counter_carts_stay_within_the_budget() {
    let theatre = &mut Theatre::sharing("half", |terms| terms.budget = Some(15_000));
    let hold = theatre.hold(0, 0, 1, "A").unwrap();
    theatre.buy(1, 1, "A");
    for (quantity, total) in [(2, 100), (3, 300), (1, 50)] {
        let (lines, options) = (&[HoldLine::General { section: 0, quantity }], options("A"));
        let change = ChangeHold::to(place(hold, lines, &options), false);
        theatre.send(0, Command::ChangeHold(change)).unwrap();
        assert_eq!(theatre.price(0, hold), total);
    }
    for (hold, total) in [(HoldId(901), 50), (HoldId(902), 100)] {
        let cart = CounterCart {
            lines: vec![HoldLine::General { section: 0, quantity: 1 }],
            options: options("A"),
            ..CounterCart::default()
        };
        theatre.send(2, Service::HoldAtCounter { hold, cart: Box::new(cart) }).unwrap();
        assert_eq!(theatre.price(2, hold), total);
    }
}

#[test]
fn exchange_for_a_dearer_seat_does_not_raise_the_discount() {
    let theatre = &mut Theatre::sharing("half", |terms| terms.budget = Some(5_000));
    let old = theatre.buy(0, 1, "A");
    let seats = vec![SeatRun { section: 1, first: 0, count: 1 }];
    let event = &mut theatre.actors[0];
    let new = event.deal(Deal::Move { old, places: vec![0], seats }, 1).unwrap();
    event.pay(new);
    assert_eq!(event.sale.price_of_order(new).unwrap().price.total, 15_000);
    assert_eq!(theatre.totals("A"), [100; 3]);
}

#[test]
fn partial_return_does_not_start_to_use_a_code() {
    let theatre = &mut single_use();
    // The group discount is better, so the code stays unused until the group breaks up.
    let group = theatre.buy(0, 5, "A");
    assert_eq!(theatre.total(1, 0, "A"), Ok(50));
    theatre.actors[0].refund(group, &[0, 1, 2, 3]).unwrap();
    let half = Target::new(TargetKind::Rule, "half");
    assert_eq!(theatre.actors[0].sale.code_uses(&half, "A"), 0);
}

#[test]
fn late_payment_is_refunded_unless_its_code_is_granted_again() {
    let theatre = &mut single_use();
    let late = ["A", "B", "C"].map(|code| theatre.check_out(0, 1, code));
    theatre.wait(DAY_MS);
    theatre.buy(1, 1, "A");
    for (order, (is_cut_off, owed)) in late.into_iter().zip([(false, 5_000), (false, 0), (true, 5_000)]) {
        theatre.is_cut_off = is_cut_off;
        theatre.pay(0, order);
        assert_eq!(theatre.actors[0].owed(order), owed);
    }
    theatre.is_cut_off = false;
    theatre.wait(0);
    assert_eq!([theatre.totals("B"), theatre.totals("C")], [[100; 3], [50, 100, 100]]);
}

#[test]
fn earlier_use_and_lowered_limits_count_without_a_discrepancy() {
    let theatre = &mut Theatre::new();
    let orders = [1, 2].map(|event| theatre.buy(event, 1, "A"));
    theatre.share("half", |terms| terms.uses = Some(3));
    assert_eq!(theatre.totals("A"), [50, 100, 100]);
    theatre.share("half", |terms| terms.uses = Some(1));
    theatre.wait(DAY_MS);
    theatre.actors[1].refund(orders[0], &[]).unwrap();
    assert_eq!(theatre.totals("A"), [100; 3]);
    theatre.actors[2].refund(orders[1], &[]).unwrap();
    assert_eq!(theatre.totals("A"), [50, 100, 100]);
    assert_eq!(theatre.discrepancies(), []);
}

#[test]
fn use_stays_counted_when_an_event_leaves_but_not_when_it_is_deleted() {
    let theatre = &mut single_use();
    theatre.buy(2, 1, "A");
    theatre.hold(1, 0, 1, "B").unwrap();
    theatre.deleted = Some(1);
    theatre.list(&[0]);
    assert_eq!(["A", "B"].map(|code| theatre.total(0, 0, code)), [Ok(100), Ok(50)]);
    assert_eq!(theatre.total(2, 0, "B"), Ok(50), "it has only its own limits now");
    theatre.buy(2, 1, "C");
    theatre.list(&[0, 2]);
    assert_eq!(theatre.total(0, 0, "C"), Ok(100));
}

#[test]
fn events_in_test_mode_count_apart() {
    let theatre = &mut Theatre::in_test_mode();
    theatre.go_live(2);
    theatre.share("half", |terms| terms.uses = Some(1));
    assert_eq!(theatre.totals("A"), [50, 100, 50]);
    theatre.go_live(0);
    assert_eq!(theatre.totals("A"), [100, 50, 100]);
}

#[test]
fn budget_pays_only_in_its_currency_but_uses_count_in_all() {
    let theatre = &mut Theatre::sharing("half", |terms| terms.budget = Some(100_000));
    theatre.set_prices(0, &LIST.replace("EUR", "CHF").replace("'B'", "'B-'"));
    assert_eq!(theatre.totals("A"), [100, 50, 50]);
    theatre.share("half", |terms| terms.uses_per_code = Some(1));
    assert_eq!([theatre.total(0, 0, "B-"), theatre.total(1, 0, "B")], [Ok(50), Ok(100)]);
}

#[test]
fn shared_codes_do_not_unlock_what_the_platform_funds() {
    let theatre = &mut Theatre::sharing("coupon", |_| ());
    let add = Arc::new([("x1".to_owned(), "X-1".to_owned())].into());
    let offer = theatre.offer().unwrap();
    theatre.send(ORGANISER, Service::ChangeOfferCodes { offer, add, remove: None }).unwrap();
    theatre.actors[1].set_policy("platform_pays = ['coupon']");
    assert_eq!([0, 1].map(|event| theatre.total(event, 0, "x1")), [Ok(90), Err(Rejection::UnknownCode { at: 0 })]);
}
