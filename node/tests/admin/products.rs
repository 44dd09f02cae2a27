//! Products: the examples appear as products, edits keep the rest of their files, and tickets show their own day.

use serde_json::{Map, Value, json};

use super::matrix::fixture::TestNode;

/// Creates one of the examples in `config/`, and returns its path.
fn example(node: &TestNode, name: &str) -> String {
    let read = |kind: &str| {
        std::fs::read_to_string(format!("{}/../config/{kind}/{name}.toml", env!("CARGO_MANIFEST_DIR"))).unwrap()
    };
    let query = "name=Example&test_mode=true&time_zone=Europe/Berlin&starts_at=2083-07-09T10:00:00Z";
    let plan = onsale_plan::to_plan_json(read("plans").into_bytes()).unwrap();
    let event = node.post(&format!("/v1/events?{query}"), &String::from_utf8(plan).unwrap());
    let path = format!("/v1/events/{}", event["event_id"]);
    node.put(&format!("{path}/prices"), &read("prices"));
    node.put(&format!("{path}/policy"), &read("policies"));
    path
}

fn edit(node: &TestNode, path: &str, products: Value) -> Value {
    node.post(&format!("{path}/products"), &json!({ "products": products }).to_string())
}

fn products(node: &TestNode, path: &str) -> Vec<Value> {
    serde_json::from_value(node.get(&format!("{path}/products"))["products"].take()).unwrap()
}

#[test]
fn examples_are_listed_and_survive_an_edit() {
    let node = TestNode::start();
    for (name, count, second) in [
        ("museum", 2, ["Entry", "timed_entry"]),
        ("railway", 6, ["Coach 2", "trip"]),
        ("festival", 7, ["Weekend", "pass"]),
    ] {
        let path = example(&node, name);
        let (listed, terms) = (products(&node, &path), || node.get(&format!("{path}/terms")));
        assert_eq!(listed.len(), count);
        assert_eq!(json!([listed[1]["name"], listed[1]["kind"]]), json!(second));
        let before = terms();
        let keys = "id name kind capacity prices from until entry doors includes requires";
        let form = |it: &Value| Map::from_iter(keys.split(' ').map(|key| (key.to_owned(), it[key].clone())));
        assert_eq!(edit(&node, &path, listed.iter().map(form).collect())["changed"], false);
        assert_eq!(terms(), before);
        for new in ["Renamed", second[0]] {
            edit(&node, &path, json!([{ "id": listed[1]["id"], "name": new }]));
            assert_eq!(products(&node, &path)[1]["name"], new);
        }
        assert_eq!(products(&node, &path), listed);
        assert_eq!(terms()["policy"]["values"], before["policy"]["values"]);
    }
}

#[test]
fn products_are_repriced_removed_and_closed_one_by_one() {
    let node = TestNode::start();
    let path = example(&node, "festival");
    let before = products(&node, &path);
    edit(
        &node,
        &path,
        json!([{ "id": 4, "prices": { "adult": "95" }, "until": "2083-07-11T04:00" }, { "id": 0, "remove": true }]),
    );
    let after = products(&node, &path);
    assert_eq!(after[..3], before[1..4]);
    assert_eq!(after[3]["prices"], json!({ "adult": "95.00", "youth": "50.00" }));
    assert_eq!(after[3]["until"], "2083-07-11T04:00");
    assert_eq!(after[5]["requires"], json!(["Weekend"]));

    let close = json!({ "status": "closed", "sections": [6] }).to_string();
    node.post(&format!("{path}/sections/status"), &close);
    let camping = node.get(&format!("{path}/reports/sections"))["rows"][5].take();
    assert_eq!(json!([camping[4], camping[5]]), json!([600, 0]));
}

