//! New events are safe through every interface, and unsafe settings are listed, audited and fixed.

use std::process::Command;

use onsale_proto::channel::v1 as pb;
use serde_json::{Value, json};

use crate::admin::HALL;
use crate::admin::client::{ApiCall, Reply, until};
use crate::admin::matrix::fixture::{CIRCUS, OPERA, PRICES, TestNode, best_hold, now_ms, rfc3339};
use crate::support::program::{as_operator, stdout_of};

const HOUR_MS: u64 = 3_600_000;

fn create(node: &TestNode, starts_ms: u64) -> u64 {
    let path = format!("/v1/events?name=Gala&dedupe=true&organiser={OPERA}&starts_at={}", rfc3339(starts_ms));
    node.post(&path, HALL)["event_id"].as_u64().unwrap()
}

fn ctl(node: &TestNode, arguments: &str) -> Command {
    as_operator(&node.local, 0, &format!("ctl {arguments}"))
}

fn unsafe_kinds(node: &TestNode, event: u64) -> Vec<String> {
    let listed = node.get(&format!("/v1/events/{event}/unsafe-settings"));
    Vec::from_iter(listed["settings"].as_array().unwrap().iter().map(|it| it["kind"].as_str().unwrap().to_owned()))
}

/// Opens a path of the shop.
fn visit(node: &TestNode, event: u64, path: &str, cookie: &str) -> Reply {
    let checklist = node.get(&format!("/v1/events/{event}/checklist"));
    let url = checklist["shop_url"].as_str().unwrap().trim_start_matches("http://");
    ApiCall::anonymous("GET", path).header("cookie", cookie).send_to(url.split_once('/').unwrap().0)
}

