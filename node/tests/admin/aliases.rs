//! Some routes and request fields have two names: the one first *released*, and a clearer *standard* alias. These tests
//! check that both behave alike. `matrix` checks their permissions.

use serde_json::json;

use crate::admin::CLUSTER;
use crate::admin::client::{ApiCall, create_event, get, post, put, until};
use crate::admin::matrix::fixture::{OPERA, ROOM, TestNode, best_hold, id, id_text};

#[test]
fn standard_paths_keep_their_query_and_are_forwarded() {
    let path = format!("/v1/events/{}", create_event("Norma"));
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
        put("/v1/feature-flags", &large).send(0).problem_reason(),
        "TOO_LARGE"
    );
    assert_eq!(
        post("/v1/events/1/ledger", "").send(0).header("allow"),
        "GET"
    );
    // The handler's error names the provider, whereas the error for an unknown route would name the path.
    let [standard, released] = ["webhook", "news"].map(|name| {
        ApiCall::anonymous("POST", &format!("/payments/none/{name}"))
            .send(0)
            .json()
    });
    assert_eq!(standard, released);
}

#[test]
fn both_paths_share_idempotency_keys_audit_records_and_metrics() {
    let node = TestNode::start();
    let event = node.add_event(OPERA);
    node.put_on_sale(event);
    let order = id_text(&node.order(best_hold(event, 1)));
    let refund = |name: &str, key: &str| {
        let path = format!("/v1/events/{event}/orders/{order}/{name}");
        ApiCall::new(&node.local, "POST", &path)
            .header("idempotency-key", key)
            .body(r#"{"reason": "ill"}"#)
            .send_to(&node.local.nodes()[0].http_address)
            .status
    };
    let key = id_text(&id());
    assert_eq!(refund("refund", &key), 200);

    let released = "/v1/events/{event_id}/orders/{order_id}/take-back";
    for name in ["take-back", "refund"] {
        let record = until("the audit search finds the refund", || {
            let page = node.get(&format!("/v1/audit?route=/{name}"));
            page["records"].get(0).cloned()
        });
        assert_eq!(record["change"]["route"], format!("POST {released}"));
        assert_eq!(record["change"]["call"], key);
    }

    assert_eq!(refund("take-back", &key), 200);
    assert_eq!(refund("refund", &id_text(&id())), 409);
    let metrics = node.call("GET", "/metrics", "").text();
    let series = format!("route=\"{released}\",status=\"2xx\"}} 2\n");
    assert!(metrics.contains(&series), "{metrics}");
}

#[test]
fn request_fields_accept_their_standard_names() {
    let node = TestNode::start();
    let event = format!("/v1/events/{}", node.add_event(OPERA));
    let (rules, queue) = (format!("{event}/rules"), format!("{event}/queue"));
    node.put(&rules, r#"{"hold_lifetime_max_s": 4000}"#);
    let summary = node.get(&format!("{event}?linearizable=true"));
    assert_eq!(summary["rules"]["hold_life_max_s"], 4000);
    let both = r#"{"hold_lifetime_max_s": 4000, "hold_life_max_s": 5000}"#;
    let refused = node.call("PUT", &rules, both);
    assert_eq!(refused.problem_reason(), "BAD_REQUEST");

    let wait_for_limit = |limit: u32| {
        until("the waiting room has the settings", || {
            let room = node.call("GET", &queue, "").json();
            (room["pass_life_s"] == 77 && room["at_the_desk_max"] == limit).then_some(())
        });
    };
    node.post(
        &queue,
        &ROOM.replace('}', r#", "pass_ttl_s": 77, "max_active": 5}"#),
    );
    wait_for_limit(5);
    node.put(
        &queue,
        r#"{"paused": false, "closed": false, "hold_ms": 250, "max_active": 6}"#,
    );
    wait_for_limit(6);

    let event = node.add_event(OPERA);
    node.put_on_sale(event);
    let counter = format!("/v1/events/{event}/counter");
    let hold = node.post(
        &format!("{counter}/holds"),
        r#"{"lines": [{"quantity": 1}]}"#,
    );
    let order = json!({ "hold_id": hold["hold_id"], "payment_reference": "cash", "email": "a@example.org" });
    node.post(&format!("{counter}/orders"), &order.to_string());
    let found = node.post("/v1/subjects/search", r#"{"email": "a@example.org"}"#);
    assert!(found["entries"][0].is_object(), "{found}");
}
