//! Saved halls, and house seats: blocked seats that only the venue's box office may sell.

use serde_json::{Value, json};

use crate::admin::matrix::fixture::{CIRCUS, OPERA, TestNode, id, id_text};

/// Returns a request that replaces the given version of a hall with an empty plan.
pub fn empty_plan_request(version: u32) -> Value {
    json!({ "name": "Studio", "organiser": OPERA, "version": version, "plan": { "name": "", "categories": [], "zones": [] } })
}

/// Saves a hall, and returns its ID.
pub fn save(node: &TestNode) -> String {
    let id = id_text(&id());
    let body = empty_plan_request(0).to_string();
    node.put(&format!("/v1/halls/{id}"), &body);
    id
}

#[test]
fn hall_of_20000_seats_is_saved_reused_and_exported_by_its_organiser() {
    let mut node = TestNode::start();
    let [own_key, other_key] = [OPERA, CIRCUS].map(|name| {
        let (_, key) = node.add_key(json!({ "role": "organiser", "organiser": name }));
        key
    });
    let call = |method, path: &str, body: &str| node.call_as(&own_key, method, path, body);
    let sketch = "[[section]]\nname = 'Arena'\nrows = 100\nseats = 200\nwheelchair = '1/1-4'";
    let plan = call("POST", "/v1/plans/convert", sketch).json()["plan"].take();
    // A megabyte of poorly compressible data stands in for a background image.
    let noise = (0..1_u32 << 17).map(|at| format!("{:08x}", at.wrapping_mul(2_654_435_761)));
    let document = json!({ "background": noise.collect::<String>() });
    let path = format!("/v1/halls/{}", save(&node));
    let body = json!({ "name": "Arena", "version": 1, "plan": plan, "document": document }).to_string();
    for _attempt in 0..2 {
        let saved = call("PUT", &path, &body).json();
        assert_eq!([&saved["version"], &saved["seats"], &saved["wheelchair"]], [2, 20_000, 4], "{saved}");
    }
    let stale = call("PUT", &path, &empty_plan_request(1).to_string());
    assert_eq!(stale.problem_reason(), "HALL_CHANGED");
    let invalid = call("PUT", &path, r#"{"name": "A", "plan": 1}"#);
    assert_eq!(invalid.problem_reason(), "INVALID_PLAN");
    assert!(call("GET", &path, "").json()["document"] == document);
    let halls_for = |key: &str| node.call_as(key, "GET", "/v1/halls", "").json()["halls"].take();
    assert_eq!(halls_for(&other_key), json!([]));
    assert_eq!(halls_for(&own_key)[0]["name"], "Arena");

    // An event that is created from the export has the same layout, and outlives the hall.
    let export = call("GET", &format!("{path}/plan?form=pretix"), "").text();
    assert!(!export.contains("aisle_after") && !export.contains("\"stage\""));
    let event = call("POST", "/v1/events?name=Gala", &export).json()["event_id"].take();
    let layout = |base: &str| call("GET", &format!("{base}/layout?form=positions"), "").json()["sections"].take();
    let sections = layout(&path);
    assert_eq!(call("DELETE", &path, "").status, 204);
    assert_eq!(call("GET", &path, "").problem_reason(), "UNKNOWN_HALL");
    assert!(sections.is_array() && layout(&format!("/v1/events/{event}")) == sections);
}

#[test]
fn only_the_venues_box_office_sells_house_seats_and_copies_keep_them() {
    let mut node = TestNode::start();
    // The venue's clerk may handle all orders, and an outside agency only its own.
    let [clerk, agency] = [true, false].map(|all| {
        node.add_key(json!({ "role": "box-office", "organiser": OPERA, "partner_id": 1, "all_orders": all })).1
    });
    let event = node.add_event(OPERA);
    node.put_on_sale(event);
    let path = |tail: &str| format!("/v1/events/{event}{tail}");
    node.call_ok("PATCH", &path(""), r#"{"starts_at": "2099-01-01"}"#);
    let seats = json!([{ "section": 0, "seat": 2, "count": 2 }]);
    node.post(&path("/block"), &json!({ "seats": seats, "purpose": "Press" }).to_string());
    let blocks = node.get(&path("/blocked"))["purposes"].take();
    assert_eq!(blocks[0]["house_seats"], true);
    let hold = |key: &str, house_seats: bool| {
        let body = json!({ "lines": [{ "seats": seats }], "house_seats": house_seats });
        node.call_as(key, "POST", &path("/counter/holds"), &body.to_string())
    };
    assert_eq!(hold(&agency, true).status, 403, "agencies may not ask");
    assert_eq!(hold(&clerk, false).status, 409, "the clerk must ask");
    let order = json!({ "hold_id": hold(&clerk, true).json()["hold_id"], "payment_reference": "cash" });
    let sold = node.call_as(&clerk, "POST", &path("/counter/orders"), &order.to_string());
    assert_eq!(sold.status, 200);
    assert_eq!(node.get(&path("/blocked"))["purposes"], json!([]));
    assert_eq!(node.get(&path("/blocked"))["including_sold"], blocks);

    node.post(&path("/series"), r#"{"every": "day", "count": 2}"#);
    let all = node.get("/v1/events")["events"].take();
    let mut events = all.as_array().unwrap().iter();
    let copy = events.find(|it| it["series_id"] == event && it["event_id"] != event);
    let blocked = format!("/v1/events/{}/blocked", copy.unwrap()["event_id"]);
    assert_eq!(node.get(&blocked)["purposes"], blocks);
}
