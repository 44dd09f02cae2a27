//! Responses call a few fields by other names than requests do. Requests accept those names too, so that a client can
//! read a setting and write it back.

use serde_json::json;

use crate::admin::client::until;
use crate::admin::matrix::fixture::{OPERA, ROOM, TestNode};

#[test]
fn rules_can_be_read_and_written_back() {
    let node = TestNode::start();
    let event = format!("/v1/events/{}", node.add_event(OPERA));
    let path = format!("{event}/rules");
    let read = || node.get(&format!("{event}?linearizable=true"))["rules"].take();
    node.put(&path, r#"{"hold_lifetime_max_s": 4000}"#);
    let mut rules = read();
    assert_eq!(rules["hold_life_max_s"], 4000);
    rules["hold_life_max_s"] = 5000.into();
    node.put(&path, &rules.to_string());
    assert_eq!(read(), rules);

    rules["hold_lifetime_max_s"] = 4000.into();
    let refused = node.call("PUT", &path, &rules.to_string());
    assert_eq!(refused.problem_reason(), "BAD_REQUEST");
}

#[test]
fn waiting_room_settings_accept_both_names() {
    let node = TestNode::start();
    for (ttl, max_active) in
        [("pass_ttl_s", "max_active"), ("pass_life_s", "at_the_desk_max"), ("pass_ttl_s", "at_the_desk")]
    {
        let queue = format!("/v1/events/{}/queue", node.add_event(OPERA));
        let wait_for_limit = |limit: u32| {
            until("the waiting room has the settings", || {
                let room = node.call("GET", &queue, "").json();
                (room["pass_life_s"] == 77 && room["at_the_desk_max"] == limit).then_some(())
            });
        };
        node.post(&queue, &ROOM.replace('}', &format!(r#", "{ttl}": 77, "{max_active}": 5}}"#)));
        wait_for_limit(5);
        let settings = json!({ "paused": false, "closed": false, "hold_ms": 250, max_active: 6 });
        node.put(&queue, &settings.to_string());
        wait_for_limit(6);
    }
}

#[test]
fn email_address_is_accepted_under_both_names() {
    let node = TestNode::start();
    let event = node.add_event(OPERA);
    node.put_on_sale(event);
    let counter = format!("/v1/events/{event}/counter");
    for field in ["email", "mail"] {
        let address = format!("{field}@example.org");
        let hold = node.post(&format!("{counter}/holds"), r#"{"lines": [{"quantity": 1}]}"#);
        let order = json!({ "hold_id": hold["hold_id"], "payment_reference": "cash", field: address });
        node.post(&format!("{counter}/orders"), &order.to_string());
        let found = node.post("/v1/subjects/search", &json!({ field: address }).to_string());
        assert!(found["entries"][0].is_object(), "{found}");
    }
}
