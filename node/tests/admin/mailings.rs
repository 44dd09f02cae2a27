//! Messages to buyers and reminders, from the HTTP API to a mail server.

use onsale_mocks::smtp::Smtp;
use serde_json::{Value, json};

use crate::admin::client::{ApiCall, until};
use crate::admin::matrix::fixture::{CIRCUS, OPERA, TestNode, id, id_text, now_ms, rfc3339};

/// Gives the organiser a postal address, and returns the request for a campaign that is sent tomorrow.
pub fn campaign(node: &TestNode) -> Value {
    node.put("/v1/profile?organiser=Opera", r#"{"address": "Street 1"}"#);
    json!({
        "audience": { "organiser": OPERA, "subscribers": true },
        "texts": [{ "subject": "New season", "body": "Hello {name}" }],
        "send_at": rfc3339(now_ms() + 86_400_000),
    })
}

pub fn schedule(node: &TestNode) -> String {
    node.post("/v1/mailings", &campaign(node).to_string())["mailing_id"].as_str().unwrap().into()
}

#[test]
fn message_and_reminder_reach_each_current_holder_once() {
    let mut node = TestNode::start_with(|config| config.notifications.destinations.clear());
    let (_, foreign) = node.add_key(json!({ "role": "organiser", "organiser": CIRCUS }));
    let event = node.add_event(OPERA);
    node.put_on_sale(event);
    let path = format!("/v1/events/{event}");
    for name in ["ada", "Ada", "gone", "typo", "erased", "refunded"] {
        let hold = node.post(&format!("{path}/counter/holds"), r#"{"lines": [{"quantity": 1}]}"#);
        let order = json!({ "hold_id": hold["hold_id"], "payment_reference": "cash", "name": "Ada", "email": format!("{name}@buyer.example") });
        let order = node.post(&format!("{path}/counter/orders"), &order.to_string());
        if name == "refunded" {
            node.post(&format!("{path}/orders/{}/cancel", order["order_id"].as_str().unwrap()), "");
        }
    }
    let erase =
        |name: &str| node.post("/v1/subjects/erase", &json!({ "email": format!("{name}@buyer.example") }).to_string());
    erase("erased");
    let message =
        json!({ "audience": { "event_id": event }, "texts": [{ "subject": "Car park", "body": "Closed,\n{name}" }] })
            .to_string();
    let refusal = |body: &str| node.call("POST", "/v1/mailings", body).json()["detail"].to_string();
    assert!(refusal(&message).contains("no mail server"));
    let smtp = Smtp::start();
    node.put("/v1/mail-server?organiser=Opera", &smtp.settings().to_string());
    assert!(refusal(&message.replace("{name}", "{nmae}")).contains("line 2: {nmae}"));
    assert_eq!(node.call_as(&foreign, "POST", "/v1/mailings", &message).status, 404);
    assert_eq!(node.post("/v1/mailings/preview", &message)["recipients"], 3);

    let key = id_text(&id());
    for _ in 0..2 {
        let call = ApiCall::new(&node.local, "POST", "/v1/mailings").header("idempotency-key", &key);
        assert_eq!(call.body(&message).send_to(&node.local.nodes()[0].http_address).json()["mailing_id"], key);
    }
    let wait_for = |wanted: Value| {
        until(&wanted.to_string(), || {
            let newest = node.get("/v1/mailings")["mailings"][0].take();
            wanted.as_object().unwrap().iter().all(|(name, value)| newest[name] == *value).then_some(newest)
        })
    };
    let waiting = wait_for(json!({ "state": "sending", "sent": 1, "failed": 1, "retrying": 1 }));
    assert!(waiting["failures"][0]["customer_id"].is_string() && !waiting.to_string().contains('@'));
    erase("typo");
    wait_for(json!({ "state": "sent" }));
    let count = |text: &str| smtp.received().iter().filter(|it| it.contains(text)).count();
    assert_eq!((count("Subject: Car park"), count("List-Unsubscribe")), (1, 0));

    let mut tonight: Value = serde_json::from_str(&message).unwrap();
    tonight["send_at"] = json!(rfc3339(now_ms() + 5_000));
    let tonight = node.post("/v1/mailings", &tonight.to_string());
    node.call_ok("PATCH", &path, &json!({ "starts_at": rfc3339(now_ms() + 259_200_000) }).to_string());
    wait_for(json!({ "state": "paused", "event_changed": true, "sent": 0 }));
    until("the paused message needs attention", || {
        node.get("/v1/attention").to_string().contains("messages_paused").then_some(())
    });
    node.post(&format!("/v1/mailings/{}/cancel", tonight["mailing_id"].as_str().unwrap()), "");

    // A new date brings the event within the reminder's time.
    node.put(&format!("{path}/policy"), "event_reminder = { before = '1 day' }");
    node.call_ok("PATCH", &path, &json!({ "starts_at": rfc3339(now_ms() + 7_200_000) }).to_string());
    wait_for(json!({ "kind": "reminder", "sent": 1 }));
    assert_eq!(count("Subject: Reminder"), 1);
    assert!(smtp.received().iter().any(|it| it.contains("Subject: Reminder") && it.contains("Order: ")));

    node.put(&format!("{path}/policy"), "notifications = []");
    assert!(refusal(&message).contains("nobody"));
    let scheduled = format!("/v1/mailings/{}", schedule(&node));
    assert_eq!(node.post(&format!("{scheduled}/cancel"), "")["state"], "cancelled");
    assert_eq!(node.call("POST", &format!("{scheduled}/resume"), "").status, 409);
}
