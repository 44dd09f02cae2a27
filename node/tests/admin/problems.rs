//! Operational problems that nodes report, such as a missing backup: which roles see them and get emails about them.

use std::time::{Duration, Instant};

use onsale_mocks::smtp::Smtp;
use onsale_server::config::Config;
use onsale_tools::local::LocalCluster;
use serde_json::{Value, json};

use crate::admin::client::{ApiCall, until};
use crate::support::nodes::start;

fn call(local: &LocalCluster, method: &'static str, path: &str, body: &Value) -> Value {
    let body = if body.is_null() { String::new() } else { body.to_string() };
    let response = ApiCall::new(local, method, path).body(&body).send_to(&local.nodes()[0].http_address);
    assert!(response.status < 300, "{path}: {}", response.text());
    response.json()
}

/// Adds one member who gets the emails, and three who must not.
fn add_team(local: &LocalCluster) {
    for member in [
        json!({ "log_in": "ops@example.org", "role": "operator" }),
        json!({ "log_in": "audit@example.org", "role": "auditor" }),
        json!({ "log_in": "opera@example.org", "role": "organiser", "organiser": "Opera" }),
    ] {
        call(local, "POST", "/v1/keys", &member);
    }
    let invitation = json!({ "email": "invited@example.org", "roles": ["sre"] });
    call(local, "POST", "/v1/team", &invitation);
}

#[test]
fn operators_see_the_problems_of_all_nodes_even_without_a_quorum() {
    let mut local = start(2, Config::default());
    call(&local, "POST", "/v1/upgrade/finish", &Value::Null);
    let list = |local: &LocalCluster| call(local, "GET", "/v1/problems?language=zh", &Value::Null);
    let find = |local: &LocalCluster, kind: &str| {
        list(local)["problems"].as_array()?.iter().find(|it| it["kind"] == kind).cloned()
    };
    let problem = until("both nodes report", || find(&local, "no_backup").filter(|it| it["nodes"] == json!([1, 2])));
    assert_eq!(problem["title"], "尚未设置备份");

    assert_eq!(list(&local)["emails"]["state"], "no_recipient");
    add_team(&local);
    assert_eq!(list(&local)["emails"]["state"], "no_server");
    // While there is only one organiser, its mail server is used. That ends when a second one appears below.
    let settings = Smtp::start().settings();
    call(&local, "PUT", "/v1/mail-server?organiser=Opera", &settings);
    assert_eq!(list(&local)["emails"], json!({ "state": "on", "recipients": ["ops@example.org"], "error": null }));

    let auditor = json!({ "role": "auditor", "organiser": "Circus" });
    let other = call(&local, "POST", "/v1/keys", &auditor);
    let bearer = format!("Bearer {}", other["key"].as_str().unwrap());
    assert_eq!(list(&local)["emails"]["state"], "no_server");
    let as_other = |path: &str| {
        ApiCall::anonymous("GET", path).header("authorization", &bearer).send_to(&local.nodes()[0].http_address)
    };
    assert_eq!(as_other("/v1/problems").status, 403);
    assert_eq!(as_other("/v1/attention").json()["problems"], json!([]));
    assert!(call(&local, "GET", "/v1/attention", &Value::Null)["problems"][0].is_object());

    // One of two nodes is not a quorum.
    local.kill(1);
    let problem = until("the node is reported down", || find(&local, "node_down"));
    assert_eq!(problem["subjects"], json!(["2"]));
}

#[test]
#[ignore = "slow: a problem lasts two minutes before it is emailed"]
fn lasting_problem_is_emailed_without_a_quorum() {
    let (mut local, smtp) = (start(2, Config::default()), Smtp::start());
    call(&local, "POST", "/v1/upgrade/finish", &Value::Null);
    add_team(&local);
    call(&local, "PUT", "/v1/mail-server", &smtp.settings());
    local.kill(1);
    let is_about_node = |email: &String| email.contains("Subject: Onsale problem: A node is unreachable");
    let deadline = Instant::now() + Duration::from_secs(240);
    while !smtp.received().iter().any(is_about_node) {
        assert!(Instant::now() < deadline, "no email has arrived");
        std::thread::sleep(Duration::from_secs(1));
    }
    let emails = smtp.received();
    assert!(emails.iter().all(|it| it.contains("ops@example.org")));
}

#[test]
#[ignore = "slow: a problem lasts two minutes before it is emailed"]
fn organiser_and_operator_are_emailed_when_buyers_cannot_sign_in() {
    let mut config = Config::default();
    config.notifications.allow_private = vec!["127.0.0.1".into()];
    let (local, smtp) = (start(1, config), Smtp::start());
    call(&local, "POST", "/v1/upgrade/finish", &Value::Null);
    add_team(&local);
    let key = call(&local, "POST", "/v1/keys", &json!({ "role": "organiser", "organiser": "Opera" }));
    let address = &local.nodes()[0].http_address;
    let response = ApiCall::anonymous("PUT", "/v1/mail-server")
        .header("authorization", &format!("Bearer {}", key["key"].as_str().unwrap()))
        .body(&smtp.settings().to_string())
        .send_to(address);
    assert_eq!(response.status, 200, "{}", response.text());
    let path = "/v1/events?name=Clowns&dedupe=true&organiser=Circus";
    assert!(ApiCall::new(&local, "POST", path).body(crate::admin::HALL).send_to(address).status < 300);
    let (mut recipients, deadline) = (Vec::new(), Instant::now() + Duration::from_secs(240));
    while recipients != ["opera@example.org", "ops@example.org"] {
        assert!(Instant::now() < deadline, "{recipients:?}");
        std::thread::sleep(Duration::from_secs(1));
        let warnings = smtp.take().into_iter().filter(|it| it.text.contains("Buyers cannot sign in"));
        recipients.extend(warnings.map(|it| it.recipient));
    }
}
