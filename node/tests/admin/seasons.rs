//! Season tickets through the HTTP API: one card for all matches, the counter, and renewals. The shared cluster keeps
//! the matches on different nodes.

use onsale_proto::channel::v1 as pb;
use onsale_tickets::Scanner;
use onsale_tickets::bundle::Passage;
use serde_json::{Value, json};

use crate::admin::CLUSTER;
use crate::admin::client::{ApiCall, Reply, create_event, until};
use crate::admin::matrix::fixture::{OPERA, PRICES, TestNode, now_ms, rfc3339, unique_number};

pub const CART: &str = r#"{"cart": {"lines": [{"seats": [{"section": 0, "seat": 3}]}]}}"#;

/// Makes a season of an event and a new one, and returns its name.
pub fn link_new_date(node: &TestNode, event: u64) -> String {
    let (other, name) = (node.add_event(OPERA), format!("Season {event}"));
    for id in [event, other] {
        let details = json!({ "season": name, "starts_at": "2099-01-01T15:00:00Z" });
        node.call_ok("PATCH", &format!("/v1/events/{id}"), &details.to_string());
    }
    node.put_on_sale(other);
    name
}

/// Sells a season ticket, and offers to renew it.
pub fn renewal(node: &TestNode) -> pb::GetRenewalRequest {
    let [old, event_id] = [(); 2].map(|()| node.add_event(OPERA));
    let [name, _] = [old, event_id].map(|id| link_new_date(node, id));
    node.put_on_sale(old);
    node.put(&format!("/v1/events/{event_id}/prices"), PRICES);
    let hold = node.post(&format!("/v1/events/{old}/season/holds"), CART);
    let payment = json!({ "hold_id": hold["hold_id"], "payment_reference": "cash" });
    let order = node.post(&format!("/v1/events/{old}/season/orders"), &payment.to_string());
    let period = json!({ "previous_season": name, "until": "2098-01-01T12:00" });
    node.post(&format!("/v1/events/{event_id}/season/renewals"), &period.to_string());
    let season = node.get(&format!("/v1/events/{old}/{}/season", order_path(&order)));
    let code: uuid::Uuid = season["renewal"]["renewal_code"].as_str().unwrap().parse().unwrap();
    pb::GetRenewalRequest { event_id, renewal_code: code.as_bytes().to_vec().into() }
}

fn order_path(order: &Value) -> String {
    format!("orders/{}", order["order_id"].as_str().unwrap())
}

fn call(method: &'static str, event: u64, tail: &str, body: &str) -> Reply {
    let path = format!("/v1/events/{event}/{tail}");
    ApiCall::new(&CLUSTER, method, path.trim_end_matches('/')).body(body).send(0)
}

#[track_caller]
fn ok(method: &'static str, event: u64, tail: &str, body: &str) -> Value {
    let reply = call(method, event, tail, body);
    assert!(reply.status < 300, "{tail}: {}", reply.text());
    reply.json()
}

/// Creates a season that is on sale, and returns its name and its matches.
fn season<const N: usize>() -> (String, [u64; N]) {
    let name = format!("League {}", unique_number());
    let matches = std::array::from_fn(|at| {
        let event = create_event("Match");
        let details = json!({ "season": name, "starts_at": format!("2099-0{}-01T15:00:00Z", at + 1) });
        ok("PATCH", event, "", &details.to_string());
        ok("PUT", event, "prices", PRICES);
        ok("POST", event, "open", "");
        event
    });
    for node in 0..CLUSTER.nodes().len() {
        until("every node knows the season", || {
            let read = ApiCall::new(&CLUSTER, "GET", &format!("/v1/events/{}/season", matches[0]));
            read.send(node).json()["events"].as_array().filter(|it| it.len() == N).map(drop)
        });
    }
    (name, matches)
}

fn sell(event: u64, cart: &str) -> Value {
    let hold = ok("POST", event, "season/holds", cart);
    let payment = json!({ "hold_id": hold["hold_id"], "total": hold["total"], "payment_reference": "cash", "name": "A Fan", "email": "fan@example.org" });
    ok("POST", event, "season/orders", &payment.to_string())
}

/// Returns whether a code is valid online, and whether an offline scanner admits it.
fn admits(event: u64, code: &Value) -> [bool; 2] {
    let online = ok("POST", event, "tickets/check", &json!({ "code": code }).to_string());
    let bundle = serde_json::from_value(ok("GET", event, "gate/bundle", "")).unwrap();
    let scanner = Scanner::new(bundle).unwrap();
    let claim = scanner.read(code.as_str().unwrap(), 0);
    [online["is_good"] == true, claim.is_ok_and(|it| scanner.decide(&it, &Passage::default()).passes)]
}

