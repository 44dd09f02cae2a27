//! Tests the contact details stored for unpaid orders, gift recipients and waiting-room visitors.
//!
//! The *vault* stores personal data as encrypted, numbered *envelopes*, and its `live_count()` counts them. `Shop` is the
//! fixture: `buy` takes a quantity and a promo code, `hold` takes a section before those, and `run` applies a command
//! that must succeed. A ticket's `place` is its index within its order. A *sweep* is the background pass over the
//! orders that issues the refunds and notices that are due.

use std::sync::Arc;

use onsale_core::ids::{BuyerId, HoldId, OrderId, VisitorId};
use onsale_core::orders::Deal;
use onsale_core::rejection::Rejection;
use onsale_core::rules::SaleRules;
use onsale_core::ticket::TicketNumber;
use onsale_core::venue::{SectionPlan, Venue};
use onsale_core::waiting_room::shuffle::Seed;
use onsale_core::waiting_room::{LaneRules, Plan};
use onsale_domain::Sale;
use onsale_domain::command::{Command, Service};
use onsale_domain::exchanges::make_deal::{MakeDeal, Payer};
use onsale_domain::orders::outbox::OutboxTopic;
use onsale_domain::orders::vault::{Envelope, Terms};

use crate::policy::shop::{DAY_MS, NEWEST_LEVEL, START_MS, Shop, charge};
use crate::policy::vault::{envelope, named};

const POLICY: &str = "notifications = 'mail'\ntransfer = 'free'\nreturns = { exchange = { before = 0 } }";
const FIRST: TicketNumber = TicketNumber { order: 0, place: 0 };

pub fn email(address: &str) -> Arc<Envelope> {
    envelope(address, |tags, tag| tags.mail = tag)
}

/// Returns the command that sets `name` as a checkout's contact, and as the holder of the ticket at `place`.
fn set_contact(hold: HoldId, name: &str, place: u16) -> Service {
    Service::DescribeCheckout {
        order: OrderId(hold.0),
        hold: Some(hold),
        contact: Some(email(name)),
        holders: vec![(place, named(name))],
        group: 0,
    }
}

/// Starts Ada's payment for one ticket. The order has the ID of its hold.
fn check_out(shop: &mut Shop) -> OrderId {
    let hold = shop.hold(0, 1, "");
    shop.run(set_contact(hold, "Ada", 0));
    let (order, provider) = (OrderId(hold.0), charge().provider);
    shop.run(Command::StartPayment { hold, order, provider });
    order
}

/// Advances time, drops abandoned checkouts, and returns the number of entries left in the vault of personal data.
fn purge_after_days(shop: &mut Shop, days: u64) -> u32 {
    shop.now_ms += days * DAY_MS;
    shop.run(Command::ExpireHolds);
    let (orders, _) = shop.sale.abandoned_checkouts(OrderId(0), shop.now_ms);
    shop.run(Service::DropCheckouts { orders });
    shop.sale.vault().live_count()
}

fn confirmations(sale: &Sale) -> usize {
    let entries = (0..).map_while(|number| sale.outbox_entry(number));
    entries.filter(|entry| matches!(entry.topic, OutboxTopic::Addressed { .. })).count()
}

/// Returns the messages that would now be sent to guests: people without an order, such as gift recipients.
pub fn guest_messages(sale: &Sale) -> Vec<(OutboxTopic, Arc<Envelope>)> {
    let entries = (0..).map_while(|number| sale.outbox_entry(number));
    entries.filter_map(|entry| Some((entry.topic, Arc::clone(&sale.guest(entry)?.envelope)))).collect()
}

fn assert_owned_by_ada(sale: &Sale, order: OrderId) {
    assert_eq!(sale.contact(order), Some(&email("Ada")));
    assert_eq!(sale.holder(FIRST), Some(&named("Ada")));
    assert_eq!((confirmations(sale), sale.vault().live_count()), (1, 2));
}

