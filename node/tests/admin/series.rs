//! Series whose performances are spread over the nodes of a cluster. A *series* is a set of events (performances) that
//! are copied from the first one and changed together.

use onsale_proto::channel::v1 as pb;
use onsale_server::config::Config;
use onsale_tools::local::LocalCluster;
use serde_json::{Value, json};

use super::client::{ApiCall, until};
use super::matrix::fixture::{OPERA, PRICES, TestNode, id, id_text};
use super::{CLUSTER, HALL, start};
use crate::support::program::{as_operator, stdout_of};

/// London's clocks go forward on Sunday, 28 March 2083.
const FIRST: &str = "2083-03-26T19:30";
const POLICY: &str = "entry = { from = 2083-03-26T18:30:00Z, until = 2083-03-26T21:00:00Z }";

/// Sends a request to a node until it succeeds. `path` follows `/v1/events`.
#[track_caller]
fn call_ok(local: &LocalCluster, node: usize, method: &'static str, path: &str, body: &str) -> Value {
    until(path, || {
        let request = ApiCall::new(local, method, &format!("/v1/events{path}")).body(body);
        let response = request.send_to(&local.nodes()[node].http_address);
        // A 404 (this node does not know the event yet) and statuses from 502 up are temporary.
        assert!(matches!(response.status, ..300 | 404 | 502..), "{}", response.text());
        (response.status < 300).then(|| response.json())
    })
}

