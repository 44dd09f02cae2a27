//! Trips on a line, by the railway's files.

use domain::after_sale::Deal;
use domain::command::Command;
use domain::outcome::{SeatRun, SeatRuns};
use domain::rejection::Rejection::*;
use domain::rules::SaleRules;

use crate::policy::house::{House, Want, file};

pub const STOPS: [&str; 7] = [
    "Hamburg",
    "Hannover",
    "Kassel",
    "Frankfurt",
    "Mannheim",
    "Karlsruhe",
    "Basel",
];

/// Returns a train whose sections are those of each coach in turn.
pub fn train(coaches: usize, rows: u32, seats: u32) -> House {
    let aisle = if seats > 2 { "aisle_after = 2" } else { "" };
    let coach = |number| {
        format!(
            "[[section]]\nname = 'Coach {number}'\ncategory = 'Second'\nrows = {rows}\nseats = {seats}\n{aisle}\n"
        )
    };
    let sketch = format!(
        "stops = {STOPS:?}\n{}",
        (1..=coaches).map(coach).collect::<String>()
    );
    House::new(
        "railway",
        &sketch,
        &file("policies", "railway"),
        SaleRules::default(),
        "2083-03-01T00:00Z",
    )
    .open()
}

fn travel(
    house: &mut House,
    (from, to): (usize, usize),
    want: Want,
) -> Result<Vec<SeatRun>, domain::rejection::Rejection> {
    house.trip = Some((STOPS[from], STOPS[to]));
    let order = house.buy(&[want])?;
    Ok(house.sale.order(order).unwrap().seats.as_slice().to_vec())
}

fn best(count: u16) -> Want {
    Want::Best(count, Vec::new())
}

#[test]
fn a_trip_is_one_ticket_with_the_same_seat_in_every_leg_at_its_fare() {
    let mut house = House::example("railway", SaleRules::default(), "2083-03-01T00:00Z").open();
    let coach = house.section("Coach 2 (Karlsruhe – Basel)");
    for (trip, legs, fare) in [
        (("hannover", " MANNHEIM"), 3, 4 + 5 + 2),
        (("Hamburg", "Basel"), 6, 18),
    ] {
        house.trip = Some(trip);
        let order = house.buy(&[Want::Best(2, vec![coach])]).unwrap();
        assert_eq!(house.total(order), 2 * fare * 600);
        let tickets = house.sale.tickets(order).unwrap();
        let places = house.sale.places_of_ticket(&tickets[1]);
        assert_eq!((tickets.len(), places.len()), (2, legs));
        assert!(
            places
                .iter()
                .all(|place| place.seat == tickets[1].place.seat)
        );
        let before = house.sale.counts().sold;
        assert_eq!(house.give_back(order, &[0]), Ok(fare * 600));
        assert_eq!(house.sale.counts().sold, before - legs as u32);
    }
}

#[test]
fn a_trip_that_is_none_is_refused_and_never_shortened() {
    let mut house = train(1, 1, 2);
    for trip in [
        Some(("Basel", "Kassel")),
        Some(("Kassel", "Kassel")),
        Some(("Kassel", "Rome")),
        None,
    ] {
        house.trip = trip;
        assert_eq!(house.hold(&[best(1)]), Err(TripInvalid), "{trip:?}");
    }
    assert_eq!(
        house.hold(&[Want::Seats(0, 0..1), Want::Seats(1, 0..1)]),
        Err(TripInvalid)
    );
    house.trip = Some(("Hamburg", "Frankfurt"));
    let hold = house.hold(&[best(2)]).unwrap();
    let seats = SeatRuns::One(SeatRun {
        section: 2,
        count: 2,
        first: 0,
    });
    assert!(matches!(
        house.ask(Command::ReleaseSeats { hold, seats }),
        Err(NotWhole { .. })
    ));

    let mut plain = House::new(
        "railway",
        "[[section]]\nname = 'Second'\nrows = 1\nseats = 1",
        "",
        SaleRules::default(),
        "2083-03-01T00:00Z",
    )
    .open();
    plain.trip = house.trip;
    assert_eq!(plain.hold(&[best(1)]), Err(TripInvalid));
}

