//! Two organisers on one cluster: the contents of answers that both may ask for, and the keys that they manage.

use proto::channel::v1 as pb;
use serde_json::{Value, json};

use super::house::{House, OTHERS, OURS, best, id, id_text};
use crate::admin::ask::until;

#[test]
fn lists_searches_and_recommendations_name_nothing_of_another_organiser() {
    let mut house = House::start();
    let (_, key) = house.key(json!({ "role": "organiser", "organiser": OURS }));
    let (_, counter) =
        house.key(json!({ "role": "box-office", "organiser": OURS, "partner_id": 1 }));
    house.key(json!({ "role": "scanner", "organiser": OTHERS }));
    let [ours, theirs, unrelated] = [OURS, OTHERS, OTHERS].map(|organiser| house.event(organiser));
    for event in [ours, theirs, unrelated] {
        house.put_on_sale(event);
    }
    // The same ten people buy both, the other organiser's first.
    let mut last = id();
    for _ in 0..10 {
        let buyer = id();
        house.order(best(unrelated, 1));
        for event in [theirs, ours] {
            last = house.order(pb::PlaceHoldRequest {
                buyer: buyer.clone(),
                ..best(event, 1)
            });
        }
    }
    until("the index has all orders", || {
        let orders = house.done("GET", "/v1/orders", "");
        (orders["orders"].as_array()?.len() == 30).then_some(())
    });
    house.done("POST", &format!("/v1/events/{theirs}/pause"), "");
    let get = |path: &str| house.ask(&key, "GET", path, "");
    let names_others = |text: String| text.contains(OTHERS) || text.contains(&theirs.to_string());
    let recommendations = format!("/v1/events/{ours}/recommendations");
    for path in [
        "/v1/events",
        "/v1/keys",
        "/v1/orders",
        "/v1/holds",
        "/v1/catalogue",
        "/v1/attention",
        "/v1/reports/orders",
        "/v1/reports/accounting?test_mode=true",
        "/v1/reports/tickets?format=csv",
        &recommendations,
    ] {
        assert!(
            names_others(
                house
                    .ask(house.local.operator_key(), "GET", path, "")
                    .text()
            ),
            "{path}"
        );
        let seen = get(path);
        assert_eq!(seen.status, 200, "{path}");
        assert!(!names_others(seen.text()), "{path}: {}", seen.text());
    }
    assert_eq!(
        house.done("GET", "/v1/reports/returning-buyers", "")["rows_in_all"],
        10
    );
    assert_eq!(get(&recommendations).json()["orders"], 10);
    assert_eq!(get("/v1/reports/returning-buyers").json()["rows_in_all"], 0);
    for event in [ours, theirs] {
        house.done(
            "PATCH",
            &format!("/v1/events/{event}"),
            r#"{"starts_at": "2099-01-01"}"#,
        );
    }
    for path in [
        format!("/v1/reports/orders?event={theirs}"),
        format!("/v1/reports/accounting?events={theirs}"),
        format!("/v1/reports/accounting?series={theirs}"),
        format!("/v1/live?topics=seats:{theirs}"),
        format!("/v1/events/{ours}/reports/pace?compare={theirs}"),
    ] {
        assert_eq!(get(&path).problem(), "UNKNOWN_EVENT", "{path}");
    }
    assert_eq!(get("/v1/live?topics=nodes").problem(), "FORBIDDEN");
    let found: Result<pb::SearchEventsResponse, _> =
        house.rpc(Some(&format!("Bearer {counter}")), "search_events", ());
    assert!(
        found
            .expect("is found")
            .events
            .iter()
            .map(|event| event.event_id)
            .eq([ours])
    );
    let page = get("/v1/orders?page_size=10").json();
    assert_eq!(
        page["orders"][9]["order_id"],
        id_text(&last),
        "a page is full of their own"
    );
    assert_eq!(page["next_page"], Value::Null);
    assert_eq!(
        get(&format!("/v1/orders?event={theirs}")).problem(),
        "UNKNOWN_EVENT"
    );

    let listed: Result<pb::ListEventsResponse, _> = house.rpc(
        Some(&format!("Bearer {counter}")),
        "list_events",
        pb::ListEventsRequest {
            page_size: 1,
            ..Default::default()
        },
    );
    let listed = listed.expect("is listed");
    assert_eq!(
        (listed.events[0].event_id, &*listed.next_page_token),
        (ours, "")
    );
}

#[test]
fn an_organiser_neither_outlives_their_key_nor_dismisses_their_auditor() {
    let mut house = House::start();
    let (_, key) = house
        .key(json!({ "role": "organiser", "organiser": OURS, "until": "2098-01-01T00:00:00Z" }));
    let (auditor, _) = house.key(json!({ "role": "auditor", "organiser": OURS }));
    let make = |until: Option<&str>| {
        let body = json!({ "role": "organiser", "organiser": OURS, "from": "2086-01-01T00:00:00Z", "until": until });
        house
            .ask(&key, "POST", "/v1/keys", &body.to_string())
            .status
    };
    assert_eq!(make(None), 403);
    assert_eq!(make(Some("2099-01-01T00:00:00Z")), 403);
    assert_eq!(make(Some("2085-01-01T00:00:00Z")), 400);
    assert_eq!(make(Some("2098-01-01T00:00:00Z")), 201);
    let revoked = house.ask(&key, "DELETE", &format!("/v1/keys/{auditor}"), "");
    assert_eq!(revoked.problem(), "FORBIDDEN");
}