fn first_performance(local: &LocalCluster, name: &str) -> u64 {
    let query = format!("?name={name}&dedupe=true&time_zone=Europe/London&starts_at={FIRST}&ends_at=2083-03-26T22:00");
    let event = call_ok(local, 0, "POST", &query, HALL)["event_id"].as_u64().unwrap();
    for (method, path, body) in [
        ("PUT", "prices", PRICES),
        ("PUT", "policy", POLICY),
        ("PUT", "listing", r#"{"kind": "play", "draft": true}"#),
        ("POST", "block", r#"{"seats": [{"section": 0, "seat": 0}]}"#),
        ("POST", "block", r#"{"seats": [{"section": 0, "seat": 3, "count": 2}], "purpose": "press"}"#),
    ] {
        call_ok(local, 0, method, &format!("/{event}/{path}"), body);
    }
    event
}

#[track_caller]
fn ctl(args: &str) -> String {
    stdout_of(&mut as_operator(&CLUSTER, 0, &format!("ctl {args}"))).unwrap()
}

fn count(result: &Value, outcome: &str) -> usize {
    let rows = result["performances"].as_array().unwrap().iter();
    rows.filter(|row| row["outcome"] == outcome).count()
}

#[test]
fn twelve_performances_are_created_and_changed_together() {
    let first = first_performance(&CLUSTER, "Cymbeline");
    let call = |method, path: String, body: &str| call_ok(&CLUSTER, 0, method, &path, body);
    let create = "series create Cymbeline --on tue-sat --count 12 --except 2083-04-02";
    let preview = ctl(&format!("{create} --dry-run"));
    assert_eq!(preview.matches("pending").count(), 11);
    assert_eq!(ctl(create).matches("created").count(), 11);
    let series = until("this node knows the whole series", || {
        Some(call("GET", format!("/{first}/series"), ""))
            .filter(|it| it["events"][11].is_object() && it["unfinished"] == json!([]))
    });
    // A copy has the first performance's settings, and keeps its local times across the clock change.
    let last = &series["events"][11];
    assert_eq!(last["starts_at_local"], "2083-04-13T19:30:00+01:00");
    assert_eq!(last["ends_at"], "2083-04-13T22:00:00+01:00");
    assert_eq!(last["series_id"], first);
    let read = |path: &str| call("GET", format!("/{}{path}", last["event_id"]), "");
    assert_eq!(read("/policy")["source"], POLICY.replace("03-26", "04-13").replace('Z', "+01:00"));
    assert_eq!(read("/blocked")["purposes"][0]["seats"], 2);
    assert_eq!(read("")["seats"], call("GET", format!("/{first}"), "")["seats"]);
    assert_eq!(read("/listing")["draft"], true);
    assert!(ctl("events show cymbeline,2083-04-13").contains("2083-04-13 19:30 +01:00"));

    // A filtered change affects two performances, and repeating it or the creation changes nothing more.
    let cheaper = PRICES.replace("30", "28");
    let tuesdays = json!({ "prices": cheaper, "only": { "weekdays": ["tue"], "from": "2083-04-01" } }).to_string();
    for outcome in ["changed", "unchanged"] {
        let result = call("PATCH", format!("/{first}/series"), &tuesdays);
        assert_eq!(count(&result, outcome), 2);
    }
    assert_eq!(ctl(create).matches("unchanged").count(), 12);
    assert_eq!(read("/prices")["file"], cheaper);
    assert_eq!(call("GET", format!("/{first}/prices"), "")["file"], PRICES);

    // Opening the series skips the performance that was closed.
    ctl("series set Cymbeline --state closed --until 2083-03-26");
    let opened = ctl("series set Cymbeline --state open --publish");
    assert_eq!(opened.matches("the sale is closed").count(), 1, "{opened}");
    assert_eq!(read("")["phase"], "open");
    // Invalid changes: a misspelt key, entry times written for another date, and an empty selection.
    for mistake in [
        json!({ "policy": "transfr = 1" }),
        json!({ "policy": POLICY.replace("03-26", "04-13") }),
        json!({ "state": "closed", "only": { "events": [] } }),
    ] {
        let refused = super::client::patch(&format!("/v1/events/{first}/series"), &mistake.to_string());
        assert_eq!(refused.send(0).problem_reason(), "BAD_REQUEST");
    }

    // Repeating the creation adds no duplicate, even after the first performance is rescheduled.
    let new_start = r#"{"starts_at": "2083-06-01T20:00"}"#;
    call("PATCH", format!("/{first}"), new_start);
    assert_eq!(ctl(create).matches("unchanged").count(), 12);
}

#[test]
fn series_is_finished_after_an_outage() {
    let mut base = Config::default();
    base.cluster.replicas = 1;
    let mut local = start(3, base);
    let first = first_performance(&local, "Pericles");
    // Put the first performance into its organiser's group.
    let group = until("the organiser exists", || {
        call_ok(&local, 0, "POST", &format!("/{first}/series"), r#"{"every": "day", "count": 2}"#);
        let list = ApiCall::new(&local, "GET", "/v1/organiser-actors").send_to(&local.nodes()[0].http_address);
        list.json()["organisers"][0]["group_id"].as_u64()
    });
    call_ok(&local, 0, "POST", &format!("/{first}/move"), &json!({ "group": group }).to_string());
    let leader = call_ok(&local, 0, "GET", &format!("/{first}"), "")["leader"].as_u64().unwrap();
    let up = local.index_of(leader).unwrap();
    // Groups have one replica, so killing a node makes some performances unreachable. Spare the first node, and the one
    // that hosts the first performance.
    let (down, path) = (if up == 2 { 1 } else { 2 }, format!("/{first}/series"));
    for (method, body) in [("POST", r#"{"every": "day", "count": 5}"#), ("PATCH", r#"{"state": "open"}"#)] {
        local.kill(down);
        let partial = call_ok(&local, up, method, &path, body);
        assert!(partial["complete"] == false && count(&partial, "failed") > 0, "{partial}");
        local.restart(down).unwrap();
        local.wait_ready(down, std::time::Duration::from_secs(60)).unwrap();
        // Only adding dates has to be repeated.
        until("the request is complete", || {
            (method == "PATCH" || call_ok(&local, up, method, &path, body)["complete"] == true).then_some(())
        });
    }
    let events = call_ok(&local, up, "GET", "", "")["events"].take();
    assert_eq!(events.as_array().unwrap().len(), 5);
    for event in events.as_array().unwrap() {
        let read = |path: &str| {
            let path = format!("/{}{path}", event["event_id"]);
            call_ok(&local, up, "GET", &path, "")
        };
        until("the sale is open", || (read("")["phase"] == "open").then_some(()));
        assert_eq!(read("/prices")["version"], 1);
    }
}

#[test]
fn ticket_number_belongs_to_one_performance() {
    let mut node = TestNode::start();
    let (_, key) = node.add_key(json!({ "partner_id": 1 }));
    let [tonight, _unrelated] = [OPERA; 2].map(|organiser| node.add_event(organiser));
    let path = format!("/v1/events/{tonight}");
    let schedule = json!({ "starts_at": FIRST, "time_zone": "Asia/Tokyo" });
    node.call_ok("PATCH", &path, &schedule.to_string());
    node.post(&format!("{path}/series"), r#"{"every": "day", "count": 2}"#);
    let on_sale = json!({ "prices": PRICES, "state": "open" });
    node.call_ok("PATCH", &format!("{path}/series"), &on_sale.to_string());
    let search = pb::SearchEventsRequest { series_id: tonight, ..Default::default() };
    let found: pb::SearchEventsResponse = node.rpc(Some(&format!("Bearer {key}")), "search_events", search).unwrap();
    assert!(found.events.iter().map(|it| it.series_id).eq([tonight; 2]));

    // Buy one ticket for each performance, and read its full number from the report.
    let [own, other] = [tonight, found.events[1].event_id].map(|event| {
        node.order(super::matrix::fixture::best_hold(event, 1));
        let tickets = node.get(&format!("/v1/reports/tickets?event={event}"));
        tickets["rows"][0][0].as_str().unwrap().to_lowercase()
    });
    let redeem = |number: &str| {
        let scan = json!({ "gate": "front", "number": number }).to_string();
        node.post(&format!("{path}/gate/redeem"), &scan)["reason"].take()
    };
    // An empty reason means admitted. "1-1" (order 1, ticket 1) is the short form of `own`.
    assert_eq!([other.as_str(), own.as_str(), "1-1"].map(redeem), ["invalid", "", "already_redeemed"]);
    let orders = node.get(&format!("/v1/reports/orders?q={other}"))["rows"].take();
    assert!(orders[0].to_string().contains("2083-03-27T19:30:00+09:00") && orders[1].is_null(), "{orders}");
}

#[test]
fn dates_inherit_details_unless_they_override_them() {
    let first = first_performance(&CLUSTER, "Timon");
    let call = |method, id: u64, path: &str, body: Value| {
        call_ok(&CLUSTER, 0, method, &format!("/{id}{path}"), &body.to_string())
    };
    let add = |id, count: u32| {
        let rule = json!({ "every": "day", "count": count });
        let result = call("POST", id, "/series", rule);
        result["performances"][1]["event_id"].as_u64().unwrap()
    };
    let describe = |change| assert_eq!(call("PATCH", first, "/series/details", change)["complete"], true);
    let expect = |id: u64, path: &str, wanted: Value| {
        until(&wanted.to_string(), || {
            let found = call_ok(&CLUSTER, 0, "GET", &format!("/{id}{path}"), "");
            wanted.as_object()?.iter().all(|(key, value)| found[key] == *value).then_some(())
        })
    };
    let second = add(first, 2);
    describe(json!({ "venue": "Glob", "texts": { "EN": { "title": "T" } } }));
    call("PATCH", second, "", json!({ "venue": "Rose" }));
    ctl("series details Timon --name Athens --venue Globe --address Bankside --correction");
    expect(first, "", json!({ "name": "Athens", "venue": "Globe", "address": "Bankside" }));
    expect(second, "", json!({ "name": "Athens", "venue": "Rose", "address": null }));
    expect(second, "/listing", json!({ "draft": true, "texts": { "en": { "title": "T", "description": "" } } }));
    // A former value of the series is an override like any other.
    call("PATCH", second, "", json!({ "name": "Timon" }));
    describe(json!({ "name": "Timon of Athens" }));
    expect(add(second, 2), "", json!({ "name": "Timon of Athens", "venue": "Globe" }));
    let overrides = json!([{ "event_id": second, "fields": ["address", "name", "venue"] }]);
    expect(first, "/series/details", json!({ "overrides": overrides }));
    describe(json!({ "reset": [{ "event_id": second, "fields": ["venue"] }] }));
    expect(second, "", json!({ "name": "Timon", "venue": "Globe", "address": "Bankside" }));
    ctl(&format!("series details {first} --reset {second}"));
    expect(first, "/series/details", json!({ "overrides": [] }));

    // A performance that refuses an edit does not stop the others.
    let seat = json!({ "seats": [{ "section": 0, "seat": 1 }] });
    call("POST", second, "/block", seat.clone());
    let result = call("POST", first, "/series/edits", json!({ "edits": [{ "edit": { "block": seat } }] }));
    assert_eq!((count(&result, "changed"), count(&result, "failed")), (2, 1));
}

#[test]
fn copy_moves_slots_and_offers_and_is_made_once() {
    let node = TestNode::start();
    let sketch = "[[section]]\nname = 'Entry'\ncategory = 'All'\nplaces = 60\ndays = [2083-03-26, 2083-04-02]\ntimes = ['20:00']";
    let event = json!({
        "name": "Spring", "starts_at": FIRST, "time_zone": "Europe/London", "sale_opens_at": "2083-03-25T09:00",
        "plan": node.post("/v1/plans/convert", sketch)["plan"],
    });
    let path = format!("/v1/events/{}", node.post("/v1/events", &event.to_string())["event_id"]);
    let prices = |until: &str| {
        format!(
            "currency = 'EUR'\ntype.id = 'adult'\nprices.All = 9\nrule = {{ id = 'early', kind = 'percent', off = 10, until = {until} }}"
        )
    };
    let policy = |day: &str| {
        format!("time_zone = 'Europe/London'\nslots.lasts = '30 min'\nentry.sections = 'Entry 2083-{day} 20:00'")
    };
    node.put(&format!("{path}/prices"), &prices("2083-03-25T18:00:00Z"));
    node.put(&format!("{path}/policy"), &policy("03-26"));
    node.put(&format!("{path}/listing"), r#"{"texts": {"en": {"title": "Spring"}}}"#);
    let same_slots = node.call("POST", &format!("{path}/copy"), r#"{"name": "Again"}"#);
    assert_eq!(same_slots.problem_reason(), "BAD_REQUEST");

    let (key, id) = (id_text(&id()), &path["/v1/events/".len()..]);
    let command =
        format!("ctl --json --idempotency-key {key} events copy {id} --name Easter --starts-at 2083-04-02T19:30");
    let copy = || stdout_of(&mut as_operator(&node.local, 0, &command)).unwrap();
    let copied = copy();
    let path = format!("/v1/events/{}", copied.parse::<Value>().unwrap()["event_id"]);
    let read = |tail: &str| node.get(&format!("{path}{tail}"));
    assert_eq!(read("/layout")["sections"][1]["name"], "Entry 2083-04-09 20:00");
    assert_eq!(read("/policy")["source"], policy("04-02"));
    assert_eq!(read("/prices")["file"], prices("2083-04-01T18:00:00+01:00"));
    assert_eq!(read("")["sale_opens_at"], "2083-04-01T09:00:00+01:00");
    assert_eq!(read("/listing")["texts"]["en"]["title"], "");
    assert_eq!(read("/listing")["draft"], true);

    // A late retry undoes no edit.
    node.put(&format!("{path}/listing"), r#"{"draft": false}"#);
    node.put(&format!("{path}/prices"), &prices("2083-04-01T12:00:00Z"));
    assert_eq!(copy(), copied);
    assert_eq!(read("/listing")["draft"], false);
    assert_eq!(read("/prices")["file"], prices("2083-04-01T12:00:00Z"));
}