#[test]
fn payment_applies_contact_and_holders_once_even_if_it_is_late() {
    for days in [0, 13] {
        let mut shop = Shop::new(POLICY);
        let order = check_out(&mut shop);
        assert_eq!(purge_after_days(&mut shop, days), 2);
        assert_eq!(confirmations(&shop.sale), 0);
        shop.pay(order);
        shop.pay(order);
        purge_after_days(&mut shop, 20);
        assert_owned_by_ada(&shop.sale, order);
    }
}

#[test]
fn free_order_gets_its_contact_at_once() {
    let prices = "currency = 'EUR'\ntype = { id = 'adult' }\nprices = { A = 0, B = 1, C = 1 }";
    let mut shop = Shop::at_level(NEWEST_LEVEL, prices, POLICY);
    let order = check_out(&mut shop);
    assert_owned_by_ada(&shop.sale, order);
}

#[test]
fn dropping_unpaid_checkouts_does_not_count_as_an_erasure() {
    let mut shop = Shop::new(POLICY);
    let (order, provider) = (check_out(&mut shop), charge().provider);
    shop.run(Command::ReleaseHold { hold: HoldId(order.0) });
    shop.run(Command::ClosePayment { order, provider });
    assert_eq!(shop.sale.vault().live_count(), 0);

    check_out(&mut shop);
    let never_started = shop.hold(0, 1, "");
    shop.run(set_contact(never_started, "Bob", 0));
    // Each checkout has two envelopes. Bob's go once his hold has expired; Ada's wait two weeks for a late payment.
    let remaining = [0, 1, 13].map(|days| purge_after_days(&mut shop, days));
    assert_eq!(remaining, [4, 2, 0]);
    assert_eq!(shop.sale.vault().header().erasures, 0);
}

#[test]
fn erased_checkout_stays_erased_after_payment() {
    let mut shop = Shop::new(POLICY);
    let order = check_out(&mut shop);
    shop.run(Service::EraseEnvelopes { numbers: vec![0, 1] });
    shop.pay(order);
    assert_eq!(shop.sale.tickets_sold(), 1);
    assert_eq!(shop.sale.vault().live_count(), 0);
}

#[test]
fn wrong_holders_are_refused_before_payment() {
    let mut shop = Shop::new(POLICY);
    let hold = shop.hold(0, 1, "");
    assert_eq!(shop.apply(set_contact(hold, "Ada", 1)), Err(Rejection::UnknownTicket));
    let terms = Arc::new(Terms { real_names: true, ..Terms::default() });
    shop.run(Service::SetPrivacy { terms });
    assert_eq!(shop.apply(set_contact(hold, "Ada", 0)), Err(Rejection::DocumentNeeded));
    assert_eq!(shop.sale.vault().live_count(), 0);
}

#[test]
fn exchange_takes_a_new_contact_but_no_new_holder() {
    let mut shop = Shop::new(POLICY);
    let old = check_out(&mut shop);
    shop.pay(old);
    let hold = shop.hold(1, 1, "");
    shop.run(set_contact(hold, "Bob", 0));
    let (order, provider) = (OrderId(hold.0), charge().provider);
    let deal = Deal::Exchange { old, places: Vec::new() };
    let ask = MakeDeal { order, hold, buyer: BuyerId(1), deal, payer: Payer::Provider { provider } };
    shop.run(Service::MakeDeal { params: ask });
    shop.pay(order);
    assert_eq!(shop.sale.contact(order), Some(&email("Bob")));
    assert_eq!(shop.sale.holder(TicketNumber { order: 1, place: 0 }), Some(&named("Ada")));
    assert_eq!(confirmations(&shop.sale), 2);
}

#[test]
fn ticket_is_sent_again_once_when_it_gets_a_name() {
    let mut shop = Shop::new(POLICY);
    let (order, place) = (shop.buy(1, ""), 0);
    shop.run(Service::DescribeOrder { order, contact: Some(email("Ada")), referral: String::new() });
    let before = shop.sale.outbox_len();
    for _ in 0..2 {
        shop.run(Service::DescribeTicket { order, place, holder: Some(named("Bob")), medium: None, by_staff: false });
    }
    let topics = (before..shop.sale.outbox_len()).map(|number| shop.sale.outbox_entry(number).unwrap().topic);
    assert_eq!(Vec::from_iter(topics), [OutboxTopic::HolderNamed { place }]);
}

