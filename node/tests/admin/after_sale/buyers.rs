//! Tests the rpcs that let a shop without a database find and show a buyer's orders.
//!
//! A `place` is a ticket's position in its order, from 1. `return_tickets` refunds tickets, and `redeem` scans one and
//! returns the reason for refusing it, or "" if it is admitted.

use bytes::Bytes;
use pb::OrderEnding;

use super::*;

const ADA: &str = "ada@example.org";
const BOB: &str = "bob@example.org";

fn contact(mail: &str) -> Option<pb::Contact> {
    Some(pb::Contact { mail: mail.into(), invoice_to: "1 High Street".into(), ..Default::default() })
}

fn set_email(sale: &TestSale, order: &Bytes, mail: &str) {
    sale.set_contact(order.clone(), contact(mail));
}

/// Returns each order's number, how it ended, and the position of the ticket that was given to this address (or 0).
fn list(sale: &TestSale, mail: &str) -> Vec<(u32, OrderEnding, u32)> {
    let person = Some(pb::Person { known_by: Some(pb::person::KnownBy::Mail(mail.into())), is_verified: false });
    let request = pb::ListOrdersRequest { person, allows_partial: false };
    let orders = rpc!(sale, AfterSale.list_orders, request).unwrap().orders;
    Vec::from_iter(orders.into_iter().map(|listed| {
        let order = listed.order.unwrap();
        (order.number, order.ending(), listed.gift_place)
    }))
}

fn details(sale: &TestSale, order: &Bytes) -> pb::GetOrderDetailsResponse {
    let request = pb::GetOrderDetailsRequest { event_id: sale.event, order_id: order.clone(), with_actions: true };
    rpc!(sale, AfterSale.get_order_details, request).unwrap()
}

/// Returns whether each ticket can be returned, exchanged, given away and resold.
fn actions(sale: &TestSale, order: &Bytes) -> Vec<[bool; 4]> {
    let tickets = details(sale, order).tickets.into_iter();
    tickets.map(|it| [it.can_return, it.can_exchange, it.can_give, it.can_resell]).collect()
}

/// Waits for an email to an address, and returns its text.
fn email(inbox: &Path, to: &str) -> String {
    until(to, || {
        let message = read_messages(inbox).find(|it| it["data"]["to"] == to)?;
        message["data"]["text"].as_str().map(String::from)
    })
}

#[test]
fn email_address_finds_current_orders_and_their_codes() {
    let inbox = tempfile::tempdir().unwrap();
    let config = format!(
        "[[notifications.destinations]]\nname = 'mail'\ncarries = 'email'\nto = 'file:{}'",
        inbox.path().display()
    );
    let sale = TestSale::open(toml::from_str(&config).unwrap(), "transfer = 'free'");
    list_follows_exchanges_gifts_and_new_addresses(&sale);
    correction_moves_both_orders_of_an_exchange(&sale);
    rotating_only_withholds_static_codes(&sale, inbox.path());
    sign_in_email_needs_no_order(&sale, inbox.path());
}

fn list_follows_exchanges_gifts_and_new_addresses(sale: &TestSale) {
    let old = sale.block_on(sale.shop.buy(2)).order_id;
    set_email(sale, &old, "typo@example.org");
    set_email(sale, &old, ADA);
    assert_eq!(details(sale, &old).invoices[0].total, 10_000);
    let seats = vec![pb::SeatRun { section: 0, first: 498, count: 2 }];
    let new = sale.block_on(sale.shop.exchange(&old, &[], seats)).order_id;
    let exchanged = (1, OrderEnding::Exchanged, 0);
    let current = (2, OrderEnding::Unspecified, 0);
    assert_eq!(list(sale, "Ada@Example.org"), [current, exchanged]);
    let old_order = details(sale, &old).order.unwrap();
    assert_eq!(old_order.successor_order_ids, [&new[..]]);

    // A gift gets a new code (the next `generation`), and the buyer loses control of it.
    let gift = pb::GiveTicketRequest {
        event_id: sale.event,
        idempotency_key: sale.shop.next_key(),
        order_id: new.clone(),
        place: 2,
        recipient: contact(BOB),
        ..Default::default()
    };
    rpc!(sale, AfterSale.give_ticket, gift).unwrap();
    let tickets = sale.block_on(sale.shop.tickets(&new));
    let states = Vec::from_iter(tickets.iter().map(|it| (it.is_given, it.generation)));
    assert_eq!(states, [(false, 0), (true, 1)]);
    assert_eq!(actions(sale, &new), [[true; 4], [false; 4]]);
    assert_eq!(list(sale, BOB), [(2, OrderEnding::Unspecified, 2)]);

    set_email(sale, &new, "eve@example.org");
    assert_eq!(list(sale, ADA), [exchanged]);
    assert_eq!(details(sale, &old).email_changes, 1);
    assert_eq!(details(sale, &new).email_changes, 2);
    sale.block_on(sale.shop.return_tickets(&new, &[1, 2]));
    let refunded = (2, OrderEnding::Refunded, 0);
    assert_eq!(list(sale, "eve@example.org"), [refunded]);
    assert!(list(sale, BOB).is_empty());
}

