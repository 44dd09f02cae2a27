//! Permissions for reservations and complimentary tickets at the box office, and retries of a sale.

use onsale_proto::channel::v1 as pb;
use serde_json::{Value, json};

use crate::admin::client::ApiCall;
use crate::admin::matrix::fixture::{OPERA, ROOM, TestNode, id, id_text, now_ms, rfc3339};

pub fn reservation() -> Value {
    json!({ "name": "Ada Lovelace", "phone": "020 7946 0000", "until": rfc3339(now_ms() + 86_400_000) })
}

/// Sells a ticket for a new event, and returns the request for its add-on.
pub fn later_parking(node: &TestNode) -> pb::HoldAddOnsRequest {
    let plan = "[[section]]\nname = 'Front'\nplaces = 9\n[[section]]\nname = 'Back'\nplaces = 9";
    let path = format!("/v1/events?name=Fair&test_mode=true&organiser={OPERA}");
    let plan = node.post("/v1/plans/convert", plan)["plan"].to_string();
    let event_id = node.post(&path, &plan)["event_id"].as_u64().unwrap();
    let policy =
        "addition = { section = 'Back' }\nentry = [{ sections = 'Front' }, { sections = 'Back', doors = 'back' }]";
    node.put(&format!("/v1/events/{event_id}/policy"), policy);
    node.put_on_sale(event_id);
    let one = |section| {
        let quantity = 1;
        let standing = pb::GeneralAdmission { section, quantity };
        vec![pb::HoldLine { line: Some(pb::hold_line::Line::GeneralAdmission(standing)), ..Default::default() }]
    };
    let order_id =
        node.order(pb::PlaceHoldRequest { event_id, idempotency_key: id(), lines: one(0), ..Default::default() });
    pb::HoldAddOnsRequest { event_id, idempotency_key: id(), order_id, lines: one(1), ..Default::default() }
}

/// Reserves two seats as the operator, and returns the hold's ID.
pub fn reserve(node: &TestNode, event: u64) -> String {
    let cart = node.post(&format!("/v1/events/{event}/counter/holds"), r#"{"lines": [{"quantity": 2}]}"#);
    let hold = cart["hold_id"].as_str().unwrap();
    node.put(&format!("/v1/events/{event}/holds/{hold}/reservation"), &reservation().to_string());
    hold.into()
}

#[test]
fn only_the_venues_clerks_collect_reservations_and_issue_complimentary_tickets() {
    let mut node = TestNode::start();
    // The venue's clerk may handle all orders, and an outside agency only its own.
    let [clerk, agency] = [true, false].map(|all| {
        let grant = json!({ "role": "box-office", "organiser": OPERA, "partner_id": 1, "all_orders": all });
        let (_, key) = node.add_key(grant);
        key
    });
    let event = node.add_event(OPERA);
    node.put_on_sale(event);
    let path = |tail: &str| format!("/v1/events/{event}{tail}");
    let listed = |key: &str| node.call_as(key, "GET", &path("/reservations"), "").json()["reservations"].take();
    let hold = reserve(&node, event);
    assert_eq!(listed(&agency), json!([]));
    assert_eq!(listed(&clerk)[0]["name"], "Ada Lovelace");
    for (field, bad) in [("name", " "), ("phone", "ask Bob"), ("until", "2020-01-01"), ("until", "soon")] {
        let mut body = reservation();
        body[field] = bad.into();
        let url = path(&format!("/holds/{hold}/reservation"));
        let response = node.call_as(&clerk, "PUT", &url, &body.to_string());
        assert_eq!(response.status, 400, "{bad}");
    }

    let total = listed(&clerk)[0]["cart"]["price"]["total"].as_i64().unwrap();
    let order = id_text(&id());
    let sell = |key: &str, total: i64, tendered: i64| {
        let body = json!({ "hold_id": hold, "payment_reference": "cash", "name": "Ada", "total": total, "tendered": tendered });
        ApiCall::anonymous("POST", &path("/counter/orders"))
            .header("authorization", &format!("Bearer {key}"))
            .header("idempotency-key", &order)
            .body(&body.to_string())
            .send_to(&node.local.nodes()[0].http_address)
    };
    // The sale fails for the agency, with an outdated total, and with too little cash. A retry gets the same order.
    assert_eq!(sell(&agency, total, total).problem_reason(), "UNKNOWN_HOLD");
    assert_eq!(sell(&clerk, total - 1, total).status, 409);
    assert_eq!(sell(&clerk, total, total - 1).status, 400);
    for _attempt in 0..2 {
        assert_eq!(sell(&clerk, total, 10_000).json()["number"], 1);
    }
    assert_eq!(listed(&clerk), json!([]));
    let placed = node.get(&path(&format!("/orders/{order}")));
    assert_eq!(placed["partner_id"], 1);

    // Complimentary tickets can be issued before the waiting room opens.
    let queued = node.add_event(OPERA);
    node.fill_lobby(queued, ROOM);
    let hold = |key: &str, complimentary: bool| {
        let body = json!({ "lines": [{ "quantity": 2 }], "complimentary": complimentary });
        let path = format!("/v1/events/{queued}/counter/holds");
        node.call_as(key, "POST", &path, &body.to_string())
    };
    assert_eq!(hold(&clerk, false).problem_reason(), "NOT_ON_SALE");
    assert_eq!(hold(&agency, true).status, 403);
    assert_eq!(hold(&clerk, true).status, 200);
}

#[test]
fn reservation_is_kept_until_its_own_slot_or_day() {
    let node = TestNode::start();
    let hours = json!({
        "from": "2083-03-06", "until": "2083-03-07", "every_minutes": 60,
        "weekly": [{ "weekdays": [6, 7], "first": "10:00", "last": "10:00" }],
    });
    let product = |name: &str| json!({ "name": name, "capacity": 9, "prices": { "adult": "16" } });
    let mut slots = product("Entry");
    slots["hours"] = hours;
    let days = [("Saturday", 6), ("Sunday", 7)].map(|(name, day)| {
        let mut ticket = product(name);
        (ticket["from"], ticket["until"]) =
            (json!(format!("2083-03-0{day}T10:00")), json!(format!("2083-03-0{day}T22:00")));
        ticket
    });
    for products in [json!([slots]), json!(days)] {
        let new = json!({
            "event": { "name": "Fair", "organiser": OPERA, "time_zone": "UTC", "test_mode": true },
            "edits": { "currency": "EUR", "types": [{ "id": "adult" }], "products": products },
        });
        let path = format!("/v1/events/{}", node.post("/v1/events-from-products", &new.to_string())["event_id"]);
        node.post(&format!("{path}/open"), "");
        let cart = node.post(&format!("{path}/counter/holds"), r#"{"lines": [{"quantity": 2, "section": 1}]}"#);
        assert!(cart["collect_by"].as_str().unwrap().starts_with("2083-03-07T09:30"), "{cart}");
        node.put(&format!("{path}/holds/{}/reservation", cart["hold_id"].as_str().unwrap()), r#"{"name": "Ada"}"#);
        assert_eq!(
            node.get(&format!("{path}/reservations"))["reservations"][0]["cart"]["deadline"],
            cart["collect_by"]
        );
    }
}
