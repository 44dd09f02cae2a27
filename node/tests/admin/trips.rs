//! Transport lines: their advertised fares, the local times of their stops, and the way back.

use std::collections::BTreeMap;

use onsale_api::time_zone::Zone;
use onsale_proto::channel::v1 as pb;
use serde_json::{Value, json};

use super::client::until;
use super::matrix::fixture::{TestNode, best_hold};
use super::shop_calls::{Buyer, filled};
use super::shop_health::until_health;
use crate::released::fixture::Fixture;
use crate::released::http::HttpClient;
use crate::released::release::V0_4;
use crate::released::step::Step;

/// Describes a ferry without seat numbers, whose list price is 2.50. `line` adds to its stops, fares and deck.
fn new_ferry(stops: [&str; 3], starts_at: &str, mut line: Value) -> Value {
    line["stops"] = json!(stops);
    line["fares"] = json!([["10", "20"], ["12.50"]]);
    line["percents"] = json!({ "child": 50 });
    line["vehicles"] = json!([{ "name": "Deck", "capacity": 8 }]);
    let name = format!("Ferry from {} on {starts_at}", stops[0]);
    json!({
        "event": { "name": name, "time_zone": "Europe/Berlin", "test_mode": true, "starts_at": starts_at },
        "edits": { "currency": "EUR", "types": [{ "id": "adult" }, { "id": "child" }], "line": line },
    })
}

/// Creates and opens a `new_ferry`.
fn ferry(node: &TestNode, stops: [&str; 3], starts_at: &str, line: Value) -> u64 {
    let body = new_ferry(stops, starts_at, line);
    let event_id = node.post("/v1/events-from-products", &body.to_string())["event_id"].as_u64().unwrap();
    node.admit_all(event_id);
    node.post(&format!("/v1/events/{event_id}/open"), "");
    event_id
}

const OUTWARD: [&str; 3] = ["Kiel", "Visby", "Turku"];

#[test]
fn line_has_real_fares_and_local_times() {
    // Without a provider, a test event gets the built-in sandbox.
    let node = TestNode::start_with(|config| config.payment.providers.clear());
    only_real_fares_are_advertised(&node);
    stops_keep_their_times_when_the_clocks_change(&node);
    shop_warns_of_a_replaced_trip_and_leads_back(&node);
}

fn only_real_fares_are_advertised(node: &TestNode) {
    let event_id = ferry(node, OUTWARD, "2083-01-09T09:00:00+01:00", json!({}));
    let request = pb::GetOfferRequest { event_id, ..Default::default() };
    let response: pb::GetOfferResponse =
        until("the partner may sell", || node.shop_rpc("get_offer", request.clone()).ok());
    let range = response.event.unwrap().prices.unwrap();
    assert_eq!([range.least, range.most, range.all_in_least, range.all_in_most], [500, 2_000, 1_000, 2_000]);
    let prices = response.offer.unwrap().categories.into_iter().flat_map(|category| category.prices);
    assert_eq!(Vec::from_iter(prices.map(|price| (price.total, price.total_most))), [(1_000, 2_000), (500, 1_000)]);
}

fn night() -> Value {
    json!({ "times": ["22:00", "05:00", "09:00"], "time_zones": ["", "", "Europe/Helsinki"] })
}

fn local(stop: &pb::StopTime) -> String {
    let zone = if stop.time_zone.is_empty() { "Europe/Berlin" } else { stop.time_zone.as_str() };
    Zone::find(zone).unwrap().format_time(stop.at_ms as i64)
}

/// Returns the local times of the stops, and the minutes that the whole trip takes.
fn timetable(node: &TestNode, event_id: u64) -> (Vec<String>, u32) {
    let request = pb::GetInventoryRequest { event_id, ..Default::default() };
    let line: pb::GetInventoryResponse =
        until("the partner may sell", || node.shop_rpc("get_inventory", request.clone()).ok());
    (line.stop_times.iter().map(local).collect(), line.stop_minutes[2])
}

