//! Voids, refunds and exchanges at the counter, through the HTTP API of one node. A ticket costs 30.00.
//!
//! `places` are tickets' positions in their order, from 1. `difference` is what the buyer pays in cents, and is
//! negative for a refund.

use std::io::Write as _;
use std::net::TcpStream;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::admin::client::{ApiCall, until};
use crate::admin::matrix::fixture::{CIRCUS, OPERA, TestNode, id, id_text, now_ms, rfc3339};

const POLICY: &str =
    "[returns]\nrefund_tiers = [{ before = '1 h', percent = 50 }]\nexchange = { before = '1 h', fee = 2 }";

struct Staff<'a> {
    node: &'a TestNode,
    key: String,
}

impl Staff<'_> {
    /// Sends a request twice with the same idempotency key, as if the first response had been lost.
    #[track_caller]
    fn post(&self, path: &str, body: Value) -> Value {
        let key = id_text(&id());
        let [first, second] = [(); 2].map(|()| {
            ApiCall::anonymous("POST", path)
                .header("authorization", &format!("Bearer {}", self.key))
                .header("idempotency-key", &key)
                .body(&body.to_string())
                .send_to(&self.node.local.nodes()[0].http_address)
        });
        assert_eq!(first.status, second.status, "{} then {}", first.text(), second.text());
        second.json()
    }

    fn hold(&self, event: u64, quantity: u32) -> Value {
        self.post(
            &format!("/v1/events/{event}/counter/holds"),
            json!({ "lines": [{ "quantity": quantity, "category": 0 }] }),
        )
    }

    /// Returns the order's path.
    fn sell(&self, event: u64, quantity: u32) -> String {
        let order = json!({ "hold_id": self.hold(event, quantity)["hold_id"], "payment_reference": "cash", "email": "ada@buyer.example" });
        let order = self.post(&format!("/v1/events/{event}/counter/orders"), order);
        order_path(event, &order)
    }
}

fn order_path(event: u64, order: &Value) -> String {
    let id = order["order_id"].as_str().unwrap_or_else(|| panic!("{order}"));
    format!("/v1/events/{event}/orders/{id}")
}

fn open_event(node: &TestNode, organiser: &str) -> u64 {
    let event = node.add_event(organiser);
    let starts_at = rfc3339(now_ms() + 30 * 86_400_000);
    node.call_ok("PATCH", &format!("/v1/events/{event}"), &json!({ "starts_at": starts_at }).to_string());
    node.put_on_sale(event);
    node.put(&format!("/v1/events/{event}/policy"), POLICY);
    event
}

fn staff<'a>(node: &'a TestNode, role: &str) -> Staff<'a> {
    let request = json!({ "role": role, "organiser": OPERA, "partner_id": (role == "box-office").then_some(1), "all_orders": (role == "box-office").then_some(true) });
    let created = node.post("/v1/keys", &request.to_string());
    let key = created["key"].as_str().unwrap().into();
    Staff { node, key }
}

