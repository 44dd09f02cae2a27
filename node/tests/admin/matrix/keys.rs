//! API keys and users: their names, creators, revocation and stream limits.

use onsale_server::config::Config;
use serde_json::{Value, json};

use super::fixture::{CIRCUS, OPERA, TestNode, id, id_text};
use crate::admin::client::{ApiCall, until};
use crate::admin::start;

fn text(value: &Value) -> String {
    value.as_str().unwrap().to_owned()
}

fn sign_in(node: &TestNode, name: &str, password: &str) -> String {
    let body = json!({ "name": name, "password": password }).to_string();
    text(&node.call_as("", "POST", "/v1/log-in", &body).json()["token"])
}

#[test]
fn streams_are_shared_and_end_with_their_key() {
    let mut node = TestNode::start();
    let (greedy_id, greedy) = node.add_key(json!({ "role": "scanner", "organiser": OPERA }));
    let (_, other) = node.add_key(json!({ "role": "scanner", "organiser": CIRCUS }));
    let changes = format!("/v1/events/{}/changes?from=0", node.add_event(OPERA));
    let open = |key: &str, path: &str| {
        let request = ApiCall::anonymous("GET", path).header("authorization", &format!("Bearer {key}"));
        Some(request.stream(&node.local.nodes()[0].http_address)).filter(|response| response.status() == 200)
    };
    // One key opens streams until it reaches its limit. Another organiser can still open one.
    let paths = [changes.as_str(), "/v1/live"].into_iter().cycle();
    let streams: Vec<_> = paths.map_while(|path| open(&greedy, path)).collect();
    assert_eq!(streams.len(), 128);
    assert!(open(&other, "/v1/live").is_some());
    // Revoking the key ends its streams, so reading them to the end returns.
    node.call_ok("DELETE", &format!("/v1/keys/{greedy_id}"), "");
    for mut stream in streams {
        stream.body_mut().read_to_string().unwrap();
    }
    until("the streams are available again", || (0..100).map(|_| open(&other, "/v1/live")).collect::<Option<Vec<_>>>());
}

#[test]
fn organiser_finds_and_revokes_what_a_user_created() {
    let mut node = TestNode::start();
    // `log_in` creates a user with a password. Each organiser can have its own user called "kim".
    let (_, other_password) = node.add_key(json!({ "role": "scanner", "organiser": CIRCUS, "log_in": "kim" }));
    let (_, owner) = node.add_key(json!({ "role": "organiser", "organiser": OPERA }));
    let create = |creator: &str, name: Option<&str>| {
        let body = json!({ "role": "organiser", "organiser": OPERA, "log_in": name });
        node.call_as(creator, "POST", "/v1/keys", &body.to_string()).json()
    };
    let user = create(&owner, Some("kim"));
    assert_eq!(user["key_id"], "kim");
    assert_eq!(create(&owner, Some("Kim"))["reason"], "ALREADY_EXISTS");
    let session = |key: &str| node.call_as(key, "GET", "/v1/session", "");
    let [kim, qualified] = ["kim", "Opera/kim"].map(|name| sign_in(&node, name, &text(&user["key"])));
    assert_eq!(session(&qualified).json()["organiser"], OPERA);

    // Keys that a colleague has taken over outlive their creator, unless `with_created` revokes them too.
    let child = create(&kim, None);
    let grandchild = text(&create(&text(&child["key"]), None)["key"]);
    assert!(child["created_by"] == "kim" && child["created_at"].is_string());
    let taken = node.call_as(&owner, "POST", "/v1/team/kim/take-over-keys", "");
    assert_eq!(taken.status, 204);
    let undecided = node.call_as(&owner, "DELETE", "/v1/keys/kim", "");
    assert!(undecided.status == 400 && undecided.text().contains(&text(&child["key_id"])), "{}", undecided.text());
    let revoked = node.call_as(&owner, "DELETE", "/v1/keys/kim?with_created=false", "");
    assert_eq!(revoked.status, 204);
    assert_eq!(session(&kim).status, 401);
    assert_eq!(session(&grandchild).status, 200);
    let get = |path| node.call_as(&owner, "GET", path, "");
    assert!(get("/v1/keys").text().contains("creator_revoked"));
    let cascade = node.call_as(&owner, "DELETE", "/v1/keys/kim?with_created=true", "");
    assert_eq!(cascade.status, 204);
    assert_eq!(session(&grandchild).status, 401);
    let other_kim = sign_in(&node, "kim", &other_password);
    assert_eq!(session(&other_kim).json()["organiser"], CIRCUS);

    // Four keys were created for this organiser, two taken over, and three revoked.
    let count = |path| get(path).json()["records"].as_array().unwrap().len();
    assert_eq!([count("/v1/audit"), count("/v1/audit?actor=kim")], [9, 1]);
    // A user's internal key ID contains a `~`, and must not appear in the log.
    assert!(!get("/v1/audit").text().contains('~'));
}

#[test]
fn retried_request_adds_one_partner() {
    let (node, key) = (TestNode::start(), id_text(&id()));
    let add = |name| {
        let request = ApiCall::new(&node.local, "POST", "/v1/partners").header("idempotency-key", &key);
        request.body(&json!({ "name": name }).to_string()).send_to(&node.local.nodes()[0].http_address)
    };
    for _ in 0..2 {
        assert_eq!(add("Kiosk").json()["partner_id"], 2);
    }
    assert_eq!(add("Foyer").problem_reason(), "KEY_REUSED");
}

#[test]
fn metrics_can_require_a_key() {
    let mut config = Config::default();
    config.http.metrics_need_key = true;
    let local = start(1, config);
    let status = |request: ApiCall| request.send_to(&local.nodes()[0].http_address).status;
    assert_eq!(status(ApiCall::anonymous("GET", "/metrics")), 401);
    assert_eq!(status(ApiCall::new(&local, "GET", "/metrics")), 200);
}

#[test]
fn metrics_of_a_public_console_need_a_key() {
    let mut config = Config::default();
    config.http.public_url = "https://office.example".into();
    config.http.metrics_key = "only-for-metrics".into();
    let local = start(1, config);
    let status = |path: &str, key: &str| {
        let request = ApiCall::anonymous("GET", path).header("authorization", &format!("Bearer {key}"));
        request.send_to(&local.nodes()[0].http_address).status
    };
    assert_eq!(ApiCall::anonymous("GET", "/metrics").send_to(&local.nodes()[0].http_address).status, 401);
    assert_eq!(status("/metrics", "another-key"), 401);
    assert_eq!(status("/metrics", local.operator_key()), 200);
    assert_eq!(status("/metrics", "only-for-metrics"), 200);
    assert_eq!(status("/v1/nodes", "only-for-metrics"), 401);
}

#[test]
fn metrics_on_loopback_need_a_key_only_through_a_proxy() {
    let request = || ApiCall::anonymous("GET", "/metrics");
    assert_eq!(request().send(0).status, 200);
    assert_eq!(request().header("x-forwarded-for", "192.0.2.1").send(0).status, 401);
}