#[test]
fn every_interface_creates_the_same_settings() {
    let mut node = TestNode::start();
    node.add_key(json!({ "partner_id": 1, "organiser": OPERA }));
    let starts_ms = (now_ms() / 1_000 + 30 * 86_400) * 1_000;
    let starts_at = rfc3339(starts_ms);
    let directory = tempfile::tempdir().unwrap();
    let [plan, file] = ["hall.json", "event.toml"].map(|name| directory.path().join(name));
    std::fs::write(&plan, HALL).unwrap();
    let keys = format!("organiser = '{OPERA}'\nstarts_at = {starts_at}\nplan = 'hall.json'\ndedupe = true");
    std::fs::write(&file, format!("name = 'File'\nanother = true\n{keys}")).unwrap();

    let by_query = create(&node, starts_ms);
    let plan_json: Value = serde_json::from_str(HALL).unwrap();
    let body = json!({ "name": "Body", "organiser": OPERA, "starts_at": starts_at, "dedupe": true, "plan": plan_json });
    node.post("/v1/events", &body.to_string());
    let console = ApiCall::new(&node.local, "POST", "/v1/events").header("x-onsale-console", "1");
    assert_eq!(console.body(&body.to_string()).send_to(&node.local.nodes()[0].http_address).status, 201);
    let flags = format!("--name Flags --organiser {OPERA} --starts-at {starts_at} --dedupe --plan");
    stdout_of(ctl(&node, &format!("events create {flags}")).arg(&plan)).unwrap();
    stdout_of(ctl(&node, "events apply --yes").arg(&file)).unwrap();
    node.post(&format!("/v1/events/{by_query}/copy"), r#"{"name": "Copy"}"#);

    let events = node.get("/v1/events");
    let events = Vec::from_iter(events["events"].as_array().unwrap().iter().map(|it| it["event_id"].as_u64().unwrap()));
    assert_eq!(events.len(), 6);
    for event in events {
        let get = |tail: &str| node.get(&format!("/v1/events/{event}{tail}"));
        node.put(&format!("/v1/events/{event}/prices"), PRICES);
        let shown: pb::GetEventResponse = node.shop_rpc("get_event", pb::GetEventRequest { event_id: event }).unwrap();
        let settings = json!({
            "draft": get("/listing")["draft_access"],
            "invited_only": get("/sellers")["invited_only"],
            "refunds_until": get("/terms")["defaults"]["refunds_until"],
            "reserve_for_s": get("/waiting-list")["reserve_for_s"],
            "closes_ms": shown.event.unwrap().sale_closes_at_ms,
            "unsafe": unsafe_kinds(&node, event),
        });
        let expected = json!({
            "draft": "until_opening",
            "invited_only": true,
            "refunds_until": "start",
            "reserve_for_s": 12 * 3_600,
            "closes_ms": starts_ms + HOUR_MS / 4,
            "unsafe": [],
        });
        assert_eq!(settings, expected, "{}", get("")["name"]);
    }
}

#[test]
fn latecomers_buy_at_the_counter_but_not_online() {
    let node = TestNode::start();
    let event = create(&node, now_ms() - HOUR_MS);
    node.admit_all(event);
    node.put_on_sale(event);
    let shown: pb::GetEventResponse = node.shop_rpc("get_event", pb::GetEventRequest { event_id: event }).unwrap();
    assert_eq!(shown.event.unwrap().phase(), pb::EventPhase::Closed);
    assert!(node.shop_send("place_hold", best_hold(event, 1)).is_err());
    let hold = node.post(&format!("/v1/events/{event}/counter/holds"), r#"{"lines": [{"quantity": 1}]}"#);
    let order = json!({ "hold_id": hold["hold_id"], "payment_reference": "cash" });
    let sold = node.post(&format!("/v1/events/{event}/counter/orders"), &order.to_string());
    assert_eq!(sold["tickets"].as_array().unwrap().len(), 1);
}

#[test]
fn partner_needs_an_invitation_or_a_key_for_the_organiser() {
    let mut node = TestNode::start();
    let event = create(&node, now_ms() + HOUR_MS);
    let without_organiser = node.post("/v1/events?name=Own&dedupe=true", HALL)["event_id"].as_u64().unwrap();
    [event, without_organiser].into_iter().for_each(|it| node.put_on_sale(it));
    let sells = |node: &TestNode, event| node.shop_send("place_hold", best_hold(event, 1)).is_ok();
    assert!(!sells(&node, event));
    assert!(sells(&node, without_organiser));
    node.call_ok("PATCH", &format!("/v1/events/{without_organiser}"), &json!({ "organiser": OPERA }).to_string());
    assert!(!sells(&node, without_organiser), "its first organiser has not invited the partner");
    node.add_key(json!({ "partner_id": 1, "organiser": CIRCUS }));
    assert!(!sells(&node, event));
    node.add_key(json!({ "partner_id": 1, "organiser": OPERA }));
    assert!(sells(&node, event));
    node.call_ok("DELETE", &format!("/v1/events/{event}/sellers/1"), "");
    assert!(!sells(&node, event));
}

#[test]
fn draft_is_unknown_to_a_partner_that_may_not_sell_it() {
    let node = TestNode::start();
    let event_id = create(&node, now_ms() + HOUR_MS);
    node.put(&format!("/v1/events/{event_id}/prices"), PRICES);
    let sees = || {
        // Each of these requests has the event in its first field.
        let labels = ["get_event", "get_offer", "get_seat_map", "get_price_list", "get_seats", "get_profile"];
        let reads = labels.map(|it| node.shop_rpc::<()>(it, pb::GetEventRequest { event_id }).is_ok());
        let request = pb::SearchEventsRequest { event_ids: vec![event_id], ..Default::default() };
        let found: pb::SearchEventsResponse = node.shop_rpc("search_events", request).unwrap();
        (reads, found.events.len())
    };
    assert_eq!(sees(), ([false; 6], 0));
    node.admit_all(event_id);
    assert_eq!(sees(), ([true; 6], 1));
}

#[test]
fn opening_publishes_an_event_unless_it_was_made_a_draft() {
    let node = TestNode::start();
    let [opened, scheduled, draft, closed] = [(); 4].map(|()| create(&node, now_ms() + HOUR_MS));
    let path = |event: u64, tail: &str| format!("/v1/events/{event}{tail}");
    let is_draft = |event| node.get(&path(event, "/listing"))["draft"] == true;
    // Neither an edit nor sending the listing back decides anything.
    node.put(&path(opened, "/listing"), r#"{"city": "Bonn"}"#);
    let unopened = node.get(&path(opened, "/listing")).to_string();
    node.put(&path(opened, "/listing"), &unopened);
    assert!(is_draft(opened));
    node.put(&path(draft, "/listing"), r#"{"draft": true}"#);
    [opened, draft].into_iter().for_each(|it| node.put_on_sale(it));
    node.put(&path(opened, "/listing"), &unopened);
    node.post(&path(closed, "/close"), "");
    node.call_ok("PATCH", &path(scheduled, ""), &json!({ "sale_opens_at": rfc3339(now_ms() + 1_000) }).to_string());
    until("the sales window publishes the event", || (!is_draft(scheduled)).then_some(()));
    assert_eq!([opened, draft, closed].map(is_draft), [false, true, true]);
    assert_eq!(node.get(&path(opened, "/listing"))["city"], "Bonn");
    [opened, draft, closed].into_iter().for_each(|it| node.admit_all(it));
    let listed: pb::ListEventsResponse = node.shop_rpc("list_events", ()).unwrap();
    assert_eq!(Vec::from_iter(listed.events.iter().map(|it| it.event_id)), [opened]);
    assert_eq!(visit(&node, closed, &format!("/en/e/{closed}"), "").status, 404);
    assert_eq!(visit(&node, opened, &format!("/en/e/{opened}"), "").status, 200);
}

#[test]
fn partners_find_test_events_only_on_request_once_a_shop_is_public() {
    let node = TestNode::start_with(|config| config.shop.public_url = "https://tickets.example".into());
    let event = node.add_event(OPERA);
    node.put(&format!("/v1/events/{event}/listing"), r#"{"draft": false}"#);
    let search = |request: pb::SearchEventsRequest| {
        node.shop_rpc::<pb::SearchEventsResponse>("search_events", request).unwrap().events.len()
    };
    let counts = [false, true].map(|include_test_events| {
        let request = pb::ListEventsRequest { include_test_events, ..Default::default() };
        let listed: pb::ListEventsResponse = node.shop_rpc("list_events", request).unwrap();
        (listed.events.len(), search(pb::SearchEventsRequest { include_test_events, ..Default::default() }))
    });
    assert_eq!(counts, [(0, 0), (1, 1)]);
    assert_eq!(search(pb::SearchEventsRequest { event_ids: vec![event], ..Default::default() }), 1);
}

#[test]
fn draft_on_sale_opens_only_through_its_private_link() {
    let node = TestNode::start();
    let [event, other] = [(); 2].map(|()| create(&node, now_ms() + HOUR_MS));
    for id in [event, other] {
        node.put(&format!("/v1/events/{id}/listing"), r#"{"draft": true}"#);
        node.put_on_sale(id);
    }
    let link = node.get(&format!("/v1/events/{event}/checklist"))["preview_url"].as_str().unwrap().to_owned();
    let admitted = visit(&node, event, &format!("/en{}", &link[link.find("/e/").unwrap()..]), "");
    let cookie = admitted.header("set-cookie").split(';').next().unwrap();
    assert!(cookie.starts_with("draft-"), "{cookie}");
    for path in ["/en/e/ID", "/en/e/ID/tickets", "/en/e/ID/event.ics", "/seats/ID", "/en/legal/terms?event=ID"] {
        let open = |id: u64, cookie: &str| visit(&node, event, &path.replace("ID", &id.to_string()), cookie);
        let page = open(event, cookie);
        assert_eq!(page.status, 200, "{path}");
        assert!(page.header("cache-control").contains("no-store"), "{path}");
        assert_eq!(open(event, "").status, 404, "{path}");
        assert_eq!(open(9_999, "").status, 404, "{path}");
        assert_eq!(open(other, &cookie.replace(&event.to_string(), &other.to_string())).status, 404, "{path}");
    }

    // A personal page links to the legal pages with a key, so that they open on any device.
    let sign_in = |cookie| visit(&node, event, &format!("/en/sign-in?event={event}"), cookie).text();
    assert!(!sign_in("").contains("/legal/terms?event="));
    let page = sign_in(cookie);
    let link = page[page.find("/en/legal/terms?event=").unwrap()..].split('"').next().unwrap().replace("&amp;", "&");
    assert_eq!(visit(&node, event, &link, "").status, 200);
    // The same key takes a buyer through the organiser's sign-in.
    let key = &link[link.find("&key=").unwrap()..];
    let page = visit(&node, event, &format!("/en/sign-in?event={event}{key}"), "").text();
    let action = page[page.find("action=\"/en/sign-in?").unwrap()..].split('"').nth(1).unwrap();
    assert!(page.contains("/legal/terms?event=") && action.ends_with(&key[1..]), "{action}");
    let for_other = link.replace(&format!("={event}&"), &format!("={other}&"));
    assert_eq!(visit(&node, other, &for_other, "").status, 404);
}

#[test]
fn unsafe_choices_are_audited_and_listed_with_their_fixes() {
    let node = TestNode::start();
    let event = create(&node, now_ms() + HOUR_MS);
    let put = |tail: &str, body: &str| node.put(&format!("/v1/events/{event}{tail}"), body);
    put("/prices", PRICES);
    put("/sellers", r#"{"invited_only": false}"#);
    put("/listing", r#"{"city": "Bonn", "draft": true, "draft_access": "any_link"}"#);
    put(
        "/policy",
        "# Ours\ngiver_sees_codes = true\nwaiting_list = { notify_only = true }\n[returns]\nuntil = 'end'\nbooking_fees_too = false",
    );
    let kinds = ["all_partners", "open_draft", "late_refunds", "waiting_list_only_notifies", "giver_sees_codes"];
    assert_eq!(unsafe_kinds(&node, event), kinds);
    until("the audit log names the choices", || {
        let log = node.get("/v1/audit").to_string();
        ["all partners may sell", "anybody with its ID", "refunds after the start; the waiting list only notifies"]
            .iter()
            .all(|choice| log.contains(&format!("unsafe choice: {choice}")))
            .then_some(())
    });

    let listed = stdout_of(&mut ctl(&node, "safety")).unwrap();
    for kind in kinds {
        assert!(listed.contains(&format!("`onsale ctl safety fix {kind}`")), "{listed}");
        stdout_of(&mut ctl(&node, &format!("safety fix {kind} --event {event}"))).unwrap();
    }
    assert_eq!(unsafe_kinds(&node, event), [""; 0]);
    let policy = node.get(&format!("/v1/events/{event}/policy"))["source"].take();
    assert!(["# Ours", "booking_fees_too = false"].iter().all(|it| policy.as_str().unwrap().contains(it)), "{policy}");
    assert_eq!(node.get(&format!("/v1/events/{event}/listing"))["city"], "Bonn");
}

#[test]
fn returnable_group_tickets_are_listed_with_their_fix() {
    let node = TestNode::start();
    let event = create(&node, now_ms() + HOUR_MS);
    let put = |tail: &str, body: &str| node.put(&format!("/v1/events/{event}{tail}"), body);
    put("/prices", PRICES);
    let groups = "[groups]\ntypes = 'adult'\nbuyers = 2\nwithin = '1 h'\n";
    put("/policy", groups);
    assert_eq!(unsafe_kinds(&node, event), [""; 0]);
    put("/policy", &format!("{groups}returnable = true"));
    assert_eq!(unsafe_kinds(&node, event), ["returnable_groups"]);
    stdout_of(&mut ctl(&node, &format!("safety fix returnable_groups --event {event}"))).unwrap();
    assert_eq!(unsafe_kinds(&node, event), [""; 0]);
}

#[test]
fn real_sale_opens_without_prices_only_on_request() {
    let node = TestNode::start_with(|config| config.shop.public_url = "https://tickets.example".into());
    let event = create(&node, now_ms() + HOUR_MS);
    let refused = node.call("POST", &format!("/v1/events/{event}/open"), "");
    assert!(refused.status == 409 && refused.text().contains("without_prices"), "{}", refused.text());
    stdout_of(&mut ctl(&node, &format!("events open {event} --without-prices"))).unwrap();
    assert_eq!(unsafe_kinds(&node, event), ["no_prices"]);
}

#[test]
fn unlimited_personal_code_is_listed_with_its_fix() {
    let node = TestNode::start();
    let event = create(&node, now_ms() + HOUR_MS);
    let path = format!("/v1/events/{event}/prices");
    let rules = "[[rule]]\nid = 'all'\nkind = 'percent'\noff = 5\n\
        [[rule]]\nid = 'guests'\nkind = 'percent'\noff = 50\nuses_per_code = 1\n";
    node.put(&path, &format!("{PRICES}{rules}"));
    assert_eq!(unsafe_kinds(&node, event), [""; 0]);
    node.put(&path, &format!("{PRICES}{rules}tickets_per_use = 'unlimited'"));
    assert_eq!(unsafe_kinds(&node, event), ["unlimited_codes"]);
    stdout_of(&mut ctl(&node, &format!("safety fix unlimited_codes --event {event}"))).unwrap();
    assert_eq!(unsafe_kinds(&node, event), [""; 0]);
    let source = node.get(&path)["file"].to_string();
    assert!(source.contains("'all'") && source.contains("off = 50"), "{source}");
}

#[test]
fn reuse_of_codes_is_an_audited_choice() {
    let node = TestNode::start();
    let event = format!("/v1/events/{}", create(&node, now_ms() + HOUR_MS));
    let rule = "[[rule]]\nid = 'guests'\nkind = 'percent'\noff = 50\ncodes = ['ONCE']\nuses_per_code = 1\n";
    node.put(&format!("{event}/prices"), &format!("{PRICES}{rule}"));
    node.post(&format!("{event}/copy"), r#"{"name": "Again", "allow_reuse": true}"#);
    node.put(&format!("{event}/codes/shared"), r#"{"rule": "guests", "scope": "organiser"}"#);
    node.put(&format!("{event}/codes/shared"), r#"{"rule": "guests", "scope": "event", "allow_reuse": true}"#);
    until("the audit log names the choices", || {
        let log = node.get("/v1/audit").to_string();
        let is_named = |choice| log.contains(&format!("unsafe choice: {choice}"));
        (is_named("single-use codes work again") && is_named("used codes may work again")).then_some(())
    });
}

#[test]
fn promo_code_must_differ_from_the_ids_of_ticket_types() {
    let list =
        "currency = 'EUR'\ntype = { id = 'press', codes = 'PRESS' }\nprices = { Front = 0, Middle = 0, Back = 0 }";
    let public = TestNode::start_with(|config| config.shop.public_url = "https://tickets.example".into());
    let path = format!("/v1/events/{}/prices", create(&public, now_ms() + HOUR_MS));
    let refused = public.call("PUT", &path, list);
    assert!(refused.status == 400 && refused.text().contains("equals the ID"), "{}", refused.text());
    public.put(&path, &list.replace("PRESS", "PRESS-7K4Q"));

    let trial = TestNode::start();
    let event = create(&trial, now_ms() + HOUR_MS);
    trial.put(&format!("/v1/events/{event}/prices"), list);
    assert_eq!(unsafe_kinds(&trial, event), ["visible_code"]);
}

#[test]
fn limits_and_commissions_are_not_lifted_by_omission() {
    let node = TestNode::start();
    let event = create(&node, now_ms() + 3 * HOUR_MS);
    let path = |tail: &str| format!("/v1/events/{event}{tail}");
    let terms = || {
        let row = node.get(&path("/sellers"))["sellers"][0].take();
        json!([row["allotment"], row["percent"]])
    };
    node.put(&path("/prices"), PRICES);
    node.put(&path("/rules"), r#"{"buyer_limit": 4}"#);
    node.put(&path("/sellers/1"), r#"{"allotment": 10, "percent": "8"}"#);
    for (tail, body) in [
        ("/sellers/1", "{}"),
        ("/rules", r#"{"channels": [{"channel": 2, "cap": 3}]}"#),
        ("/policy", "transfer = 'none'"),
        ("/policy?reset=true", ""),
    ] {
        node.put(&path(tail), body);
        assert_eq!(terms(), json!([10, "8"]), "{tail}");
    }
    assert_eq!(node.get(&path(""))["rules"]["buyer_limit"], 4);
    stdout_of(&mut ctl(&node, &format!("agents assign {event} --partner 1 --allotment none"))).unwrap();
    assert_eq!(terms(), json!([null, "8"]));

    let [lobby_at, opens_at] = [1, 2].map(|hours| rfc3339(now_ms() + hours * HOUR_MS));
    let room = json!({ "lobby_at": lobby_at, "opens_at": opens_at, "per_minute": 60, "max_active": 9 });
    node.post(&path("/queue"), &room.to_string());
    node.put(&path("/queue"), r#"{"paused": true, "closed": false, "hold_ms": 250, "max_active": null}"#);
    let room = node.get(&path("/queue"));
    assert_eq!(json!([room["per_minute"], room["at_the_desk_max"]]), json!([60, null]));

    let person = json!({ "email": "kim@example.org", "roles": ["auditor"], "until": "2099-01-01T00:00:00Z" });
    node.post("/v1/team", &person.to_string());
    let member = format!("/v1/team/{}", node.get("/v1/team")["members"][0]["key_id"].as_str().unwrap());
    for (body, has_end) in [(r#"{"roles": ["sre"]}"#, true), (r#"{"roles": ["sre"], "until": null}"#, false)] {
        assert_eq!(node.call("PUT", &member, body).json()["until"].is_string(), has_end, "{body}");
    }
}
