//! Joining again, high demand and the waiting list.

use std::sync::Arc;

use domain::command::{Command, Service};
use domain::ids::VisitorId;
use domain::rejection::Rejection;
use domain::rules::SaleRules;
use domain::vault::Envelope;
use domain::venue::{SectionPlan, Venue};
use domain::waiting_room::shuffle::{self, Seed};
use domain::waiting_room::{LaneRules, Plan, Status, Turn, merkle};
use domain::{Feature, Sale};

use crate::policy::contacts::{email, to_guests};
use crate::policy::shop::{DAY_MS, NEWEST, PARTNER, Shop};
use crate::policy::vault::{named, sealed};

const ADA: VisitorId = VisitorId(1);

/// Returns an announced event with three sections of two places.
fn announced(level: u32) -> Shop {
    let mut shop = Shop::new("");
    let prices = shop.sale.price_list().unwrap().1;
    let sections = [0, 1, 2]
        .map(|category| SectionPlan::General {
            capacity: 2,
            category,
        })
        .into();
    shop.sale = Sale::new(&Venue { sections }, SaleRules::default(), 1).unwrap();
    shop.sale.raise_level(level);
    if shop.sale.has(Feature::CorrectedPrices) {
        shop.set_policy("post = 'mail'\nhandover = 'free'");
        shop.ask(Command::SetPrices(prices)).unwrap();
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
        pass_life_ms: 60_000,
        pass_tickets: 8,
        ceilings: Default::default(),
        lanes: vec![LaneRules {
            channel: None,
            class: None,
            weight: 1,
        }],
    };
    shop.ask(Command::OpenRoom(Box::new(plan))).unwrap();
    shop
}

fn status(shop: &Shop) -> Status {
    shop.sale.room().unwrap().status(ADA, PARTNER).unwrap()
}

fn admit(shop: &mut Shop) {
    shop.now_ms += 1;
    shop.ask(Command::ReleaseVisitors { up_to: 9 }).unwrap();
}

fn switch(shop: &mut Shop, is_on: bool) -> Result<(), Rejection> {
    shop.serve(Service::SetRoomOptions {
        high_demand: Some(is_on),
        message: None,
        alias_secret: [2; 32],
    })
}

fn join(shop: &mut Shop, visitor: u128, names: &[&str]) -> Result<(), Rejection> {
    let holders = names.iter().map(|name| {
        sealed(name, |tags, tag| {
            (tags.name, tags.document) = (tag, tag ^ 1)
        })
    });
    shop.serve(Service::JoinWithNames {
        visitor: VisitorId(visitor),
        class: 0,
        holders: holders.collect(),
    })
}

#[test]
fn missed_turn_joins_again_after_leaving_from_level_3() {
    for (level, number) in [(2, 0), (3, 1)] {
        let mut shop = with_lobby(level);
        let join = Command::JoinRoom {
            visitor: ADA,
            class: 0,
            party: 1,
        };
        shop.ask(join.clone()).unwrap();
        admit(&mut shop);
        shop.now_ms += 60_000;
        shop.ask(join.clone()).unwrap();
        assert_eq!(status(&shop).turn, Turn::Expired, "a retry has no effect");

        for command in [Command::LeaveRoom { visitor: ADA }, join] {
            shop.ask(command.clone()).unwrap();
            shop.ask(command).unwrap();
        }
        admit(&mut shop);
        let (status, room) = (status(&shop), shop.sale.room().unwrap());
        assert_eq!((status.number, status.rank), (number, number));
        assert_eq!(
            matches!(status.turn, Turn::Admitted { .. }),
            shop.sale.has(Feature::RejoiningQueue)
        );
        assert_eq!((room.census().expired, room.census().left), (1, 0));
        shuffle::verify(&room.evidence(), &room.lines()).unwrap();
    }
}

#[test]
fn repeated_rejoin_takes_one_new_place() {
    let shop = &mut with_lobby(NEWEST);
    for number in 0..2 {
        for _ in 0..3 {
            shop.serve(Service::EndTurn { visitor: ADA }).unwrap();
            join(shop, 1, &["Ada"]).unwrap();
            assert_eq!(status(shop).number, number);
        }
        admit(shop);
        shop.serve(Service::EndTurn { visitor: ADA }).unwrap();
        assert!(matches!(status(shop).turn, Turn::Admitted { .. }));
        shop.now_ms += 60_000;
    }
}

