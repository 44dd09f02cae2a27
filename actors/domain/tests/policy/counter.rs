//! Carts, complimentary tickets and reservations at the counter.

use domain::command::{Command, CounterCart, HoldLine, Service};
use domain::ids::{HoldId, OrderId, SeatRef, VisitorId};
use domain::rejection::{Phase, Rejection};
use domain::rules::SaleRules;
use domain::till::Tender;

use crate::policy::house::{House, Want};
use crate::policy::shop::{DAY_MS, PARTNER};
use crate::policy::vault::named;
use crate::policy::walk::room;

/// Returns a row of ten that is not on sale yet. Its first seat is a house seat, and a buyer may have two.
fn theatre() -> House {
    let sketch = "[[section]]\nname = 'Day'\nrows = 1\nseats = 10";
    let rules = SaleRules {
        hold_seats_max: 2,
        buyer_limit: 2,
        ..SaleRules::default()
    };
    let mut house = House::new("festival", sketch, "", rules, "2083-03-01T00:00Z");
    house
        .ask(Command::BlockSeatsFor {
            purpose: "Press",
            seats: &cart(0..1).seats,
        })
        .unwrap();
    house
}

pub fn cart(seats: impl Iterator<Item = u32>) -> CounterCart {
    let seats = Vec::from_iter(seats.map(|seat| SeatRef { section: 0, seat }));
    let lines = vec![HoldLine::Seats {
        count: seats.len() as u16,
    }];
    CounterCart {
        lines,
        seats,
        takes_house_seats: true,
        is_in_house: true,
        ..CounterCart::default()
    }
}

fn free(cart: CounterCart) -> CounterCart {
    CounterCart {
        is_complimentary: true,
        ..cart
    }
}

fn instead(hold: HoldId, cart: CounterCart) -> CounterCart {
    CounterCart {
        replaces: Some(hold),
        ..cart
    }
}

pub fn hold(house: &mut House, cart: CounterCart) -> Result<HoldId, Rejection> {
    let (hold, cart) = (HoldId(house.fresh()), Box::new(cart));
    house
        .ask(Service::HoldAtCounter { hold, cart }.into())
        .map(|_| hold)
}

fn reserve(house: &mut House, hold: HoldId) -> Result<(), Rejection> {
    let (until_ms, contact) = (house.now_ms + 90 * DAY_MS, named("Ada"));
    house
        .ask(
            Service::ReserveHold {
                hold,
                until_ms,
                contact,
            }
            .into(),
        )
        .map(drop)
}

fn sell(house: &mut House, hold: HoldId) -> Result<OrderId, Rejection> {
    let (order, tender) = (
        OrderId(house.fresh()),
        Tender {
            seller: PARTNER,
            ..Tender::default()
        },
    );
    house
        .ask(
            Service::SellAtCounter {
                hold,
                order,
                payment: Default::default(),
                contact: None,
                voucher: None,
                tender,
            }
            .into(),
        )
        .map(|_| order)
}

#[test]
fn only_complimentary_tickets_and_house_seats_precede_the_sale() {
    let mut house = theatre();
    let too_early = Err(Rejection::NotOnSale {
        phase: Phase::Announced,
    });
    assert_eq!(hold(&mut house, cart(0..2)), too_early);
    let guests = hold(&mut house, free(cart(1..6))).unwrap();
    assert_eq!(hold(&mut house, instead(guests, cart(1..3))), too_early);
    let press = hold(&mut house, cart(0..1)).unwrap();
    let orders = [guests, press].map(|hold| sell(&mut house, hold).unwrap());
    assert_eq!(orders.map(|order| house.total(order)), [0, 8_200]);
    assert_eq!(house.sale.counts().sold, 6);

    house.ask(Command::CloseSale).unwrap();
    assert_eq!(
        hold(&mut house, free(cart(7..8))),
        Err(Rejection::NotOnSale {
            phase: Phase::Closed
        })
    );
}

#[test]
fn complimentary_tickets_precede_their_batch() {
    let mut house = House::example("festival", SaleRules::default(), "2083-01-01T00:00Z").open();
    let lines = vec![HoldLine::General {
        section: house.section("Friday"),
        quantity: 2,
    }];
    let days = CounterCart {
        lines,
        ..CounterCart::default()
    };
    assert!(matches!(
        hold(&mut house, days.clone()),
        Err(Rejection::SectionNotOnSale { .. })
    ));
    hold(&mut house, free(days)).unwrap();
}

#[test]
fn ordinary_sales_never_overtake_a_waiting_visitor() {
    let mut house = theatre();
    let plan = room(house.now_ms, 2);
    house.ask(Command::OpenRoom(Box::new(plan))).unwrap();
    house.now_ms += 1_000;
    house
        .ask(Command::JoinRoom {
            visitor: VisitorId(5),
            class: 0,
            party: 1,
        })
        .unwrap();
    assert_eq!(hold(&mut house, cart(2..3)), Err(Rejection::QueueRequired));
    hold(&mut house, cart(0..1)).unwrap();
    hold(&mut house, free(cart(1..2))).unwrap();

    house.ask(Command::ReleaseVisitors { up_to: 9 }).unwrap();
    assert_eq!(
        hold(
            &mut house,
            CounterCart {
                is_in_house: false,
                ..cart(2..3)
            }
        ),
        Err(Rejection::QueueRequired)
    );
    hold(&mut house, cart(2..3)).unwrap();
}

#[test]
fn refused_change_keeps_the_cart_and_its_price() {
    let mut house = theatre().open();
    let shops = house.hold(&[Want::Seats(0, 3..4)]).unwrap();
    let own = hold(&mut house, free(cart(0..2))).unwrap();
    hold(&mut house, instead(own, cart(1..3))).unwrap();
    assert_eq!(house.sale.counts().blocked, 1);
    assert!(hold(&mut house, instead(own, free(cart(0..4)))).is_err());
    assert_eq!(
        hold(&mut house, instead(shops, cart(5..6))),
        Err(Rejection::UnknownHold)
    );
    assert_eq!(reserve(&mut house, shops), Err(Rejection::UnknownHold));
    let order = sell(&mut house, own).unwrap();
    assert_eq!(
        (house.total(order), house.sale.counts().blocked),
        (16_400, 1)
    );
}

#[test]
fn reservation_lasts_until_it_is_collected_or_due() {
    let mut house = theatre().open();
    let [forgotten, collected] = [0..1, 1..3].map(|seats| hold(&mut house, cart(seats)).unwrap());
    reserve(&mut house, forgotten).unwrap();
    reserve(&mut house, collected).unwrap();
    house.now_ms += 89 * DAY_MS;
    house
        .ask(Service::EraseEnvelopes { numbers: vec![0] }.into())
        .unwrap();
    assert_eq!(
        (
            house.sale.reservations().len(),
            house.sale.reservation_contact(forgotten)
        ),
        (2, None)
    );

    house.ask(Command::CloseSale).unwrap();
    assert!(hold(&mut house, instead(collected, cart(2..4))).is_err());
    hold(&mut house, instead(collected, cart(1..2))).unwrap();
    let order = sell(&mut house, collected).unwrap();
    assert_eq!(
        (house.sale.contact(order), house.sale.vault().held()),
        (Some(&named("Ada")), 1)
    );
    house.now_ms += DAY_MS;
    assert_eq!(sell(&mut house, forgotten), Err(Rejection::HoldExpired));
    assert_eq!(
        (house.sale.reservations().len(), house.sale.counts().blocked),
        (0, 1)
    );
}
