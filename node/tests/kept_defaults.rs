//! An upgrade keeps an installation's unsafe defaults, and lists each with the request that drops it.

use serde_json::{Value, json};

use crate::admin::client::{ApiCall, Reply};
use crate::released::fixture::Fixture;
use crate::released::release::LATEST;

#[test]
fn upgrade_keeps_open_metrics_until_an_operator_fixes_them() {
    let mut fixture = Fixture::start(LATEST, "one-node");
    let address = fixture.local().nodes()[0].http_address.clone();
    let scrape =
        || ApiCall::anonymous("GET", "/metrics").header("x-forwarded-for", "192.0.2.1").send_to(&address).status;
    assert_eq!(scrape(), 200);
    fixture.finish_upgrade();
    assert_eq!(scrape(), 200);

    let call = |method, path: &str, body: &str| -> Reply {
        ApiCall::new(fixture.local(), method, path).body(body).send_to(&address)
    };
    let fix_of = |kind: &str| -> Option<Value> {
        let listed = call("GET", "/v1/unsafe-settings", "").json();
        listed["settings"].as_array().unwrap().iter().find(|it| it["kind"] == kind).map(|it| it["fix"].clone())
    };
    assert_eq!(call("DELETE", fix_of("open_metrics").unwrap()["path"].as_str().unwrap(), "").status, 204);
    assert_eq!((scrape(), fix_of("open_metrics")), (401, None));
    assert_eq!(call("DELETE", fix_of("unlimited_partners").unwrap()["path"].as_str().unwrap(), "").status, 204);
    assert_eq!(fix_of("unlimited_partners"), None);

    let partner = call("POST", "/v1/partners", r#"{"name": "Foyer kiosk"}"#).json();
    let key =
        json!({ "role": "box-office", "organiser": "Opera", "partner_id": partner["partner_id"], "all_orders": true });
    let key_id = call("POST", "/v1/keys", &key.to_string()).json()["key_id"].clone();
    let path = format!("/v1/keys/{}/all-orders", key_id.as_str().unwrap());
    assert!(call("GET", "/v1/unsafe-settings", "").text().contains(&path));
    assert_eq!(call("DELETE", &path, "").status, 204);
    let keys = call("GET", "/v1/keys", "").json();
    assert_eq!(keys["keys"].as_array().unwrap().iter().find(|it| it["key_id"] == key_id).unwrap()["all_orders"], false);
}
