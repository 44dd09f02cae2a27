//! The default email destination, and the lists of undelivered messages.

use domain::after_sale::{Position, UndeliveredMessage};
use domain::command::Service::*;
use domain::command::{Attempts, Command, Resolution};
use domain::ids::OrderId;

use crate::policy::shop::{NEWEST, Shop};
use crate::policy::vault::sealed;

fn set_default(shop: &mut Shop, name: &str) {
    shop.serve(SetDefaultEmail {
        destination: name.into(),
    })
    .unwrap();
}

fn buy_with_address(shop: &mut Shop) -> OrderId {
    let (order, contact) = (
        shop.buy(1, ""),
        Some(sealed("old", |tags, tag| tags.mail = tag)),
    );
    shop.serve(DescribeOrder {
        order,
        contact,
        referral: String::new(),
    })
    .unwrap();
    order
}

fn names(shop: &Shop) -> Vec<&str> {
    shop.sale
        .desk()
        .positions
        .iter()
        .map(|it| &*it.destination)
        .collect()
}

fn position(shop: &Shop) -> &Position {
    &shop.sale.desk().positions[0]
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
    let attempts = Attempts {
        destination: "mail".into(),
        next: 2,
        retrying,
        failed,
        ..Attempts::default()
    };
    shop.serve(RecordAttempts {
        attempts: attempts.clone(),
    })
    .unwrap();
    (shop, attempts)
}

fn select(sequence: u32) -> Resolution {
    Resolution {
        destination: "mail".into(),
        sequence: Some(sequence),
        ..Resolution::default()
    }
}

#[test]
fn an_event_from_before_the_upgrade_emails_nobody() {
    let mut shop = Shop::at_level(2, crate::policy::shop::PRICES, "");
    shop.sale.raise_level(NEWEST);
    shop.set_policy("transfer = 'gift'");
    buy_with_address(&mut shop);
    assert_eq!((names(&shop).len(), shop.sale.news_len()), (0, 0));
}

#[test]
fn the_default_applies_while_the_policy_has_no_list() {
    let mut shop = Shop::new("");
    set_default(&mut shop, "relay");
    for (policy, wanted) in [
        ("notifications = []", &[][..]),
        ("notifications = ['mail']", &["mail"]),
        ("transfer = 'gift'", &["relay"]),
    ] {
        shop.set_policy(policy);
        assert_eq!(names(&shop), wanted);
        shop.ask(Command::ReopenSale).unwrap();
        assert_eq!(names(&shop), wanted);
    }
}

#[test]
fn an_order_without_an_address_adds_nothing_to_the_default_outbox() {
    let mut shop = Shop::new("");
    set_default(&mut shop, "mail");
    buy_with_address(&mut shop);
    shop.buy(1, "");
    assert_eq!(shop.sale.news_len(), 1);
}

#[test]
fn undelivered_messages_survive_a_new_default_and_a_policy_that_names_it() {
    let (mut shop, attempts) = with_undelivered();
    set_default(&mut shop, "relay");
    set_default(&mut shop, "mail");
    shop.set_policy("notifications = ['mail']");
    assert_eq!(
        (&position(&shop).retrying, &position(&shop).failed),
        (&attempts.retrying, &attempts.failed)
    );
    assert_eq!(shop.sale.post_due().count(), 1);
}

#[test]
fn a_correction_queues_the_same_message_and_no_other() {
    let (mut shop, attempts) = with_undelivered();
    let contact = Some(sealed("new", |tags, tag| tags.mail = tag));
    let resolution = Resolution {
        contact: contact.clone(),
        ..select(1)
    };
    shop.serve(ResolveMessages { resolution }).unwrap();
    assert_eq!(
        shop.sale.contact(attempts.failed[0].order.unwrap()),
        contact.as_ref()
    );
    assert_eq!(
        (
            position(&shop).oldest_waiting(),
            position(&shop).failed_count(),
            shop.sale.news_len()
        ),
        (0, 0, 2)
    );
}

#[test]
fn a_late_record_undoes_neither_a_dismissal_nor_a_redelivery() {
    let (mut shop, attempts) = with_undelivered();
    let late = RecordAttempts {
        attempts: Attempts {
            from: 2,
            ..attempts
        },
    };
    let resolution = Resolution {
        is_dismissal: true,
        ..select(2)
    };
    shop.serve(ResolveMessages { resolution }).unwrap();
    shop.serve(late.clone()).unwrap();
    assert_eq!(shop.sale.post_due().count(), 0);
    shop.serve(RewindPost {
        destination: "mail".into(),
        next: 0,
    })
    .unwrap();
    shop.serve(late).unwrap();
    assert_eq!(
        (position(&shop).next, position(&shop).failed_count()),
        (0, 0)
    );
}

#[test]
fn resent_confirmation_is_a_new_message_with_its_own_delivery() {
    let mut shop = Shop::new("");
    set_default(&mut shop, "mail");
    let order = buy_with_address(&mut shop);
    buy_with_address(&mut shop);
    shop.serve(ResendOrder { order }).unwrap();
    let attempts = Attempts {
        destination: "mail".into(),
        next: 3,
        delivered: vec![0, 2, 3, 99],
        channel: 1,
        ..Attempts::default()
    };
    shop.serve(RecordAttempts { attempts }).unwrap();
    let entries = shop
        .sale
        .outbox_of(0)
        .map(|(index, entry)| (index, entry.delivered));
    assert_eq!(Vec::from_iter(entries), [(0, 0), (2, 1)]);
    assert!((0..3).all(|index| shop.sale.has_stable_message_id(index)));

    shop.ask(Command::CancelOrder { order }).unwrap();
    assert!(shop.serve(ResendOrder { order }).is_err());
}