fn correction_moves_both_orders_of_an_exchange(sale: &TestSale) {
    let (typo, right) = ("wrong@example.org", "right@example.org");
    let exported = |mail: &str| {
        let person = Some(pb::Person { known_by: Some(pb::person::KnownBy::Mail(mail.into())), is_verified: true });
        let request = pb::ExportSubjectRequest { person };
        let response = rpc!(sale, AfterSale.export_subject, request);
        response.unwrap().entries.len()
    };
    let old = sale.block_on(sale.shop.buy(2)).order_id;
    set_email(sale, &old, typo);
    let seats = vec![pb::SeatRun { section: 0, first: 498, count: 2 }];
    let new = sale.block_on(sale.shop.exchange(&old, &[], seats)).order_id;
    for (mail, entries) in [(right, 1), (typo, 0)] {
        let report = pb::DisownOrderRequest {
            event_id: sale.event,
            order_id: new.clone(),
            mail: mail.into(),
            is_withdrawn: false,
        };
        let result = rpc!(sale, AfterSale.disown_order, report);
        assert_eq!((result.is_ok(), exported(typo)), (mail == typo, entries));
    }
    let correction = pb::CorrectContactRequest { event_id: sale.event, order_id: new, contact: contact(right) };
    rpc!(sale, AfterSale.correct_contact, correction).unwrap();
    assert_eq!([typo, right].map(|it| list(sale, it).len()), [0, 2]);
    assert_eq!([typo, right].map(exported), [0, 3]);
}

fn rotating_only_withholds_static_codes(sale: &TestSale, inbox: &Path) {
    let earlier = sale.block_on(sale.shop.buy(1)).order_id;
    let (api, event) = (sale.local.api(), sale.event);
    until("the policy is set", || api.set_policy(event, "rotating_code_only = true").ok());
    let later = sale.block_on(sale.shop.buy(1)).order_id;
    let [printed, rotating] = [&earlier, &later].map(|order| sale.block_on(sale.shop.tickets(order)).remove(0));
    assert!(rotating.code.is_empty() && rotating.rotating.is_some());
    assert_eq!(sale.redeem("code", &printed.code), "");
    // The scanned ticket can no longer be changed, and the new policy does not allow resale.
    assert_eq!(actions(sale, &earlier), [[false; 4]]);
    assert_eq!(actions(sale, &later), [[true, true, true, false]]);

    // The box office still issues printable codes.
    let cart = serde_json::json!({ "lines": [{ "quantity": 1 }] });
    let cart = sale.post("counter/holds", cart);
    let body = serde_json::json!({ "hold_id": cart["hold_id"], "payment_reference": "cash" });
    let order = sale.post("counter/orders", body);
    let code = order["tickets"][0]["code"].as_str().unwrap();
    assert_eq!(sale.redeem("code", code), "");

    // The email must not contain a code, which would be a long word.
    set_email(sale, &later, "kim@example.org");
    let text = email(inbox, "kim@example.org");
    assert!(text.contains("not a ticket") && text.split_whitespace().all(|word| word.len() < 80), "{text}");
}

fn sign_in_email_needs_no_order(sale: &TestSale, inbox: &Path) {
    let send = |mail: &str, url: &str| {
        let request = pb::SendLinkRequest {
            idempotency_key: sale.shop.next_key(),
            mail: mail.into(),
            language: "zh".into(),
            url: url.into(),
            code: "ABCDE-12345".into(),
            valid_minutes: 15,
            ..Default::default()
        };
        rpc!(sale, AfterSale.send_link, request).map_err(|error| error.to_string())
    };
    send("li@example.org", "https://shop.example/in").unwrap();
    let text = email(inbox, "li@example.org");
    for part in ["https://shop.example/in", "ABCDE-12345", "15 分钟"] {
        assert!(text.contains(part), "{text}");
    }
    let refusal = send("li@example,org", "shop.example").unwrap_err();
    assert!(refusal.contains("mail:") && refusal.contains("url:"), "{refusal}");
}
