//! Mail servers that are entered through the API, against a mock on loopback.

use std::path::Path;

use mocks::smtp::{PASSWORD, Smtp};
use onsale::config::Config;
use serde_json::{Value, json};

use crate::admin::HALL;
use crate::admin::ask::{Asked, until};
use crate::admin::matrix::house::{House, OTHERS, OURS, PRICES, id};

fn with(mut settings: Value, field: &str, value: impl Into<Value>) -> Value {
    settings[field] = value.into();
    settings
}

fn any_file_contains(directory: &Path, text: &str) -> bool {
    let found = std::process::Command::new("grep")
        .args(["-rqsF", text])
        .arg(directory)
        .status();
    found.unwrap().success()
}

#[test]
fn events_on_every_node_use_their_organisers_server_without_a_restart() {
    let local = crate::support::nodes::start(2, Config::default());
    let call = |node: usize, method, path: &str, body: &str| {
        let answer = Asked::by(&local, method, path)
            .body(body)
            .send_to(&local.nodes()[node].http_address);
        assert!(answer.status < 300, "{path}: {}", answer.text());
        serde_json::from_slice::<Value>(&answer.body).unwrap_or_default()
    };
    call(0, "POST", "/v1/upgrade/finish", "");
    let [ours, theirs] = [OURS, OTHERS].map(|organiser| {
        let event = call(
            0,
            "POST",
            &format!("/v1/events?name=Aida&dedupe=true&organiser={organiser}"),
            HALL,
        );
        let path = format!("/v1/events/{}", event["event_id"]);
        call(0, "PUT", &format!("{path}/prices"), PRICES);
        call(0, "POST", &format!("{path}/open"), "");
        path
    });
    let sell = |path: &str, email: &str| {
        let hold = call(
            0,
            "POST",
            &format!("{path}/counter/holds"),
            r#"{"lines": [{"quantity": 1}]}"#,
        );
        let order =
            json!({ "hold_id": hold["hold_id"], "payment_reference": "cash", "email": email });
        call(
            0,
            "POST",
            &format!("{path}/counter/orders"),
            &order.to_string(),
        );
    };
    let (own, shared, path) = (
        Smtp::start(),
        Smtp::start(),
        "/v1/mail-server?organiser=Opera",
    );
    call(0, "PUT", "/v1/mail-server", &shared.settings().to_string());
    call(
        1,
        "PUT",
        path,
        &with(own.settings(), "password", "a typo").to_string(),
    );
    until("the other node has it", || {
        call(0, "GET", path, "")["server"].is_object().then_some(())
    });
    sell(&ours, "ada@buyer.example");
    sell(&theirs, "bob@buyer.example");
    until("the login has failed", || {
        call(0, "GET", &format!("{ours}/post"), "")
            .to_string()
            .contains("535")
            .then_some(())
    });

    call(0, "PUT", path, &own.settings().to_string());
    until("both have their tickets", || {
        (own.has_email_to("ada@") && shared.has_email_to("bob@")).then_some(())
    });
    assert!(!own.has_email_to("bob@") && !shared.has_email_to("ada@"));
    for node in 0..2 {
        let test =
            json!({ "server": with(own.settings(), "password", ""), "to": "eve@opera.example" });
        call(
            node,
            "POST",
            "/v1/mail-server/test?organiser=Opera",
            &test.to_string(),
        );
        assert!(!call(node, "GET", path, "").to_string().contains("password"));
    }
    let directory = local.nodes()[0].log.parent().unwrap();
    assert!(any_file_contains(directory, "box@opera.example"));
    assert!(!any_file_contains(directory, PASSWORD));

    call(0, "DELETE", path, "");
    until("the other node has removed it", || {
        call(1, "GET", path, "")["server"].is_null().then_some(())
    });
    sell(&ours, "cem@buyer.example");
    until("the shared server takes over", || {
        shared.has_email_to("cem@").then_some(())
    });
}

#[test]
fn stored_password_stays_with_its_server_and_private_hosts_need_an_operator() {
    let mut house = House::start_with(|config| config.post.inside.clear());
    let (_, key) = house.key(json!({ "role": "organiser", "organiser": OURS }));
    let (first, second) = (Smtp::start(), Smtp::start());
    house.done(
        "PUT",
        "/v1/mail-server?organiser=Opera",
        &first.settings().to_string(),
    );
    let test = |server: Value| {
        let body = json!({ "server": server, "to": "eve@opera.example" });
        house.ask(&key, "POST", "/v1/mail-server/test", &body.to_string())
    };
    let kept = with(first.settings(), "password", "");
    assert_eq!(test(kept.clone()).status, 204);
    for (server, error) in [
        (
            with(kept.clone(), "port", second.port),
            "password: is required",
        ),
        (with(kept, "sender", "box office"), "sender: is not"),
        (second.settings(), "not a public address"),
        (
            with(second.settings(), "host", "localhost"),
            "only an operator",
        ),
    ] {
        let text = test(server).text();
        assert!(text.contains(error), "{text}");
    }
    assert_eq!((first.received().len(), second.received().len()), (1, 0));
}

#[test]
fn sign_in_links_avoid_an_organisers_server_once_it_has_a_competitor() {
    let mut house = House::start();
    let (_, key) = house.key(json!({ "role": "organiser", "organiser": OURS }));
    let (own, shared, event_id) = (Smtp::start(), Smtp::start(), house.event(OURS));
    house.done("PUT", "/v1/mail-server", &shared.settings().to_string());
    assert_eq!(
        house
            .ask(&key, "PUT", "/v1/mail-server", &own.settings().to_string())
            .status,
        200
    );
    let sign_in = |email: &str, through: &Smtp| {
        let request = proto::channel::v1::SendLinkRequest {
            event_id,
            idempotency_key: id(),
            mail: email.into(),
            url: "https://shop.example/sign-in".into(),
            valid_minutes: 15,
            ..Default::default()
        };
        house.as_shop("send_link", request).unwrap();
        until("the link arrives", || {
            through.has_email_to(email).then_some(())
        });
    };
    sign_in("ada@buyer.example", &own);
    house.done(
        "POST",
        "/v1/events?name=Clowns&dedupe=true&organiser=Circus",
        HALL,
    );
    sign_in("bob@buyer.example", &shared);
}
