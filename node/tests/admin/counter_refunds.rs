//! Voids, refunds and exchanges at the counter, through the HTTP API of one node. A ticket costs 30.00.

use std::io::Write as _;
use std::net::TcpStream;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::admin::ask::{Asked, until};
use crate::admin::matrix::house::{House, OTHERS, OURS, id, id_text, moment, now_ms};

const POLICY: &str = "[returns]\nrefund_tiers = [{ before = '1 h', percent = 50 }]\nexchange = { before = '1 h', fee = 2 }";

struct Staff<'a> {
    house: &'a House,
    key: String,
}

impl Staff<'_> {
    /// Sends a request twice under one key, as if the first answer had been lost.
    #[track_caller]
    fn post(&self, path: &str, body: Value) -> Value {
        let key = id_text(&id());
        let [first, second] = [(); 2].map(|()| {
            let asked = Asked::nobody("POST", path)
                .header("authorization", &format!("Bearer {}", self.key));
            asked
                .header("idempotency-key", &key)
                .body(&body.to_string())
                .send_to(&self.house.local.nodes()[0].http_address)
        });
        assert_eq!(
            first.status,
            second.status,
            "{} then {}",
            first.text(),
            second.text()
        );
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
        order_path(
            event,
            &self.post(&format!("/v1/events/{event}/counter/orders"), order),
        )
    }
}

fn order_path(event: u64, order: &Value) -> String {
    let id = order["order_id"]
        .as_str()
        .unwrap_or_else(|| panic!("{order}"));
    format!("/v1/events/{event}/orders/{id}")
}

fn show(house: &House, organiser: &str) -> u64 {
    let event = house.event(organiser);
    let starts_at = moment(now_ms() + 30 * 86_400_000);
    house.done(
        "PATCH",
        &format!("/v1/events/{event}"),
        &json!({ "starts_at": starts_at }).to_string(),
    );
    house.put_on_sale(event);
    house.done("PUT", &format!("/v1/events/{event}/policy"), POLICY);
    event
}

fn staff<'a>(house: &'a House, role: &str) -> Staff<'a> {
    let asked = json!({ "role": role, "organiser": OURS, "partner_id": (role == "box-office").then_some(1) });
    Staff {
        house,
        key: house.done("POST", "/v1/keys", &asked.to_string())["key"]
            .as_str()
            .unwrap()
            .into(),
    }
}

