//! Tests house seats: seats that are blocked for a purpose, and that only staff can sell.

use onsale_core::ids::{HoldId, SeatRef};
use onsale_core::price::{ShortString, TicketChoice};
use onsale_core::rejection::Rejection;
use onsale_core::rules::SaleRules;
use onsale_core::seating::OCCUPIED;
use onsale_domain::command::{Command, Service};

use crate::policy::counter;
use crate::policy::test_event::{BasketItem, TestEvent};

fn seat(seat: u32) -> SeatRef {
    SeatRef { section: 0, seat }
}

/// Returns a row of six, of which the first two are kept for the director.
fn theatre() -> TestEvent {
    let sketch = "[[section]]\nname = 'Day'\nrows = 1\nseats = 6";
    let rules = SaleRules { test_mode: true, ..SaleRules::default() };
    let mut event = TestEvent::new("festival", sketch, "", rules, "2083-03-01T00:00Z").open();
    let (purpose, seats) = ("Director", &[seat(0), seat(1)]);
    event.run(Command::BlockSeatsFor { purpose, seats });
    event
}

/// Holds seats at the counter. Each ticket is a seat number and a ticket type.
fn hold(event: &mut TestEvent, tickets: &[(u32, &str)]) -> Result<HoldId, Rejection> {
    let mut cart = counter::cart(tickets.iter().map(|(seat, _)| *seat));
    let kinds = tickets.iter().map(|(_, kind)| ShortString::new(kind).unwrap());
    cart.options.tickets = kinds.map(|kind| TicketChoice { kind, count: 1 }).collect();
    counter::hold(event, cart)
}

#[test]
fn house_seat_is_blocked_again_however_it_comes_back() {
    for ending in ["release", "expiry", "void", "refund", "reset"] {
        let mut event = theatre();
        let before = event.sale.blocked_by_purpose();
        let hold = hold(&mut event, &[(2, "youth"), (1, "adult")]).unwrap();
        assert_eq!(event.sale.blocked_by_purpose()[0].seats[0].count, 1);
        match ending {
            "release" => event.run(Command::ReleaseHold { hold }),
            "expiry" => event.now_ms += 3_600_000,
            _ => {
                let order = event.confirm(hold).unwrap();
                assert_eq!(event.total(order), 13_400);
                let places = vec![0, 1];
                match ending {
                    "void" => event.run(Service::VoidTickets { order, places }),
                    "refund" => event.run(Service::TakeBack { order, places }),
                    _ => event.run(Command::ReopenSale),
                }
            }
        }
        let house_seat = event.hold(&[BasketItem::Seats(0, 1..2)]);
        assert!(house_seat.is_err(), "{ending}");
        let public_seat = event.hold(&[BasketItem::Seats(0, 2..3)]);
        assert!(public_seat.is_ok(), "{ending}");
        assert_eq!(event.sale.blocked_by_purpose(), before, "{ending}");
    }
}

#[test]
fn refused_hold_leaves_house_seats_blocked() {
    let mut event = theatre();
    event.run(Command::BlockSeats { seats: &[seat(3)] });
    for (purpose, number) in [(OCCUPIED, 4), ("lost order 7", 5)] {
        event.run(Command::BlockSeatsFor { purpose, seats: &[seat(number)] });
    }
    let before = event.sale.export();
    // Each second ticket is invalid: a duplicate, an unknown type, three seats whose blocks staff may not sell from,
    // and a seat that does not exist.
    for other in [(0, "adult"), (2, "unknown"), (3, "adult"), (4, "adult"), (5, "adult"), (6, "adult")] {
        assert!(hold(&mut event, &[(0, "adult"), other]).is_err(), "{other:?}");
        let after = event.sale.export();
        assert_eq!(
            (after.revision, &after.planes, &after.purposes),
            (before.revision, &before.planes, &before.purposes)
        );
    }
}

#[test]
fn held_house_seat_of_an_unblocked_purpose_becomes_public_on_release() {
    let mut event = theatre();
    let hold = hold(&mut event, &[(0, "adult")]).unwrap();
    let released = event.apply(Command::UnblockPurpose { purpose: "Director" });
    assert_eq!(released.unwrap().seats(), 1);
    assert_eq!(event.sale.counts().held, 1);
    event.run(Command::ReleaseHold { hold });
    assert_eq!(event.sale.counts().free, 6);
}
