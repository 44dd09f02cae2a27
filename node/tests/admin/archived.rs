//! The staff's reads over archived events: they find the same, and load only the events that concern them.

use std::time::Duration;

use serde_json::{Value, json};

use crate::admin::client::until;
use crate::admin::matrix::fixture::{CIRCUS, OPERA, TestNode, now_ms, rfc3339};

fn metric(node: &TestNode, name: &str) -> usize {
    let metrics = onsale_tools::local::api::metrics(&node.local.nodes()[0].http_address).unwrap();
    let value = |line: &str| line.strip_prefix(name)?.trim().parse::<usize>().ok();
    metrics.lines().find_map(value).unwrap()
}

fn create(node: &TestNode, product: &str) -> String {
    let body = json!({
        "event": { "name": "Aida", "organiser": OPERA, "starts_at": rfc3339(now_ms() + 86_400_000) },
        "edits": {
            "currency": "EUR",
            "types": [{ "id": "adult" }],
            "products": [{ "name": product, "capacity": 10, "prices": { "adult": "50" } }],
        },
    });
    let event = node.post("/v1/events-from-products", &body.to_string());
    let path = format!("/v1/events/{}", event["event_id"]);
    node.post(&format!("{path}/open"), "");
    path
}

fn search(node: &TestNode, text: &str) -> Value {
    let encoded = String::from_iter(text.bytes().map(|byte| format!("%{byte:02X}")));
    node.get(&format!("/v1/reports/orders?q={encoded}"))["rows"].take()
}

#[test]
fn order_search_loads_only_the_archived_events_that_match() {
    let node = TestNode::start_with(|config| {
        config.sale.archive_after_s = 1;
        config.notifications.destinations.clear();
    });
    // Each text finds the order of another event. One that starts with a slash points into the order.
    let mut texts = [
        "mueller0 ZOE",
        "Buyer1@example.org",
        "0170 5550002",
        "card-3",
        "balcony4",
        "band5",
        "/order_id",
        "/hold_id",
        "/tickets/0/code",
        "/tickets/0/typed_number",
    ]
    .map(String::from);
    let mut paths = Vec::new();
    for (number, text) in texts.iter_mut().enumerate() {
        let path = create(&node, &format!("Upper Balcony{number}"));
        let hold = node.post(&format!("{path}/counter/holds"), r#"{"lines": [{"section": 0, "quantity": 1}]}"#);
        let order = json!({
            "hold_id": hold["hold_id"],
            "payment_reference": format!("CARD-{number}"),
            "name": format!("Zoë Müller{number}"),
            "email": format!("buyer{number}@example.org"),
            "phone": format!("+49 170 555000{number}"),
        });
        let mut order = node.post(&format!("{path}/counter/orders"), &order.to_string());
        order["hold_id"] = hold["hold_id"].clone();
        let ticket = format!("{path}/orders/{}/tickets/1", order["order_id"].as_str().unwrap());
        node.put(&format!("{ticket}/medium"), &json!({ "medium": format!("BAND{number}") }).to_string());
        if let Some(value) = order.pointer(text) {
            *text = value.as_str().unwrap().into();
        }
        paths.push(path);
    }
    let expected = texts.each_ref().map(|text| search(&node, text));
    for path in &paths {
        node.post(&format!("{path}/close"), "");
    }
    let loads = || metric(&node, "onsale_sale_loads_total");
    let all_are_archived = || metric(&node, "onsale_sale_resting") == paths.len();
    until("reads that find nothing leave all events archived", || {
        let before = loads();
        // A search would keep an event in memory that is still there.
        all_are_archived().then_some(())?;
        assert_eq!(search(&node, "Zoë Nobody"), json!([]));
        for path in ["attention", "open-orders", "reports/accounting?from=2080-01-01", "takings?from=2080-01-01"] {
            node.get(&format!("/v1/{path}"));
        }
        (loads() == before).then_some(())
    });
    for (text, rows) in texts.iter().zip(expected) {
        assert_eq!(rows.as_array().unwrap().len(), 1, "{text}");
        // Background tasks can only add loads, so one attempt within the bound proves it for the search.
        let mut is_first = true;
        until(&format!("the search for {text:?} loads at most three events"), || {
            // A later attempt must not profit from the events that an earlier one has loaded.
            (std::mem::take(&mut is_first) || all_are_archived()).then_some(())?;
            let before = loads();
            assert_eq!(search(&node, text), rows, "{text}");
            (loads() - before <= 3).then_some(())
        });
    }
}

#[test]
fn reports_after_a_restart_load_no_archived_event() {
    let mut node = TestNode::start_with(|config| {
        config.sale.archive_after_s = 1;
        config.notifications.destinations.clear();
    });
    let path = create(&node, "Floor");
    let hold = node.post(&format!("{path}/counter/holds"), r#"{"lines": [{"section": 0, "quantity": 2}]}"#);
    let order = json!({ "hold_id": hold["hold_id"], "payment_reference": "CARD-1" });
    node.post(&format!("{path}/counter/orders"), &order.to_string());
    node.post(&format!("{path}/close"), "");
    let reports = |node: &TestNode| {
        ["accounting", "returning-buyers"].map(|name| {
            until(name, || {
                let reply = node.call("GET", &format!("/v1/reports/{name}"), "");
                (reply.status == 200).then(|| reply.json()["rows"].clone())
            })
        })
    };
    let await_archived = |node: &TestNode| {
        until("the event is archived", || (metric(node, "onsale_sale_resting") == 1).then_some(()));
    };
    let expected = reports(&node);
    assert!(!expected[0].as_array().unwrap().is_empty());
    // Background work may load or change the event, so that one attempt is not always enough.
    until("a restarted node reports from the archive's files", || {
        await_archived(&node);
        for group in node.get("/v1/groups")["groups"].as_array().unwrap() {
            node.call("POST", &format!("/v1/groups/{}/snapshot", group["group_id"]), "");
        }
        assert_eq!(reports(&node), expected);
        node.local.kill(0);
        node.local.restart(0).unwrap();
        node.local.wait_ready(0, Duration::from_secs(60)).unwrap();
        await_archived(&node);
        let before = metric(&node, "onsale_sale_loads_total");
        assert_eq!(reports(&node), expected);
        (metric(&node, "onsale_sale_loads_total") == before).then_some(())
    });
}

#[test]
fn newest_events_follow_moves_and_deletions() {
    let node = TestNode::start();
    let [first, second, third] = [(); 3].map(|()| create(&node, "Floor"));
    let newest = || {
        let events = node.get("/v1/events?newest=1")["events"].take();
        Vec::from_iter(events.as_array().unwrap().iter().map(|it| format!("/v1/events/{}", it["event_id"])))
    };
    assert_eq!(newest(), [third.as_str()]);
    node.call("PATCH", &first, &json!({ "organiser": CIRCUS, "take_over_orders": true }).to_string());
    node.post(&format!("{third}/close"), "");
    node.call("DELETE", &third, "");
    assert_eq!(newest(), [first, second]);
}
