//! Every invalid body, query, path or key gets a 4xx response whose problem document explains the error.

use onsale_tools::local::api::Partner;

use crate::admin::CLUSTER;
use crate::admin::client::{ApiCall, get, post};

#[test]
fn routes_refuse_missing_invalid_and_partner_keys() {
    let Partner { key, .. } = CLUSTER.api().create_partner("Not an operator").unwrap();
    let partner_auth = format!("Bearer {key}");
    for path in ["/v1/events", "/v1/events/1/seats", "/v1/groups", "/v1/keys"] {
        let reply = ApiCall::anonymous("GET", path).send(0);
        assert_eq!((reply.status, &*reply.problem_reason()), (401, "UNAUTHENTICATED"));
        assert_eq!(reply.header("www-authenticate"), "Bearer");
        for (header, status) in [("Bearer wrong", 401), ("Bearer ", 401), ("Basic YTpi", 401), (&partner_auth, 403)] {
            let request = ApiCall::anonymous("GET", path).header("authorization", header);
            assert_eq!(request.send(0).status, status, "{header}");
        }
    }
}

#[test]
fn errors_for_bad_bodies_name_the_cause() {
    let deep = format!(r#"{{"name": "x", "plan": {}1{}}}"#, "[".repeat(400), "]".repeat(400));
    let cases = [
        ("/v1/events", "", "a JSON body is required"),
        ("/v1/events", "{", "EOF"),
        ("/v1/events", "[]", "body: "),
        ("/v1/events", r#"{"plan": {}}"#, "missing field `name`"),
        ("/v1/events", r#"{"name": "x"}"#, "missing field `plan`"),
        ("/v1/events", r#"{"name": 5, "plan": {}}"#, "invalid type: integer"),
        ("/v1/events", r#"{"name": " ", "plan": {}}"#, "name: must not be empty"),
        ("/v1/events", r#"{"name": "a\u0007", "plan": {}}"#, "name: must not contain control"),
        ("/v1/events", r#"{"name": "x", "plan": {}, "hold_ttl": 5}"#, "unknown field `hold_ttl`"),
        ("/v1/events", r#"{"name": "x", "plan": {}, "rules": {"hold_ttl_s": -5}}"#, "invalid value: integer `-5`"),
        (
            "/v1/events",
            r#"{"name": "x", "plan": {}, "rules": {"hold_ttl_s": 5000000}}"#,
            "rules.hold_ttl_s: 5000000 s is too long",
        ),
        (
            "/v1/events",
            r#"{"name": "x", "plan": {}, "rules": {"hold_ttl_s": 0}}"#,
            "rules.hold_ttl_s: must be 1 or more",
        ),
        (
            "/v1/events",
            r#"{"name": "x", "plan": {}, "rules": {"hold_seats_max": 0}}"#,
            "rules.hold_seats_max: must be 1 or more",
        ),
        (
            "/v1/events",
            r#"{"name": "x", "plan": {}, "rules": {"hold_ttl_s": 61, "hold_lifetime_max_s": 60}}"#,
            "rules.hold_ttl_s: 61 s exceeds the maximum hold lifetime",
        ),
        (
            "/v1/events",
            r#"{"name": "x", "plan": {},
                "rules": {"channels": [{"channel": 3, "hold_ttl_s": 7201}]}}"#,
            "rules.channels.hold_ttl_s: 7201 s exceeds the maximum hold lifetime",
        ),
        (
            "/v1/events",
            r#"{"name": "x", "plan": {},
                "rules": {"channels": [{"channel": 3, "floor": 6, "cap": 5}]}}"#,
            "rules.channels.floor: 6 of channel 3 is more than its cap, 5",
        ),
        (
            "/v1/events",
            r#"{"name": "x", "plan": {}, "starts_at": "soon"}"#,
            "starts_at: \"soon\" is not a valid timestamp",
        ),
        ("/v1/events", deep.as_str(), "expected a seating plan"),
        ("/v1/events/1/block", r#"{"seats": []}"#, "seats: must list at least one seat"),
        ("/v1/events/1/block", r#"{"seats": [{"section": 1}]}"#, "missing field `seat`"),
        ("/v1/events/1/block", r#"{"seats": [{"section": 70000, "seat": 1}]}"#, "70000"),
        (
            "/v1/events/1/block",
            r#"{"seats": [{"section": 1, "seat": 4294967295, "count": 2}]}"#,
            "no section has a seat 4294967295",
        ),
        ("/v1/partners", r#"{"name": ""}"#, "name: must not be empty"),
        ("/v1/partners", r#"{"name": "x", "partner_id": 0}"#, "partner_id: must be 1"),
        ("/v1/keys", r#"{}"#, "either a partner (partner_id)"),
        ("/v1/keys", r#"{"partner_id": 1, "operator": true}"#, "either a partner (partner_id)"),
        ("/v1/nodes", r#"{"node_id": 4}"#, "missing field `peer_address`"),
        (
            "/v1/nodes",
            r#"{"node_id": 4, "peer_address": "nowhere", "partner_address": "h:2",
                "http_address": "h:3"}"#,
            "peer_address: must be host:port",
        ),
        ("/v1/groups/1/transfer", r#"{"to": "two"}"#, "invalid type: string"),
        ("/v1/groups/one/transfer", r#"{"to": 2}"#, "group_id: \"one\" is not a number"),
    ];
    for (path, body, detail) in cases {
        let response = post(path, body).send(0);
        assert!((400..500).contains(&response.status), "{path} {body}");
        // This panics unless the response is a problem document.
        response.problem_reason();
        let actual = response.json()["detail"].as_str().unwrap().to_owned();
        assert!(actual.contains(detail), "{path} {body}: {actual}");
    }
}

#[test]
fn oversized_request_is_refused() {
    // A plan may be larger than other bodies. This cluster accepts up to 2 MiB.
    let plan = format!(r#"{{"name": "x", "plan": "{}"}}"#, "x".repeat(2 << 20));
    let response = post("/v1/events", &plan).send(0);
    assert_eq!((response.status, &*response.problem_reason()), (413, "TOO_LARGE"));
    let name = format!(r#"{{"name": "{}"}}"#, "x".repeat(1 << 20));
    assert_eq!(post("/v1/partners", &name).send(0).status, 413);
    let seats = r#"{"seats": [{"section": 0, "seat": 0, "count": 4000000000}]}"#;
    let response = post("/v1/events/1/block", seats).send(0);
    assert_eq!(response.problem_reason(), "TOO_LARGE");
}

#[test]
fn bad_paths_queries_and_keys_are_refused_with_a_reason() {
    let long_buyer = format!("/v1/orders?buyer={}", "x".repeat(256));
    let cases = [
        ("/v1/event", 404, "UNKNOWN_PATH"),
        ("/v1/events/7", 404, "UNKNOWN_EVENT"),
        ("/v1/events/seven", 400, "BAD_REQUEST"),
        ("/v1/events/18446744073709551616", 400, "BAD_REQUEST"),
        ("/v1/events/7/changes", 400, "BAD_REQUEST"),
        ("/v1/events/7/changes?from=x", 400, "BAD_REQUEST"),
        ("/v1/events/7/seats?linear=true", 400, "BAD_REQUEST"),
        ("/v1/events/7/layout?form=short", 400, "BAD_REQUEST"),
        ("/v1/events/7/open", 405, "METHOD_NOT_ALLOWED"),
        (long_buyer.as_str(), 400, "BAD_REQUEST"),
        ("/v1/orders?state=held", 400, "BAD_REQUEST"),
        ("/v1/orders?from=yesterday", 400, "BAD_REQUEST"),
        ("/v1/orders?colour=red", 400, "BAD_REQUEST"),
        ("/v1/orders/5", 400, "BAD_REQUEST"),
    ];
    for (path, status, reason) in cases {
        let response = get(path).send(0);
        assert_eq!(response.status, status, "{path}");
        assert_eq!(response.problem_reason(), reason, "{path}");
    }
    let wrong_method = get("/v1/events/7/open").send(0);
    assert_eq!(wrong_method.header("allow"), "POST");
    for key in ["5", "6fa459ea-ee8a-4ca4-894e-db77e160355e"] {
        let request = post("/v1/events/7/open", "").header("idempotency-key", key);
        assert_eq!(request.send(0).problem_reason(), "BAD_REQUEST");
    }
}
