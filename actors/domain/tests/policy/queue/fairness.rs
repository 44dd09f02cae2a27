//! Tests a fair room: its slow lane, its smaller passes, and the aliases that every new room has.

use onsale_core::hold_request::{HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, ChannelId, HoldId, OrderId};
use onsale_core::orders::Deal;
use onsale_core::rules::ChannelRules;
use onsale_core::waiting_room::options::SLOW_CLASS;
use onsale_domain::holds::room::SetRoom;
use onsale_domain::orders::outbox::OutboxTopic;

use super::*;

fn set_fairness(shop: &mut Shop, is_fair: bool) {
    shop.run(Service::SetRoomFairness { is_fair, scarce_pass_tickets: Some(4), alias_secret: [3; 32] });
}

fn arrive(shop: &mut Shop, visitor: u128, class: u8) {
    shop.run(Command::JoinRoom { visitor: VisitorId(visitor), class, party: 1 });
}

fn hold_one(shop: &mut Shop) -> Result<(), Rejection> {
    let (hold, lines) = (HoldId(shop.next_id()), &[HoldLine::General { section: 1, quantity: 1 }]);
    let buyer = BuyerId(ADA.0);
    let place = PlaceHold { hold, buyer, ttl_ms: 0, lines, seats: &[], sections: &[], token: None, options: None };
    shop.apply(Command::PlaceHold(place))
}

fn weights(sale: &Sale) -> Vec<u32> {
    sale.room().unwrap().progress().map(|lane| lane.weight).collect()
}

#[test]
fn slow_lane_waits_behind_later_visitors_also_after_a_snapshot() {
    let shop = &mut with_lobby(NEWEST_LEVEL);
    set_fairness(shop, true);
    arrive(shop, 1, SLOW_CLASS);
    shop.now_ms += 1;
    (2..5).for_each(|visitor| arrive(shop, visitor, 0));
    shop.sale = Sale::restore(shop.sale.export()).unwrap();
    assert!(matches!(status(shop).turn, QueueState::Waiting { ahead: 0, before: 3, .. }));
    admit(shop);
    assert_eq!(shop.sale.room().unwrap().admitted_visitors(), [1, 2, 3, 0]);
}

#[test]
fn open_room_becomes_fair_and_keeps_its_visitors_and_weights() {
    let shop = &mut with_lobby(NEWEST_LEVEL);
    arrive(shop, 1, 0);
    shop.now_ms += 1;
    set_fairness(shop, true);
    arrive(shop, 2, SLOW_CLASS);
    let ceilings = Default::default();
    shop.run(Command::SetRoom(SetRoom { is_paused: false, is_closed: false, ceilings, weights: &[2] }));
    admit(shop);

    let room = shop.sale.room().unwrap();
    assert_eq!(room.admitted_visitors(), [0, 1]);
    shuffle::verify(&room.evidence(), &room.evidence_entries()).unwrap();
    let restored = Sale::restore(shop.sale.export()).unwrap();
    assert_eq!(restored.room().unwrap().evidence(), room.evidence());
    assert_eq!([weights(&shop.sale), weights(&restored)], [[2_000, 1], [2_000, 1]]);
}

#[test]
fn passes_shrink_once_visitors_compete_for_the_tickets() {
    for (is_fair, expected) in [(true, [8, 4]), (false, [8, 8])] {
        // The event has six places.
        let shop = &mut with_lobby(NEWEST_LEVEL);
        set_fairness(shop, is_fair);
        let tickets = [1, 2].map(|visitor| {
            arrive(shop, visitor, 0);
            shop.sale.room().unwrap().plan().pass_tickets
        });
        assert_eq!(tickets, expected);
    }
}

#[test]
fn evidence_lists_aliases_even_without_fairness() {
    let shop = &mut with_lobby(NEWEST_LEVEL);
    set_fairness(shop, false);
    arrive(shop, ADA.0, 0);
    admit(shop);
    let room = shop.sale.room().unwrap();
    let lines = room.evidence_entries();
    shuffle::verify(&room.evidence(), &lines).unwrap();
    assert_ne!(lines[0].visitor, ADA);
}

#[test]
fn high_demand_keeps_the_slow_lane_of_a_fair_room() {
    let shop = &mut with_lobby(NEWEST_LEVEL);
    set_fairness(shop, true);
    set_high_demand(shop, true).unwrap();
    shop.run(Service::JoinWithNames { visitor: ADA, class: SLOW_CLASS, holders: vec![with_document("Ada")] });
    assert_eq!((weights(&shop.sale), status(shop).lane), (vec![1_000, 1], 1));
}

#[test]
fn visitor_who_joins_again_has_the_limit_of_one_pass() {
    let shop = &mut with_lobby(NEWEST_LEVEL);
    shop.run(Service::SetRoomFairness { is_fair: true, scarce_pass_tickets: Some(2), alias_secret: [3; 32] });
    (1..3).for_each(|visitor| arrive(shop, visitor, 0));
    admit(shop);
    let order = shop.buy(2, "");
    shop.run(Command::LeaveRoom { visitor: ADA });
    arrive(shop, ADA.0, 0);
    admit(shop);
    shop.sale = Sale::restore(shop.sale.export()).unwrap();
    assert_eq!(hold_one(shop), Err(Rejection::LimitPerBuyer { limit: 2, already: 2 }));
    shop.refund(order, &[0]).unwrap();
    hold_one(shop).unwrap();
}

