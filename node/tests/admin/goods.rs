//! A sale of goods, from its set-up to collection, refund and withdrawal. A shirt costs 20 euros, with 19 % tax.

use bytes::Bytes;
use onsale_proto::channel::v1 as pb;
use serde_json::{Value, json};

use crate::admin::matrix::fixture::{OPERA, TestNode, id, id_text};
use crate::admin::members::TERMS;
use crate::admin::withdrawal::{buy, email_with, request, set_profile, terms, withdraw};

const INSTRUCTIONS: &str = "In the foyer, from six.";

fn goods_terms(second_id: u16) -> String {
    let variants = [(0, "M"), (second_id, "L")];
    let variants = variants.map(|(id, name)| json!({ "product_id": id, "name": name, "has_stock": true }));
    json!({ "instructions": INSTRUCTIONS, "articles": [{ "name": "Shirt", "variants": variants }] }).to_string()
}

/// Returns the ID of a new sale that has 3 shirts of each of two sizes.
pub fn add_stall(node: &TestNode) -> u64 {
    let event = json!({ "name": "Merchandise", "organiser": OPERA, "test_mode": true });
    let products =
        ["Shirt M", "Shirt L"].map(|name| json!({ "name": name, "capacity": 3, "prices": { "item": "20" } }));
    let edits = json!({ "currency": "EUR", "tax": "19", "types": [{ "id": "item" }], "products": products });
    let created = node.post("/v1/events-from-products", &json!({ "event": event, "edits": edits }).to_string());
    let path = format!("/v1/events/{}", created["event_id"]);
    node.put(&format!("{path}/policy"), "[returns]");
    node.put(&format!("{path}/goods-terms"), &goods_terms(1));
    node.put(&format!("{path}/listing"), r#"{"zone": "Europe/Berlin"}"#);
    node.post(&format!("{path}/open"), "");
    created["event_id"].as_u64().unwrap()
}

/// Counts the shirts of size M that cannot be sold.
fn taken(node: &TestNode, stall: u64) -> Value {
    node.get(&format!("/v1/events/{stall}/products"))["products"][0]["taken"].clone()
}

fn open_orders(node: &TestNode, stall: u64) -> usize {
    node.get(&format!("/v1/events/{stall}/collections"))["orders"].as_array().unwrap().len()
}

fn order_path(stall: u64, order_id: &Bytes) -> String {
    format!("/v1/events/{stall}/orders/{}", id_text(order_id))
}

#[test]
fn goods_are_collected_once_and_return_to_stock_only_if_they_were_not() {
    let node = &TestNode::start();
    let (stall, show) = (add_stall(node), node.add_event(OPERA));
    let path = format!("/v1/events/{stall}");
    assert_eq!(node.get(&path)["sale_kind"], "goods");
    assert_eq!(node.get(&format!("{path}/products"))["products"][1]["kind"], "goods");
    assert_eq!(node.get(&format!("/v1/events/{show}/tariff"))["extras"][0]["event_id"], stall);
    let status = |path: String, body: &str| node.call("PUT", &path, body).json()["status"].clone();
    for second_id in [0, 2] {
        assert_eq!(status(format!("{path}/goods-terms"), &goods_terms(second_id)), 400);
    }
    assert_eq!(status(format!("/v1/events/{show}/goods-terms"), &goods_terms(1)), 409);
    assert_eq!(status(format!("{path}/membership-plan"), TERMS), 409);
    assert_eq!(status(format!("{path}/donation-terms"), "{}"), 409);

    let hold = |quantity: u32| {
        let body = json!({ "lines": [{ "section": 0, "quantity": quantity }] });
        node.call("POST", &format!("{path}/counter/holds"), &body.to_string()).json()
    };
    let order = json!({ "hold_id": hold(2)["hold_id"], "payment_reference": "cash" });
    let sold = node.post(&format!("{path}/counter/orders"), &order.to_string());
    assert_eq!([&sold["price"]["total"], &sold["tickets"]], [&json!(4_000), &json!([])]);
    assert_eq!(hold(2)["reason"], "SOLD_OUT");
    let report = node.get(&format!("/v1/reports/accounting?events={stall}&test_mode=true"));
    let columns = report["columns"].as_array().unwrap();
    let cell = |name: &str| &report["rows"][0][columns.iter().position(|it| it["name"] == name).unwrap()];
    assert_eq!([cell("tickets"), cell("gross")], [&json!(0), &json!("40.00")]);

    let order = format!("{path}/orders/{}", sold["order_id"].as_str().unwrap());
    let collection = format!("{order}/collection");
    let code = node.get(&collection)["code"].as_str().unwrap().to_owned();
    let find = |code: &str| node.get(&format!("{path}/collections?code={code}"))["orders"].clone();
    assert_eq!(find(&code.to_lowercase().replace('-', ""))[0]["items"][1]["name"], "Shirt M");
    assert_eq!([find("1-AAAAA"), find("1")], [json!([]), json!([])]);
    let scan = json!({ "gate": "north", "number": node.get(&order)["tickets"][0]["typed_number"] });
    let verdict = node.post(&format!("{path}/gate/redeem"), &scan.to_string());
    assert_eq!(verdict["passes"], false);

    node.post(&collection, r#"{"places": [1]}"#);
    assert_eq!(node.call("POST", &collection, r#"{"places": [1, 2]}"#).problem_reason(), "TICKET_USED");
    assert_eq!(open_orders(node, stall), 1);
    node.post(&collection, "{}");
    assert_eq!(node.call("POST", &collection, "{}").problem_reason(), "TICKET_USED");
    assert_eq!(open_orders(node, stall), 0);
    assert_eq!(node.get(&format!("{path}/reports/entries"))["rows"], json!([]));

    // One shirt comes back, and the buyer keeps the other.
    node.call_ok("DELETE", &format!("{order}/tickets/2/collection"), "");
    node.post(&format!("{order}/refund"), r#"{"reason": "ill"}"#);
    assert_eq!(taken(node, stall), 1);
    assert_eq!(node.call("POST", &collection, "{}").problem_reason(), "ORDER_CANCELLED");
}

#[test]
fn withdrawal_counts_from_collection_and_its_refund_waits_for_the_goods() {
    let node = &TestNode::start();
    set_profile(node, "DE", "");
    let stall = add_stall(node);
    let [left, fetched] = [(); 2].map(|()| buy(node, stall));
    let contact = Some(pb::Contact { mail: "ada@buyer.example".into(), ..Default::default() });
    let order_id = fetched.clone();
    let describe =
        pb::DescribeOrderRequest { event_id: stall, idempotency_key: id(), order_id, contact, ..Default::default() };
    node.shop_send("describe_order", describe).unwrap();
    let order = order_path(stall, &fetched);
    let collection = format!("{order}/collection");
    let code = node.get(&collection)["code"].as_str().unwrap().to_owned();
    let confirmation = email_with(node, stall, &code);
    let words = ["Shirt M", INSTRUCTIONS, "14 days after you collect"];
    assert!(words.iter().all(|it| confirmation.contains(it)), "{confirmation}");
    let tickets = pb::GetTicketsRequest { event_id: stall, order_id: fetched.clone(), ..Default::default() };
    let issued: pb::GetTicketsResponse = node.shop_rpc("get_tickets", tickets).unwrap();
    assert!(issued.tickets.is_empty());

    let before = terms(node, stall, &left);
    assert_eq!(
        (before.withdrawal_days, before.withdraw_until_ms, before.withdrawal_awaits_collection),
        (14, None, true)
    );
    assert_eq!(withdraw(node, request(stall, &left)).unwrap().refund, 2_000);
    assert_eq!(taken(node, stall), 1);

    node.post(&collection, "{}");
    let after = terms(node, stall, &fetched);
    assert!(after.withdraw_until_ms.is_some() && !after.withdrawal_awaits_collection);
    assert!(withdraw(node, request(stall, &fetched)).unwrap().withdrawn_at_ms.is_some());
    email_with(node, stall, "Bring the goods back");
    assert_eq!((node.get(&order)["returned"].clone(), open_orders(node, stall)), (json!(0), 1));

    node.call_ok("DELETE", &format!("{order}/tickets/1/collection"), "");
    assert_eq!(node.call("POST", &collection, "{}").problem_reason(), "ORDER_CANCELLED");
    node.post(&format!("{order}/refund"), r#"{"reason": "ill"}"#);
    assert_eq!((taken(node, stall), open_orders(node, stall)), (json!(0), 0));
}
