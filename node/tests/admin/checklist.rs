//! The checklist, the shop's preview, and leaving test mode.

use serde_json::{Value, json};

use crate::admin::ask::{Asked, until};
use crate::admin::matrix::house::{House, OURS, PRICES, ROOM, best, moment, now_ms};

#[test]
fn checklist_says_what_is_missing_and_previews_only_its_own_draft() {
    let house = House::start();
    let [event, other] = [OURS; 2].map(|organiser| house.event(organiser));
    for id in [event, other] {
        house.done(
            "PUT",
            &format!("/v1/events/{id}/listing"),
            r#"{"draft": true}"#,
        );
    }
    let read = || house.done("GET", &format!("/v1/events/{event}/checklist"), "");
    let facts = || {
        Value::from_iter(
            [
                "currency",
                "sends_email",
                "missing_legal",
                "payment_providers",
            ]
            .map(|name| read()[name].take()),
        )
    };
    assert_eq!(
        facts(),
        json!([null, true, ["address", "email", "terms", "privacy"], []])
    );
    house.done("PUT", &format!("/v1/events/{event}/prices"), PRICES);
    house.done(
        "PUT",
        &format!("/v1/events/{event}/policy"),
        "notifications = []",
    );
    house.done(
        "PUT",
        "/v1/profile?organiser=Opera",
        r#"{"address": "1 Main St", "texts": {"zh": {"terms": "条款"}}}"#,
    );
    assert_eq!(facts(), json!(["EUR", false, ["email", "privacy"], []]));

    let open = |url: &str| {
        let (address, path) = url.trim_start_matches("http://").split_once('/').unwrap();
        Asked::nobody("GET", &format!("/en/{path}")).send_to(address)
    };
    let [preview, page] =
        ["preview_url", "shop_url"].map(|name| read()[name].as_str().unwrap().to_owned());
    until("the shop shows the preview", || {
        open(&preview)
            .text()
            .contains("This is a preview")
            .then_some(())
    });
    assert_eq!(open(&preview).header("cache-control"), "no-store");
    assert_eq!(open(&page).status, 404);
    assert_eq!(
        open(&preview.replace(&event.to_string(), &other.to_string())).status,
        404
    );
}

#[test]
fn series_leaves_test_mode_once_and_without_its_test_data() {
    let house = House::start();
    let event = house.event(OURS);
    let call = |method, tail: &str, body: &str| {
        house.done(method, &format!("/v1/events/{event}{tail}"), body)
    };
    call(
        "PATCH",
        "",
        &json!({ "starts_at": moment(now_ms() + 86_400_000) }).to_string(),
    );
    house.put_on_sale(event);
    call("POST", "/series", r#"{"every": "day", "count": 2}"#);
    let hold = call("POST", "/counter/holds", r#"{"lines": [{"quantity": 1}]}"#);
    let sold = call(
        "POST",
        "/counter/orders",
        &json!({ "hold_id": hold["hold_id"], "payment_reference": "cash" }).to_string(),
    );
    let code = json!({ "code": sold["tickets"][0]["code"] }).to_string();
    assert_eq!(call("POST", "/tickets/check", &code)["is_good"], true);
    house.hold(best(event, 2));
    // An export seals the test's ledger.
    house.local.api().audit_export().unwrap();

    assert_eq!(
        call(
            "PATCH",
            "/series",
            r#"{"leave_test_mode": true, "state": "open"}"#
        )["complete"],
        true
    );
    let summary = call("GET", "", "");
    assert_eq!([&summary["orders"], &summary["holds"]], [0, 0]);
    assert_eq!(call("GET", "/series", "")["events"][1]["test_mode"], false);
    house.order(best(event, 1));
    assert_eq!(call("POST", "/tickets/check", &code)["is_good"], false);
    assert_eq!(call("POST", "/leave-test-mode", "")["changed"], false);
    assert_eq!(call("GET", "", "")["orders"], 1);
    let export = house.local.api().audit_export().unwrap();
    onsale_audit::verify::verify(&export[..], &[], None).unwrap();

    let [used, unused] = [OURS; 2].map(|organiser| house.event(organiser));
    house.fill_lobby(used, ROOM);
    house.done("POST", &format!("/v1/events/{unused}/queue"), ROOM);
    for id in [used, unused] {
        house.done("POST", &format!("/v1/events/{id}/leave-test-mode"), "");
    }
    house.done("GET", &format!("/v1/events/{unused}/queue"), "");
    house.done("POST", &format!("/v1/events/{used}/queue"), ROOM);
}
