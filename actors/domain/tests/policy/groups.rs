//! Tests group buying in the festival example. A group ticket becomes valid if four buyers join the same group within
//! 48 hours, and is refunded otherwise.
//!
//! Until then the ticket is *barred* from entry. `GroupStage::LetGo` means that the group missed its deadline. A
//! *sweep* is the background pass over the orders that issues the refunds and notices that are due. `TakeBack` is a
//! refund by staff, regardless of the policy.

use onsale_core::ids::{OrderId, SaleId};
use onsale_core::orders::Deal;
use onsale_core::payment_reference::PaymentReference;
use onsale_core::rejection::Rejection;
use onsale_core::rejection::Rejection::*;
use onsale_core::rules::SaleRules;
use onsale_domain::command::Service;
use onsale_domain::orders::GroupStage;

use crate::policy::festival::festival;
use crate::policy::shop::{DAY_MS, PARTNER};
use crate::policy::test_event::TestEvent;

fn buy(event: &mut TestEvent, buyer: u128) -> OrderId {
    (event.buyer, event.kind) = (buyer, "crew");
    event.buy(&[event.standing("Weekend", 1)]).unwrap()
}

fn join(event: &mut TestEvent, order: OrderId, name: &str) -> Result<(), Rejection> {
    let name = name.to_owned();
    event.apply(Service::JoinGroup { order, name }).map(drop)
}

fn add_member(event: &mut TestEvent, buyer: u128, name: &str) -> OrderId {
    let order = buy(event, buyer);
    join(event, order, name).unwrap();
    order
}

fn sweep(event: &mut TestEvent) {
    while event.sale.is_sweep_due(event.now_ms) {
        event.run(Service::SweepOrders);
    }
}

fn is_barred(event: &TestEvent, order: OrderId) -> bool {
    let ticket = event.sale.tickets(order).unwrap()[0];
    event.sale.entry_block_reason(&ticket).is_some()
}

#[test]
fn fourth_buyer_validates_the_whole_group() {
    let mut event = festival(SaleRules::default());
    let first = add_member(&mut event, 1, "Anna's crew");
    let again = buy(&mut event, 1);
    assert_eq!(join(&mut event, again, "Anna's crew"), Err(InGroupAlready));
    let leaver = add_member(&mut event, 2, "annas crew");
    event.run(Service::TakeBack { order: leaver, places: Vec::new() });
    add_member(&mut event, 3, "Anna's crew");
    add_member(&mut event, 4, "Anna's crew");
    assert!(is_barred(&event, first), "a buyer who left does not count");
    add_member(&mut event, 5, "Anna's crew");
    assert!(!is_barred(&event, first));
    assert_eq!(join(&mut event, first, "Anna's crew"), Ok(()));
    assert_eq!(join(&mut event, first, "other"), Err(InGroupAlready));
    let late = buy(&mut event, 6);
    assert_eq!(join(&mut event, late, "Anna's crew"), Err(GroupClosed));

    event.now_ms += 2 * DAY_MS;
    sweep(&mut event);
    // The two orders that joined no group are refunded.
    assert_eq!(event.sale.tickets_sold(), 4);
    assert!(!event.sale.has_background_work());
}

#[test]
fn incomplete_group_is_fully_refunded_at_its_founders_deadline() {
    let mut event = festival(SaleRules::default());
    // All refund tiers have ended by now.
    event.now_ms = crate::policy::test_event::at("2083-07-05T10:00Z");
    let early = buy(&mut event, 1);
    event.now_ms += DAY_MS;
    let orders = [add_member(&mut event, 2, "g"), add_member(&mut event, 3, "g"), early];
    join(&mut event, early, "g").unwrap();
    event.now_ms += DAY_MS;
    sweep(&mut event);
    // An older order that joins does not bring the group's deadline forward.
    assert_eq!(event.sale.tickets_sold(), 3);
    event.now_ms += DAY_MS - 1;
    assert!(!event.sale.is_sweep_due(event.now_ms));
    let late = buy(&mut event, 4);
    event.now_ms += 1;
    assert_eq!(join(&mut event, late, "g"), Err(GroupClosed));
    assert_eq!(event.sale.group(PARTNER, "g", event.now_ms).unwrap().stage, GroupStage::LetGo);
    sweep(&mut event);
    assert_eq!(
        orders.map(|order| event.sale.after_sale_record(order).unwrap().returned),
        // The ticket price and the fee, in cents.
        [15_200; 3]
    );
    // Only `late` remains: one pass, which occupies four places.
    assert_eq!(event.sale.counts().sold, 4);
}

#[test]
fn group_ticket_cannot_bypass_refund_tiers_or_the_group_size() {
    let mut event = festival(SaleRules::default());
    let policy = crate::policy::test_event::file("policies", "festival");
    // Comment out the policy's `never` setting, so that it does not cause the rejections below.
    event.set_policy(&policy.replace("never = ", "# ")).unwrap();
    let old = event.buy(&[event.standing("Weekend", 1)]).unwrap();
    assert_eq!(join(&mut event, old, "g"), Err(NotForGroups));
    let waiting = buy(&mut event, 2);
    let hold = event.hold(&[event.standing("Weekend", 1)]).unwrap();
    let places = Vec::new();
    let exchange = Deal::Exchange { old, places };
    assert_eq!(event.deal(exchange, Some(hold)), Err(GroupOpen));
    let seats = event.sale.order(waiting).unwrap().seats.as_slice().to_vec();
    let reseat = Deal::Move { old: waiting, places: Vec::new(), seats };
    assert_eq!(event.deal(reseat, None), Err(GroupOpen));
    let season = Service::BuySeason {
        hold,
        order: OrderId(event.next_id()),
        events: vec![SaleId(1), SaleId(2)],
        payment: PaymentReference::new(b"cash").unwrap(),
    };
    assert_eq!(event.apply(season), Err(GroupOpen));
    let order = event.buy(&[event.standing("Weekend", 2)]).unwrap();
    let places = vec![0];
    let partial_refund = Service::TakeBack { order, places };
    assert_eq!(event.apply(partial_refund), Err(GroupOpen));
    let anonymous = buy(&mut event, 0);
    assert_eq!(join(&mut event, anonymous, "g"), Err(NotForGroups));
}
