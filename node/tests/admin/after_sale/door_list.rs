//! Incremental updates of the ticket list that scanners store for offline check-in.

use serde_json::json;

use super::*;

#[test]
fn door_list_follows_scans_returns_and_erasures_across_a_restart() {
    let mut sale = TestSale::open(Config::default(), "");
    let (api, event) = (sale.local.api(), sale.event);
    let post = |route: &str, body: Value| api.post::<Value>(event, route, &body).unwrap();
    let update = |previous: &Value| -> Value {
        let cursor = previous["cursor"].as_str().unwrap_or_default();
        let route = format!("gate/updates?cursor={cursor}");
        serde_json::from_slice(&until("a leader answers", || api.read(event, &route).ok())).unwrap()
    };
    let bought = sale.block_on(sale.shop.buy(3));
    let hold = post("counter/holds", json!({ "lines": [{ "quantity": 1 }] }));
    post(
        "counter/orders",
        json!({ "hold_id": hold["hold_id"], "payment_reference": "cash", "name": "Ada Example", "email": "ada@example.org" }),
    );
    let first = update(&Value::Null);
    assert_eq!(first["orders"][1]["tickets"][0]["buyer"], "Ada Example");
    assert!(!first.to_string().contains("ada@example.org"));
    // Only a change of leader sends unchanged orders again.
    until("nothing is sent twice", || (update(&update(&first))["orders"] == json!([])).then_some(()));

    // Refund the first ticket, and admit the second. `1-2` is ticket 2 of order 1, and "" means no refusal.
    sale.block_on(sale.shop.return_tickets(&bought.order_id, &[1]));
    assert_eq!(sale.redeem("number", "1-2"), "");
    let second = update(&first);
    let order = &second["orders"][0];
    assert_eq!(order["issued"], 3);
    assert_eq!(order["tickets"].as_array().unwrap().len(), 2);
    assert_eq!(order["tickets"][0]["scans"][0]["gate"], "north");

    sale.ctl("privacy erase --email ada@example.org");
    let third = update(&second);
    let erased = third["orders"].as_array().unwrap().last().unwrap();
    assert_eq!(erased["number"], 2);
    assert!(!third.to_string().contains("Ada Example"));

    sale.restart_leader();
    assert_eq!(update(&third)["orders"].as_array().unwrap().len(), 2);
}
