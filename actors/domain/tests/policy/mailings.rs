//! Tests who gets a message to an event's buyers, and when its reminder is due.

use std::sync::Arc;

use onsale_core::ids::OrderId;
use onsale_core::rules::SaleRules;
use onsale_domain::Sale;
use onsale_domain::command::Service;
use onsale_domain::customers::mailings::Filter;
use onsale_domain::event::options::EventOptions;

use crate::policy::contacts::email;
use crate::policy::shop::{DAY_MS, Shop};
use crate::policy::test_event::{TestEvent, at};

/// Returns the numbers of the matching contacts.
pub fn holders(sale: &Sale, filter: &Filter) -> Vec<u32> {
    let found = sale.ticket_holders(&[0, 1, 2, 3], filter, sale.now_ms()).found;
    found.iter().map(|it| it.number).collect()
}

fn contact(order: OrderId) -> Service {
    Service::DescribeOrder { order, contact: Some(email("Ada")), referral: String::new() }
}

#[test]
fn message_follows_an_accepted_gift_and_ends_with_a_refund() {
    let mut shop = Shop::new("returns.refund_tiers = [{ before = '1 h', percent = 50 }]");
    let all = Filter::default();
    let order = shop.buy(2, "");
    shop.run(contact(order));
    shop.run(Service::OfferGift { order, place: 0, recipient: email("Bob") });
    assert_eq!(holders(&shop.sale, &all), [0]);
    shop.run(Service::AcceptGift { order, place: 0, gift: 2, holder: None, recipient: None });
    let both = holders(&shop.sale, &all);
    assert_eq!(both.len(), 2);
    shop.refund(order, &[1]).unwrap();
    assert_eq!(holders(&shop.sale, &all), both[1..]);
}

#[test]
fn slot_has_its_own_audience_and_reminder_until_the_event_is_cancelled() {
    let mut event = TestEvent::example("museum", SaleRules::default(), "2083-02-01T10:00Z").open();
    let slot = "Entry 2083-03-02 11:00";
    for section in ["Yearly card", slot] {
        let order = event.buy(&[event.standing(section, 1)]).unwrap();
        event.apply(contact(order)).unwrap();
    }
    let start_ms = at("2083-03-02T11:00+01:00");
    let [mut by_slot, mut by_day, mut by_type, mut reminder] = <[Filter; 4]>::default();
    by_slot.section = Some(event.section(slot));
    by_day.day_ms = Some((start_ms, start_ms + 1));
    by_type.ticket_type = Some("unsold".into());
    reminder.reminded_starts_ms.insert(start_ms);
    assert!(holders(&event.sale, &by_type).is_empty() && holders(&event.sale, &reminder).is_empty());

    let policy = Arc::clone(event.sale.policy());
    let options = Arc::new(EventOptions { reminder_ms: Some(DAY_MS), ..EventOptions::default() });
    event.apply(Service::SetPolicyWithOptions { policy, options }).unwrap();
    for filter in [&by_slot, &by_day, &reminder] {
        assert_eq!(holders(&event.sale, filter), [1]);
    }
    let is_due = |before_ms: u64| event.sale.starts_to_remind_of(start_ms - before_ms).contains(&start_ms);
    assert_eq!([DAY_MS + 1, DAY_MS, 0].map(is_due), [false, true, false]);
    event.apply(Service::CancelEvent).unwrap();
    assert!(holders(&event.sale, &reminder).is_empty());
}

#[test]
fn message_reaches_the_buyers_whom_a_cancellation_refunded() {
    let mut shop = Shop::new("returns.refund_tiers = [{ before = '1 h', percent = 50 }]");
    let (returned, kept) = (shop.buy(1, ""), shop.buy(2, ""));
    shop.run(contact(returned));
    shop.run(contact(kept));
    shop.refund(returned, &[]).unwrap();
    shop.run(Service::CancelEvent);
    shop.run(Service::SweepOrders);
    assert!(shop.sale.tickets(kept).is_err());
    assert_eq!(holders(&shop.sale, &Filter::default()), [1]);
}

#[test]
fn only_a_message_about_a_cancelled_slot_reaches_its_refunded_buyers() {
    let mut event = TestEvent::example("museum", SaleRules::default(), "2083-02-01T10:00Z").open();
    let slot = "Entry 2083-03-02 11:00";
    let order = event.buy(&[event.standing(slot, 1)]).unwrap();
    event.apply(contact(order)).unwrap();
    let section = event.section(slot);
    event.apply(crate::policy::plan::cancel(section)).unwrap();
    event.apply(Service::SweepOrders).unwrap();
    assert!(holders(&event.sale, &Filter::default()).is_empty());
    assert_eq!(holders(&event.sale, &Filter { section: Some(section), ..Filter::default() }), [0]);
}
