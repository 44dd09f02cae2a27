//! Applies random commands to a small festival and a small train, where one ticket covers several places. `TestEvent`
//! checks every invariant after each command.
//!
//! A *place* is one unit of inventory: a pass takes one on each day, and a trip one on each leg. In commands, however,
//! `place` is a ticket's index within its order. A `Deal` creates an order by exchange, resale or voucher.

use std::collections::BTreeMap;

use onsale_core::ids::{HoldId, OrderId};
use onsale_core::orders::Deal;
use onsale_core::outcome::{SeatRun, SeatRuns};
use onsale_core::rejection::Rejection;
use onsale_core::rules::SaleRules;
use onsale_core::waiting_room::pace::AdmissionLimits;
use onsale_core::waiting_room::shuffle::Seed;
use onsale_core::waiting_room::{LaneRules, Plan};
use onsale_domain::command::{Command, Service};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};

use crate::policy::railway::{STOPS, train};
use crate::policy::shop::charge;
use crate::policy::test_event::{BasketItem, TestEvent, file};

/// Returns a waiting room that opens in a second.
pub fn room(now_ms: u64, pass_tickets: u16) -> Plan {
    Plan {
        lobby_at_ms: now_ms,
        open_at_ms: now_ms + 1_000,
        seed: Seed([1; 32]),
        waits_for_beacon: false,
        pass_ttl_ms: 600_000,
        pass_tickets,
        ceilings: AdmissionLimits::default(),
        lanes: vec![LaneRules { channel: None, class: None, weight: 1 }],
    }
}

fn random_items(event: &mut TestEvent, rng: &mut StdRng) -> Vec<BasketItem> {
    let count = rng.random_range(1..=2);
    // Only the train has a railway line.
    if event.sale.inventory().line.is_some() {
        let from = rng.random_range(0..6);
        event.trip = Some((STOPS[from], STOPS[rng.random_range(from + 1..7)]));
        let seat = rng.random_range(0..8);
        let all = [
            BasketItem::Best(count, Vec::new()),
            BasketItem::Split(3),
            BasketItem::Seats(rng.random_range(0..12), seat..seat + 1),
        ];
        return all.sample(rng, count.into()).cloned().collect();
    }
    event.kind = if rng.random_ratio(1, 6) { "crew" } else { "" };
    let standing = ["Weekend", "Weekend", "VIP weekend", "Friday", "Sunday", "Camping"];
    let mut all = standing.map(|name| event.standing(name, rng.random_range(1..=2))).to_vec();
    all.push(BasketItem::Best(2, Vec::new()));
    all.sample(rng, count.into()).cloned().collect()
}

/// Returns one place from each of `runs`, or from a random subset of them.
fn some_places(runs: &SeatRuns, rng: &mut StdRng) -> Vec<SeatRun> {
    let (shift, is_whole) = (rng.random_range(0..2), rng.random_ratio(2, 3));
    let runs = runs.as_slice().iter().filter(|_| is_whole || rng.random());
    runs.map(|run| SeatRun { count: 1, first: run.first + shift, ..*run }).collect()
}

