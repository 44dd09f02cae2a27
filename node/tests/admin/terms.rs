//! Editing an event's terms (prices, policy and sales window): concurrent saves, and previews that match real orders.

use onsale_proto::channel::v1 as pb;
use serde_json::{Value, json};

use super::client::{create_event, get, patch, put, until};
use super::matrix::fixture::{OPERA, PRICES, TestNode, best_hold, now_ms, rfc3339};

/// Builds a change to the price file. `base` is the text that the editor started from, which detects conflicts.
fn edit(from: &str, to: &str) -> Value {
    json!({ "prices": { "base": PRICES, "text": PRICES.replace(from, to) } })
}

#[test]
fn simultaneous_editors_do_not_overwrite_each_other() {
    let event = create_event("Edited");
    let path = &format!("/v1/events/{event}/terms");
    assert_eq!(put(&path.replace("terms", "prices"), PRICES).send(0).status, 200);
    // The first two edits change the same price, so one must conflict. The third is merged.
    let edits = [(0, "30", "31"), (1, "30", "32"), (2, "25", "26")];
    let statuses = std::thread::scope(|scope| {
        let saves = edits
            .map(|(node, from, to)| scope.spawn(move || patch(path, &edit(from, to).to_string()).send(node).status));
        saves.map(|save| save.join().unwrap())
    });
    let front = match statuses {
        [200, 409, 200] => "31",
        [409, 200, 200] => "32",
        _ => panic!("{statuses:?}"),
    };
    let repeated = patch(path, &edit("30", front).to_string()).send(1);
    assert_eq!(repeated.json()["changed"], false);

    let mut half_valid = edit("20", "21");
    half_valid["policy"] = json!({ "base": "", "values": { "transfer": "maybe" } });
    assert_eq!(patch(path, &half_valid.to_string()).send(0).status, 400);
    assert_eq!(
        get(path).send(2).json()["prices"]["values"]["prices"],
        json!({ "Front": { "adult": front }, "Middle": { "adult": "26" }, "Back": { "adult": "20" } })
    );
}

#[test]
fn sale_opens_on_time_and_refund_matches_the_preview() {
    let node = TestNode::start();
    let event_id = node.add_event(OPERA);
    let call = |method, tail: &str, body: &Value| {
        let path = format!("/v1/events/{event_id}{tail}");
        node.call_ok(method, &path, &body.to_string())
    };
    let start = rfc3339(now_ms() + 10 * 86_400_000);
    call("PATCH", "", &json!({ "starts_at": start }));
    let change = json!({
        "prices": { "base": "", "values": {
            "currency": "EUR",
            "type": [{ "id": "adult" }],
            "prices": { "Front": "33.33", "Middle": "33.33", "Back": "33.33" },
            "tax": { "rate": "8.875", "included": false },
            "fee": [{ "name": "Service", "amount": "7%" }],
        } },
        "policy": { "base": "", "values": {
            "returns": { "refund_tiers": [{ "before": "2 days", "percent": "70", "fee": "1.10" }], "booking_fees_too": true },
        } },
        "window": { "base": {}, "values": { "sale_opens_at": rfc3339(now_ms() + 2_000) } },
        "example": { "category": "Front", "tickets": ["adult", "adult", "adult"] },
    });
    let example = call("POST", "/terms/preview", &change)["examples"].take();
    call("PATCH", "/terms", &change);
    let read = |tail: &str| node.get(&format!("/v1/events/{event_id}{tail}"));
    until("the sale opens", || (read("")["phase"] == "open").then_some(()));
    let order_id = node.order(best_hold(event_id, 3));
    assert_eq!(example["quote"]["total"], read("/earnings")["total"]);
    let request = pb::QuoteReturnRequest { event_id, order_id, ..Default::default() };
    let quote: pb::QuoteReturnResponse = node.shop_rpc("quote_return", request).unwrap();
    assert_eq!(example["refunds"][0]["amount"], quote.refund);
}

#[test]
fn warning_is_given_only_by_the_change_that_causes_it() {
    let path = format!("/v1/events/{}/terms", create_event("Warned"));
    let list = format!("{PRICES}rule = {{ id = 'old', kind = 'percent', off = 5, until = 2020-01-01T00:00:00Z }}");
    let taxed = format!("tax = 7\n{list}");
    for (base, text, warnings) in [("", &list, 1), (list.as_str(), &taxed, 0)] {
        let body = json!({ "prices": { "base": base, "text": text } });
        let saved = patch(&path, &body.to_string()).send(0).json();
        assert_eq!(saved["warnings"].as_array().map(Vec::len), Some(warnings), "{saved}");
    }
}
