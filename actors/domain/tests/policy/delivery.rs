//! Tests the default email destination, and the lists of undelivered messages.
//!
//! A *destination* is a service that delivers the messages in the sale's outbox. Its `OutboxCursor` has the index of the
//! `next` message to send, and the messages that failed or are being retried. A message's `sequence` is its index plus
//! one. The sender reports its results with `RecordAttempts`, staff correct or dismiss failures with `ResolveMessages`,
//! and `RewindPost` redelivers from an index.

use onsale_core::ids::OrderId;
use onsale_domain::command::Command;
use onsale_domain::command::Service::*;
use onsale_domain::orders::outbox::{Attempts, OutboxCursor, UndeliveredMessage};
use onsale_domain::tickets::Resolution;

use crate::policy::shop::{NEWEST_LEVEL, Shop};
use crate::policy::vault::envelope;

fn set_default(shop: &mut Shop, name: &str) {
    shop.run(SetDefaultEmail { destination: name.into() });
}

fn buy_with_address(shop: &mut Shop) -> OrderId {
    let order = shop.buy(1, "");
    let contact = Some(envelope("old", |tags, tag| tags.mail = tag));
    shop.run(DescribeOrder { order, contact, referral: String::new() });
    order
}

fn destinations(shop: &Shop) -> Vec<&str> {
    let cursors = &shop.sale.after_sale_header().positions;
    cursors.iter().map(|it| &*it.destination).collect()
}

/// Returns the delivery progress of the first destination.
fn cursor(shop: &Shop) -> &OutboxCursor {
    &shop.sale.after_sale_header().positions[0]
}

/// Returns a sale whose first message has failed, and whose second is being retried.
fn with_undelivered() -> (Shop, Attempts) {
    let mut shop = Shop::new("");
    set_default(&mut shop, "mail");
    let [failed, retrying] = [1, 2].map(|sequence| {
        vec![UndeliveredMessage {
            sequence,
            order: Some(buy_with_address(&mut shop)),
            attempts: 1,
            ..Default::default()
        }]
    });
    let attempts = Attempts { destination: "mail".into(), next: 2, retrying, failed, ..Attempts::default() };
    shop.run(RecordAttempts { attempts: attempts.clone() });
    (shop, attempts)
}

fn select(sequence: u32) -> Resolution {
    Resolution { destination: "mail".into(), sequence: Some(sequence), ..Resolution::default() }
}

#[test]
fn an_event_from_before_the_upgrade_emails_nobody() {
    let mut shop = Shop::at_level(2, crate::policy::shop::PRICES, "");
    shop.sale.raise_level(NEWEST_LEVEL);
    shop.set_policy("transfer = 'gift'");
    buy_with_address(&mut shop);
    assert_eq!((destinations(&shop).len(), shop.sale.outbox_len()), (0, 0));
}

#[test]
fn the_default_applies_while_the_policy_has_no_list() {
    let mut shop = Shop::new("");
    set_default(&mut shop, "relay");
    for (policy, expected) in
        [("notifications = []", &[][..]), ("notifications = ['mail']", &["mail"]), ("transfer = 'gift'", &["relay"])]
    {
        shop.set_policy(policy);
        assert_eq!(destinations(&shop), expected);
        shop.run(Command::ReopenSale);
        assert_eq!(destinations(&shop), expected);
    }
}

#[test]
fn an_order_without_an_address_adds_nothing_to_the_default_outbox() {
    let mut shop = Shop::new("");
    set_default(&mut shop, "mail");
    buy_with_address(&mut shop);
    shop.buy(1, "");
    assert_eq!(shop.sale.outbox_len(), 1);
}

#[test]
fn undelivered_messages_survive_a_new_default_and_a_policy_that_names_it() {
    let (mut shop, attempts) = with_undelivered();
    set_default(&mut shop, "relay");
    set_default(&mut shop, "mail");
    shop.set_policy("notifications = ['mail']");
    assert_eq!(cursor(&shop).retrying, attempts.retrying);
    assert_eq!(cursor(&shop).failed, attempts.failed);
    assert_eq!(shop.sale.pending_destinations().count(), 1);
}

#[test]
fn a_correction_queues_the_same_message_and_no_other() {
    let (mut shop, attempts) = with_undelivered();
    let contact = Some(envelope("new", |tags, tag| tags.mail = tag));
    let resolution = Resolution { contact: contact.clone(), ..select(1) };
    shop.run(ResolveMessages { resolution });
    assert_eq!(shop.sale.contact(attempts.failed[0].order.unwrap()), contact.as_ref());
    assert_eq!(cursor(&shop).oldest_waiting(), 0);
    assert_eq!(cursor(&shop).failed_count(), 0);
    assert_eq!(shop.sale.outbox_len(), 2);
}

#[test]
fn a_late_record_undoes_neither_a_dismissal_nor_a_redelivery() {
    let (mut shop, attempts) = with_undelivered();
    let late = RecordAttempts { attempts: Attempts { from: 2, ..attempts } };
    let resolution = Resolution { is_dismissal: true, ..select(2) };
    shop.run(ResolveMessages { resolution });
    shop.run(late.clone());
    assert_eq!(shop.sale.pending_destinations().count(), 0);
    shop.run(RewindPost { destination: "mail".into(), next: 0 });
    shop.run(late);
    assert_eq!(cursor(&shop).next, 0);
    assert_eq!(cursor(&shop).failed_count(), 0);
}

#[test]
fn resent_confirmation_is_a_new_message_with_its_own_delivery() {
    let mut shop = Shop::new("");
    set_default(&mut shop, "mail");
    let order = buy_with_address(&mut shop);
    buy_with_address(&mut shop);
    shop.run(ResendOrder { order });
    let attempts = Attempts {
        destination: "mail".into(),
        next: 3,
        // These are sequences. 0 and 99 do not exist, and must be ignored.
        delivered: vec![0, 2, 3, 99],
        channel: 1,
        ..Attempts::default()
    };
    shop.run(RecordAttempts { attempts });
    let entries = shop.sale.outbox_of(0).map(|(index, entry)| (index, entry.delivered));
    // Of the first order's two messages, only the resent one (index 2, sequence 3) is marked as delivered.
    assert_eq!(Vec::from_iter(entries), [(0, 0), (2, 1)]);
    assert!((0..3).all(|index| shop.sale.outbox_entry(index).unwrap().has_stable_id));

    shop.run(Command::CancelOrder { order });
    assert!(shop.apply(ResendOrder { order }).is_err());
}
