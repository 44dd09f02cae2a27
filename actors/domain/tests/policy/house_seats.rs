//! House seats are sold by staff, and are never available to anybody else.

use domain::after_sale::OCCUPIED;
use domain::command::{Command, Service};
use domain::ids::{HoldId, SeatRef};
use domain::price::{TicketChoice, Word};
use domain::rejection::Rejection;
use domain::rules::SaleRules;

use crate::policy::counter;
use crate::policy::house::{House, Want};

fn seat(seat: u32) -> SeatRef {
    SeatRef { section: 0, seat }
}

/// Returns a row of six, of which the first two are kept for the director.
fn theatre() -> House {
    let sketch = "[[section]]\nname = 'Day'\nrows = 1\nseats = 6";
    let rules = SaleRules {
        test_mode: true,
        ..SaleRules::default()
    };
    let mut house = House::new("festival", sketch, "", rules, "2083-03-01T00:00Z").open();
    let (purpose, seats) = ("Director", &[seat(0), seat(1)]);
    house
        .ask(Command::BlockSeatsFor { purpose, seats })
        .unwrap();
    house
}

fn hold(house: &mut House, tickets: &[(u32, &str)]) -> Result<HoldId, Rejection> {
    let mut cart = counter::cart(tickets.iter().map(|(seat, _)| *seat));
    let kinds = tickets.iter().map(|(_, kind)| Word::new(kind).unwrap());
    cart.options.tickets = kinds.map(|kind| TicketChoice { kind, count: 1 }).collect();
    counter::hold(house, cart)
}

#[test]
fn house_seat_is_blocked_again_however_it_comes_back() {
    for way in ["release", "expiry", "void", "refund", "reset"] {
        let mut house = theatre();
        let kept = house.sale.blocked_by_purpose();
        let hold = hold(&mut house, &[(2, "youth"), (1, "adult")]).unwrap();
        assert_eq!(house.sale.blocked_by_purpose()[0].seats[0].count, 1);
        match way {
            "release" => drop(house.ask(Command::ReleaseHold { hold }).unwrap()),
            "expiry" => house.now_ms += 3_600_000,
            _ => {
                let order = house.confirm(hold).unwrap();
                assert_eq!(house.total(order), 13_400);
                let back = match way {
                    "void" => Service::VoidTickets {
                        order,
                        places: vec![0, 1],
                    }
                    .into(),
                    "refund" => Service::TakeBack {
                        order,
                        places: vec![0, 1],
                    }
                    .into(),
                    _ => Command::ReopenSale,
                };
                house.ask(back).unwrap();
            }
        }
        assert!(house.hold(&[Want::Seats(0, 1..2)]).is_err(), "{way}");
        assert!(house.hold(&[Want::Seats(0, 2..3)]).is_ok(), "{way}");
        assert_eq!(house.sale.blocked_by_purpose(), kept, "{way}");
    }
}

#[test]
fn refused_hold_leaves_house_seats_blocked() {
    let mut house = theatre();
    house
        .ask(Command::BlockSeats { seats: &[seat(3)] })
        .unwrap();
    for (purpose, number) in [(OCCUPIED, 4), ("lost order 7", 5)] {
        house
            .ask(Command::BlockSeatsFor {
                purpose,
                seats: &[seat(number)],
            })
            .unwrap();
    }
    let before = house.sale.export();
    for other in [
        (0, "adult"),
        (2, "unknown"),
        (3, "adult"),
        (4, "adult"),
        (5, "adult"),
        (6, "adult"),
    ] {
        assert!(
            hold(&mut house, &[(0, "adult"), other]).is_err(),
            "{other:?}"
        );
        let after = house.sale.export();
        assert_eq!(
            (after.revision, &after.planes, &after.purposes),
            (before.revision, &before.planes, &before.purposes)
        );
    }
}

#[test]
fn releasing_a_purpose_covers_its_held_seats_without_taking_them() {
    let mut house = theatre();
    let hold = hold(&mut house, &[(0, "adult")]).unwrap();
    let released = house.ask(Command::UnblockPurpose {
        purpose: "Director",
    });
    assert_eq!(
        (released.unwrap().seats(), house.sale.counts().held),
        (1, 1)
    );
    house.ask(Command::ReleaseHold { hold }).unwrap();
    assert_eq!(house.sale.counts().free, 6);
}
