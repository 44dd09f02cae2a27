//! The ticket list that door phones keep.

use serde_json::json;

use super::*;

#[test]
fn door_list_follows_scans_returns_and_erasures_across_a_restart() {
    let mut night = Night::open(Config::default(), "");
    let (api, event) = (night.local.api(), night.event);
    let post = |route: &str, body: Value| api.post::<Value>(event, route, &body).unwrap();
    let update = |previous: &Value| -> Value {
        let cursor = previous["cursor"].as_str().unwrap_or_default();
        let route = format!("gate/updates?cursor={cursor}");
        serde_json::from_slice(&until("a leader answers", || api.read(event, &route).ok())).unwrap()
    };
    let bought = night.wait(night.shop.buy(3));
    let hold = post("counter/holds", json!({ "lines": [{ "quantity": 1 }] }));
    post(
        "counter/orders",
        json!({ "hold_id": hold["hold_id"], "payment_reference": "cash", "name": "Ada Example", "email": "ada@example.org" }),
    );
    let first = update(&Value::Null);
    assert_eq!(first["orders"][1]["tickets"][0]["buyer"], "Ada Example");
    assert!(!first.to_string().contains("ada@example.org"));
    // Only a change of leader sends unchanged orders again.
    until("nothing is sent twice", || {
        (update(&update(&first))["orders"] == json!([])).then_some(())
    });

    night.wait(night.shop.give_back(&bought.order_id, &[1]));
    assert_eq!(night.redeem("number", "1-2"), "");
    let second = update(&first);
    let order = &second["orders"][0];
    assert_eq!(order["issued"], 3);
    assert_eq!(order["tickets"].as_array().unwrap().len(), 2);
    assert_eq!(order["tickets"][0]["scans"][0]["gate"], "north");

    night.ctl("privacy erase --mail ada@example.org");
    let third = update(&second);
    let erased = third["orders"].as_array().unwrap().last().unwrap();
    assert_eq!(erased["number"], 2);
    assert!(!third.to_string().contains("Ada Example"));

    night.kill_leader();
    assert_eq!(update(&third)["orders"].as_array().unwrap().len(), 2);
}