#[test]
fn high_demand_sells_only_to_people_who_were_named_in_the_queue() {
    let shop = &mut with_lobby(NEWEST_LEVEL);
    set_high_demand(shop, true).unwrap();
    assert_eq!(shop.apply(Command::JoinRoom { visitor: ADA, class: 0, party: 1 }), Err(Rejection::DocumentNeeded));
    join(shop, ADA.0, &["Ada"]).unwrap();
    admit(shop);
    let hold = shop.hold(0, 1, "");
    assert_eq!(hold_one(shop), Err(Rejection::PassSpent { left: 0 }));
    for (name, result) in [("Bob", Err(Rejection::NamesDiffer)), ("Ada", Ok(()))] {
        let (order, holders) = (OrderId(hold.0), vec![(0, with_document(name))]);
        assert_eq!(
            shop.apply(Service::DescribeCheckout { order, hold: Some(hold), contact: None, holders, group: 0 }),
            result
        );
    }
}

#[test]
fn visitors_join_and_are_admitted_only_within_their_channels_quota() {
    let shop = &mut with_lobby(NEWEST_LEVEL);
    let set_cap = |shop: &mut Shop, cap| {
        let mut rules = shop.sale.rules().clone();
        rules.channels = [0, 1].map(|it| ChannelRules { channel: ChannelId(it), floor: 0, cap, hold_ttl_ms: 0 }).into();
        shop.run(Command::SetRules(Box::new(rules)));
    };
    set_cap(shop, 0);
    let join = Command::JoinRoom { visitor: ADA, class: 0, party: 2 };
    assert_eq!(shop.apply(join.clone()), Err(Rejection::ChannelQuota { left: 0 }));
    set_cap(shop, 1);
    shop.run(join);
    shop.sale = Sale::restore(shop.sale.export()).unwrap();
    admit(shop);
    assert!(matches!(status(shop).turn, QueueState::Waiting { .. }));
    set_cap(shop, 2);
    admit(shop);
    assert!(matches!(status(shop).turn, QueueState::Admitted { .. }));
}

#[test]
fn kept_pass_outlasts_its_lifetime_but_is_never_shortened() {
    let shop = &mut with_lobby(NEWEST_LEVEL);
    arrive(shop, 1, 0);
    admit(shop);
    let first_ms = shop.now_ms;
    for (after_ms, for_ms, ends_after_ms) in
        [(1_000, 10_000, 60_000), (59_000, 10_000, 69_000), (68_000, 99_000, 98_000)]
    {
        shop.now_ms = first_ms + after_ms;
        shop.run(Service::KeepPasses { for_ms });
        assert_eq!(status(shop).turn, QueueState::Admitted { ends_ms: first_ms + ends_after_ms, tickets_left: 8 });
    }
    shop.now_ms = first_ms + 97_999;
    assert_eq!(hold_one(shop), Ok(()));
    shop.now_ms += 1;
    shop.run(Service::KeepPasses { for_ms: 10_000 });
    assert_eq!(status(shop).turn, QueueState::Served);
}

#[test]
fn resale_offer_goes_to_the_queue_in_its_order() {
    let shop = &mut with_lobby(NEWEST_LEVEL);
    set_fairness(shop, true);
    arrive(shop, 1, 0);
    admit(shop);
    hold_one(shop).unwrap();
    let (hold, order) = (shop.sale.holds().next().unwrap().id, OrderId(77));
    shop.run(Command::ConfirmHold { hold, order, payment: crate::policy::shop::charge().reference });
    // Visitor 3 has left no address, and visitor 5 is in the slow lane.
    for (id, class) in [(5, SLOW_CLASS), (3, 0), (4, 0), (2, 0)] {
        arrive(shop, id, class);
        if id != 3 {
            shop.run(Service::DescribeVisitor { visitor: VisitorId(id), contact: email(&format!("fan{id}")) });
        }
    }
    shop.run(Service::OfferTicket { order, place: 0, price: Some(100) });
    let ticket = onsale_core::ticket::TicketNumber::default();
    for id in [4, 2, 5] {
        let turn = shop.sale.resale_turn(ticket).unwrap().clone();
        assert_eq!(turn.buyer, BuyerId(id));
        let topic = OutboxTopic::ResaleReserved { until_ms: turn.until_ms };
        assert_eq!(guest_messages(&shop.sale).last(), Some(&(topic, email(&format!("fan{id}")))));
        // `Shop::deal` buys as visitor 2.
        if id != 2 {
            assert_eq!(shop.deal(Deal::Resale { ticket, price: 100 }, 0), Err(Rejection::OfferTaken));
        }
        shop.now_ms = turn.until_ms;
        shop.run(Command::ExpireHolds);
    }
    assert_eq!(shop.sale.resale_turn(ticket), None);
}
