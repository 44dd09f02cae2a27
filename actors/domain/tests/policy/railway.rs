//! Tests the railway example. Each coach has one section per *leg*, the part of the line between consecutive stops.
//!
//! `BasketItem::Seats` takes a section and a range of seats, `Best` asks for the best adjacent seats, and `Split` lets
//! a party sit apart. A *batch* limits the sale of some sections by channel or count. Fares are in units of 600 cents.

use std::sync::Arc;

use onsale_core::inventory::Line;
use onsale_core::orders::Deal;
use onsale_core::outcome::{SeatRun, SeatRuns};
use onsale_core::rejection::Rejection::*;
use onsale_core::rules::SaleRules;
use onsale_domain::command::{Command, Service};
use onsale_domain::event::directory::NewSchedule;
use onsale_domain::event::policy::Policy;
use onsale_domain::event::schedule::Schedule;

use crate::policy::test_event::{BasketItem, TestEvent, file};

pub const STOPS: [&str; 7] = ["Hamburg", "Hannover", "Kassel", "Frankfurt", "Mannheim", "Karlsruhe", "Basel"];

/// Returns a train on sale. Its sections are ordered by coach, and then by leg.
pub fn train(coaches: usize, rows: u32, seats: u32) -> TestEvent {
    let aisle = if seats > 2 { "aisle_after = 2" } else { "" };
    let coach = |number| {
        format!("[[section]]\nname = 'Coach {number}'\ncategory = 'Second'\nrows = {rows}\nseats = {seats}\n{aisle}\n")
    };
    let sketch = format!("stops = {STOPS:?}\n{}", (1..=coaches).map(coach).collect::<String>());
    let (policy, now) = (file("policies", "railway"), "2083-03-01T00:00Z");
    TestEvent::new("railway", &sketch, &policy, SaleRules::default(), now).open()
}

/// Buys a trip between two indexes of `STOPS`, and returns its seats.
fn travel(
    event: &mut TestEvent,
    (from, to): (usize, usize),
    item: BasketItem,
) -> Result<Vec<SeatRun>, onsale_core::rejection::Rejection> {
    event.trip = Some((STOPS[from], STOPS[to]));
    let order = event.buy(&[item])?;
    Ok(event.sale.order(order).unwrap().seats.as_slice().to_vec())
}

fn best(count: u16) -> BasketItem {
    BasketItem::Best(count, Vec::new())
}

#[test]
fn a_trip_is_one_ticket_with_the_same_seat_in_every_leg_at_its_fare() {
    let mut event = TestEvent::example("railway", SaleRules::default(), "2083-03-01T00:00Z").open();
    let coach = event.section("Coach 2 (Karlsruhe – Basel)");
    for (trip, legs, fare) in [(("hannover", " MANNHEIM"), 3, 4 + 5 + 2), (("Hamburg", "Basel"), 6, 18)] {
        event.trip = Some(trip);
        let order = event.buy(&[BasketItem::Best(2, vec![coach])]).unwrap();
        assert_eq!(event.total(order), 2 * fare * 600);
        let tickets = event.sale.tickets(order).unwrap();
        let places = event.sale.places_of_ticket(&tickets[1]);
        assert_eq!((tickets.len(), places.len()), (2, legs));
        assert!(places.iter().all(|it| it.seat == tickets[1].place.seat));
        let before = event.sale.counts().sold;
        assert_eq!(event.refund(order, &[0]), Ok(fare * 600));
        assert_eq!(event.sale.counts().sold, before - legs as u32);
    }
}

#[test]
fn invalid_trip_and_release_of_one_leg_are_rejected() {
    let mut event = train(1, 1, 2);
    for trip in [Some(("Basel", "Kassel")), Some(("Kassel", "Kassel")), Some(("Kassel", "Rome")), None] {
        event.trip = trip;
        assert_eq!(event.hold(&[best(1)]), Err(TripInvalid), "{trip:?}");
    }
    let legs_without_trip = [BasketItem::Seats(0, 0..1), BasketItem::Seats(1, 0..1)];
    assert_eq!(event.hold(&legs_without_trip), Err(TripInvalid));
    event.trip = Some(("Hamburg", "Frankfurt"));
    let hold = event.hold(&[best(2)]).unwrap();
    let seats = SeatRuns::One(SeatRun { section: 2, count: 2, first: 0 });
    let release_one_leg = event.apply(Command::ReleaseSeats { hold, seats });
    assert!(matches!(release_one_leg, Err(NotWhole { .. })));

    let sketch = "[[section]]\nname = 'Second'\nrows = 1\nseats = 1";
    let now = "2083-03-01T00:00Z";
    let mut without_stops = TestEvent::new("railway", sketch, "", SaleRules::default(), now).open();
    without_stops.trip = event.trip;
    assert_eq!(without_stops.hold(&[best(1)]), Err(TripInvalid));
}

#[test]
fn short_trip_prefers_a_partly_sold_seat() {
    let mut event = train(1, 1, 2);
    // With seat 1 sold up to Kassel, the next trip takes it too, which leaves seat 0 free for all six legs.
    travel(&mut event, (0, 2), BasketItem::Seats(0, 1..2)).unwrap();
    assert_eq!(travel(&mut event, (2, 3), best(1)).unwrap()[0].first, 1);
    assert_eq!(travel(&mut event, (0, 6), best(1)).unwrap().len(), 6);
    let chosen_seat = travel(&mut event, (1, 4), BasketItem::Seats(5, 1..2));
    assert!(matches!(chosen_seat, Err(SeatTaken { .. })));
    let any_seat = travel(&mut event, (2, 4), best(1));
    assert!(matches!(any_seat, Err(SoldOut { free: 0, .. })));
}

