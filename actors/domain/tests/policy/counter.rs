//! Tests carts, complimentary tickets and reservations at the box-office counter.
//!
//! A cart `is_in_house` if the venue's own counter sells it. A *batch* is an allotment of tickets that goes on sale at
//! a set time. The *vault* stores personal data as encrypted, numbered *envelopes*, and its `live_count()` counts them.
//! Amounts are in cents.

use onsale_core::hold_request::HoldLine;
use onsale_core::ids::{HoldId, OrderId, SeatRef, VisitorId};
use onsale_core::rejection::{Phase, Rejection};
use onsale_core::rules::SaleRules;
use onsale_domain::command::{Command, Service};
use onsale_domain::event::schedule::Schedule;
use onsale_domain::holds::cart::CounterCart;
use onsale_domain::orders::till::Tender;

use crate::policy::shop::{DAY_MS, PARTNER};
use crate::policy::test_event::{BasketItem, TestEvent};
use crate::policy::vault::named;
use crate::policy::walk::room;

/// Returns a row of ten seats that is not on sale yet, with a limit of two per buyer. The first is a house seat, which
/// is withheld from public sale.
fn theatre() -> TestEvent {
    let sketch = "[[section]]\nname = 'Day'\nrows = 1\nseats = 10";
    let rules = SaleRules { hold_seats_max: 2, buyer_limit: 2, ..SaleRules::default() };
    let mut event = TestEvent::new("festival", sketch, "", rules, "2083-03-01T00:00Z");
    event.run(Command::BlockSeatsFor { purpose: "Press", seats: &cart(0..1).seats });
    event
}

pub fn cart(seats: impl Iterator<Item = u32>) -> CounterCart {
    let seats = Vec::from_iter(seats.map(|seat| SeatRef { section: 0, seat }));
    let lines = vec![HoldLine::Seats { count: seats.len() as u16 }];
    CounterCart { lines, seats, takes_house_seats: true, is_in_house: true, ..CounterCart::default() }
}

fn complimentary(cart: CounterCart) -> CounterCart {
    CounterCart { is_complimentary: true, ..cart }
}

fn replacing(hold: HoldId, cart: CounterCart) -> CounterCart {
    CounterCart { replaces: Some(hold), ..cart }
}

pub fn hold(event: &mut TestEvent, cart: CounterCart) -> Result<HoldId, Rejection> {
    let (hold, cart) = (HoldId(event.next_id()), Box::new(cart));
    event.apply(Service::HoldAtCounter { hold, cart }).map(|_| hold)
}

fn reserve(event: &mut TestEvent, hold: HoldId) -> Result<(), Rejection> {
    let (until_ms, contact) = (event.now_ms + 90 * DAY_MS, named("Ada"));
    event.apply(Service::ReserveHold { hold, until_ms, contact }).map(drop)
}

fn sell(event: &mut TestEvent, hold: HoldId) -> Result<OrderId, Rejection> {
    let order = OrderId(event.next_id());
    let tender = Tender { seller: PARTNER, ..Tender::default() };
    event
        .apply(Service::SellAtCounter {
            hold,
            order,
            payment: Default::default(),
            contact: None,
            voucher: None,
            tender,
        })
        .map(|_| order)
}

#[test]
fn group_tickets_sell_only_to_a_whole_group_and_admit_at_once() {
    let mut event = crate::policy::festival::festival(SaleRules::default());
    (event.buyer, event.kind) = (0, "crew");
    let with_camping = [event.standing("Weekend", 3), event.standing("Camping", 1)];
    let three = event.hold(&with_camping).unwrap();
    assert_eq!(sell(&mut event, three), Err(Rejection::GroupOpen));
    let four = event.hold(&[event.standing("Weekend", 4)]).unwrap();
    let order = sell(&mut event, four).unwrap();
    event.now_ms += 3 * DAY_MS;
    event.run(Service::SweepOrders);
    assert!(event.enters(order, 0, "main", "2083-07-09T13:00+02:00"));
}

#[test]
fn only_complimentary_tickets_and_house_seats_sell_before_the_opening() {
    let mut event = theatre();
    let too_early = Err(Rejection::NotOnSale { phase: Phase::Announced });
    assert_eq!(hold(&mut event, cart(0..2)), too_early);
    let guests = hold(&mut event, complimentary(cart(1..6))).unwrap();
    assert_eq!(hold(&mut event, replacing(guests, cart(1..3))), too_early);
    let press = hold(&mut event, cart(0..1)).unwrap();
    let orders = [guests, press].map(|hold| sell(&mut event, hold).unwrap());
    assert_eq!(orders.map(|order| event.total(order)), [0, 8_200]);
    assert_eq!(event.sale.counts().sold, 6);

    event.run(Command::CloseSale);
    assert_eq!(hold(&mut event, complimentary(cart(7..8))), Err(Rejection::NotOnSale { phase: Phase::Closed }));
}

#[test]
fn complimentary_tickets_sell_before_their_batch_opens() {
    let mut event = TestEvent::example("festival", SaleRules::default(), "2083-01-01T00:00Z").open();
    let lines = vec![HoldLine::General { section: event.section("Friday"), quantity: 2 }];
    let days = CounterCart { lines, ..CounterCart::default() };
    assert!(matches!(hold(&mut event, days.clone()), Err(Rejection::SectionNotOnSale { .. })));
    hold(&mut event, complimentary(days)).unwrap();
}