#[test]
fn evidence_of_high_demand_lists_aliases_that_each_visitor_can_check() {
    let shop = &mut with_lobby(NEWEST);
    switch(shop, true).unwrap();
    join(shop, 1, &["Ada"]).unwrap();
    switch(shop, false).unwrap();
    join(shop, 2, &["Bob"]).unwrap();
    admit(shop);
    join(shop, 3, &["Eve"]).unwrap();

    let room = shop.sale.room().unwrap();
    let (evidence, lines) = (room.evidence(), room.lines());
    shuffle::verify(&evidence, &lines).unwrap();
    assert!(lines.len() == 3 && lines.iter().all(|line| line.visitor.0 > 3));
    assert_ne!(room.salt(0), room.salt(1));
    let leaf = shuffle::leaf(0, shuffle::listed_as(ADA, room.salt(0)), 1, 1);
    let (_, path) = room.path(ADA, PARTNER).unwrap();
    assert!(merkle::is_included(leaf, 0, 2, &path, &evidence.lobby_root));

    let restored = Sale::restore(shop.sale.export()).unwrap();
    let room = restored.room().unwrap();
    assert_eq!((room.evidence(), room.lines()), (evidence, lines));
}

#[test]
fn high_demand_tightens_the_event_before_anybody_joins() {
    let mut shop = with_lobby(NEWEST);
    switch(&mut shop, true).unwrap();
    let plan = shop.sale.room().unwrap().plan();
    let lanes: Vec<_> = plan
        .lanes
        .iter()
        .map(|lane| (lane.class, lane.weight))
        .collect();
    assert_eq!(lanes, [(Some(255), 1), (None, 1_000)]);
    assert_eq!((plan.pass_tickets, shop.sale.rules().buyer_limit), (4, 4));
    assert!(shop.sale.vault().terms().real_names);

    join(&mut shop, 1, &["Ada"]).unwrap();
    switch(&mut shop, true).unwrap();
    admit(&mut shop);
    let order = shop.buy(1, "");
    let holder = Some(sealed("Bob", |tags, tag| {
        (tags.name, tags.document) = (tag, tag ^ 1)
    }));
    shop.serve(Service::DescribeTicket {
        order,
        place: 0,
        holder,
        medium: None,
        by_staff: false,
    })
    .unwrap();
    assert_eq!(
        join(&mut shop, 2, &["Bob"]),
        Err(Rejection::DocumentInUse { place: 1 })
    );
    let gift = Service::GiveTicket {
        order,
        place: 0,
        holder: None,
    };
    assert_eq!(shop.serve(gift), Err(Rejection::HandoverForbidden));
    switch(&mut shop, false).unwrap();
    assert_eq!(switch(&mut shop, true), Err(Rejection::VisitorsJoined));
}

#[test]
fn document_enters_once_and_names_of_a_place_never_change() {
    let shop = &mut with_lobby(NEWEST);
    let nameless = Service::JoinWithNames {
        visitor: ADA,
        class: 0,
        holders: vec![named("Ada")],
    };
    assert_eq!(shop.serve(nameless), Err(Rejection::DocumentNeeded));
    join(shop, 1, &["Ada", "Bob"]).unwrap();
    join(shop, 1, &["Bob", "Ada"]).unwrap();
    for names in [&["Ada"][..], &["Ada", "Eve"], &["Ada", "Bob", "Eve"]] {
        assert_eq!(join(shop, 1, names), Err(Rejection::NamesDiffer));
    }
    for names in [["Eve", "Bob"], ["Eve", "Eve"]] {
        assert_eq!(
            join(shop, 2, &names),
            Err(Rejection::DocumentQueued { at: 1 })
        );
    }
    assert_eq!((status(shop).party, shop.sale.vault().held()), (2, 2));

    shop.serve(Service::EraseEnvelopes { numbers: vec![0] })
        .unwrap();
    assert_eq!(status(shop).turn, Turn::Left);
    join(shop, 2, &["Ada", "Bob"]).unwrap();
    assert_eq!(
        join(shop, 1, &["Bob"]),
        Err(Rejection::DocumentQueued { at: 0 })
    );
}

fn notified(shop: &mut Shop) -> Vec<Arc<Envelope>> {
    assert!(shop.sale.has_errands() && shop.sale.is_sweep_due(shop.now_ms));
    shop.serve(Service::SweepOrders).unwrap();
    assert!(!shop.sale.is_sweep_due(shop.now_ms));
    to_guests(&shop.sale)
        .into_iter()
        .map(|(_, contact)| contact)
        .collect()
}

#[test]
fn waiting_list_notifies_the_oldest_parties_that_fit_once() {
    let mut shop = announced(NEWEST);
    shop.ask(Command::OpenSale).unwrap();
    let [hold, ..] = [0, 1, 2].map(|section| shop.hold(section, 2, ""));
    for (name, party) in [("Ada", 3), ("Bob", 1), ("Eve", 1), ("Bob", 2)] {
        shop.serve(Service::JoinWaitlist {
            contact: email(name),
            party,
        })
        .unwrap();
    }
    assert!(!shop.sale.is_sweep_due(shop.now_ms));

    shop.ask(Command::ReleaseHold { hold }).unwrap();
    assert_eq!(notified(&mut shop), [email("Bob")]);
    shop.now_ms += DAY_MS;
    shop.ask(Command::ExpireHolds).unwrap();
    assert_eq!(notified(&mut shop), [email("Ada"), email("Eve")]);
    assert!(shop.sale.vault().waitlist().is_empty());
}