#[test]
fn clerk_voids_and_refunds_and_only_a_manager_overrides() {
    let node = TestNode::start();
    let event = open_event(&node, OPERA);
    let [clerk, manager] = ["box-office", "organiser"].map(|role| staff(&node, role));
    // Returns an order's total refund, and the part of it that has not been paid out yet.
    let refunded_and_owed = |order: &str| ["returned", "refund_owed"].map(|field| node.get(order)[field].clone());
    let mistake = clerk.sell(event, 2);
    let voided = clerk.post(&format!("{mistake}/cancel"), json!({}));
    assert_eq!(voided["seats"], 2);
    assert_eq!(refunded_and_owed(&mistake), [6_000, 0]);

    // The policy refunds 50%. A full refund needs a manager and a reason.
    let order = clerk.sell(event, 3);
    let route = format!("{order}/counter-refund");
    let too_much = clerk.post(&route, json!({ "places": [1], "difference": -3_000 }));
    assert_eq!(too_much["reason"], "CONFLICT");
    clerk.post(&route, json!({ "places": [1], "difference": -1_500 }));
    assert_eq!(refunded_and_owed(&order), [1_500, 1_500]);
    let full = |reason: &str| json!({ "terms": "full", "places": [2], "method": "cash", "reason": reason });
    assert_eq!(clerk.post(&route, full("Ada is ill"))["reason"], "FORBIDDEN");
    assert_eq!(manager.post(&route, full(" "))["reason"], "BAD_REQUEST");
    manager.post(&route, full("Ada is ill"));
    assert_eq!(refunded_and_owed(&order), [4_500, 1_500]);
    let payments = || {
        let receipt = node.get(&format!("{order}/receipt"));
        let listed = receipt["payments"].as_array().unwrap();
        Vec::from_iter(listed.iter().map(|it| it["amount"].as_i64().unwrap()))
    };
    assert_eq!(payments(), [9_000, -3_000]);
    node.post(&format!("{order}/refund-paid"), r#"{"amount": "15.00"}"#);
    assert_eq!(payments(), [9_000, -3_000, -1_500]);
    manager.post(&format!("{order}/refund"), json!({ "reason": "Ada is away" }));

    // Reasons are personal data: masked for auditors, encrypted in the state, and erased with the buyer.
    let notes =
        |key: &str| [1_usize, 2].map(|at| node.call_as(key, "GET", &order, "").json()["reversals"][at]["note"].clone());
    assert_eq!(notes(&clerk.key), ["Ada is ill", "Ada is away"]);
    let auditor = node.post("/v1/keys", r#"{"role": "auditor"}"#);
    assert_eq!(notes(auditor["key"].as_str().unwrap()), ["***"; 2]);
    let dump = node.call("POST", &format!("/v1/events/{event}/dump"), "");
    assert!(dump.status == 200 && !String::from_utf8_lossy(&dump.body).contains("Ada is"));
    node.post("/v1/subjects/erase", r#"{"email": "ada@buyer.example"}"#);
    assert_eq!(notes(&clerk.key), [""; 2]);
}

#[test]
fn clerk_exchanges_for_a_house_seat_and_for_another_date() {
    let node = TestNode::start();
    let [friday, saturday, foreign] = [OPERA, OPERA, CIRCUS].map(|it| open_event(&node, it));
    let clerk = staff(&node, "box-office");
    let seats = json!([{ "section": 0, "seat": 0 }]);
    node.post(&format!("/v1/events/{friday}/block"), &json!({ "seats": seats, "purpose": "Director" }).to_string());
    let order = clerk.sell(friday, 2);
    let route = format!("{order}/exchange");
    let exchanged = clerk.post(&route, json!({ "places": [1], "seats": seats }));
    assert_eq!(node.get(&order_path(friday, &exchanged))["state"], "paid");
    let same_seat = clerk.post(&route, json!({ "seats": seats }));
    assert_eq!(same_seat["reason"], "SEAT_TAKEN");

    // An exchange to another date needs the same organiser, the right total and as many tickets. It costs 2.00.
    node.put(&format!("{order}/tickets/2/holder"), r#"{"holder": "Bo"}"#);
    let hold = clerk.hold(saturday, 1);
    let to = |event: u64, total: i64| json!({ "other_event": { "event_id": event, "hold_id": hold["hold_id"], "total": total }, "method": "cash" });
    let other_organiser = clerk.post(&route, to(foreign, 3_000));
    assert_eq!(other_organiser["reason"], "UNKNOWN_EVENT");
    assert_eq!(clerk.post(&route, to(saturday, 1))["reason"], "CONFLICT");
    let quote = clerk.post(&format!("{route}/quote"), to(saturday, 3_000));
    assert_eq!(quote["difference"], 200);
    let pair = json!({ "event_id": saturday, "hold_id": clerk.hold(saturday, 2)["hold_id"], "total": 6_000 });
    assert_eq!(clerk.post(&format!("{route}/quote"), json!({ "other_event": pair }))["reason"], "EXCHANGE_UNEVEN");
    let rebooked = order_path(saturday, &clerk.post(&route, to(saturday, 3_000)));
    assert_eq!(node.get(&rebooked)["tickets"][0]["holder"], "Bo");
    assert_eq!(node.get(&order)["state"], "cancelled");
    for event in [friday, saturday] {
        assert_eq!(node.get(&format!("/v1/events/{event}"))["seats"]["sold"], 1);
    }
}

/// The number of exchanges that are started before the node is killed.
const EXCHANGES: u64 = 16;

fn sold(node: &TestNode, events: [u64; 2]) -> [u64; 2] {
    events.map(|event| {
        until("the event has a leader", || {
            let summary = node.call("GET", &format!("/v1/events/{event}"), "");
            summary.json()["seats"]["sold"].as_u64()
        })
    })
}

fn kill_and_restart(node: &mut TestNode) {
    node.local.kill(0);
    node.local.restart(0).unwrap();
    node.local.wait_ready(0, Duration::from_secs(60)).unwrap();
}

/// Starts staggered exchanges, so that each is at a different step, and kills the node. Returns the old and new event.
fn interrupt_exchanges(node: &mut TestNode) -> [u64; 2] {
    let [old, new] = [OPERA; 2].map(|it| open_event(node, it));
    let clerk = staff(node, "box-office");
    let requests = Vec::from_iter((0..EXCHANGES).map(|_| {
        let cart = json!({ "event_id": new, "hold_id": clerk.hold(new, 1)["hold_id"], "total": 3_000 });
        (format!("{}/exchange", clerk.sell(old, 1)), json!({ "other_event": cart, "method": "cash" }).to_string())
    }));
    // Time one complete exchange. Then send the others an eighth of that apart, without waiting for their responses.
    let started = Instant::now();
    let (path, body) = &requests[0];
    assert_eq!(node.call_as(&clerk.key, "POST", path, body).status, 200);
    let (pause, address) = (started.elapsed() / 8, &node.local.nodes()[0].http_address);
    let _unanswered = Vec::from_iter(requests[1..].iter().map(|(path, body)| {
        let (key, length) = (&clerk.key, body.len());
        let head = format!("host: {address}\r\nauthorization: Bearer {key}\r\ncontent-length: {length}");
        let mut stream = TcpStream::connect(address).unwrap();
        stream.write_all(format!("POST {path} HTTP/1.1\r\n{head}\r\n\r\n{body}").as_bytes()).unwrap();
        std::thread::sleep(pause);
        stream
    }));
    kill_and_restart(node);
    [old, new]
}

#[test]
fn node_finishes_date_exchanges_that_a_crash_interrupted() {
    let mut node = TestNode::start_with(|config| config.privacy.retention_every_s = 86_400);
    let events = interrupt_exchanges(&mut node);
    until("the relays have finished", || {
        let work = node.call("GET", "/v1/transactions", "").json();
        (work["pending"] == json!([]) && work["unreachable_actors"] == json!([])).then_some(())
    });
    let [left, moved] = sold(&node, events);
    assert_eq!(left + moved, EXCHANGES);
    // The cash takings are the original sales, plus one fee for each completed exchange.
    let totals = events.map(|event| node.get(&format!("/v1/events/{event}/takings"))["totals"].take());
    let net = |method: &str| -> i64 {
        let rows = totals.iter().flat_map(|rows| rows.as_array().unwrap()).filter(|row| row["method"] == method);
        rows.map(|row| row["taken"].as_i64().unwrap() - row["paid_out"].as_i64().unwrap()).sum()
    };
    assert_eq!([net("cash"), net("other")], [(EXCHANGES * 3_000 + moved * 200) as i64, 0]);
}
