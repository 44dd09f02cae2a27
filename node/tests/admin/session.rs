//! The console's session cookie and live stream work on every node, even one that did not issue the cookie or does not
//! host the event.

use std::io::{BufRead as _, BufReader};

use serde_json::json;

use crate::admin::CLUSTER;
use crate::admin::client::{ApiCall, create_event, post, until};

/// The header that the console sends as protection against cross-site request forgery.
const CSRF: (&str, &str) = ("x-onsale-console", "1");

fn sign_in(key: &str) -> ApiCall {
    ApiCall::anonymous("POST", "/v1/session").body(&json!({ "key": key }).to_string())
}

/// Signs in, and returns the cookie once every node accepts it.
fn cookie() -> String {
    let response = until("there is a key to sign with", || {
        let request = sign_in(CLUSTER.operator_key()).header(CSRF.0, CSRF.1);
        Some(request.send(0)).filter(|it| it.status == 200)
    });
    let (cookie, attributes) = response.header("set-cookie").split_once(';').unwrap();
    assert!(attributes.contains("HttpOnly; SameSite=Strict") && !cookie.contains(CLUSTER.operator_key()));
    for node in 0..3 {
        until("the node has the signing key", || {
            let request = ApiCall::anonymous("GET", "/v1/session").header("cookie", cookie);
            (request.send(node).status == 200).then_some(())
        });
    }
    cookie.to_owned()
}

#[test]
fn writes_with_a_cookie_need_the_console_header() {
    let cookie = format!("theme=dark; onsale_00000000=another; {}", cookie());
    let event = create_event("Cookies");
    for node in 0..3 {
        let note = || {
            ApiCall::anonymous("PUT", &format!("/v1/events/{event}/note"))
                .header("cookie", &cookie)
                .body(r#"{"note": "x"}"#)
        };
        assert_eq!(note().send(node).problem_reason(), "FORBIDDEN");
        assert_eq!(note().header(CSRF.0, CSRF.1).send(node).status, 200);
        let plan = ApiCall::anonymous("GET", &format!("/v1/events/{event}/plan")).header("cookie", &cookie);
        assert_eq!(plan.send(node).status, 200, "also when forwarded");
    }
    let without_header = sign_in(CLUSTER.operator_key());
    assert_eq!(without_header.send(0).problem_reason(), "FORBIDDEN");
    let wrong_key = sign_in("wrong").header(CSRF.0, CSRF.1);
    assert_eq!(wrong_key.send(0).problem_reason(), "UNAUTHENTICATED");
    let forged = ApiCall::anonymous("GET", "/v1/events").header("cookie", &cookie[..cookie.len() - 4]);
    assert_eq!(forged.send(0).problem_reason(), "UNAUTHENTICATED");
}

#[test]
fn signing_out_ends_only_that_session_on_every_node() {
    let (ended, other) = (cookie(), cookie());
    let status =
        |cookie: &str, node| ApiCall::anonymous("GET", "/v1/events").header("cookie", cookie).send(node).status;
    let sign_out = || ApiCall::anonymous("DELETE", "/v1/session").header("cookie", &ended).header(CSRF.0, CSRF.1);
    assert_eq!(sign_out().send(1).status, 204);
    for node in 0..3 {
        until("the node refuses the session", || (status(&ended, node) == 401).then_some(()));
        assert_eq!(status(&other, node), 200);
    }
    assert_eq!(sign_out().send(2).status, 204, "a second sign-out is harmless");
}

#[test]
fn live_stream_resumes_from_a_revision_or_sends_a_snapshot() {
    let (cookie, event) = (cookie(), create_event("Live"));
    let block = |seat| {
        post(&format!("/v1/events/{event}/block"), &json!({ "seats": [{ "section": 0, "seat": seat }] }).to_string())
    };
    let before = block(1).send(0).json()["revision"].to_string();
    block(2).send(0);
    for node in CLUSTER.nodes() {
        // Returns the first message about seats.
        let first_message = |last_id: Option<&str>| {
            let path = format!("/v1/live?topics=seats:{event},queue:{event}");
            let mut request = ApiCall::anonymous("GET", &path).header("cookie", &cookie);
            if let Some(id) = last_id {
                request = request.header("last-event-id", id);
            }
            let response = request.stream(&node.http_address);
            assert_eq!(response.headers()["x-accel-buffering"], "no");
            let lines = BufReader::new(response.into_body().into_reader()).lines().map(|line| line.unwrap());
            let lines = lines.skip_while(|line| line != "event: seats" && line != "event: changes");
            lines.take(3).collect::<Vec<_>>().join("\n")
        };
        let resumed = first_message(Some(&before));
        assert!(
            resumed.starts_with("event: changes")
                && resumed.contains(r#""first":2"#)
                && !resumed.contains(r#""first":1"#),
            "{resumed}"
        );
        for unknown in [None, Some("99999999")] {
            assert!(first_message(unknown).starts_with("event: seats"));
        }
    }
}
