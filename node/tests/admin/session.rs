//! A browser's cookie and its live stream, at nodes that did not set the cookie and do not have the event.

use std::io::{BufRead as _, BufReader};

use serde_json::json;

use crate::admin::CLUSTER;
use crate::admin::ask::{Asked, event, post, until};

const OURS: (&str, &str) = ("x-onsale-console", "1");

fn sign_in(key: &str) -> Asked {
    Asked::nobody("POST", "/v1/session").body(&json!({ "key": key }).to_string())
}

/// Returns a cookie that every node takes.
fn cookie() -> String {
    let begun = until("there is a key to sign with", || {
        Some(
            sign_in(CLUSTER.operator_key())
                .header(OURS.0, OURS.1)
                .send(0),
        )
        .filter(|answer| answer.status == 200)
    });
    let (cookie, attributes) = begun
        .header("set-cookie")
        .split_once(';')
        .expect("has attributes");
    assert!(
        attributes.contains("HttpOnly; SameSite=Strict")
            && !cookie.contains(CLUSTER.operator_key())
    );
    for node in 0..3 {
        until("the node has the signing key", || {
            (Asked::nobody("GET", "/v1/session")
                .header("cookie", cookie)
                .send(node)
                .status
                == 200)
                .then_some(())
        });
    }
    cookie.to_owned()
}

#[test]
fn a_cookie_writes_only_beside_the_consoles_header() {
    let (cookie, event) = (
        format!("theme=dark; onsale_00000000=another; {}", cookie()),
        event("Cookies"),
    );
    for node in 0..3 {
        let note = || {
            Asked::nobody("PUT", &format!("/v1/events/{event}/note"))
                .header("cookie", &cookie)
                .body(r#"{"note": "x"}"#)
        };
        assert_eq!(note().send(node).problem(), "FORBIDDEN");
        assert_eq!(note().header(OURS.0, OURS.1).send(node).status, 200);
        let plan =
            Asked::nobody("GET", &format!("/v1/events/{event}/plan")).header("cookie", &cookie);
        assert_eq!(plan.send(node).status, 200, "over a hop, too");
    }
    assert_eq!(
        sign_in(CLUSTER.operator_key()).send(0).problem(),
        "FORBIDDEN"
    );
    assert_eq!(
        sign_in("wrong").header(OURS.0, OURS.1).send(0).problem(),
        "UNAUTHENTICATED"
    );
    let forged = Asked::nobody("GET", "/v1/events").header("cookie", &cookie[..cookie.len() - 4]);
    assert_eq!(forged.send(0).problem(), "UNAUTHENTICATED");
}

#[test]
fn a_live_stream_resumes_by_revision_or_else_with_a_snapshot() {
    let (cookie, event) = (cookie(), event("Live"));
    let block = |seat| {
        post(
            &format!("/v1/events/{event}/block"),
            &json!({ "seats": [{ "section": 0, "seat": seat }] }).to_string(),
        )
    };
    let before = block(1).send(0).json()["revision"].to_string();
    block(2).send(0);
    for node in CLUSTER.nodes() {
        // Returns the first message about seats.
        let first = |last_id: Option<&str>| {
            let mut asked = Asked::nobody(
                "GET",
                &format!("/v1/live?topics=seats:{event},queue:{event}"),
            )
            .header("cookie", &cookie);
            if let Some(id) = last_id {
                asked = asked.header("last-event-id", id);
            }
            let response = asked.begin(&node.http_address);
            assert_eq!(response.headers()["x-accel-buffering"], "no");
            let lines = BufReader::new(response.into_body().into_reader())
                .lines()
                .map(|line| line.expect("is text"));
            let lines = lines.skip_while(|line| line != "event: seats" && line != "event: changes");
            lines.take(3).collect::<Vec<_>>().join("\n")
        };
        let resumed = first(Some(&before));
        assert!(
            resumed.starts_with("event: changes")
                && resumed.contains(r#""first":2"#)
                && !resumed.contains(r#""first":1"#),
            "{resumed}"
        );
        for unknown in [None, Some("99999999")] {
            assert!(first(unknown).starts_with("event: seats"));
        }
    }
}
