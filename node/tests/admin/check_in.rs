//! Check-in: pairing phones as scanners, searching by name, undoing scans, and counting the people inside.

use serde_json::{Value, json};

use crate::admin::client::{Reply, until};
use crate::admin::matrix::fixture::{OPERA, TestNode, now_ms, rfc3339};

fn post(node: &TestNode, event: u64, tail: &str, body: Value) -> Value {
    node.post(&format!("/v1/events/{event}/{tail}"), &body.to_string())
}

fn sell(node: &TestNode, event: u64, quantity: u32, name: &str) -> Value {
    let cart = json!({ "lines": [{ "quantity": quantity }] });
    let hold = post(node, event, "counter/holds", cart);
    let order = json!({ "hold_id": hold["hold_id"], "payment_reference": "cash", "name": name });
    post(node, event, "counter/orders", order)
}

fn pair(node: &TestNode, pairing: &Value, device: &str) -> Reply {
    let body = json!({ "code": pairing["code"], "device": device.repeat(16) });
    node.call_as("none", "POST", "/v1/gate/pair", &body.to_string())
}

#[test]
fn pairing_serves_one_phone_at_its_events_and_doors_until_it_ends() {
    let node = TestNode::start();
    let (event, other) = (node.add_event(OPERA), node.add_event(OPERA));
    node.put_on_sale(event);
    node.put(&format!("/v1/events/{event}/policy"), "entry.doors = 'north'");
    sell(&node, event, 1, "Ada");
    let mut request = json!({ "name": "Sam", "events": [event], "doors": ["north"] });
    let pairing = node.post("/v1/gate/pairings", &request.to_string());
    // The response warns that a phone could not reach a loopback address.
    assert_eq!(pairing["problem"], "loopback");
    // The pairing code is not a key. Only the first phone can exchange it for one, and may retry.
    let get_device = |key: &Value| node.call_as(key.as_str().unwrap(), "GET", "/v1/gate/device", "");
    assert_eq!(get_device(&pairing["code"]).status, 401);
    let key = pair(&node, &pairing, "a").json()["key"].clone();
    assert_eq!(pair(&node, &pairing, "a").json()["key"], key);
    assert_eq!(pair(&node, &pairing, "b").status, 401);
    assert_eq!(pair(&node, &json!({ "code": key }), "b").status, 401);
    assert_eq!(get_device(&key).json()["events"].as_array().unwrap().len(), 1);

    // The key allows only check-in, for its own event and door. `1-1` is ticket 1 of order 1.
    let call = |method, event: u64, tail: &str, body: Value| {
        let body = if body.is_null() { String::new() } else { body.to_string() };
        let path = format!("/v1/events/{event}/{tail}");
        node.call_as(key.as_str().unwrap(), method, &path, &body)
    };
    let scan = |gate: &str| json!({ "gate": gate, "number": "1-1", "scan_id": 5 });
    let undo = |gate: &str| json!({ "gate": gate, "ticket": "1-1", "scan_id": 5 });
    let verdict = call("POST", event, "gate/redeem", scan("North 1")).json();
    assert_eq!(verdict["passes"], true);
    let upload = json!({ "scans": [{ "ticket": "x", "scan_id": 6, "at_ms": 1, "gate": "south" }] });
    for (method, event, tail, body, status) in [
        ("GET", other, "gate/bundle", Value::Null, 404),
        ("GET", event, "prices", Value::Null, 403),
        ("POST", event, "gate/redeem", scan("south"), 403),
        ("POST", event, "gate/scans", upload, 403),
        ("POST", event, "gate/check-out", Value::Null, 403),
        ("POST", event, "gate/undo", undo("south"), 403),
        ("POST", event, "gate/undo", json!({ "ticket": "1-1" }), 400),
        ("POST", event, "gate/undo", undo("North 1"), 204),
    ] {
        assert_eq!(call(method, event, tail, body).status, status, "{tail}");
    }
    assert_eq!(call("GET", event, "gate", Value::Null).json()["entered"], 0);
    until("the undo is audited", || {
        let log = node.get("/v1/audit").to_string();
        log.contains("gate/undo").then_some(())
    });

    // Revoking the key ends the pairing, and so does its expiry.
    let key_id = pairing["pairing"]["key_id"].as_str().unwrap();
    node.call_ok("DELETE", &format!("/v1/keys/{key_id}"), "");
    assert_eq!(get_device(&key).status, 401);
    assert_eq!(pair(&node, &pairing, "a").status, 401);

    request["until"] = json!(rfc3339(now_ms() + 3_000));
    let expiring = node.post("/v1/gate/pairings", &request.to_string());
    until("the code expires", || node.get("/v1/gate/pairings")["pairings"][0].is_null().then_some(()));
    assert_eq!(pair(&node, &expiring, "a").status, 401);
}

