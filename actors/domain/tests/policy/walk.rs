//! Random commands on a small festival and a small train. `House` checks every invariant after each, and restores the sale.

use std::collections::BTreeMap;

use domain::after_sale::Deal;
use domain::command::{Command, Service};
use domain::ids::{HoldId, OrderId};
use domain::outcome::{SeatRun, SeatRuns};
use domain::rejection::Rejection;
use domain::waiting_room::pace::Ceilings;
use domain::waiting_room::shuffle::Seed;
use domain::waiting_room::{LaneRules, Plan};

use domain::rules::SaleRules;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};

use crate::policy::house::{House, Want, file};
use crate::policy::railway::{STOPS, train};
use crate::policy::shop::charge;

/// Returns a waiting room that opens in a second.
pub fn room(now_ms: u64, pass_tickets: u16) -> Plan {
    Plan {
        lobby_at_ms: now_ms,
        open_at_ms: now_ms + 1_000,
        seed: Seed([1; 32]),
        waits_for_beacon: false,
        pass_life_ms: 600_000,
        pass_tickets,
        ceilings: Ceilings::default(),
        lanes: vec![LaneRules {
            channel: None,
            class: None,
            weight: 1,
        }],
    }
}

fn want(house: &mut House, rng: &mut StdRng) -> Vec<Want> {
    let count = rng.random_range(1..=2);
    if house.sale.inventory().line.is_some() {
        let from = rng.random_range(0..6);
        house.trip = Some((STOPS[from], STOPS[rng.random_range(from + 1..7)]));
        let seat = rng.random_range(0..8);
        let all = [
            Want::Best(count, Vec::new()),
            Want::Split(3),
            Want::Seats(rng.random_range(0..12), seat..seat + 1),
        ];
        return all.sample(rng, count.into()).cloned().collect();
    }
    house.kind = if rng.random_ratio(1, 6) { "crew" } else { "" };
    let standing = [
        "Weekend",
        "Weekend",
        "VIP weekend",
        "Friday",
        "Sunday",
        "Camping",
    ];
    let mut all = standing
        .map(|name| house.standing(name, rng.random_range(1..=2)))
        .to_vec();
    all.push(Want::Best(2, Vec::new()));
    all.sample(rng, count.into()).cloned().collect()
}

/// Returns the places of a ticket that somebody has, or a random part of them.
fn some_places(runs: &SeatRuns, rng: &mut StdRng) -> Vec<SeatRun> {
    let (shift, is_whole) = (rng.random_range(0..2), rng.random_ratio(2, 3));
    let runs = runs.as_slice().iter().filter(|_| is_whole || rng.random());
    runs.map(|run| SeatRun {
        count: 1,
        first: run.first + shift,
        ..*run
    })
    .collect()
}

fn step(house: &mut House, rng: &mut StdRng) -> Option<(&'static str, Result<(), Rejection>)> {
    house.now_ms += rng.random_range(0..400_000);
    house.buyer = rng.random_range(1..12);
    let holds: Vec<HoldId> = house.sale.holds().map(|hold| hold.id).collect();
    let orders: Vec<OrderId> = house
        .sale
        .orders()
        .map(|order| order.id)
        .filter(|id| house.sale.tickets(*id).is_ok())
        .collect();
    let (hold, order) = (holds.choose(rng).copied(), orders.choose(rng).copied());
    let ticket = order.and_then(|order| house.sale.tickets(order).ok()?.choose(rng).copied());
    let place = ticket.map(|ticket| ticket.number.place);
    Some(match rng.random_range(0..15) {
        0..4 => {
            let wants = want(house, rng);
            ("hold", house.hold(&wants).map(drop))
        }
        4..6 => ("confirm", house.confirm(hold?).map(drop)),
        6 => {
            let seats = SeatRuns::from_slice(&some_places(&house.sale.hold(hold?)?.seats, rng));
            (
                "release",
                house
                    .ask(Command::ReleaseSeats { hold: hold?, seats })
                    .map(drop),
            )
        }
        7 => ("return", house.give_back(order?, &[place?]).map(drop)),
        8 => {
            let seats = some_places(&house.sale.order(*orders.choose(rng)?)?.seats, rng);
            (
                "move",
                house
                    .deal(
                        Deal::Move {
                            old: order?,
                            places: vec![place?],
                            seats,
                        },
                        None,
                    )
                    .map(drop),
            )
        }
        9 => (
            "exchange",
            house
                .deal(
                    Deal::Exchange {
                        old: order?,
                        places: vec![place?],
                    },
                    Some(hold?),
                )
                .map(drop),
        ),
        10 => {
            let offered = house.ask(
                Service::OfferTicket {
                    order: order?,
                    place: place?,
                    price: Some(100),
                }
                .into(),
            );
            let deal = Deal::Resale {
                ticket: ticket?.number,
                price: 100,
            };
            (
                "resale",
                offered.and_then(|_| house.deal(deal, None)).map(drop),
            )
        }
        11 => {
            let (order, provider) = (OrderId(house.fresh()), charge().provider);
            house
                .ask(Command::StartPayment {
                    hold: hold?,
                    order,
                    provider,
                })
                .ok()?;
            house.now_ms += 2_000_000;
            let money = house.sale.payment(order)?.money;
            house
                .ask(Command::RecordCharge {
                    order,
                    charge: charge(),
                    money,
                    is_open: false,
                })
                .ok()?;
            ("late money", house.sale.tickets(order).map(drop))
        }
        12 => (
            "join",
            house
                .ask(
                    Service::JoinGroup {
                        order: order?,
                        name: "g".into(),
                    }
                    .into(),
                )
                .map(drop),
        ),
        _ => ("sweep", house.ask(Service::SweepOrders.into()).map(drop)),
    })
}

/// Checks that the tickets of all orders have exactly the places that are sold.
fn check_tickets(house: &House) {
    let tickets =
        (house.sale.orders()).flat_map(|order| house.sale.tickets(order.id).unwrap_or_default());
    let places = tickets.map(|ticket| house.sale.places_of_ticket(&ticket).len() as u32);
    assert_eq!(places.sum::<u32>(), house.sale.counts().sold);
}

#[test]
fn no_sequence_of_commands_breaks_a_ticket_apart() {
    let resale = |name| {
        format!(
            "handover = 'free'\n{}",
            file("policies", name).replace("48 h", "2 h")
        )
    };
    let sketch = file("plans", "festival")
        .replace("2000", "14")
        .replace("1200", "9")
        .replace("rows = 12\nseats = 6", "rows = 3\nseats = 2");
    let rules = SaleRules {
        buyer_limit: 6,
        ..SaleRules::default()
    };
    let festival = House::new(
        "festival",
        &sketch,
        &resale("festival"),
        rules,
        "2083-03-02T00:00Z",
    )
    .open();
    let mut railway = train(2, 2, 4);
    railway.set_policy(&resale("railway")).unwrap();
    for (name, empty) in [("festival", festival), ("railway", railway)] {
        let mut done: BTreeMap<&str, u32> = BTreeMap::new();
        for seed in 0..12 {
            println!("{name}, seed {seed}");
            let (mut house, mut rng) = (empty.clone(), StdRng::seed_from_u64(seed));
            for _ in 0..120 {
                if let Some((what, Ok(()))) = step(&mut house, &mut rng) {
                    *done.entry(what).or_default() += 1;
                }
                check_tickets(&house);
            }
        }
        for what in [
            "confirm",
            "release",
            "return",
            "move",
            "exchange",
            "resale",
            "late money",
        ] {
            assert!(
                done.contains_key(what),
                "{name} never came to {what}: {done:?}"
            );
        }
    }
}
