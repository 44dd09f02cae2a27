//! Tests the basic operations of the admin API on events, partners, keys and groups.
//!
//! `send(n)` calls node `n` of a shared three-node cluster. In an error, `in_the_way` has the details of the conflict.

use std::time::{SystemTime, UNIX_EPOCH};

use serde_json::{Value, json};

use crate::admin::client::{ApiCall, create_event, delete, get, patch, post, put, until};
use crate::admin::{CLUSTER, HALL};

/// Returns a UUIDv7 for the current time. `suffix` distinguishes keys of the same millisecond.
fn idempotency_key(suffix: u16) -> String {
    let now = SystemTime::now().duration_since(UNIX_EPOCH);
    let ms = now.unwrap().as_millis() as u64;
    let (high, low) = (ms >> 16, ms & 0xffff);
    format!("{high:08x}-{low:04x}-7abc-8def-01234567{suffix:04x}")
}

fn get_event(event: u64) -> Value {
    get(&format!("/v1/events/{event}")).send(0).json()
}

#[test]
fn event_creation_is_idempotent() {
    let key = idempotency_key(1);
    let body = format!(
        r#"{{"name": "Aida", "venue": "Arena", "organiser": "Opera", "test_mode": true, "dedupe": true,
            "starts_at": "2092-09-01T21:30:00+02:00",
            "rules": {{"hold_ttl_s": 600, "channels": [{{"channel": 2, "floor": 10}}]}},
            "plan": {HALL}}}"#
    );
    let create = || post("/v1/events", &body).header("idempotency-key", &key);
    let first = create().send(0);
    assert_eq!(first.status, 201, "{}", first.text());
    let event = first.json();
    let path = format!("/v1/events/{}", event["event_id"]);
    assert_eq!(first.header("location"), path);
    assert_eq!(event["name"], "Aida");
    assert_eq!(event["starts_at"], "2092-09-01T19:30:00Z");
    assert_eq!(event["phase"], "announced");
    let retry = create().send(1).json();
    assert_eq!(retry["event_id"], event["event_id"]);
    let listed = get("/v1/events").send(2).json();
    let listed = listed["events"].as_array().unwrap().iter();
    assert_eq!(listed.filter(|listed| listed["name"] == "Aida").count(), 1);
}

#[test]
fn events_are_listed_in_pages_on_request() {
    let created = [create_event("Paged1"), create_event("Paged2"), create_event("Paged3")];
    until("the pages have the new events", || {
        let (mut ids, mut path) = (Vec::<u64>::new(), "/v1/events?page_size=2&page=".to_owned());
        loop {
            let page = get(&path).send(0).json();
            let events = page["events"].as_array().unwrap();
            assert!(events.len() <= 2);
            ids.extend(events.iter().filter_map(|event| event["event_id"].as_u64()));
            let Some(next) = page["next_page"].as_str() else {
                break;
            };
            path = format!("/v1/events?page_size=2&page={next}");
        }
        assert!(ids.is_sorted_by(|a, b| a < b));
        created.iter().all(|id| ids.contains(id)).then_some(())
    });
    assert_eq!(get("/v1/events").send(0).json().get("next_page"), None);
    for query in ["page_size=0", "page_size=1001", "page=first", "page=2"] {
        assert_eq!(get(&format!("/v1/events?{query}")).send(0).status, 400);
    }
}

#[test]
fn commands_change_the_phase_and_a_rejection_names_the_conflict() {
    let event = create_event("Tosca");
    let steps = [("open", "open"), ("pause", "paused"), ("resume", "open"), ("close", "closed")];
    for (suffix, (verb, phase)) in (2..).zip(steps) {
        let key = idempotency_key(suffix);
        let command = post(&format!("/v1/events/{event}/{verb}"), "");
        let response = command.header("idempotency-key", &key).send(1);
        assert_eq!(response.status, 200, "{}", response.text());
        assert_eq!(response.json()["idempotency_key"], key);
        assert_eq!(get_event(event)["phase"], phase);
    }
    let retry = post(&format!("/v1/events/{event}/open"), "").send(0);
    assert_eq!((retry.status, &*retry.problem_reason()), (409, "PHASE_FORBIDS"));
    assert_eq!(retry.json()["in_the_way"]["phase"], "closed");
}