#[test]
fn pairing_follows_a_postponement_unless_it_ends_before_the_event() {
    let node = TestNode::start();
    let event = node.add_event(OPERA);
    let start_on = |day: &str| {
        let change = json!({ "starts_at": format!("{day}T19:00:00Z") });
        node.call_ok("PATCH", &format!("/v1/events/{event}"), &change.to_string());
    };
    start_on("2083-03-01");
    let [key, early] = [None, Some("2083-02-01T00:00:00Z")].map(|until| {
        let request = json!({ "name": "Sam", "events": [event], "until": until });
        pair(&node, &node.post("/v1/gate/pairings", &request.to_string()), "a").json()["key"].take()
    });
    let until_ms = |key: &Value| {
        let device = node.call_as(key.as_str().unwrap(), "GET", "/v1/gate/device", "");
        device.json()["until_ms"].as_u64().unwrap()
    };
    let before = [&key, &early].map(until_ms);
    start_on("2083-04-01");
    let after = [&key, &early].map(until_ms);
    assert!(after[0] >= before[0] + 30 * 86_400_000 && after[1] == before[1], "{before:?} {after:?}");
}

#[test]
fn door_finds_buyers_counts_them_and_refuses_test_tickets() {
    let node = TestNode::start();
    let event = node.add_event(OPERA);
    node.put_on_sale(event);
    let test_ticket = sell(&node, event, 1, "Tester")["tickets"][0]["typed_number"].clone();
    for step in ["leave-test-mode", "open"] {
        node.post(&format!("/v1/events/{event}/{step}"), "");
    }
    for (quantity, name) in [(2, "Zoë Müller"), (1, "王小明"), (1, "王小明"), (1, "Le Van")] {
        sell(&node, event, quantity, name);
    }
    let redeem = |field: &str, text: &str, scan_id: u64| {
        let scan = json!({ "gate": "main", field: text, "scan_id": scan_id });
        post(&node, event, "gate/redeem", scan)["reason"].clone()
    };
    let test_ticket = test_ticket.as_str().unwrap();
    assert_eq!(redeem("number", test_ticket, 1), "invalid");
    // A search matches parts of names in any spelling, and ticket numbers.
    for (q, count) in [("uell", 2), ("MULL zo", 2), ("小明", 2), ("2-1", 1), ("-", 0), (test_ticket, 0)] {
        let found = post(&node, event, "gate/search", json!({ "q": q }));
        assert_eq!(found["tickets"].as_array().unwrap().len(), count, "{q}");
    }
    let found = post(&node, event, "gate/search", json!({ "q": "le" }));
    assert_eq!(found["tickets"][0]["buyer"], "Le Van");
    // Admission by name requires a full name that only one buyer has.
    assert_eq!(redeem("name", "Müller", 1), "invalid");
    assert_eq!(redeem("name", "王小明", 1), "ambiguous");
    // Zoë has two tickets, and a repeated scan ID is a retry. An empty reason means that she is admitted.
    let reasons = [1, 1, 2, 3].map(|scan_id| redeem("name", "mueller, zoe", scan_id));
    assert_eq!(reasons, ["", "", "", "already_redeemed"]);

    // Counts the people who have entered, who are inside, and who are in the first area.
    let counts = || {
        let report = node.get(&format!("/v1/events/{event}/gate"));
        json!([report["entered"], report["inside"], report["areas"][0]["inside"]])
    };
    assert_eq!(counts(), json!([2, 2, 2]));
    post(&node, event, "gate/undo", json!({ "ticket": "1-2" }));
    assert_eq!(counts(), json!([1, 1, 1]));
    let check_out = post(&node, event, "gate/check-out", json!({}));
    assert_eq!(check_out["checked_out"], 1);
    assert_eq!(counts(), json!([1, 0, null]));
}
