//! A calendar of more than 1,000 time slots is created, extended and read by day.

use onsale_proto::channel::v1 as pb;
use serde_json::{Value, json};

use crate::admin::matrix::fixture::{OPERA, TestNode};

/// Returns 33 slots a day, from Tuesday to Sunday.
fn hours(from: &str, until: &str) -> Value {
    json!({
        "from": from, "until": until, "every_minutes": 15,
        "weekly": [{ "weekdays": [2, 3, 4, 5, 6, 7], "first": "09:00", "last": "17:00" }],
    })
}

#[test]
fn long_calendar_is_extended_and_read_by_day() {
    let node = TestNode::start();
    // The first day is a Saturday.
    let mut first = hours("2083-03-06", "2083-04-15");
    first["weekday_prices"] = json!([{ "name": "Weekend", "weekdays": [6, 7], "prices": { "adult": "20" } }]);
    let new = json!({
        "event": { "name": "Museum", "organiser": OPERA, "time_zone": "Europe/Berlin", "test_mode": true },
        "edits": {
            "currency": "EUR", "types": [{ "id": "adult" }],
            "products": [{ "name": "Entry", "capacity": 30, "prices": { "adult": "16" }, "hours": first }],
        },
    });
    let event_id = node.post("/v1/events-from-products", &new.to_string())["event_id"].as_u64().unwrap();
    let path = format!("/v1/events/{event_id}");
    node.post(&format!("{path}/open"), "");
    let more = json!({ "products": [{ "id": 0, "hours": hours("2083-05-01", "2083-05-02") }] });
    node.post(&format!("{path}/products"), &more.to_string());
    let products = node.get(&format!("{path}/products"));
    assert_eq!(products["products"][0]["prices"]["adult"], "16.00");

    let list = node.get(&format!("{path}/slots?day=2083-05-02&calendar=true"));
    assert_eq!(list["current"], 0);
    assert_eq!(list["hours"][0]["closed"][0], "2083-04-30");
    assert_eq!(list["days"][1]["capacity"], 33 * 30);
    assert_eq!(list["hours"][0]["weekly"], first["weekly"]);
    assert_eq!(node.call("GET", &format!("{path}/slots?day=May"), "").status, 400);

    let offer_for = |day: Option<&str>| {
        let request = pb::GetOfferRequest { event_id, slot_day: day.map(str::to_owned), ..Default::default() };
        node.shop_rpc::<pb::GetOfferResponse>("get_offer", request)
    };
    assert!(offer_for(Some("May")).is_err());
    assert_eq!(offer_for(None).unwrap().offer.unwrap().section_names.len(), 37 * 33);
    let response = offer_for(Some("2083-05-02")).unwrap();
    let (event, offer) = (response.event.unwrap(), response.offer.unwrap());
    assert_eq!(offer.section_names.len(), 2 + 33);
    assert_eq!(offer.section_names[..2], ["Entry 2083-04-15 09:00", "Entry 2083-05-01 09:00"]);
    let weekend = &offer.categories[1];
    assert_eq!((weekend.sections.len(), weekend.prices[0].total), (1 + 33, 2_000));
    let last_ms = list["slots"][32]["starts_at_ms"].as_u64().unwrap();
    assert_eq!(event.sale_closes_at_ms, last_ms + 30 * 60_000);
}
