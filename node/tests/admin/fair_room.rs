//! A waiting room is fair unless a request says otherwise, and high demand is refused if nobody could sign in.

use serde_json::{Value, json};

use crate::admin::client::until;
use crate::admin::matrix::fixture::{OPERA, ROOM, TestNode};

fn room_with(setting: &str) -> String {
    ROOM.replace('}', &format!(", {setting}}}"))
}

fn wait_for(node: &TestNode, queue: &str, fair: bool, slow_lane_waiting: Value) {
    until("the waiting room has the settings", || {
        let room = node.call("GET", queue, "").json();
        (room["fair"] == fair && room["slow_lane_waiting"] == slow_lane_waiting).then_some(())
    });
}

#[test]
fn room_is_fair_by_default_and_high_demand_needs_a_mail_server() {
    let node = TestNode::start_with(|config| config.notifications.destinations.clear());
    let [default, unfair] = [(); 2].map(|()| format!("/v1/events/{}/queue", node.add_event(OPERA)));

    let refused = node.call("POST", &default, &room_with(r#""high_demand": true"#));
    assert!(refused.status == 400 && refused.text().contains("mail server"), "{}", refused.text());
    node.post(&default, ROOM);
    wait_for(&node, &default, true, json!(0));
    assert_eq!(node.call("PUT", &format!("{default}/options"), r#"{"high_demand": true}"#).status, 400);

    node.post(&unfair, &room_with(r#""fair": false"#));
    wait_for(&node, &unfair, false, Value::Null);
    let listed = node.get("/v1/unsafe-settings");
    let rooms = Vec::from_iter(listed["settings"].as_array().unwrap().iter().filter(|it| it["kind"] == "unfair_room"));
    let [room] = rooms[..] else { panic!("{listed}") };
    node.put(room["fix"]["path"].as_str().unwrap(), &room["fix"]["body"].to_string());
    wait_for(&node, &unfair, true, json!(0));
}

#[test]
fn public_shop_gets_no_room_without_a_mail_server() {
    let node = TestNode::start_with(|config| {
        config.notifications.destinations.clear();
        config.shop.public_url = "https://tickets.example".into();
    });
    let event = node.post("/v1/events?name=Real&dedupe=true", crate::admin::HALL)["event_id"].take();
    let refused = node.call("POST", &format!("/v1/events/{event}/queue"), ROOM);
    assert!(refused.status == 400 && refused.text().contains("mail server"), "{}", refused.text());
}
