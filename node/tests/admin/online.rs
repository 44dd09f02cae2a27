//! The link of an online event reaches the holders of valid tickets, and nobody else.

use bytes::Bytes;
use onsale_proto::channel::v1 as pb;
use serde_json::json;

use crate::admin::gift_cards::add_seller;
use crate::admin::matrix::fixture::{OPERA, TestNode, best_hold, id, id_text};

const URL: &str = "https://stream.example/hidden-room";

fn online(node: &TestNode, event_id: u64, order_id: &Bytes) -> Option<pb::OnlineAccess> {
    let request = pb::GetTicketsRequest { event_id, order_id: order_id.clone(), ..Default::default() };
    let response: pb::GetTicketsResponse = node.shop_rpc("get_tickets", request).ok()?;
    response.tickets.into_iter().next()?.online
}

#[test]
fn link_is_only_on_valid_tickets() {
    let node = &TestNode::start();
    let event_id = node.add_event(OPERA);
    node.put_on_sale(event_id);
    let (path, order_id) = (format!("/v1/events/{event_id}"), node.order(best_hold(event_id, 1)));
    let change = |body: serde_json::Value| node.call("PATCH", &format!("{path}/online"), &body.to_string()).json();
    assert_eq!(online(node, event_id, &order_id), None);
    assert_eq!(change(json!({ "url": "http://stream.example" }))["status"], 400);
    assert_eq!(change(json!({ "sections": ["Nowhere"] }))["status"], 400);
    let cards = node.call("PATCH", &format!("/v1/events/{}/online", add_seller(node)), "{}").json();
    assert_eq!(cards["status"], 409);

    change(json!({ "note": "Passcode hidden-42" }));
    change(json!({ "url": URL }));
    let expected = pb::OnlineAccess { url: URL.into(), note: "Passcode hidden-42".into() };
    assert_eq!(online(node, event_id, &order_id), Some(expected));
    assert_eq!(node.get(&format!("{path}/online"))["attendance"], "online");
    assert_eq!(node.get(&format!("{path}/online/link"))["url"], URL);

    let request = pb::SearchEventsRequest { event_ids: vec![event_id], ..Default::default() };
    let found: pb::SearchEventsResponse = node.shop_rpc("search_events", request).unwrap();
    assert_eq!(found.events[0].attendance(), pb::Attendance::Online);
    assert!(!format!("{found:?}").contains("hidden-"));
    let order = format!("{path}/orders/{}", id_text(&order_id));
    let status = format!("{path}/online");
    for public in [path.as_str(), status.as_str(), order.as_str(), "/v1/catalogue", "/v1/audit"] {
        assert!(!node.get(public).to_string().contains("hidden-"), "{public}");
    }

    node.put(&format!("{path}/policy"), "transfer = 'free'");
    let [given, offered] = [(); 2].map(|()| node.order(best_hold(event_id, 1)));
    let gift = pb::GiveTicketRequest {
        event_id,
        idempotency_key: id(),
        order_id: given.clone(),
        place: 1,
        ..Default::default()
    };
    node.shop_send("give_ticket", gift).unwrap();
    let offer = pb::OfferTicketRequest {
        event_id,
        idempotency_key: id(),
        order_id: offered.clone(),
        place: 1,
        price: Some(1),
        ..Default::default()
    };
    node.shop_send("offer_ticket", offer).unwrap();
    assert_eq!([&given, &offered].map(|it| online(node, event_id, it)), [None, None]);
    // The recipient's page asks for the place. The giver's link for joining names the earlier generation.
    let request = pb::GetTicketsRequest { event_id, order_id: given, places: vec![1], draw: false };
    let received: pb::GetTicketsResponse = node.shop_rpc("get_tickets", request).unwrap();
    assert_eq!((received.tickets[0].generation, received.tickets[0].online.is_some()), (1, true));

    node.post(&format!("{order}/refund"), r#"{"reason": "ill"}"#);
    assert_eq!(online(node, event_id, &order_id), None);
    node.call_ok("DELETE", &format!("{path}/online"), "");
    assert_eq!(node.get(&format!("{path}/online/link"))["url"], "");
}