#[test]
fn festival_grows_while_it_sells() {
    let node = TestNode::start();
    let prices = json!({ "adult": "10" });
    let day = |name: &str, date: u8| {
        let [from, until] = [12, 23].map(|hour| format!("2083-07-{date}T{hour}:00"));
        json!({ "name": name, "capacity": 5, "prices": prices, "from": from, "until": until })
    };
    let pass = json!({ "name": "Weekend", "kind": "pass", "capacity": 5, "prices": prices, "includes": ["Friday", "Saturday"] });
    let mut body = json!({
        "event": { "name": "Fair", "time_zone": "+02:00", "test_mode": true },
        "edits": { "currency": "none", "types": [{ "id": "adult" }], "products": [day("Friday", 16), day("Saturday", 17), pass] },
    });
    let (create, events) = ("/v1/events-from-products", node.get("/v1/events"));
    assert_eq!(node.call("POST", create, &body.to_string()).status, 400);
    assert_eq!(node.get("/v1/events"), events);
    body["edits"]["currency"] = json!("EUR");
    let path = format!("/v1/events/{}", node.post(create, &body.to_string())["event_id"]);
    node.post(&format!("{path}/open"), "");
    let sell = |section: u16| {
        let lines = json!({ "lines": [{ "section": section, "quantity": 1 }] });
        let hold = node.post(&format!("{path}/counter/holds"), &lines.to_string());
        let payment = json!({ "hold_id": hold["hold_id"], "payment_reference": "cash" });
        let order = node.post(&format!("{path}/counter/orders"), &payment.to_string());
        let receipt = node.get(&format!("{path}/orders/{}/receipt", order["order_id"].as_str().unwrap()));
        let start = receipt["lines"][0]["starts_at"].as_str().unwrap_or_default();
        format!("{start:.10}")
    };
    assert_eq!([sell(1), sell(2)], ["2083-07-17", ""]);

    let too_small = json!({ "products": [{ "id": 1, "capacity": 1 }] });
    assert_eq!(node.call("POST", &format!("{path}/products"), &too_small.to_string()).status, 409);
    let longer = json!({ "id": 2, "includes": ["Friday", "Saturday", "Sunday"] });
    let edits = json!([{ "id": 1, "capacity": 2 }, day("Thursday", 15), day("Sunday", 18), longer]);
    let edits = json!({ "products": edits, "plan_version": 0 }).to_string();
    for is_first in [true, false] {
        assert_eq!(node.post(&format!("{path}/products"), &edits)["applied"], is_first);
    }
    assert_eq!(sell(3), "2083-07-15");
    let listed = products(&node, &path);
    assert_eq!(listed[2]["until"], "2083-07-18T23:00");
    assert_eq!(Value::from_iter(listed.iter().map(|it| it["taken"].clone())), json!([1, 2, 1, 1, 1]));
    assert!(node.get(&path)["ends_at"].as_str().unwrap().starts_with("2083-07-18"));
}

#[test]
fn cancelling_a_day_needs_a_choice_about_sold_passes() {
    let node = TestNode::start();
    let prices = json!({ "adult": "10" });
    let day = |name: &str, date: u8| {
        let [from, until] = [12, 23].map(|hour| format!("2083-07-{date}T{hour}:00"));
        json!({ "name": name, "capacity": 5, "prices": prices, "from": from, "until": until })
    };
    let pass = json!({ "name": "Weekend", "kind": "pass", "capacity": 5, "prices": prices, "includes": ["Friday", "Saturday"] });
    let body = json!({
        "event": { "name": "Fair", "time_zone": "+02:00", "test_mode": true },
        "edits": { "currency": "EUR", "types": [{ "id": "adult" }], "products": [day("Friday", 16), day("Saturday", 17), pass] },
    });
    let path = format!("/v1/events/{}", node.post("/v1/events-from-products", &body.to_string())["event_id"]);
    node.post(&format!("{path}/open"), "");
    let cancel = |mut body: Value| {
        (body["status"], body["sections"]) = (json!("cancelled"), json!(["Friday"]));
        node.call("POST", &format!("{path}/sections/status"), &body.to_string())
    };
    assert_eq!(cancel(json!({ "preview": true })).status, 200);

    let lines = json!({ "lines": [{ "section": 2, "quantity": 1 }] });
    let hold = node.post(&format!("{path}/counter/holds"), &lines.to_string());
    let is_refused = || {
        let response = cancel(json!({}));
        response.status == 400 && response.text().contains("keep_passes: is required")
    };
    assert!(is_refused());
    let order = json!({ "hold_id": hold["hold_id"], "payment_reference": "cash" });
    node.post(&format!("{path}/counter/orders"), &order.to_string());
    assert!(is_refused());
    assert_eq!(node.get(&format!("{path}/sections/status"))["cancelled"], json!([]));
    assert_eq!(cancel(json!({ "keep_passes": false })).json()["tickets"], 1);
}
