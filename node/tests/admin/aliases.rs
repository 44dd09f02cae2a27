//! The standard names of routes and request fields behave like the released ones. `matrix` checks their permissions.

use serde_json::json;

use crate::admin::CLUSTER;
use crate::admin::ask::{Asked, event, get, post, put, until};
use crate::admin::matrix::house::{House, OURS, ROOM, best, id, id_text};

#[test]
fn standard_paths_keep_their_query_and_are_forwarded() {
    let path = format!("/v1/events/{}", event("Norma"));
    // Only one of the nodes has the event.
    for node in 0..CLUSTER.nodes().len() {
        let [standard, released] = ["ledger", "books"].map(|name| {
            let response = get(&format!("{path}/{name}/settlement?from=2020-01-01")).send(node);
            assert_eq!(response.status, 200, "{}", response.text());
            response.json()
        });
        assert_eq!(standard["from"], "2020-01-01T00:00:00Z");
        assert_eq!(standard, released);
    }
}

#[test]
fn standard_paths_have_the_same_limits_and_errors() {
    let large = "x".repeat((1 << 20) + 1);
    assert_eq!(
        put("/v1/feature-flags", &large).send(0).problem(),
        "TOO_LARGE"
    );
    assert_eq!(
        post("/v1/events/1/ledger", "").send(0).header("allow"),
        "GET"
    );
    // The handler's error names the provider. That of an unknown route would name the path.
    let [standard, released] = ["webhook", "news"].map(|name| {
        Asked::nobody("POST", &format!("/payments/none/{name}"))
            .send(0)
            .json()
    });
    assert_eq!(standard, released);
}

#[test]
fn both_paths_share_idempotency_keys_audit_records_and_metrics() {
    let house = House::start();
    let event = house.event(OURS);
    house.put_on_sale(event);
    let order = id_text(&house.order(best(event, 1)));
    let refund = |name: &str, key: &str| {
        Asked::by(
            &house.local,
            "POST",
            &format!("/v1/events/{event}/orders/{order}/{name}"),
        )
        .header("idempotency-key", key)
        .body(r#"{"reason": "ill"}"#)
        .send_to(&house.local.nodes()[0].http_address)
        .status
    };
    let key = id_text(&id());
    assert_eq!(refund("refund", &key), 200);

    let released = "/v1/events/{event_id}/orders/{order_id}/take-back";
    for name in ["take-back", "refund"] {
        let record = until("the audit search finds the refund", || {
            let page = house.done("GET", &format!("/v1/audit?route=/{name}"), "");
            page["records"].get(0).cloned()
        });
        assert_eq!(record["change"]["route"], format!("POST {released}"));
        assert_eq!(record["change"]["call"], key);
    }

    assert_eq!(refund("take-back", &key), 200);
    assert_eq!(refund("refund", &id_text(&id())), 409);
    let metrics = house
        .ask(house.local.operator_key(), "GET", "/metrics", "")
        .text();
    let series = format!("route=\"{released}\",status=\"2xx\"}} 2\n");
    assert!(metrics.contains(&series), "{metrics}");
}

#[test]
fn request_fields_accept_their_standard_names() {
    let house = House::start();
    let event = format!("/v1/events/{}", house.event(OURS));
    let (rules, queue) = (format!("{event}/rules"), format!("{event}/queue"));
    house.done("PUT", &rules, r#"{"hold_lifetime_max_s": 4000}"#);
    let summary = house.done("GET", &format!("{event}?linearizable=true"), "");
    assert_eq!(summary["rules"]["hold_life_max_s"], 4000);
    let both = r#"{"hold_lifetime_max_s": 4000, "hold_life_max_s": 5000}"#;
    let refused = house.ask(house.local.operator_key(), "PUT", &rules, both);
    assert_eq!(refused.problem(), "BAD_REQUEST");

    let wait_for_limit = |limit: u32| {
        until("the waiting room has the settings", || {
            let room = house
                .ask(house.local.operator_key(), "GET", &queue, "")
                .json();
            (room["pass_life_s"] == 77 && room["at_the_desk_max"] == limit).then_some(())
        });
    };
    house.done(
        "POST",
        &queue,
        &ROOM.replace('}', r#", "pass_ttl_s": 77, "max_active": 5}"#),
    );
    wait_for_limit(5);
    house.done(
        "PUT",
        &queue,
        r#"{"paused": false, "closed": false, "hold_ms": 250, "max_active": 6}"#,
    );
    wait_for_limit(6);

    let event = house.event(OURS);
    house.put_on_sale(event);
    let counter = format!("/v1/events/{event}/counter");
    let hold = house.done(
        "POST",
        &format!("{counter}/holds"),
        r#"{"lines": [{"quantity": 1}]}"#,
    );
    let order = json!({ "hold_id": hold["hold_id"], "payment_reference": "cash", "email": "a@example.org" });
    house.done("POST", &format!("{counter}/orders"), &order.to_string());
    let found = house.done(
        "POST",
        "/v1/subjects/search",
        r#"{"email": "a@example.org"}"#,
    );
    assert!(found["entries"][0].is_object(), "{found}");
}
