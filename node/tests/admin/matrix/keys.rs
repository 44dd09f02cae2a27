//! The life of keys and users: their names, creators and streams.

use onsale::config::Config;
use serde_json::{Value, json};

use super::house::{House, OTHERS, OURS, id, id_text};
use crate::admin::ask::{Asked, until};
use crate::admin::start;

fn text(value: &Value) -> String {
    value.as_str().expect("is text").to_owned()
}

fn sign_in(house: &House, name: &str, password: &str) -> String {
    let body = json!({ "name": name, "password": password }).to_string();
    text(&house.ask("", "POST", "/v1/log-in", &body).json()["token"])
}

#[test]
fn streams_are_shared_and_end_with_their_key() {
    let mut house = House::start();
    let (greedy_id, greedy) = house.key(json!({ "role": "scanner", "organiser": OURS }));
    let (_, other) = house.key(json!({ "role": "scanner", "organiser": OTHERS }));
    let changes = format!("/v1/events/{}/changes?from=0", house.event(OURS));
    let open = |key: &str, path: &str| {
        let asked = Asked::nobody("GET", path).header("authorization", &format!("Bearer {key}"));
        Some(asked.begin(&house.local.nodes()[0].http_address))
            .filter(|response| response.status() == 200)
    };
    let paths = [changes.as_str(), "/v1/live"].into_iter().cycle();
    let streams: Vec<_> = paths.map_while(|path| open(&greedy, path)).collect();
    assert_eq!(streams.len(), 128);
    assert!(open(&other, "/v1/live").is_some());
    house.done("DELETE", &format!("/v1/keys/{greedy_id}"), "");
    for mut stream in streams {
        stream.body_mut().read_to_string().expect("ends");
    }
    until("the streams are available again", || {
        (0..100)
            .map(|_| open(&other, "/v1/live"))
            .collect::<Option<Vec<_>>>()
    });
}

#[test]
fn organiser_finds_and_revokes_what_a_user_created() {
    let mut house = House::start();
    let (_, theirs) = house.key(json!({ "role": "scanner", "organiser": OTHERS, "log_in": "kim" }));
    let (_, owner) = house.key(json!({ "role": "organiser", "organiser": OURS }));
    let create = |by: &str, name: Option<&str>| {
        let body = json!({ "role": "organiser", "organiser": OURS, "log_in": name });
        house.ask(by, "POST", "/v1/keys", &body.to_string()).json()
    };
    let user = create(&owner, Some("kim"));
    assert_eq!(user["key_id"], "kim");
    assert_eq!(create(&owner, Some("Kim"))["reason"], "ALREADY_EXISTS");
    let session = |key: &str| house.ask(key, "GET", "/v1/session", "");
    let [kim, qualified] =
        ["kim", "Opera/kim"].map(|name| sign_in(&house, name, &text(&user["key"])));
    assert_eq!(session(&qualified).json()["organiser"], OURS);

    let child = create(&kim, None);
    let grandchild = text(&create(&text(&child["key"]), None)["key"]);
    assert!(child["created_by"] == "kim" && child["created_at"].is_string());
    assert_eq!(house.ask(&owner, "DELETE", "/v1/keys/kim", "").status, 204);
    assert_eq!(
        [&kim, &grandchild].map(|key| session(key).status),
        [401, 200]
    );
    let get = |path| house.ask(&owner, "GET", path, "");
    assert!(get("/v1/keys").text().contains("creator_revoked"));
    assert_eq!(
        house
            .ask(&owner, "DELETE", "/v1/keys/kim?with_created=true", "")
            .status,
        204
    );
    assert_eq!(session(&grandchild).status, 401);
    assert_eq!(
        session(&sign_in(&house, "kim", &theirs)).json()["organiser"],
        OTHERS
    );

    // Four keys were created for this organiser, and three revoked.
    let count = |path| get(path).json()["records"].as_array().unwrap().len();
    assert_eq!([count("/v1/audit"), count("/v1/audit?actor=kim")], [7, 1]);
    assert!(!get("/v1/audit").text().contains('~'));
}

#[test]
fn retried_request_adds_one_partner() {
    let (house, key) = (House::start(), id_text(&id()));
    let add = |name| {
        let asked = Asked::by(&house.local, "POST", "/v1/partners").header("idempotency-key", &key);
        asked
            .body(&json!({ "name": name }).to_string())
            .send_to(&house.local.nodes()[0].http_address)
    };
    for _ in 0..2 {
        assert_eq!(add("Kiosk").json()["partner_id"], 2);
    }
    assert_eq!(add("Foyer").problem(), "KEY_REUSED");
}

#[test]
fn metrics_can_require_a_key() {
    let mut config = Config::default();
    config.http.metrics_need_key = true;
    let local = start(1, config);
    let status = |asked: Asked| asked.send_to(&local.nodes()[0].http_address).status;
    assert_eq!(status(Asked::nobody("GET", "/metrics")), 401);
    assert_eq!(status(Asked::by(&local, "GET", "/metrics")), 200);
}
