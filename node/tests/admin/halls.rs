//! Saved halls, and the house seats of an event.

use serde_json::{Value, json};

use crate::admin::matrix::house::{House, OTHERS, OURS, id, id_text};

/// Returns a request that replaces this version of a hall without seats.
pub fn empty(version: u32) -> Value {
    json!({ "name": "Studio", "organiser": OURS, "version": version, "plan": { "name": "", "categories": [], "zones": [] } })
}

/// Saves a hall, and returns its ID.
pub fn save(house: &House) -> String {
    let id = id_text(&id());
    house.done("PUT", &format!("/v1/halls/{id}"), &empty(0).to_string());
    id
}

#[test]
fn hall_of_20000_seats_is_saved_reused_and_exported_by_its_organiser() {
    let mut house = House::start();
    let [ours, theirs] = [OURS, OTHERS].map(|name| {
        house
            .key(json!({ "role": "organiser", "organiser": name }))
            .1
    });
    let ask = |method, path: &str, body: &str| house.ask(&ours, method, path, body);
    let sketch = "[[section]]\nname = 'Arena'\nrows = 100\nseats = 200\nwheelchair = '1/1-4'";
    let plan = ask("POST", "/v1/plans/convert", sketch).json()["plan"].take();
    let noise = (0..1_u32 << 17).map(|at| format!("{:08x}", at.wrapping_mul(2_654_435_761)));
    let document = json!({ "background": noise.collect::<String>() });
    let path = format!("/v1/halls/{}", save(&house));
    let body =
        json!({ "name": "Arena", "version": 1, "plan": plan, "document": document }).to_string();
    for _attempt in 0..2 {
        let saved = ask("PUT", &path, &body).json();
        assert_eq!(
            [&saved["version"], &saved["seats"], &saved["wheelchair"]],
            [2, 20_000, 4],
            "{saved}"
        );
    }
    assert_eq!(
        ask("PUT", &path, &empty(1).to_string()).problem(),
        "HALL_CHANGED"
    );
    assert_eq!(
        ask("PUT", &path, r#"{"name": "A", "plan": 1}"#).problem(),
        "INVALID_PLAN"
    );
    assert!(ask("GET", &path, "").json()["document"] == document);
    assert_eq!(
        house.ask(&theirs, "GET", "/v1/halls", "").json()["halls"],
        json!([])
    );
    assert_eq!(
        ask("GET", "/v1/halls", "").json()["halls"][0]["name"],
        "Arena"
    );

    let export = ask("GET", &format!("{path}/plan?form=pretix"), "").text();
    assert!(!export.contains("aisle_after") && !export.contains("\"stage\""));
    let event = ask("POST", "/v1/events?name=Gala", &export).json()["event_id"].take();
    let layout =
        |of: &str| ask("GET", &format!("{of}/layout?form=positions"), "").json()["sections"].take();
    let drawn = layout(&path);
    assert_eq!(ask("DELETE", &path, "").status, 204);
    assert_eq!(ask("GET", &path, "").problem(), "UNKNOWN_HALL");
    assert!(drawn.is_array() && layout(&format!("/v1/events/{event}")) == drawn);
}

#[test]
fn only_the_venues_box_office_sells_house_seats_and_copies_keep_them() {
    let mut house = House::start();
    let [clerk, agency] = [true, false].map(|all| {
        house
            .key(json!({ "role": "box-office", "organiser": OURS, "partner_id": 1, "all_orders": all }))
            .1
    });
    let event = house.event(OURS);
    house.put_on_sale(event);
    let path = |tail: &str| format!("/v1/events/{event}{tail}");
    house.done("PATCH", &path(""), r#"{"starts_at": "2099-01-01"}"#);
    let seats = json!([{ "section": 0, "seat": 2, "count": 2 }]);
    house.done(
        "POST",
        &path("/block"),
        &json!({ "seats": seats, "purpose": "Press" }).to_string(),
    );
    let kept = house.done("GET", &path("/blocked"), "")["purposes"].take();
    assert_eq!(kept[0]["house_seats"], true);
    let hold = |key: &str, house_seats: bool| {
        let body = json!({ "lines": [{ "seats": seats }], "house_seats": house_seats });
        house.ask(key, "POST", &path("/counter/holds"), &body.to_string())
    };
    assert_eq!(
        [hold(&agency, true).status, hold(&clerk, false).status],
        [403, 409]
    );
    let order =
        json!({ "hold_id": hold(&clerk, true).json()["hold_id"], "payment_reference": "cash" });
    assert_eq!(
        house
            .ask(&clerk, "POST", &path("/counter/orders"), &order.to_string())
            .status,
        200
    );
    assert_eq!(
        house.done("GET", &path("/blocked"), "")["purposes"],
        json!([])
    );
    assert_eq!(
        house.done("GET", &path("/blocked"), "")["including_sold"],
        kept
    );

    house.done("POST", &path("/series"), r#"{"every": "day", "count": 2}"#);
    let all = house.done("GET", "/v1/events", "")["events"].take();
    let copy = all
        .as_array()
        .unwrap()
        .iter()
        .find(|it| it["series_id"] == event && it["event_id"] != event)
        .unwrap();
    assert_eq!(
        house.done(
            "GET",
            &format!("/v1/events/{}/blocked", copy["event_id"]),
            ""
        )["purposes"],
        kept
    );
}