#[test]
fn a_change_of_seats_is_proposed_only_when_no_seat_is_free_throughout() {
    let mut event = train(1, 1, 2);
    travel(&mut event, (0, 1), BasketItem::Seats(0, 0..1)).unwrap();
    travel(&mut event, (4, 6), BasketItem::Seats(0, 1..2)).unwrap();
    assert_eq!(travel(&mut event, (0, 6), best(1)), Err(NoSeatThroughout { stop: 4 }));
    travel(&mut event, (0, 4), best(1)).unwrap();
    travel(&mut event, (4, 6), best(1)).unwrap();
}

#[test]
fn party_is_split_across_aisles_or_coaches_only_on_request() {
    let mut event = train(2, 1, 4);
    assert_eq!(travel(&mut event, (0, 2), best(3)), Err(NotEnoughAdjacent { longest: 2, free: 8 }));
    // The seats in each coach form one run.
    let across_aisle = travel(&mut event, (0, 1), BasketItem::Split(3)).unwrap();
    assert_eq!(across_aisle.len(), 1);
    let across_coaches = travel(&mut event, (0, 1), BasketItem::Split(5)).unwrap();
    assert_eq!(across_coaches.len(), 2);
}

#[test]
fn batch_on_one_leg_restricts_every_trip_through_it() {
    let mut event = train(1, 1, 2);
    let batch = "[[batch]]\nsections = 'Coach 1 (Kassel – Frankfurt)'\nchannels = 2";
    event.set_policy(&format!("{}{batch}", file("policies", "railway"))).unwrap();
    let closed = Err(SectionNotOnSale { section: 2, from_ms: 0 });
    assert_eq!(travel(&mut event, (1, 4), best(1)), closed);
    assert_eq!(travel(&mut event, (1, 4), BasketItem::Seats(0, 0..1)), closed);
    travel(&mut event, (0, 2), best(1)).unwrap();
    event.channel = 2;
    travel(&mut event, (1, 4), best(1)).unwrap();
}

#[test]
fn a_longer_trip_keeps_its_seat_and_counts_in_a_batch_with_its_new_legs_only() {
    let mut event = train(1, 1, 1);
    let legs: Vec<String> = STOPS.windows(2).map(|leg| format!("Coach 1 ({} – {})", leg[0], leg[1])).collect();
    let batch = format!("[[batch]]\nsections = {legs:?}\nup_to = 3");
    event.set_policy(&format!("{}{batch}", file("policies", "railway"))).unwrap();
    event.trip = Some((STOPS[0], STOPS[2]));
    let old = event.buy(&[best(1)]).unwrap();
    let longer = |legs| {
        let seats = (0..legs).map(|section| SeatRun { section, count: 1, first: 0 });
        Deal::Move { old, places: Vec::new(), seats: seats.collect() }
    };
    assert!(matches!(event.deal(longer(4), None), Err(SoldOut { .. })));
    let order = event.deal(longer(3), None).unwrap();
    assert_eq!(event.total(order), 12 * 600);
}

#[test]
fn trip_is_not_sold_after_its_departure() {
    let mut event = train(1, 1, 2);
    // The train leaves Hamburg at the event's start, and Hannover 77 minutes later.
    event.now_ms = event.sale.event_starts_ms().unwrap() + 60_000;
    assert_eq!(travel(&mut event, (0, 3), best(1)), Err(SectionNotOnSale { section: 0, from_ms: 0 }));
    assert!(travel(&mut event, (1, 3), best(2)).is_ok());
}

#[test]
fn new_date_changes_only_the_stop_times_of_a_line_and_only_from_level_5() {
    let (sketch, policy) = (file("plans", "railway"), file("policies", "railway"));
    for (level, expected, minutes) in [(4, Err(RulesInvalid), 391), (5, Ok(()), 451)] {
        let now = "2083-03-01T00:00Z";
        let mut event = TestEvent::at_level(level, "railway", &sketch, &policy, SaleRules::default(), now).open();
        travel(&mut event, (0, 6), best(1)).unwrap();
        let starts_ms = event.sale.event_starts_ms().unwrap();
        let mut reschedule = |change: fn(&mut Line)| {
            let mut policy = Policy::clone(event.sale.policy());
            change(policy.inventory.line.as_mut().unwrap());
            let schedule = Schedule { starts_at_ms: Some(starts_ms), ..Schedule::default() };
            let mut new = Box::new(NewSchedule { schedule, policy: Some(Arc::new(policy)), ..NewSchedule::default() });
            new.entry.details = Arc::new(vec![1]);
            event.apply(Service::Reschedule { new }).map(drop)
        };
        assert_eq!(reschedule(|line| line.fares[0][0] += 1), Err(RulesInvalid), "level {level}");
        assert_eq!(reschedule(|line| line.minutes[6] += 60), expected, "level {level}");
        assert_eq!(event.sale.stop_time(6).unwrap().at_ms, starts_ms + minutes * 60_000, "level {level}");
    }
}
