//! Tests whose personal data each envelope is, and the correction of a wrong email address.

use std::sync::Arc;

use onsale_core::ids::OrderId;
use onsale_core::orders::Deal;
use onsale_core::rejection::Rejection;
use onsale_domain::command::{Command, Service};
use onsale_domain::customers::Correction;
use onsale_domain::orders::vault::Envelope;

use crate::policy::contacts::email;
use crate::policy::shop::{Shop, charge};
use crate::policy::vault::named;

const POLICY: &str = "notifications = 'mail'\ntransfer = 'free'\nreturns = { exchange = { before = 0 } }";

/// Starts a payment under a mistyped address. The first ticket is Kim's.
fn check_out(shop: &mut Shop, quantity: u16) -> OrderId {
    let hold = shop.hold(0, quantity, "");
    let (order, provider) = (OrderId(hold.0), charge().provider);
    shop.run(Service::DescribeCheckout {
        order,
        hold: Some(hold),
        contact: Some(email("typo")),
        holders: vec![(0, named("Kim"))],
        group: 0,
    });
    shop.run(Command::StartPayment { hold, order, provider });
    order
}

fn paid(quantity: u16) -> (Shop, OrderId) {
    let mut shop = Shop::new(POLICY);
    let order = check_out(&mut shop, quantity);
    shop.pay(order);
    (shop, order)
}

fn correct(order: OrderId, contact: Arc<Envelope>) -> Service {
    let correction = Correction {
        order,
        replaces: email("typo").fingerprint(),
        contact,
        email_changes: 0,
        keeps_codes: false,
        by_staff: true,
        is_dry_run: false,
    };
    Service::CorrectContact { correction }
}

fn give(shop: &mut Shop, order: OrderId, place: u16, name: &str) {
    shop.run(Service::SendTicket { order, place, holder: Some(named(name)), recipient: email(name) });
}

/// Returns what else belongs to an address, or `None` if it is nobody's current contact.
fn owned(shop: &Shop, address: &str) -> Option<Vec<Arc<Envelope>>> {
    let (sale, vault) = (&shop.sale, shop.sale.vault());
    let owner = vault.tagged(email(address).tags.mail, 0).find(|it| sale.owner_of(*it) == Some(*it))?;
    sale.owned_by(owner).into_iter().map(|it| vault.envelope(Some(it)).cloned()).collect()
}

#[test]
fn address_that_a_released_command_replaced_after_an_exchange_keeps_only_its_remaining_tickets() {
    for quantity in [1, 2] {
        let (mut shop, old) = paid(quantity);
        let order = shop.deal(Deal::Exchange { old, places: vec![0] }, 1).unwrap();
        shop.pay(order);
        shop.run(Service::DescribeOrder { order, contact: Some(email("ada")), referral: String::new() });
        let mut expected = vec![named("Kim")];
        expected.extend((quantity == 1).then(|| email("typo")));
        assert_eq!(owned(&shop, "ada"), Some(expected));
        assert_eq!(owned(&shop, "typo"), (quantity == 2).then(Vec::new));
    }
}

#[test]
fn each_holder_of_a_gift_belongs_to_the_person_who_had_it() {
    let (mut shop, order) = paid(1);
    give(&mut shop, order, 0, "Bob");
    give(&mut shop, order, 0, "Eve");
    for (address, holder) in [("typo", "Kim"), ("Bob", "Bob"), ("Eve", "Eve")] {
        assert_eq!(owned(&shop, address), Some(vec![named(holder)]));
    }
}

#[test]
fn correction_replaces_the_buyers_codes_once_and_ends_a_report() {
    let (mut shop, order) = paid(2);
    give(&mut shop, order, 1, "Bob");
    shop.run(Service::DisownOrder { order, contact: email("typo").fingerprint(), is_disowned: true });
    assert_eq!(Vec::from_iter(shop.sale.disowned_orders()), [order]);
    for _ in 0..2 {
        shop.run(correct(order, email("ada")));
    }
    let tickets = shop.sale.tickets(order).unwrap();
    assert_eq!([tickets[0].generation, tickets[1].generation], [1, 1]);
    assert_eq!(shop.sale.email_changes(order), 1);
    assert!(!shop.sale.is_disowned(order));
}

#[test]
fn late_correction_undoes_neither_a_newer_one_nor_an_erasure() {
    let (mut shop, order) = paid(1);
    let mut newer = email("ada");
    Arc::make_mut(&mut newer).sealed = vec![9];
    shop.run(correct(order, newer));
    assert_eq!(shop.apply(correct(order, email("eve"))), Err(Rejection::AlreadyNamed));
    let numbers = Vec::from_iter(shop.sale.contact_number(order));
    shop.run(Service::EraseEnvelopes { numbers });
    assert_eq!(shop.apply(correct(order, email("eve"))), Err(Rejection::UnknownOrder));
    assert_eq!(owned(&shop, "typo"), None);
}

#[test]
fn correction_before_payment_reaches_the_order() {
    let mut shop = Shop::new(POLICY);
    let order = check_out(&mut shop, 1);
    shop.run(correct(order, email("ada")));
    assert_eq!(owned(&shop, "ada"), Some(vec![named("Kim")]));
    assert_eq!(owned(&shop, "typo"), None);
    shop.pay(order);
    assert_eq!(shop.sale.contact(order), Some(&email("ada")));
    assert_eq!(shop.sale.after_sale_record(order).unwrap().email_changes, 1);
}