#[test]
fn ordinary_sales_never_overtake_a_waiting_visitor() {
    let mut event = theatre();
    let plan = room(event.now_ms, 2);
    event.run(Command::OpenRoom(Box::new(plan)));
    event.now_ms += 1_000;
    event.run(Command::JoinRoom { visitor: VisitorId(5), class: 0, party: 1 });
    assert_eq!(hold(&mut event, cart(2..3)), Err(Rejection::QueueRequired));
    hold(&mut event, cart(0..1)).unwrap();
    hold(&mut event, complimentary(cart(1..2))).unwrap();

    event.run(Command::ReleaseVisitors { up_to: 9 });
    let external = CounterCart { is_in_house: false, ..cart(2..3) };
    assert_eq!(hold(&mut event, external), Err(Rejection::QueueRequired));
    hold(&mut event, cart(2..3)).unwrap();
}

#[test]
fn refused_change_keeps_the_cart_and_its_price() {
    let mut event = theatre().open();
    let online = event.hold(&[BasketItem::Seats(0, 3..4)]).unwrap();
    let own = hold(&mut event, complimentary(cart(0..2))).unwrap();
    hold(&mut event, replacing(own, cart(1..3))).unwrap();
    // The house seat that left the cart is blocked again.
    assert_eq!(event.sale.counts().blocked, 1);
    assert!(hold(&mut event, replacing(own, complimentary(cart(0..4)))).is_err());
    assert_eq!(hold(&mut event, replacing(online, cart(5..6))), Err(Rejection::UnknownHold));
    assert_eq!(reserve(&mut event, online), Err(Rejection::UnknownHold));
    let order = sell(&mut event, own).unwrap();
    assert_eq!(event.total(order), 2 * 8_200);
    assert_eq!(event.sale.counts().blocked, 1);
}

#[test]
fn reservation_lasts_until_it_is_collected_or_due() {
    let mut event = theatre().open();
    let [forgotten, collected] = [0..1, 1..3].map(|seats| hold(&mut event, cart(seats)).unwrap());
    reserve(&mut event, forgotten).unwrap();
    reserve(&mut event, collected).unwrap();
    event.now_ms += 89 * DAY_MS;
    event.run(Service::EraseEnvelopes { numbers: vec![0] });
    assert_eq!(event.sale.reservations().len(), 2);
    assert_eq!(event.sale.reservation_contact(forgotten), None);

    event.run(Command::CloseSale);
    assert!(hold(&mut event, replacing(collected, cart(2..4))).is_err());
    hold(&mut event, replacing(collected, cart(1..2))).unwrap();
    let order = sell(&mut event, collected).unwrap();
    assert_eq!(event.sale.contact(order), Some(&named("Ada")));
    assert_eq!(event.sale.vault().live_count(), 1);
    event.now_ms += DAY_MS;
    assert_eq!(sell(&mut event, forgotten), Err(Rejection::HoldExpired));
    assert_eq!(event.sale.reservations().len(), 0);
    assert_eq!(event.sale.counts().blocked, 1);
}

#[test]
fn reservation_that_is_due_at_the_start_follows_the_date() {
    let mut event = theatre().open();
    let now_ms = event.now_ms;
    let day = |number: u64| now_ms + number * DAY_MS;
    let start_at = |event: &mut TestEvent, at_ms| {
        event.run(Service::SetSchedule { schedule: Schedule { starts_at_ms: Some(at_ms), ..Schedule::default() } });
    };
    start_at(&mut event, day(10));
    let holds = [(1..2, day(3)), (2..3, day(10) - 1_800_000)].map(|(seats, until_ms)| {
        let hold = hold(&mut event, cart(seats)).unwrap();
        event.run(Service::ReserveHold { hold, until_ms, contact: named("Ada") });
        hold
    });
    // The third date is a mistake, which the fourth corrects.
    for (starts_ms, follows_ms) in
        [(day(90), day(90)), (day(20), day(20)), (now_ms - DAY_MS, day(20)), (day(20), day(20))]
    {
        start_at(&mut event, starts_ms);
        assert_eq!(holds.map(|it| event.sale.hold(it).unwrap().deadline_ms), [day(3), follows_ms - 1_800_000]);
    }
}

#[test]
fn partner_that_is_not_admitted_only_completes_its_holds_and_serves_its_orders() {
    for (is_restricted, exception) in [(false, PARTNER), (true, onsale_core::ids::PartnerId(99))] {
        let mut event = crate::policy::festival::festival(SaleRules::default());
        let pass = [event.standing("Weekend", 1)];
        let held = event.hold(&pass).unwrap();
        let sellers = onsale_domain::event::sellers::Sellers {
            is_restricted,
            exceptions: [exception].into(),
            ..Default::default()
        };
        event.run(Service::SetSellers { sellers: sellers.into() });

        let refusal = Some(Rejection::PartnerNotAdmitted);
        assert_eq!(event.hold(&pass).err(), refusal);
        assert_eq!(hold(&mut event, cart(0..1)).err(), refusal);
        assert_eq!(reserve(&mut event, held).err(), refusal);
        let order = event.confirm(held).unwrap();
        event.run(Command::ReissueTicket { order, place: 0 });

        event.run(Service::SetSellers { sellers: Default::default() });
        event.hold(&pass).unwrap();
    }
}

#[test]
fn older_directory_changes_the_sellers_only_after_a_restore() {
    let mut event = crate::policy::festival::festival(SaleRules::default());
    let pass = [event.standing("Weekend", 1)];
    for (history, map_version, excludes, is_refused) in
        [(1, 10, true, true), (1, 9, false, true), (1, 12, false, false), (1, 11, true, false), (2, 5, true, true)]
    {
        let sellers = onsale_domain::event::sellers::Sellers {
            exceptions: excludes.then_some(PARTNER).into_iter().collect(),
            history,
            map_version,
            ..Default::default()
        };
        event.run(Service::SetSellers { sellers: sellers.into() });
        let refusal = event.hold(&pass).err();
        assert_eq!(refusal == Some(Rejection::PartnerNotAdmitted), is_refused, "{map_version}");
    }
}