#[test]
fn card_is_reissued_and_linked_for_all_matches_except_a_refunded_one() {
    let (_, matches @ [first, second, third]) = season();
    let order = sell(first, CART);
    let (path, lost) = (order_path(&order), &order["tickets"][0]["code"]);
    assert_eq!(matches.map(|it| admits(it, lost)), [[true; 2]; 3]);

    // The first match passes changes on although it no longer has the ticket.
    ok("POST", first, &format!("{path}/refund"), r#"{"reason": "away"}"#);
    let reissued = ok("POST", second, &format!("{path}/tickets/1/reissue"), "");
    let code = &reissued["tickets"][0]["code"];
    until("the reissue arrives", || (admits(third, code) == [true; 2]).then_some(()));
    assert_eq!(matches.map(|it| admits(it, lost)), [[false; 2]; 3]);
    assert_eq!(admits(first, code), [false; 2]);

    ok("PUT", third, &format!("{path}/tickets/1/medium"), r#"{"medium": "04A2"}"#);
    let scan = |event| ok("POST", event, "gate/redeem", r#"{"medium": "04A2", "gate": "a"}"#)["passes"] == true;
    until("the card is linked", || scan(second).then_some(()));
    assert_eq!(matches.map(scan), [false, false, true]);
}

#[test]
fn season_without_the_setting_shows_signed_codes_and_reissues_them_all() {
    let (_, matches @ [first, second]) = season();
    for event in matches {
        ok("PUT", event, "policy", "season_code = false");
    }
    let path = order_path(&sell(first, CART));
    let code = ok("GET", second, &format!("{path}/tickets"), "")["tickets"][0]["code"].take();
    assert_eq!(matches.map(|it| admits(it, &code)), [[false; 2], [true; 2]]);
    ok("POST", first, &format!("{path}/tickets/1/reissue"), "");
    until("the reissue arrives", || (admits(second, &code) == [false; 2]).then_some(()));
}

#[test]
fn void_at_the_counter_pays_back_every_match() {
    let (_, matches @ [first, second]) = season();
    let order = sell(first, CART);
    let (path, share) = (order_path(&order), order["price"]["total"].as_i64().unwrap());
    let void = |difference: i64| json!({ "terms": "void", "method": "cash", "difference": difference }).to_string();
    let refund = format!("{path}/counter-refund");
    assert_eq!(call("POST", second, &refund, &void(-share)).status, 409);
    ok("POST", second, &refund, &void(-2 * share));
    for event in matches {
        let payments = ok("GET", event, &format!("{path}/receipt"), "")["payments"].take();
        assert_eq!([&payments[0]["amount"], &payments[1]["amount"]], [share, -share]);
    }
}

#[test]
fn cancellation_without_a_refund_reaches_every_match_unless_one_is_named() {
    let (_, matches @ [first, second, _]) = season();
    let cart = r#"{"cart": {"lines": [{"seats": [{"section": 0, "seat": 3}, {"section": 0, "seat": 4}]}]}}"#;
    let path = order_path(&sell(first, cart));
    let valid = || matches.map(|it| ok("GET", it, &path, "")["tickets"].as_array().unwrap().len());
    ok("POST", first, &format!("{path}/void"), r#"{"places": [1], "reason": "banned", "single_date": true}"#);
    assert_eq!(valid(), [1, 2, 2]);
    assert!(call("POST", first, &format!("{path}/void"), r#"{"places": [1, 2], "reason": "banned"}"#).status >= 400);
    assert_eq!(valid(), [1, 2, 2]);
    ok("POST", second, &format!("{path}/void"), r#"{"places": [1, 2], "reason": "fraud"}"#);
    assert_eq!(valid(), [0; 3]);
}

#[test]
fn seat_is_kept_for_its_holder_until_the_deadline() {
    let ((name, [old, _]), (_, [new, later])) = (season(), season());
    let other_cart = CART.replace('3', "4");
    let codes = [CART, other_cart.as_str()].map(|cart| order_path(&sell(old, cart)));
    let open = |in_ms| {
        let period = json!({ "previous_season": name, "until": rfc3339(now_ms() + in_ms) });
        ok("POST", new, "season/renewals", &period.to_string())
    };
    assert_eq!(open(3_600_000)["orders"], 2);
    let [own, other] = codes.map(|path| {
        let mut cart: Value = serde_json::from_str(CART).unwrap();
        cart["renewal_code"] = ok("GET", old, &format!("{path}/season"), "")["renewal"]["renewal_code"].take();
        cart.to_string()
    });
    let refusal = |cart: &str| call("POST", later, "season/holds", cart).json()["reason"].take();
    assert_eq!(refusal(&other), "SEASON_SEATS_DIFFER");
    // The seat is still kept after an abandoned checkout, and a second checkout replaces the first.
    let abandoned = ok("POST", new, "season/holds", &own);
    ok("POST", new, &format!("season/holds/{}/release", abandoned["hold_id"].as_str().unwrap()), "");
    assert_eq!(refusal(CART), "SEAT_BLOCKED");
    ok("POST", new, "season/holds", &own);
    sell(new, &own);
    assert_eq!(refusal(&own), "HOLD_CONFIRMED");

    open(1_000);
    until("the other seat is released", || refusal(&other_cart).is_null().then_some(()));
    assert_eq!(refusal(CART), "SEAT_TAKEN");
}

fn offer_renewals(event: u64, previous: &str) {
    let period = json!({ "previous_season": previous, "until": "2098-01-01T12:00" });
    ok("POST", event, "season/renewals", &period.to_string());
}

fn renewal_cart(event: u64, path: &str) -> String {
    let mut cart: Value = serde_json::from_str(CART).unwrap();
    cart["renewal_code"] = ok("GET", event, &format!("{path}/season"), "")["renewal"]["renewal_code"].take();
    cart.to_string()
}

fn hold_refusal(event: u64, cart: &str) -> Value {
    call("POST", event, "season/holds", cart).json()["reason"].take()
}

#[test]
fn renewals_need_prices_and_reach_a_date_that_joins_later() {
    let ((previous, [old, _]), (name, [new, _])) = (season(), season());
    sell(old, CART);
    let added = create_event("Match");
    let join = json!({ "season": name, "starts_at": "2099-09-01T15:00:00Z" }).to_string();
    ok("PATCH", added, "", &join);
    let period = json!({ "previous_season": previous, "until": "2098-01-01T12:00" }).to_string();
    assert!(call("POST", added, "season/renewals", &period).text().contains("prices"));

    offer_renewals(new, &previous);
    let later = create_event("Match");
    let blocked = || ok("GET", later, "", "")["seats"]["blocked"].as_u64().unwrap();
    let before = blocked();
    ok("PATCH", later, "", &join);
    until("the holder's seat is kept", || (blocked() == before + 1).then_some(()));
}

#[test]
fn late_holder_gets_an_offer_without_an_update() {
    let ((name, [old, _]), (_, [new, later])) = (season(), season());
    sell(old, &CART.replace('3', "4"));
    offer_renewals(new, &name);
    let path = order_path(&sell(old, CART));
    let offered = || ok("GET", old, &format!("{path}/season"), "")["renewal"]["places"][0]["seat"] == 3;
    until("the late holder has an offer", || offered().then_some(()));
    assert_eq!(hold_refusal(later, CART), "SEAT_BLOCKED");
}

#[test]
fn corrected_address_replaces_the_renewal_code() {
    let ((name, [old, _]), (_, [new, _])) = (season(), season());
    let path = order_path(&sell(old, CART));
    offer_renewals(new, &name);
    let misdirected = renewal_cart(old, &path);

    ok("PATCH", old, &format!("{path}/contact"), r#"{"email": "holder@example.org"}"#);
    until("the old code is refused", || (hold_refusal(new, &misdirected) == "UNKNOWN_ORDER").then_some(()));
    let cart = renewal_cart(old, &path);
    sell(new, &cart);
    assert_eq!(hold_refusal(new, &cart), "HOLD_CONFIRMED");
}

#[test]
fn update_of_holders_releases_a_seat_once_all_its_matches_are_refunded() {
    let ((name, [first, second]), (_, [new, _])) = (season(), season());
    let path = order_path(&sell(first, CART));
    offer_renewals(new, &name);
    let cart = renewal_cart(first, &path);
    for event in [second, first] {
        assert_eq!(hold_refusal(new, CART), "SEAT_BLOCKED");
        ok("POST", event, &format!("{path}/refund"), r#"{"reason": "away"}"#);
        offer_renewals(new, &name);
    }
    assert_eq!(hold_refusal(new, &cart), "UNKNOWN_ORDER");
    sell(new, CART);
}

#[test]
fn revision_cannot_retire_a_seat_that_is_kept_for_renewal() {
    let ((name, [old, _]), (_, [new, _])) = (season(), season());
    sell(old, CART);
    offer_renewals(new, &name);
    let mut plan = ok("GET", new, "plan", "")["plan"].take();
    plan["zones"][0]["rows"][0]["seats"].as_array_mut().unwrap().remove(3);
    let reply = call("POST", new, "plan/revisions", &json!({ "plan": plan }).to_string());
    assert_eq!(reply.status, 409, "{}", reply.text());
    assert!(reply.text().contains("season ticket renewals"));
}

#[test]
fn season_of_another_ground_or_series_is_joined_only_on_request() {
    let node = TestNode::start();
    let [first, second, away, repeated] = ["Arena", "Arena", "Park", "Arena"].map(|venue| {
        let path = format!("/v1/events/{}", node.add_event(OPERA));
        node.call_ok("PATCH", &path, &json!({ "venue": venue, "starts_at": "2099-01-01T15:00:00Z" }).to_string());
        path
    });
    node.post(&format!("{repeated}/series"), r#"{"every": "day", "count": 2}"#);
    let join = |path: &str, choice: Option<bool>| {
        node.call("PATCH", path, &json!({ "season": "2099", "join_season": choice }).to_string()).status
    };
    assert_eq!([join(&first, Some(false)), join(&second, Some(false)), join(&second, None)], [200, 409, 200]);
    assert_eq!([join(&away, None), join(&repeated, None), join(&away, Some(true))], [409, 409, 200]);
}
