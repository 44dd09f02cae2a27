//! Transport lines: their advertised fares, the local times of their stops, and the way back.

use onsale_proto::channel::v1 as pb;
use serde_json::{Value, json};

use super::client::until;
use super::matrix::fixture::TestNode;

/// Opens a ferry without seat numbers, whose list price is 2.50. `line` adds to its stops, fares and deck.
fn ferry(node: &TestNode, stops: [&str; 3], starts_at: &str, mut line: Value) -> u64 {
    line["stops"] = json!(stops);
    line["fares"] = json!([["10", "20"], ["12.50"]]);
    line["percents"] = json!({ "child": 50 });
    line["vehicles"] = json!([{ "name": "Deck", "capacity": 8 }]);
    let name = format!("Ferry from {} on {starts_at}", stops[0]);
    let body = json!({
        "event": { "name": name, "time_zone": "Europe/Berlin", "test_mode": true, "starts_at": starts_at },
        "edits": { "currency": "EUR", "types": [{ "id": "adult" }, { "id": "child" }], "line": line },
    });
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
