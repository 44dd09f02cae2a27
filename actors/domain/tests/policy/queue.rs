//! Tests rejoining a waiting room, the waiting list, and high-demand mode, in which visitors queue with the names and
//! identity documents of their party.
//!
//! A visitor's `number` is their position in join order, `rank` their position in the queue, and `turn` their state,
//! such as admitted or expired. The *lobby* is everyone who joins before the opening, and the room's *evidence* lets
//! anyone verify how it was shuffled. The *vault* stores personal data as encrypted, numbered *envelopes*, and its
//! `live_count()` counts them. A `level` is the version of the log's rules; older levels keep their old results so that old
//! logs replay.

mod fairness;
mod other_date;

use std::sync::Arc;

use onsale_core::features::Feature;
use onsale_core::ids::VisitorId;
use onsale_core::rejection::Rejection;
use onsale_core::rules::SaleRules;
use onsale_core::venue::{SectionPlan, Venue};
use onsale_core::waiting_room::shuffle::Seed;
use onsale_core::waiting_room::{LaneRules, Plan, QueueState, Status, merkle, shuffle};
use onsale_domain::Sale;
use onsale_domain::command::{Command, Service};
use onsale_domain::orders::vault::Envelope;

use crate::policy::contacts::{email, guest_messages};
use crate::policy::shop::{DAY_MS, NEWEST_LEVEL, PARTNER, Shop};
use crate::policy::vault::{envelope, named};

const ADA: VisitorId = VisitorId(1);

/// Returns an announced event with three sections of two places.
fn announced(level: u32) -> Shop {
    let mut shop = Shop::new("");
    let prices = shop.sale.price_list().unwrap().1;
    let sections = [0, 1, 2].map(|category| SectionPlan::General { capacity: 2, category }).into();
    shop.sale = Sale::new(&Venue { sections }, SaleRules::default(), 1, level).unwrap();
    if shop.sale.has(Feature::CorrectedPrices) {
        shop.set_policy("notifications = 'mail'\ntransfer = 'free'");
        shop.run(Command::SetPrices(prices));
    }
    shop
}

fn with_lobby(level: u32) -> Shop {
    let mut shop = announced(level);
    let plan = Plan {
        lobby_at_ms: shop.now_ms,
        open_at_ms: shop.now_ms + 1,
        seed: Seed([1; 32]),
        waits_for_beacon: false,
        pass_ttl_ms: 60_000,
        pass_tickets: 8,
        ceilings: Default::default(),
        lanes: vec![LaneRules { channel: None, class: None, weight: 1 }],
    };
    shop.run(Command::OpenRoom(Box::new(plan)));
    shop
}

fn status(shop: &Shop) -> Status {
    shop.sale.room().unwrap().status(ADA, PARTNER).unwrap()
}

fn admit(shop: &mut Shop) {
    shop.now_ms += 1;
    shop.run(Command::ReleaseVisitors { up_to: 9 });
}

fn set_high_demand(shop: &mut Shop, is_on: bool) -> Result<(), Rejection> {
    shop.apply(Service::SetRoomOptions { high_demand: Some(is_on), message: None, alias_secret: [2; 32] })
}

/// Returns a person's envelope with a name and an identity document, whose tag differs from the name's.
fn with_document(name: &str) -> Arc<Envelope> {
    envelope(name, |tags, tag| (tags.name, tags.document) = (tag, tag ^ 1))
}

/// Joins the room with a party of these names, each with an identity document of its own.
fn join(shop: &mut Shop, visitor: u128, names: &[&str]) -> Result<(), Rejection> {
    let holders = names.iter().map(|name| with_document(name));
    shop.apply(Service::JoinWithNames { visitor: VisitorId(visitor), class: 0, holders: holders.collect() })
}

#[test]
fn expired_visitor_can_leave_and_rejoin_from_level_3() {
    for (level, number) in [(2, 0), (3, 1)] {
        let mut shop = with_lobby(level);
        let join = Command::JoinRoom { visitor: ADA, class: 0, party: 1 };
        shop.run(join.clone());
        admit(&mut shop);
        shop.now_ms += 60_000;
        shop.run(join.clone());
        assert_eq!(status(&shop).turn, QueueState::Expired, "a retry has no effect");

        for command in [Command::LeaveRoom { visitor: ADA }, join] {
            shop.run(command.clone());
            shop.run(command);
        }
        admit(&mut shop);
        let (status, room) = (status(&shop), shop.sale.room().unwrap());
        assert_eq!((status.number, status.rank), (number, number));
        assert_eq!(matches!(status.turn, QueueState::Admitted { .. }), shop.sale.has(Feature::RejoiningQueue));
        assert_eq!(room.visitor_counts().expired, 1);
        assert_eq!(room.visitor_counts().left, 0);
        shuffle::verify(&room.evidence(), &room.evidence_entries()).unwrap();
    }
}

#[test]
fn repeated_rejoin_takes_one_new_place() {
    let shop = &mut with_lobby(NEWEST_LEVEL);
    for number in 0..2 {
        for _ in 0..3 {
            // `EndTurn` gives up an expired admission. It does not affect a visitor who is waiting or still admitted.
            shop.run(Service::EndTurn { visitor: ADA });
            join(shop, 1, &["Ada"]).unwrap();
            assert_eq!(status(shop).number, number);
        }
        admit(shop);
        shop.run(Service::EndTurn { visitor: ADA });
        assert!(matches!(status(shop).turn, QueueState::Admitted { .. }));
        shop.now_ms += 60_000;
    }
}

