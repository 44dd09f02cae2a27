//! The checklist before an event goes on sale, the shop's preview of a draft, and leaving test mode.

use serde_json::{Value, json};

use crate::admin::client::{ApiCall, until};
use crate::admin::matrix::fixture::{OPERA, PRICES, ROOM, TestNode, best_hold, now_ms, rfc3339};

#[test]
fn checklist_says_what_is_missing_and_previews_only_its_own_draft() {
    let node = TestNode::start();
    let [event, other] = [OPERA; 2].map(|organiser| node.add_event(organiser));
    for id in [event, other] {
        node.put(&format!("/v1/events/{id}/listing"), r#"{"draft": true}"#);
    }
    let read = || node.get(&format!("/v1/events/{event}/checklist"));
    let fields = ["currency", "sends_email", "missing_legal", "payment_providers"];
    let facts = || Value::from_iter(fields.map(|name| read()[name].take()));
    assert_eq!(facts(), json!([null, true, ["address", "email", "terms", "privacy"], []]));
    node.put(&format!("/v1/events/{event}/prices"), PRICES);
    node.put(&format!("/v1/events/{event}/policy"), "notifications = []");
    node.put("/v1/profile?organiser=Opera", r#"{"address": "1 Main St", "texts": {"zh": {"terms": "条款"}}}"#);
    assert_eq!(facts(), json!(["EUR", false, ["email", "privacy"], []]));

    let open = |url: &str| {
        let (address, path) = url.trim_start_matches("http://").split_once('/').unwrap();
        ApiCall::anonymous("GET", &format!("/en/{path}")).send_to(address)
    };
    let [preview, page] = ["preview_url", "shop_url"].map(|name| read()[name].as_str().unwrap().to_owned());
    until("the shop shows the preview", || {
        let text = open(&preview).text();
        text.contains("This is a preview").then_some(())
    });
    assert_eq!(open(&preview).header("cache-control"), "no-store");
    assert_eq!(open(&page).status, 404);
    let other_preview = preview.replace(&event.to_string(), &other.to_string());
    assert_eq!(open(&other_preview).status, 404);
}

#[test]
fn series_leaves_test_mode_once_and_without_its_test_data() {
    let node = TestNode::start();
    let event = node.add_event(OPERA);
    let call = |method, tail: &str, body: &str| node.call_ok(method, &format!("/v1/events/{event}{tail}"), body);
    let tomorrow = json!({ "starts_at": rfc3339(now_ms() + 86_400_000) });
    call("PATCH", "", &tomorrow.to_string());
    node.put_on_sale(event);
    call("POST", "/series", r#"{"every": "day", "count": 2}"#);
    let hold = call("POST", "/counter/holds", r#"{"lines": [{"quantity": 1}]}"#);
    let cash_sale = json!({ "hold_id": hold["hold_id"], "payment_reference": "cash" });
    let sold = call("POST", "/counter/orders", &cash_sale.to_string());
    let code = json!({ "code": sold["tickets"][0]["code"] }).to_string();
    assert_eq!(call("POST", "/tickets/check", &code)["is_good"], true);
    node.hold(best_hold(event, 2));
    // An export signs the test-mode ledger, which must still verify after leaving test mode.
    node.local.api().audit_export().unwrap();

    let go_live = r#"{"leave_test_mode": true, "state": "open"}"#;
    assert_eq!(call("PATCH", "/series", go_live)["complete"], true);
    let summary = call("GET", "", "");
    assert_eq!([&summary["orders"], &summary["holds"]], [0, 0]);
    assert_eq!(call("GET", "/series", "")["events"][1]["test_mode"], false);
    node.order(best_hold(event, 1));
    assert_eq!(call("POST", "/tickets/check", &code)["is_good"], false);
    assert_eq!(call("POST", "/leave-test-mode", "")["changed"], false);
    assert_eq!(call("GET", "", "")["orders"], 1);
    let export = node.local.api().audit_export().unwrap();
    onsale_audit::verify::verify(&export[..], &[], None).unwrap();

    // An unused waiting room survives. One that had test visitors is removed, so it can be created again.
    let [used, unused] = [OPERA; 2].map(|organiser| node.add_event(organiser));
    node.fill_lobby(used, ROOM);
    node.post(&format!("/v1/events/{unused}/queue"), ROOM);
    // Imported tickets may be real, so they are not deleted unasked.
    let path = format!("/v1/events/{}", node.add_event(OPERA));
    node.put(&format!("{path}/prices"), PRICES);
    node.post(&format!("{path}/imports?kind=guests"), "Name\nAda\n");
    let refused = node.call("POST", &format!("{path}/leave-test-mode"), "").text();
    assert!(refused.contains("would delete imported tickets"), "{refused}");
    for id in [used, unused] {
        node.post(&format!("/v1/events/{id}/leave-test-mode"), "");
    }
    // Both helpers panic unless the request succeeds.
    node.get(&format!("/v1/events/{unused}/queue"));
    node.post(&format!("/v1/events/{used}/queue"), ROOM);
}