#[test]
fn clerk_voids_and_refunds_and_only_a_manager_overrides() {
    let house = House::start();
    let (event, clerk, manager) = (
        show(&house, OURS),
        staff(&house, "box-office"),
        staff(&house, "organiser"),
    );
    let money = |order: &str| {
        ["returned", "refund_owed"].map(|field| house.done("GET", order, "")[field].clone())
    };
    let mistake = clerk.sell(event, 2);
    assert_eq!(
        clerk.post(&format!("{mistake}/cancel"), json!({}))["seats"],
        2
    );
    assert_eq!(money(&mistake), [6_000, 0]);

    let order = clerk.sell(event, 3);
    let route = format!("{order}/counter-refund");
    assert_eq!(
        clerk.post(&route, json!({ "places": [1], "difference": -3_000 }))["reason"],
        "CONFLICT"
    );
    clerk.post(&route, json!({ "places": [1], "difference": -1_500 }));
    assert_eq!(money(&order), [1_500, 1_500]);
    let full = |reason: &str| json!({ "terms": "full", "places": [2], "method": "cash", "reason": reason });
    assert_eq!(
        clerk.post(&route, full("Ada is ill"))["reason"],
        "FORBIDDEN"
    );
    assert_eq!(manager.post(&route, full(" "))["reason"], "BAD_REQUEST");
    manager.post(&route, full("Ada is ill"));
    assert_eq!(money(&order), [4_500, 1_500]);
    let payments = || {
        let receipt = house.done("GET", &format!("{order}/receipt"), "");
        let listed = receipt["payments"].as_array().unwrap();
        Vec::from_iter(listed.iter().map(|it| it["amount"].as_i64().unwrap()))
    };
    assert_eq!(payments(), [9_000, -3_000]);
    house.done(
        "POST",
        &format!("{order}/refund-paid"),
        r#"{"amount": "15.00"}"#,
    );
    assert_eq!(payments(), [9_000, -3_000, -1_500]);
    manager.post(
        &format!("{order}/take-back"),
        json!({ "reason": "Ada is away" }),
    );

    let notes = |key: &str| {
        [1_usize, 2]
            .map(|at| house.ask(key, "GET", &order, "").json()["reversals"][at]["note"].clone())
    };
    assert_eq!(notes(&clerk.key), ["Ada is ill", "Ada is away"]);
    let auditor = house.done("POST", "/v1/keys", r#"{"role": "auditor"}"#);
    assert_eq!(notes(auditor["key"].as_str().unwrap()), ["***"; 2]);
    let dump = house.ask(
        house.local.operator_key(),
        "POST",
        &format!("/v1/events/{event}/dump"),
        "",
    );
    assert!(dump.status == 200 && !String::from_utf8_lossy(&dump.body).contains("Ada is"));
    house.done(
        "POST",
        "/v1/subjects/erase",
        r#"{"mail": "ada@buyer.example"}"#,
    );
    assert_eq!(notes(&clerk.key), [""; 2]);
}

#[test]
fn clerk_exchanges_for_a_house_seat_and_for_another_date() {
    let house = House::start();
    let ([friday, saturday, foreign], clerk) = (
        [OURS, OURS, OTHERS].map(|it| show(&house, it)),
        staff(&house, "box-office"),
    );
    let seats = json!([{ "section": 0, "seat": 0 }]);
    house.done(
        "POST",
        &format!("/v1/events/{friday}/block"),
        &json!({ "seats": seats, "purpose": "Director" }).to_string(),
    );
    let order = clerk.sell(friday, 2);
    let route = format!("{order}/exchange");
    let moved = order_path(
        friday,
        &clerk.post(&route, json!({ "places": [1], "seats": seats })),
    );
    assert_eq!(house.done("GET", &moved, "")["state"], "paid");
    assert_eq!(
        clerk.post(&route, json!({ "seats": seats }))["reason"],
        "SEAT_TAKEN"
    );

    house.done(
        "PUT",
        &format!("{order}/tickets/2/holder"),
        r#"{"holder": "Bo"}"#,
    );
    let hold = clerk.hold(saturday, 1);
    let to = |event: u64, total: i64| json!({ "other_event": { "event_id": event, "hold_id": hold["hold_id"], "total": total }, "method": "cash" });
    assert_eq!(
        clerk.post(&route, to(foreign, 3_000))["reason"],
        "UNKNOWN_EVENT"
    );
    assert_eq!(clerk.post(&route, to(saturday, 1))["reason"], "CONFLICT");
    assert_eq!(
        clerk.post(&format!("{route}/quote"), to(saturday, 3_000))["difference"],
        200
    );
    let pair = json!({ "event_id": saturday, "hold_id": clerk.hold(saturday, 2)["hold_id"], "total": 6_000 });
    assert_eq!(
        clerk.post(&format!("{route}/quote"), json!({ "other_event": pair }))["reason"],
        "EXCHANGE_UNEVEN"
    );
    let rebooked = order_path(saturday, &clerk.post(&route, to(saturday, 3_000)));
    assert_eq!(
        house.done("GET", &rebooked, "")["tickets"][0]["holder"],
        "Bo"
    );
    assert_eq!(house.done("GET", &order, "")["state"], "cancelled");
    for event in [friday, saturday] {
        assert_eq!(
            house.done("GET", &format!("/v1/events/{event}"), "")["seats"]["sold"],
            1
        );
    }
}

/// The exchanges that are ready when the node is killed.
const EXCHANGES: u64 = 16;

fn sold(house: &House, events: [u64; 2]) -> [u64; 2] {
    events.map(|event| {
        until("the event has a leader", || {
            let summary = house.ask(
                house.local.operator_key(),
                "GET",
                &format!("/v1/events/{event}"),
                "",
            );
            summary.json()["seats"]["sold"].as_u64()
        })
    })
}

fn kill_and_restart(house: &mut House) {
    house.local.kill(0);
    house.local.restart(0).unwrap();
    house.local.wait_ready(0, Duration::from_secs(60)).unwrap();
}

/// Starts exchanges that overlap, so that each is at another step, and kills the node. Returns the old and new event.
fn interrupt_exchanges(house: &mut House) -> [u64; 2] {
    let ([old, new], clerk) = (
        [OURS; 2].map(|it| show(house, it)),
        staff(house, "box-office"),
    );
    let requests = Vec::from_iter((0..EXCHANGES).map(|_| {
        let cart =
            json!({ "event_id": new, "hold_id": clerk.hold(new, 1)["hold_id"], "total": 3_000 });
        (
            format!("{}/exchange", clerk.sell(old, 1)),
            json!({ "other_event": cart, "method": "cash" }).to_string(),
        )
    }));
    let started = Instant::now();
    assert_eq!(
        house
            .ask(&clerk.key, "POST", &requests[0].0, &requests[0].1)
            .status,
        200
    );
    let (pause, address) = (started.elapsed() / 8, &house.local.nodes()[0].http_address);
    let _unanswered = Vec::from_iter(requests[1..].iter().map(|(path, body)| {
        let (key, length) = (&clerk.key, body.len());
        let head =
            format!("host: {address}\r\nauthorization: Bearer {key}\r\ncontent-length: {length}");
        let mut stream = TcpStream::connect(address).unwrap();
        stream
            .write_all(format!("POST {path} HTTP/1.1\r\n{head}\r\n\r\n{body}").as_bytes())
            .unwrap();
        std::thread::sleep(pause);
        stream
    }));
    kill_and_restart(house);
    [old, new]
}

#[test]
fn node_finishes_date_exchanges_that_a_crash_interrupted() {
    let mut house = House::start_with(|config| config.privacy.retention_every_s = 86_400);
    let tickets = |house: &House, events| sold(house, events).iter().sum::<u64>();
    let interrupted = (0..30).find_map(|_| {
        let events = interrupt_exchanges(&mut house);
        assert!(tickets(&house, events) >= EXCHANGES, "a buyer has no seat");
        (tickets(&house, events) > EXCHANGES).then_some(events)
    });
    let events = interrupted.expect("no crash left a buyer with both seats");
    let [_, moved] = sold(&house, events);

    house
        .local
        .reconfigure(0, |config| config.privacy.retention_every_s = 1)
        .unwrap();
    kill_and_restart(&mut house);
    until("the old tickets are taken back", || {
        (sold(&house, events) == [EXCHANGES - moved, moved]).then_some(())
    });
    let totals = events.map(|event| {
        house.done("GET", &format!("/v1/events/{event}/takings"), "")["totals"].take()
    });
    let net = |method: &str| -> i64 {
        let rows = totals
            .iter()
            .flat_map(|rows| rows.as_array().unwrap())
            .filter(|row| row["method"] == method);
        rows.map(|row| row["taken"].as_i64().unwrap() - row["paid_out"].as_i64().unwrap())
            .sum()
    };
    assert_eq!(
        [net("cash"), net("other")],
        [(EXCHANGES * 3_000 + moved * 200) as i64, 0]
    );
}