#[test]
fn a_short_trip_fills_a_broken_seat_and_leaves_the_whole_one() {
    let mut house = train(1, 1, 2);
    travel(&mut house, (0, 2), Want::Seats(0, 1..2)).unwrap();
    assert_eq!(travel(&mut house, (2, 3), best(1)).unwrap()[0].first, 1);
    assert_eq!(travel(&mut house, (0, 6), best(1)).unwrap().len(), 6);
    assert!(matches!(
        travel(&mut house, (1, 4), Want::Seats(5, 1..2)),
        Err(SeatTaken { .. })
    ));
    assert!(matches!(
        travel(&mut house, (2, 4), best(1)),
        Err(SoldOut { free: 0, .. })
    ));
}

#[test]
fn a_change_of_seats_is_proposed_only_when_no_seat_is_free_throughout() {
    let mut house = train(1, 1, 2);
    travel(&mut house, (0, 1), Want::Seats(0, 0..1)).unwrap();
    travel(&mut house, (4, 6), Want::Seats(0, 1..2)).unwrap();
    assert_eq!(
        travel(&mut house, (0, 6), best(1)),
        Err(NoSeatThroughout { stop: 4 })
    );
    travel(&mut house, (0, 4), best(1)).unwrap();
    travel(&mut house, (4, 6), best(1)).unwrap();
}

#[test]
fn a_party_sits_across_the_aisle_or_in_two_coaches_only_if_it_says_so() {
    let mut house = train(2, 1, 4);
    assert_eq!(
        travel(&mut house, (0, 2), best(3)),
        Err(NotEnoughAdjacent {
            longest: 2,
            free: 8
        })
    );
    assert_eq!(travel(&mut house, (0, 1), Want::Split(3)).unwrap().len(), 1);
    assert_eq!(travel(&mut house, (0, 1), Want::Split(5)).unwrap().len(), 2);
}

#[test]
fn a_batch_on_a_later_leg_binds_every_trip_through_it() {
    let mut house = train(1, 1, 2);
    let batch = "[[batch]]\nsections = 'Coach 1 (Kassel – Frankfurt)'\nchannels = 2";
    house
        .set_policy(&format!("{}{batch}", file("policies", "railway")))
        .unwrap();
    let closed = Err(SectionNotOnSale {
        section: 2,
        from_ms: 0,
    });
    assert_eq!(travel(&mut house, (1, 4), best(1)), closed);
    assert_eq!(travel(&mut house, (1, 4), Want::Seats(0, 0..1)), closed);
    travel(&mut house, (0, 2), best(1)).unwrap();
    house.channel = 2;
    travel(&mut house, (1, 4), best(1)).unwrap();
}

#[test]
fn a_longer_trip_keeps_its_seat_and_counts_in_a_batch_with_its_new_legs_only() {
    let mut house = train(1, 1, 1);
    let legs: Vec<String> = STOPS
        .windows(2)
        .map(|leg| format!("Coach 1 ({} – {})", leg[0], leg[1]))
        .collect();
    let batch = format!("[[batch]]\nsections = {legs:?}\nup_to = 3");
    house
        .set_policy(&format!("{}{batch}", file("policies", "railway")))
        .unwrap();
    house.trip = Some((STOPS[0], STOPS[2]));
    let old = house.buy(&[best(1)]).unwrap();
    let longer = |legs| {
        let seats = (0..legs).map(|section| SeatRun {
            section,
            count: 1,
            first: 0,
        });
        Deal::Move {
            old,
            places: Vec::new(),
            seats: seats.collect(),
        }
    };
    assert!(matches!(house.deal(longer(4), None), Err(SoldOut { .. })));
    let order = house.deal(longer(3), None).unwrap();
    assert_eq!(house.total(order), 12 * 600);
}
