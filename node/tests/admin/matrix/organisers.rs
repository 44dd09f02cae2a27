//! Isolation between two organisers on one cluster: the contents of lists that both may read, and key management.

use onsale_proto::channel::v1 as pb;
use serde_json::{Value, json};

use super::fixture::{CIRCUS, OPERA, TestNode, best_hold, id, id_text};
use crate::admin::client::until;

#[test]
fn lists_searches_and_recommendations_hide_other_organisers() {
    let mut node = TestNode::start();
    let (_, key) = node.add_key(json!({ "role": "organiser", "organiser": OPERA }));
    let (_, clerk) =
        node.add_key(json!({ "role": "box-office", "organiser": OPERA, "partner_id": 1, "all_orders": true }));
    node.add_key(json!({ "role": "scanner", "organiser": CIRCUS }));
    let [own, foreign, unrelated] = [OPERA, CIRCUS, CIRCUS].map(|organiser| node.add_event(organiser));
    for event in [own, foreign, unrelated] {
        node.put_on_sale(event);
    }
    // The same ten people buy tickets for both events, starting with the other organiser's.
    let mut last_own_order = id();
    for _ in 0..10 {
        let buyer = id();
        node.order(best_hold(unrelated, 1));
        for event in [foreign, own] {
            last_own_order = node.order(pb::PlaceHoldRequest { buyer: buyer.clone(), ..best_hold(event, 1) });
        }
    }
    until("the index has all orders", || {
        let orders = node.get("/v1/orders");
        (orders["orders"].as_array()?.len() == 30).then_some(())
    });
    node.post(&format!("/v1/events/{foreign}/pause"), "");

    // The operator sees the other organiser in each list, but the opera does not.
    let get_as_opera = |path: &str| node.call_as(&key, "GET", path, "");
    let has_foreign = |text: String| text.contains(CIRCUS) || text.contains(&foreign.to_string());
    let recommendations = format!("/v1/events/{own}/recommendations");
    for path in [
        "/v1/events",
        "/v1/keys",
        "/v1/orders",
        "/v1/holds",
        "/v1/catalogue",
        "/v1/attention",
        "/v1/reports/orders",
        "/v1/reports/accounting?test_mode=true",
        "/v1/partners/1/statement?test_mode=true",
        "/v1/reports/tickets?format=csv",
        &recommendations,
    ] {
        assert!(has_foreign(node.call("GET", path, "").text()), "{path}");
        let response = get_as_opera(path);
        assert_eq!(response.status, 200, "{path}");
        assert!(!has_foreign(response.text()), "{path}: {}", response.text());
    }
    assert_eq!(node.get("/v1/reports/returning-buyers")["rows_in_all"], 10);
    assert_eq!(get_as_opera(&recommendations).json()["orders"], 10);
    assert_eq!(get_as_opera("/v1/reports/returning-buyers").json()["rows_in_all"], 0);
    // A query that names the other organiser's event fails as if the event did not exist.
    let new_start = r#"{"starts_at": "2099-01-01"}"#;
    for event in [own, foreign] {
        node.call_ok("PATCH", &format!("/v1/events/{event}"), new_start);
    }
    for path in [
        format!("/v1/reports/orders?event={foreign}"),
        format!("/v1/reports/accounting?events={foreign}"),
        format!("/v1/reports/accounting?series={foreign}"),
        format!("/v1/live?topics=seats:{foreign}"),
        format!("/v1/events/{own}/reports/pace?compare={foreign}"),
    ] {
        assert_eq!(get_as_opera(&path).problem_reason(), "UNKNOWN_EVENT", "{path}");
    }
    assert_eq!(get_as_opera("/v1/live?topics=nodes").problem_reason(), "FORBIDDEN");
    // Searches and paginated lists are filtered too.
    let bearer = format!("Bearer {clerk}");
    let found: Result<pb::SearchEventsResponse, _> = node.rpc(Some(&bearer), "search_events", ());
    let events = found.unwrap().events;
    assert!(events.iter().map(|event| event.event_id).eq([own]));
    let page = get_as_opera("/v1/orders?page_size=10").json();
    assert_eq!(page["orders"][9]["order_id"], id_text(&last_own_order), "filtering must not shorten a page");
    assert_eq!(page["next_page"], Value::Null);
    let foreign_orders = get_as_opera(&format!("/v1/orders?event={foreign}"));
    assert_eq!(foreign_orders.problem_reason(), "UNKNOWN_EVENT");

    let request = pb::ListEventsRequest { page_size: 1, ..Default::default() };
    let listed: pb::ListEventsResponse = node.rpc(Some(&bearer), "list_events", request).unwrap();
    assert_eq!(listed.events[0].event_id, own);
    assert_eq!(listed.next_page_token, "");
}

#[test]
fn organiser_cannot_create_longer_lived_keys_or_revoke_an_auditor() {
    let mut node = TestNode::start();
    let (_, key) = node.add_key(json!({ "role": "organiser", "organiser": OPERA, "until": "2098-01-01T00:00:00Z" }));
    let (auditor, _) = node.add_key(json!({ "role": "auditor", "organiser": OPERA }));
    let create = |until: Option<&str>| {
        let body = json!({ "role": "organiser", "organiser": OPERA, "from": "2086-01-01T00:00:00Z", "until": until });
        node.call_as(&key, "POST", "/v1/keys", &body.to_string()).status
    };
    assert_eq!(create(None), 403);
    assert_eq!(create(Some("2099-01-01T00:00:00Z")), 403);
    assert_eq!(create(Some("2085-01-01T00:00:00Z")), 400);
    assert_eq!(create(Some("2098-01-01T00:00:00Z")), 201);
    let revoked = node.call_as(&key, "DELETE", &format!("/v1/keys/{auditor}"), "");
    assert_eq!(revoked.problem_reason(), "FORBIDDEN");
}