fn stops_keep_their_times_when_the_clocks_change(node: &TestNode) {
    // The clocks change on 28 March and 31 October 2083.
    let expected = |evening: &str, morning: &str, minutes: u32| {
        let times = [(evening, "22:00"), (morning, "05:00"), (morning, "09:00")];
        (Vec::from(times.map(|(day, time)| format!("2083-{day} {time}"))), minutes)
    };
    let event_id = ferry(node, OUTWARD, "2083-03-27T22:00:00+01:00", night());
    let path = format!("/v1/events/{event_id}");
    assert_eq!(timetable(node, event_id), expected("03-27", "03-28", 540));

    let copied = node.post(&format!("{path}/copy"), r#"{"name": "April", "starts_at": "2083-04-03T22:00"}"#);
    let copy = copied["event_id"].as_u64().unwrap();
    node.admit_all(copy);
    node.post(&format!("/v1/events/{copy}/open"), "");
    assert_eq!(timetable(node, copy), expected("04-03", "04-04", 600));

    // Visby's leg is the deck's second section.
    let mut hold = best_hold(event_id, 1);
    hold.trip = Some(pb::Trip { from_stop: "Visby".into(), to_stop: "Turku".into() });
    hold.lines[0].line = Some(pb::hold_line::Line::GeneralAdmission(pb::GeneralAdmission { section: 1, quantity: 1 }));
    let order_id = node.order(hold);
    node.call_ok("PATCH", &path, r#"{"starts_at": "2083-10-30T22:00:00+02:00"}"#);
    assert_eq!(timetable(node, event_id), expected("10-30", "10-31", 660));
    let request = pb::GetTicketsRequest { event_id, order_id, ..Default::default() };
    let response: pb::GetTicketsResponse = node.shop_rpc("get_tickets", request).unwrap();
    let ends = [&response.tickets[0].departure, &response.tickets[0].arrival];
    assert_eq!(ends.map(|it| local(it.as_ref().unwrap())), ["2083-10-31 05:00", "2083-10-31 09:00"]);
}

fn shop_warns_of_a_replaced_trip_and_leads_back(node: &TestNode) {
    let outward = ferry(node, OUTWARD, "2083-12-01T22:00:00+01:00", night());
    let times = json!({ "times": ["10:00", "12:00", "15:00"] });
    let [too_early, back] = ["01", "03"]
        .map(|day| ferry(node, ["Turku", "Visby", "Kiel"], &format!("2083-12-{day}T10:00:00+01:00"), times.clone()));
    let mut buyer = Buyer { node, shop: until_health(&node.local, 0, 200, "ok"), cookies: BTreeMap::new() };
    let (tickets, warning) = (format!("/en/e/{outward}/places"), "Continuing replaces it");
    let picker = until("tickets are on sale", || {
        Some(buyer.open(&format!("{tickets}?from=Visby&to=Turku"), "")).filter(|it| it.text().contains("name=\"n."))
    });
    let text = picker.text();
    assert!(text.contains("09:00") && text.contains("local to the stop") && !text.contains(warning), "{text}");
    let quantity = text[text.find("name=\"n.").unwrap()..].split('"').nth(1).unwrap();
    let placed = buyer.open(&tickets, &filled(&picker, &[(quantity, "1")]));
    assert!(buyer.open(&tickets, "").text().contains(warning));

    let basket = placed.header("location");
    let form = filled(&buyer.open(basket, ""), &[("do", "other-event")]);
    let leaving = buyer.open(basket, &form);
    let link = format!("/e/{back}/tickets?from=Turku&amp;to=Visby");
    let page = until("the return trip is listed", || {
        Some(buyer.open(leaving.header("location"), "").text()).filter(|it| it.contains(&link))
    });
    assert!(page.contains("Turku 10:00 → Visby 12:00"), "{page}");
    assert!([outward, too_early].iter().all(|id| !page.contains(&format!("/e/{id}/tickets"))), "{page}");
}

/// Below log level 5, a departure that moves keeps its running times, as it did in release 0.4.
#[test]
fn upgrade_corrects_the_stop_times_of_existing_departures() {
    let mut cluster = Fixture::start(V0_4, "one-node");
    let http = HttpClient::new(&cluster.local().nodes()[0].http_address);
    let key = cluster.local().operator_key().to_owned();
    let call = |method: &str, path: &str, body: Value| {
        let reply = http.call(&key, method, path, body.to_string().as_bytes());
        assert!(reply.status < 300, "{method} {path}: {}", reply.json());
        reply.json()
    };
    let [ordinary, spring] = ["13", "20"].map(|day| {
        let times = json!({ "times": ["22:00", "05:00", "07:00"] });
        let body = new_ferry(OUTWARD, &format!("2083-03-{day}T22:00:00+01:00"), times);
        let event_id = call("POST", "/v1/events-from-products", body)["event_id"].as_u64().unwrap();
        call("PUT", &format!("/v1/events/{event_id}/sellers"), json!({ "invited_only": false }));
        call("POST", &format!("/v1/events/{event_id}/open"), json!({}));
        event_id
    });
    call("PATCH", &format!("/v1/events/{spring}"), json!({ "starts_at": "2083-03-27T22:00:00+01:00" }));
    let has_minutes = |event_id: u64, minutes: [u32; 3]| Step {
        rpc: "SeatsService/GetInventory".into(),
        body: json!({ "event_id": event_id }),
        until: [("/stop_minutes".into(), json!(minutes))].into(),
        ..Step::default()
    };
    cluster.player.play(&has_minutes(spring, [0, 420, 540]));

    let preview = cluster.player.play(&Step { ctl: "upgrade finish --dry-run".into(), ..Step::default() }).unwrap();
    let events = preview.body["events"].as_array().unwrap().iter();
    let retimed = events.filter(|event| event["changes"].to_string().contains("LocalStopTimes"));
    assert_eq!(Vec::from_iter(retimed.map(|event| event["event_id"].as_u64())), [Some(spring)]);

    cluster.finish_upgrade();
    cluster.player.play(&has_minutes(spring, [0, 360, 480]));
    cluster.player.play(&has_minutes(ordinary, [0, 420, 540]));
}