#[test]
fn evidence_of_high_demand_lists_aliases_that_each_visitor_can_check() {
    let shop = &mut with_lobby(NEWEST_LEVEL);
    set_high_demand(shop, true).unwrap();
    join(shop, 1, &["Ada"]).unwrap();
    set_high_demand(shop, false).unwrap();
    join(shop, 2, &["Bob"]).unwrap();
    admit(shop);
    join(shop, 3, &["Eve"]).unwrap();

    let room = shop.sale.room().unwrap();
    let (evidence, lines) = (room.evidence(), room.evidence_entries());
    shuffle::verify(&evidence, &lines).unwrap();
    // The published list has aliases instead of the IDs 1 to 3. With her salt, Ada can prove that she is in it.
    assert!(lines.len() == 3 && lines.iter().all(|line| line.visitor.0 > 3));
    assert_ne!(room.salt(0), room.salt(1));
    let leaf = shuffle::leaf(0, shuffle::published_id(ADA, room.salt(0)), 1, 1);
    let (_, path) = room.inclusion_proof(ADA, PARTNER).unwrap();
    assert!(merkle::is_included(leaf, 0, 2, &path, &evidence.lobby_root));

    let restored = Sale::restore(shop.sale.export()).unwrap();
    let room = restored.room().unwrap();
    assert_eq!(room.evidence(), evidence);
    assert_eq!(room.evidence_entries(), lines);
}

#[test]
fn high_demand_tightens_the_rules_and_needs_an_empty_room() {
    let mut shop = with_lobby(NEWEST_LEVEL);
    set_high_demand(&mut shop, true).unwrap();
    let plan = shop.sale.room().unwrap().plan();
    // Suspected bots (class 255) get one admission for every 1,000 of the other visitors.
    let lanes = Vec::from_iter(plan.lanes.iter().map(|lane| (lane.class, lane.weight)));
    assert_eq!(lanes, [(Some(255), 1), (None, 1_000)]);
    assert_eq!((plan.pass_tickets, shop.sale.rules().buyer_limit), (4, 4));
    assert!(shop.sale.vault().terms().real_names);

    // A document that is already on a ticket cannot queue, and tickets cannot be given away.
    join(&mut shop, 1, &["Ada"]).unwrap();
    set_high_demand(&mut shop, true).unwrap();
    admit(&mut shop);
    let order = shop.buy(1, "");
    let holder = Some(with_document("Bob"));
    shop.run(Service::DescribeTicket { order, place: 0, holder, medium: None, by_staff: false });
    assert_eq!(join(&mut shop, 2, &["Bob"]), Err(Rejection::DocumentInUse { place: 1 }));
    let gift = Service::GiveTicket { order, place: 0, holder: None };
    assert_eq!(shop.apply(gift), Err(Rejection::HandoverForbidden));
    set_high_demand(&mut shop, false).unwrap();
    assert_eq!(set_high_demand(&mut shop, true), Err(Rejection::VisitorsJoined));
}

#[test]
fn document_queues_once_and_a_party_cannot_change_its_names() {
    let shop = &mut with_lobby(NEWEST_LEVEL);
    let no_document = Service::JoinWithNames { visitor: ADA, class: 0, holders: vec![named("Ada")] };
    assert_eq!(shop.apply(no_document), Err(Rejection::DocumentNeeded));
    join(shop, 1, &["Ada", "Bob"]).unwrap();
    join(shop, 1, &["Bob", "Ada"]).unwrap();
    for names in [&["Ada"][..], &["Ada", "Eve"], &["Ada", "Bob", "Eve"]] {
        assert_eq!(join(shop, 1, names), Err(Rejection::NamesDiffer));
    }
    for names in [["Eve", "Bob"], ["Eve", "Eve"]] {
        assert_eq!(join(shop, 2, &names), Err(Rejection::DocumentQueued { at: 1 }));
    }
    assert_eq!((status(shop).party, shop.sale.vault().live_count()), (2, 2));

    // Erasing Ada's data removes her party from the queue, which frees both documents.
    shop.run(Service::EraseEnvelopes { numbers: vec![0] });
    assert_eq!(status(shop).turn, QueueState::Left);
    join(shop, 2, &["Ada", "Bob"]).unwrap();
    assert_eq!(join(shop, 1, &["Bob"]), Err(Rejection::DocumentQueued { at: 0 }));
}

/// Runs the periodic sweep, and returns the recipients of the pending messages.
fn notify(shop: &mut Shop) -> Vec<Arc<Envelope>> {
    assert!(shop.sale.has_background_work() && shop.sale.is_sweep_due(shop.now_ms));
    shop.run(Service::SweepOrders);
    assert!(!shop.sale.is_sweep_due(shop.now_ms));
    let messages = guest_messages(&shop.sale);
    messages.into_iter().map(|(_, contact)| contact).collect()
}

#[test]
fn waiting_list_notifies_the_oldest_parties_that_fit_once() {
    let mut shop = announced(NEWEST_LEVEL);
    shop.run(Command::OpenSale);
    let [hold, ..] = [0, 1, 2].map(|section| shop.hold(section, 2, ""));
    for (name, party) in [("Ada", 3), ("Bob", 1), ("Eve", 1), ("Bob", 2)] {
        shop.run(Service::JoinWaitlist { contact: email(name), party });
    }
    assert!(!shop.sale.is_sweep_due(shop.now_ms));

    // Two places become free. Ada's party is too large, and Bob's, updated to two, takes both.
    shop.run(Command::ReleaseHold { hold });
    assert_eq!(notify(&mut shop), [email("Bob")]);
    shop.now_ms += DAY_MS;
    shop.run(Command::ExpireHolds);
    assert_eq!(notify(&mut shop), [email("Ada"), email("Eve")]);
    assert!(shop.sale.vault().waitlist().is_empty());
}
