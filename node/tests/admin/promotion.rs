//! Referral links and the shop's funnel, through the APIs of a whole node.

use std::time::Duration;

use onsale_proto::channel::v1 as pb;
use serde_json::{Value, json};

use crate::admin::client::{ApiCall, until};
use crate::admin::matrix::fixture::{OPERA, TestNode, best_hold, id};
use crate::admin::shop_health::until_health;

/// Sells one ticket, and returns the code that it got.
fn sell(node: &TestNode, event_id: u64, codes: &[&str]) -> String {
    let hold_id = node.hold(best_hold(event_id, 1)).hold_id;
    let codes = codes.iter().map(|it| (*it).to_owned()).collect();
    let attach = pb::AttachReferralRequest { event_id, hold_id: hold_id.clone(), codes };
    let attached: pb::AttachReferralResponse = node.shop_rpc("attach_referral", attach).unwrap();
    let confirm = pb::ConfirmHoldRequest {
        event_id,
        idempotency_key: id(),
        hold_id,
        payment_reference: "cash".into(),
        ..Default::default()
    };
    node.shop_send("confirm_hold", confirm).unwrap();
    attached.code
}

fn first_row(table: &Value) -> Value {
    table["rows"][0].as_array().unwrap()[..8].to_vec().into()
}

#[test]
fn referral_link_covers_a_series_and_its_commission_is_guarded() {
    let mut node = TestNode::start();
    let event = node.add_event(OPERA);
    let path = format!("/v1/events/{event}");
    node.call_ok("PATCH", &path, r#"{"starts_at": "2090-05-01T19:00:00Z"}"#);
    node.put_on_sale(event);
    node.post(&format!("{path}/series"), r#"{"every": "day", "count": 2}"#);
    let second = node.get(&format!("{path}/series"))["events"][1]["event_id"].as_u64().unwrap();
    node.put_on_sale(second);
    node.post("/v1/partners", r#"{"name": "Radio", "partner_id": 76, "channel": 8}"#);
    let (one, all) = (format!("{path}/referral-links"), format!("{path}/referral-links?series=true"));
    let link = r#"{"code": "Café", "partner_id": 76, "percent": "10", "only_new": true}"#;

    let (_, temporary) =
        node.add_key(json!({ "role": "organiser", "organiser": OPERA, "until": "2098-01-01T00:00:00Z" }));
    for path in [&one, &all] {
        assert_eq!(node.call_as(&temporary, "POST", path, link).status, 403);
    }
    for (body, status) in [
        (link, 204),
        (link, 204),
        (r#"{"code": "CAFÉ", "only_new": true}"#, 400),
        (r#"{"code": "a/b"}"#, 400),
        (r#"{"code": "a", "percent": "5"}"#, 400),
    ] {
        let reply = node.call("POST", &all, body);
        assert_eq!(reply.status, status, "{body}: {}", reply.text());
    }
    assert_eq!(sell(&node, event, &["unknown", " CAFÉ "]), "Café");
    assert_eq!(sell(&node, second, &["cafe"]), "Café");
    assert_eq!(first_row(&node.get(&one)), json!(["Café", "active", "Radio", "10", 1, 1, "30.00", "3.00"]));
    let (_, auditor) = node.add_key(json!({ "role": "auditor" }));
    let export = node.call_as(&auditor, "GET", &format!("{all}&format=csv"), "").text();
    assert!(export.contains("60.00,6.00") && !export.contains("Caf"), "{export}");

    assert_eq!(node.call("POST", &all, r#"{"code": "café", "ended": true}"#).status, 204);
    assert_eq!(sell(&node, second, &["Café"]), "");
    assert_eq!(first_row(&node.get(&all)), json!(["Café", "ended", "Radio", "", 2, 2, "60.00", "6.00"]));
    assert!(!node.get("/v1/audit").to_string().contains("Café"));
}

#[test]
fn visits_add_up_and_survive_a_restart() {
    let mut node = TestNode::start();
    let event_id = node.add_event(OPERA);
    node.put_on_sale(event_id);
    let path = format!("/v1/events/{event_id}");
    node.put(&format!("{path}/listing"), r#"{"kind": "opera"}"#);
    node.order(best_hold(event_id, 1));
    let visits = |event_id| pb::EventVisits { event_id, event_views: 10, picker_views: 4, baskets: 2 };
    let report = pb::ReportVisitsRequest { report_id: id(), events: vec![visits(event_id), visits(999)] };
    for _ in 0..2 {
        node.shop_send("report_visits", report.clone()).unwrap();
    }
    let (shop, page) = (until_health(&node.local, 0, 200, "ok"), format!("/en/e/{event_id}"));
    let first = ApiCall::anonymous("GET", &page).send_to(&shop);
    assert_eq!(first.status, 200);
    for (name, value) in [("if-none-match", first.header("etag")), ("accept", "text/html"), ("sec-purpose", "prefetch")]
    {
        ApiCall::anonymous("GET", &page).header(name, value).send_to(&shop);
    }
    node.local.terminate(0, Duration::from_secs(30)).unwrap();
    node.local.restart(0).unwrap();
    node.local.wait_ready(0, Duration::from_secs(30)).unwrap();
    let funnel = until("the node reads the funnel", || {
        Some(node.call("GET", &format!("{path}/shop-funnel"), "")).filter(|it| it.status == 200)
    })
    .json();
    assert_eq!([0, 1, 2, 3].map(|stage: usize| funnel["rows"][stage][1].as_u64()), [13, 4, 2, 1].map(Some));
}