/// Applies a random operation, and returns its name and result. Returns `None` if it lacks a suitable hold or order.
fn step(event: &mut TestEvent, rng: &mut StdRng) -> Option<(&'static str, Result<(), Rejection>)> {
    event.now_ms += rng.random_range(0..400_000);
    event.buyer = rng.random_range(1..12);
    let holds: Vec<HoldId> = event.sale.holds().map(|hold| hold.id).collect();
    let orders: Vec<OrderId> =
        event.sale.orders().map(|order| order.id).filter(|id| event.sale.tickets(*id).is_ok()).collect();
    let (hold, order) = (holds.choose(rng).copied(), orders.choose(rng).copied());
    let ticket = order.and_then(|order| event.sale.tickets(order).ok()?.choose(rng).copied());
    let place = ticket.map(|ticket| ticket.number.place);
    Some(match rng.random_range(0..15) {
        0..4 => {
            let items = random_items(event, rng);
            ("hold", event.hold(&items).map(drop))
        }
        4..6 => ("confirm", event.confirm(hold?).map(drop)),
        6 => {
            let seats = SeatRuns::from_slice(&some_places(&event.sale.hold(hold?)?.seats, rng));
            let command = Command::ReleaseSeats { hold: hold?, seats };
            ("release", event.apply(command).map(drop))
        }
        7 => ("return", event.refund(order?, &[place?]).map(drop)),
        8 => {
            let seats = some_places(&event.sale.order(*orders.choose(rng)?)?.seats, rng);
            let (old, places) = (order?, vec![place?]);
            let deal = Deal::Move { old, places, seats };
            ("move", event.deal(deal, None).map(drop))
        }
        9 => {
            let (old, places) = (order?, vec![place?]);
            let deal = Deal::Exchange { old, places };
            ("exchange", event.deal(deal, Some(hold?)).map(drop))
        }
        10 => {
            let offered = event.apply(Service::OfferTicket { order: order?, place: place?, price: Some(100) });
            let deal = Deal::Resale { ticket: ticket?.number, price: 100 };
            let result = offered.and_then(|_| event.deal(deal, None));
            ("resale", result.map(drop))
        }
        11 => {
            let (order, provider) = (OrderId(event.next_id()), charge().provider);
            event.apply(Command::StartPayment { hold: hold?, order, provider }).ok()?;
            // Let the hold expire before the money arrives.
            event.now_ms += 2_000_000;
            let money = event.sale.payment(order)?.money;
            event.apply(Command::RecordCharge { order, charge: charge(), money, is_open: false }).ok()?;
            ("late payment", event.sale.tickets(order).map(drop))
        }
        12 => {
            let (order, name) = (order?, "g".into());
            let command = Service::JoinGroup { order, name };
            ("join", event.apply(command).map(drop))
        }
        _ => ("sweep", event.apply(Service::SweepOrders).map(drop)),
    })
}

/// Checks that the tickets of all orders have exactly the places that are sold.
fn check_tickets(event: &TestEvent) {
    let tickets = (event.sale.orders()).flat_map(|order| event.sale.tickets(order.id).unwrap_or_default());
    let places = tickets.map(|ticket| event.sale.places_of_ticket(&ticket).len() as u32);
    assert_eq!(places.sum::<u32>(), event.sale.counts().sold);
}

#[test]
fn no_sequence_of_commands_breaks_a_ticket_apart() {
    let resale_policy = |name| format!("transfer = 'free'\n{}", file("policies", name).replace("48 h", "2 h"));
    // Shrink the festival so that it sells out.
    let sketch = file("plans", "festival")
        .replace("2000", "14")
        .replace("1200", "9")
        .replace("rows = 12\nseats = 6", "rows = 3\nseats = 2");
    let rules = SaleRules { buyer_limit: 6, ..SaleRules::default() };
    let (policy, now) = (resale_policy("festival"), "2083-03-02T00:00Z");
    let festival = TestEvent::new("festival", &sketch, &policy, rules, now).open();
    let mut railway = train(2, 2, 4);
    railway.set_policy(&resale_policy("railway")).unwrap();
    for (name, empty) in [("festival", festival), ("railway", railway)] {
        let mut counts: BTreeMap<&str, u32> = BTreeMap::new();
        for seed in 0..12 {
            println!("{name}, seed {seed}");
            let (mut event, mut rng) = (empty.clone(), StdRng::seed_from_u64(seed));
            for _ in 0..120 {
                if let Some((kind, Ok(()))) = step(&mut event, &mut rng) {
                    *counts.entry(kind).or_default() += 1;
                }
                check_tickets(&event);
            }
        }
        // Each operation must have succeeded at least once, or the walk proves nothing about it.
        for kind in ["confirm", "release", "return", "move", "exchange", "resale", "late payment"] {
            assert!(counts.contains_key(kind), "{name}: no {kind} in {counts:?}");
        }
    }
}
