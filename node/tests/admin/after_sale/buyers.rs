//! What a shop without a database can find out about a buyer's orders.

use bytes::Bytes;
use pb::OrderEnding;

use super::*;

const ADA: &str = "ada@example.org";
const BOB: &str = "bob@example.org";

fn contact(mail: &str) -> Option<pb::Contact> {
    Some(pb::Contact {
        mail: mail.into(),
        invoice_to: "1 High Street".into(),
        ..Default::default()
    })
}

fn address(night: &Night, order: &Bytes, mail: &str) {
    night.set_contact(order.clone(), contact(mail));
}

/// Returns each order's number, ending and gift.
fn list(night: &Night, mail: &str) -> Vec<(u32, OrderEnding, u32)> {
    let person = Some(pb::Person {
        known_by: Some(pb::person::KnownBy::Mail(mail.into())),
    });
    let orders = rpc!(
        night,
        AfterSale.list_orders,
        pb::ListOrdersRequest { person }
    )
    .unwrap()
    .orders;
    Vec::from_iter(orders.into_iter().map(|listed| {
        let order = listed.order.unwrap();
        (order.number, order.ending(), listed.gift_place)
    }))
}

fn details(night: &Night, order: &Bytes) -> pb::GetOrderDetailsResponse {
    let request = pb::GetOrderDetailsRequest {
        event_id: night.event,
        order_id: order.clone(),
        with_actions: true,
    };
    rpc!(night, AfterSale.get_order_details, request).unwrap()
}

fn actions(night: &Night, order: &Bytes) -> Vec<[bool; 4]> {
    let tickets = details(night, order).tickets.into_iter();
    tickets
        .map(|it| [it.can_return, it.can_exchange, it.can_give, it.can_resell])
        .collect()
}

/// Waits for an email to an address, and returns its text.
fn email(inbox: &Path, to: &str) -> String {
    until(to, || {
        inbox.read_dir().ok()?.flatten().find_map(|file| {
            let message: Value = serde_json::from_slice(&std::fs::read(file.path()).ok()?).ok()?;
            message["data"]["text"]
                .as_str()
                .filter(|_| message["data"]["to"] == to)
                .map(String::from)
        })
    })
}

#[test]
fn address_leads_to_current_orders_and_their_codes() {
    let inbox = tempfile::tempdir().unwrap();
    let config = format!(
        "[[post.destinations]]\nname = 'mail'\ncarries = 'mail'\nto = 'file:{}'",
        inbox.path().display()
    );
    let night = Night::open(toml::from_str(&config).unwrap(), "transfer = 'free'");
    list_follows_exchanges_gifts_and_new_addresses(&night);
    rotating_only_withholds_static_codes(&night, inbox.path());
    sign_in_email_needs_no_order(&night, inbox.path());
}

fn list_follows_exchanges_gifts_and_new_addresses(night: &Night) {
    let old = night.wait(night.shop.buy(2)).order_id;
    address(night, &old, "typo@example.org");
    address(night, &old, ADA);
    assert_eq!(details(night, &old).invoices[0].total, 10_000);
    let seats = vec![pb::SeatRun {
        section: 0,
        first: 498,
        count: 2,
    }];
    let new = night.wait(night.shop.exchange(&old, &[], seats)).order_id;
    let (exchanged, current) = (
        (1, OrderEnding::Exchanged, 0),
        (2, OrderEnding::Unspecified, 0),
    );
    assert_eq!(list(night, "Ada@Example.org"), [current, exchanged]);
    assert_eq!(
        details(night, &old).order.unwrap().successor_order_ids,
        [&new[..]]
    );

    let gift = pb::GiveTicketRequest {
        event_id: night.event,
        idempotency_key: night.shop.key(),
        order_id: new.clone(),
        place: 2,
        recipient: contact(BOB),
        ..Default::default()
    };
    rpc!(night, AfterSale.give_ticket, gift).unwrap();
    let tickets = night.wait(night.shop.tickets(&new));
    assert_eq!(
        Vec::from_iter(tickets.iter().map(|it| (it.is_given, it.generation))),
        [(false, 0), (true, 1)]
    );
    assert_eq!(actions(night, &new), [[true; 4], [false; 4]]);
    assert_eq!(list(night, BOB), [(2, OrderEnding::Unspecified, 2)]);

    address(night, &new, "eve@example.org");
    assert_eq!(list(night, ADA), [exchanged]);
    assert_eq!(
        [&old, &new].map(|order| details(night, order).email_changes),
        [1, 2]
    );
    night.wait(night.shop.give_back(&new, &[1, 2]));
    assert_eq!(
        list(night, "eve@example.org"),
        [(2, OrderEnding::Refunded, 0)]
    );
    assert!(list(night, BOB).is_empty());
}

fn rotating_only_withholds_static_codes(night: &Night, inbox: &Path) {
    let earlier = night.wait(night.shop.buy(1)).order_id;
    until("the policy is set", || {
        night
            .local
            .api()
            .set_policy(night.event, "rotating_code_only = true")
            .ok()
    });
    let later = night.wait(night.shop.buy(1)).order_id;
    let [printed, rotating] =
        [&earlier, &later].map(|order| night.wait(night.shop.tickets(order)).remove(0));
    assert!(rotating.code.is_empty() && rotating.rotating.is_some());
    assert_eq!(night.redeem("code", &printed.code), "");
    assert_eq!(actions(night, &earlier), [[false; 4]]);
    assert_eq!(actions(night, &later), [[true, true, true, false]]);

    let (api, event) = (night.local.api(), night.event);
    let cart = serde_json::json!({ "lines": [{ "quantity": 1 }] });
    let cart: Value = api.post(event, "counter/holds", &cart).unwrap();
    let sale = serde_json::json!({ "hold_id": cart["hold_id"], "payment_reference": "cash" });
    let sold: Value = api.post(event, "counter/orders", &sale).unwrap();
    assert_eq!(
        night.redeem("code", sold["tickets"][0]["code"].as_str().unwrap()),
        ""
    );

    address(night, &later, "kim@example.org");
    let text = email(inbox, "kim@example.org");
    assert!(
        text.contains("not a ticket") && text.split_whitespace().all(|word| word.len() < 80),
        "{text}"
    );
}

fn sign_in_email_needs_no_order(night: &Night, inbox: &Path) {
    let send = |mail: &str, url: &str| {
        let request = pb::SendLinkRequest {
            idempotency_key: night.shop.key(),
            mail: mail.into(),
            language: "zh".into(),
            url: url.into(),
            code: "ABCDE-12345".into(),
            valid_minutes: 15,
            ..Default::default()
        };
        rpc!(night, AfterSale.send_link, request).map_err(|error| error.to_string())
    };
    send("li@example.org", "https://shop.example/in").unwrap();
    let text = email(inbox, "li@example.org");
    for part in ["https://shop.example/in", "ABCDE-12345", "15 分钟"] {
        assert!(text.contains(part), "{text}");
    }
    let refusal = send("li@example,org", "shop.example").unwrap_err();
    assert!(
        refusal.contains("mail:") && refusal.contains("url:"),
        "{refusal}"
    );
}