#[test]
fn latest_recipient_gets_each_code_and_each_change_of_the_event() {
    let mut shop = Shop::new(POLICY);
    let (order, place) = (shop.buy(2, ""), 1);
    for name in ["Bob", "Eve"] {
        shop.run(Service::SendTicket { order, place, holder: None, recipient: email(name) });
    }
    // Each transfer or reissue increments the `generation` of the ticket's code.
    let gift = |generation| (OutboxTopic::Given { place, generation }, email("Eve"));
    let passed_on_topic = OutboxTopic::GiftPassedOn { place, contact: 0 };
    let passed_on = || (passed_on_topic, email("Bob"));
    assert_eq!(guest_messages(&shop.sale), [passed_on(), gift(2)]);
    shop.run(Command::ReissueTicket { order, place });
    shop.run(Service::PostponeEvent { starts_at_ms: START_MS + DAY_MS, answer_until_ms: START_MS });
    shop.run(Service::SweepOrders);
    let moved = (OutboxTopic::GiftMoved { place }, email("Eve"));
    assert_eq!(guest_messages(&shop.sale), [passed_on(), gift(3), moved]);
    shop.run(Service::CancelEvent);
    shop.run(Service::SweepOrders);
    let cancelled = (OutboxTopic::GiftCancelled { place }, email("Eve"));
    assert_eq!(guest_messages(&shop.sale), [passed_on(), cancelled]);
}

#[test]
fn visitors_are_notified_of_their_turn_and_of_returned_tickets() {
    let mut shop = Shop::new("");
    let sections = [0, 1, 2].map(|category| SectionPlan::General { capacity: 1, category }).into();
    shop.sale = Sale::new(&Venue { sections }, SaleRules::default(), 1, NEWEST_LEVEL).unwrap();
    shop.set_policy("notifications = 'mail'");
    let plan = Plan {
        lobby_at_ms: shop.now_ms,
        open_at_ms: shop.now_ms + 1,
        seed: Seed([1; 32]),
        waits_for_beacon: false,
        pass_ttl_ms: 60_000,
        pass_tickets: 3,
        ceilings: Default::default(),
        lanes: vec![LaneRules { channel: None, class: None, weight: 1 }],
    };
    let (_, prices) = Shop::new("").sale.price_list().unwrap();
    shop.run(Command::SetPrices(prices));
    shop.run(Command::OpenRoom(Box::new(plan)));
    shop.now_ms += 1;
    let until_ms = shop.now_ms + 60_000;
    let join = |shop: &mut Shop, id, name| {
        let visitor = VisitorId(id);
        shop.run(Command::JoinRoom { visitor, class: 0, party: 3 });
        shop.run(Service::DescribeVisitor { visitor, contact: email(name) });
        shop.run(Command::ReleaseVisitors { up_to: 9 });
    };

    // Ada is admitted. After she holds one of the three places, no other party of three fits. Bob corrects a typo in
    // his address, and Eve leaves.
    join(&mut shop, 1, "Ada");
    join(&mut shop, 1, "Ada");
    let hold = shop.hold(0, 1, "");
    for (id, name) in [(2, "Eve"), (3, "Bbo"), (3, "Bob")] {
        join(&mut shop, id, name);
    }
    shop.run(Command::LeaveRoom { visitor: VisitorId(2) });
    let mut expected = vec![(OutboxTopic::Admitted { until_ms }, email("Ada"))];
    assert_eq!(guest_messages(&shop.sale), expected);
    assert_eq!(shop.sale.vault().live_count(), 2);

    // Releasing the hold makes room for Bob's party.
    shop.run(Command::ReleaseHold { hold });
    shop.run(Command::ReleaseVisitors { up_to: 9 });
    expected.push((OutboxTopic::AvailableAgain { until_ms }, email("Bob")));
    assert_eq!(guest_messages(&shop.sale), expected);
    purge_after_days(&mut shop, 1);
    assert_eq!(guest_messages(&shop.sale), []);
}