#[test]
fn seats_are_blocked_one_by_one_in_runs_and_for_a_purpose() {
    let event = create_event("Norma");
    let call = |verb: &str, body: &str| post(&format!("/v1/events/{event}/{verb}"), body).send(2);
    let seats = r#"{"seats": [{"section": 0, "seat": 3}, {"section": 1, "seat": 5, "count": 4}]}"#;
    let blocked = call("block", seats);
    assert_eq!(blocked.status, 200, "{}", blocked.text());
    assert_eq!(get_event(event)["seats"]["blocked"], 5);
    let duplicate = call("block", seats);
    assert_eq!(duplicate.problem_reason(), "SEAT_NOT_FREE");
    let conflict = json!({"section": "0", "seat": "3", "seat_name": "Stalls/A/4"});
    assert_eq!(duplicate.json()["in_the_way"], conflict);
    assert_eq!(call("unblock", seats).status, 200);

    let camera = r#"{"seats": [{"section": 0, "seat": 0, "count": 2}], "purpose": "camera"}"#;
    assert_eq!(call("block", camera).status, 200);
    let blocks = get(&format!("/v1/events/{event}/blocked")).send(1).json();
    assert_eq!(blocks["purposes"][0]["purpose"], "camera");
    assert_eq!(call("unblock", camera).problem_reason(), "BAD_REQUEST");
    assert_eq!(call("unblock", r#"{"purpose": "camera"}"#).json()["seats"], 2);
}

#[test]
fn event_is_renamed_and_postponed() {
    let event = create_event("Lulu");
    let path = format!("/v1/events/{event}");
    let change = |body: &str| patch(&path, body).send(1);
    let moved = change(r#"{"name": "Lulu, new date", "starts_at": "2092-09-02T19:30:00+02:00"}"#);
    assert_eq!(moved.status, 200, "{}", moved.text());
    assert_eq!(moved.json()["starts_at"], "2092-09-02T17:30:00Z");
    until("every node returns the new name", || {
        let is_renamed = |node| get(&path).send(node).json()["name"] == "Lulu, new date";
        (0..3).all(is_renamed).then_some(())
    });
    let untimed = change(r#"{"venue": "Arena", "starts_at": ""}"#).json();
    assert_eq!(untimed["name"], "Lulu, new date");
    assert_eq!((&untimed["venue"], &untimed["starts_at"]), (&json!("Arena"), &Value::Null));
    let expected = "name: must not be empty";
    assert_eq!(change(r#"{"name": " "}"#).json()["detail"], expected);
    assert_eq!(change("{}").problem_reason(), "BAD_REQUEST");
}

#[test]
fn unsold_event_can_be_deleted_once_closed() {
    let event = create_event("Wozzeck");
    let path = format!("/v1/events/{event}");
    assert_eq!(post(&format!("{path}/open"), "").send(0).status, 200);
    let on_sale = delete(&path).send(1);
    assert_eq!((on_sale.status, &*on_sale.problem_reason()), (409, "CONFLICT"));
    assert_eq!(on_sale.json()["in_the_way"]["phase"], "open");
    assert_eq!(post(&format!("{path}/close"), "").send(0).status, 200);
    assert_eq!(delete(&path).send(2).status, 204);
    until("no node knows the event", || {
        let is_deleted = |node| get(&path).send(node).status == 404;
        (0..3).all(is_deleted).then_some(())
    });
    assert_eq!(delete(&path).send(0).problem_reason(), "UNKNOWN_EVENT");
}

#[test]
fn rules_and_the_note_are_replaced() {
    let event = create_event("Carmen");
    let rules = |body: &str| put(&format!("/v1/events/{event}/rules"), body).send(1);
    assert_eq!(rules(r#"{"buyer_limit": 6}"#).status, 200);
    assert_eq!(get_event(event)["rules"]["buyer_limit"], 6);
    assert_eq!(get_event(event)["test_mode"], true);
    let duplicate = rules(r#"{"channels": [{"channel": 1}, {"channel": 1}]}"#);
    let expected = "rules.channels: channel 1 is listed twice";
    assert_eq!(duplicate.json()["detail"], expected);
    let too_high = rules(r#"{"channels": [{"channel": 1, "floor": 5000}]}"#);
    assert_eq!(too_high.json()["in_the_way"]["floors"], "5000");

    let note = put(&format!("/v1/events/{event}/note"), r#"{"note": "Row C is wet"}"#);
    assert_eq!(note.send(2).status, 200);
    assert_eq!(get_event(event)["note"], "Row C is wet");
}

#[test]
fn layout_has_two_forms_with_their_own_etags() {
    let event = create_event("Faust");
    let path = format!("/v1/events/{event}/layout");
    let full = get(&path).send(0);
    let seat = &full.json()["sections"][0]["rows"][0]["seats"][0];
    assert_eq!(seat["guid"], "3a1307db-54a8-59c5-b6f6-516987e04414");
    let positions = get(&format!("{path}?form=positions")).send(1);
    assert!(positions.json()["sections"][0]["positions"].is_array());
    assert!(positions.body.len() < full.body.len() / 4);
    let etag = full.header("etag").to_owned();
    assert_ne!(etag, positions.header("etag"));
    for (header, status) in [
        (etag.clone(), 304),
        (format!("W/{etag}"), 304),
        (format!("\"another\", {etag}"), 304),
        ("*".to_owned(), 304),
        ("\"another\"".to_owned(), 200),
    ] {
        let response = get(&path).header("if-none-match", &header).send(0);
        assert_eq!(response.status, status, "{header}");
    }
}

#[test]
fn dump_is_local_and_reports_its_applied_index() {
    let event = create_event("Salome");
    let path = format!("/v1/events/{event}/dump");
    let dumps = (0..3).map(|node| post(&path, "").send(node));
    // A dump request is never forwarded, because audits compare the dumps of different nodes.
    let (here, elsewhere): (Vec<_>, Vec<_>) = dumps.partition(|dump| dump.status == 200);
    assert_eq!((here.len(), elsewhere.len()), (1, 2));
    assert!(elsewhere.iter().all(|it| it.problem_reason() == "NO_REPLICA_HERE"));
    let index: u64 = here[0].header("x-applied-index").parse().unwrap();
    assert!(index > 0 && !here[0].body.is_empty());
}

#[test]
fn partners_get_keys_that_are_shown_once() {
    let partner = post("/v1/partners", r#"{"name": "Web shop"}"#).send(1);
    assert_eq!(partner.status, 201, "{}", partner.text());
    let partner = partner.json();
    assert_eq!(partner["name"], "Web shop");
    let id = &partner["partner_id"];
    let created = post("/v1/keys", &format!(r#"{{"partner_id": {id}}}"#)).send(2);
    let created = created.json();
    assert!(created["key"].as_str().unwrap().starts_with("onsale_"));
    let listed = get("/v1/keys").send(2).json();
    let listed = listed["keys"].as_array().unwrap().iter();
    let entry = listed.clone().find(|listed| listed["key_id"] == created["key_id"]);
    let entry = entry.unwrap_or_else(|| panic!("{listed:?}"));
    assert_eq!((&entry["partner_id"], &entry["operator"]), (id, &json!(false)));
    assert_eq!(entry["role"], "partner");
    let path = format!("/v1/keys/{}", created["key_id"].as_str().unwrap());
    assert_eq!(delete(&path).send(2).status, 204);
    assert_eq!(delete(&path).send(2).problem_reason(), "UNKNOWN_KEY");
}

#[test]
fn groups_are_moved_and_snapshotted() {
    let groups = get("/v1/groups").send(0).json();
    let group = &groups["groups"][1];
    let (id, leader) = (&group["group_id"], &group["leader"]);
    let transfer = |to: &str| {
        let path = format!("/v1/groups/{id}/transfer");
        post(&path, &format!(r#"{{"to": {to}}}"#)).send(0)
    };
    assert_eq!(transfer("9").problem_reason(), "UNKNOWN_NODE");
    let other = if *leader == 1 { "2" } else { "1" };
    assert_eq!(transfer(other).problem_reason(), "CONFLICT", "it has no replica there");
    let snapshot = post("/v1/groups/0/snapshot", "").send(0);
    assert_eq!(snapshot.status, 204, "{}", snapshot.text());
}

#[test]
fn health_metrics_and_the_page_need_no_key() {
    for path in ["/healthz", "/readyz", "/metrics", "/"] {
        // Many health checkers use HEAD.
        for method in ["GET", "HEAD"] {
            let response = ApiCall::anonymous(method, path).send(0);
            assert_eq!(response.status, 200, "{method} {path}");
        }
    }
    let text = ApiCall::anonymous("GET", "/").send_to(&CLUSTER.nodes()[0].http_address);
    let text = text.text();
    assert!(text.starts_with("<!doctype html>"));
    for external in ["http://", "https://", "src=\"//"] {
        assert!(!text.contains(external), "the page asks for {external}");
    }
}

#[test]
fn bearer_scheme_is_case_insensitive() {
    for scheme in ["Bearer", "bearer", "BEARER"] {
        let key = format!("{scheme} {}", CLUSTER.operator_key());
        let request = ApiCall::anonymous("GET", "/v1/events").header("authorization", &key);
        assert_eq!(request.send(0).status, 200, "{scheme}");
    }
}
