//! Email servers that are configured through the API, tested against a mock SMTP server.

use std::path::Path;

use onsale_mocks::smtp::{PASSWORD, Smtp};
use onsale_post::PayloadKind;
use onsale_server::config::Config;
use serde_json::{Value, json};

use crate::admin::HALL;
use crate::admin::client::{ApiCall, until};
use crate::admin::matrix::fixture::{CIRCUS, OPERA, PRICES, TestNode, id};

fn with(mut settings: Value, field: &str, value: impl Into<Value>) -> Value {
    settings[field] = value.into();
    settings
}

fn with_oauth(server: &Smtp, token_url: &str, secret: &str) -> Value {
    let oauth = json!({ "token_url": token_url, "client_id": "onsale", "client_secret": secret, "refresh_token": secret.to_uppercase() });
    with(with(server.settings(), "password", ""), "oauth", oauth)
}

fn token_endpoint() -> String {
    let address = onsale_mocks::http::serve(|request, stream| {
        assert!(request.text().ends_with("refresh_token=HUSH&client_id=onsale&client_secret=hush"));
        onsale_mocks::http::respond(stream, 200, r#"{"access_token": "token"}"#)
    });
    format!("http://{address}/token")
}

fn any_file_contains(directory: &Path, text: &str) -> bool {
    let found = std::process::Command::new("grep").args(["-rqsF", text]).arg(directory).status();
    found.unwrap().success()
}

#[test]
fn events_on_every_node_use_their_organisers_server_without_a_restart() {
    let local = crate::support::nodes::start(2, Config::default());
    let call = |node: usize, method, path: &str, body: &str| {
        let response = ApiCall::new(&local, method, path).body(body).send_to(&local.nodes()[node].http_address);
        assert!(response.status < 300, "{path}: {}", response.text());
        serde_json::from_slice::<Value>(&response.body).unwrap_or_default()
    };
    call(0, "POST", "/v1/upgrade/finish", "");
    let [opera, circus] = [OPERA, CIRCUS].map(|organiser| {
        let path = format!("/v1/events?name=Aida&dedupe=true&organiser={organiser}");
        let event = call(0, "POST", &path, HALL);
        let path = format!("/v1/events/{}", event["event_id"]);
        call(0, "PUT", &format!("{path}/prices"), PRICES);
        call(0, "POST", &format!("{path}/open"), "");
        path
    });
    let sell = |path: &str, email: &str| {
        let post = |route: &str, body: Value| {
            let path = format!("{path}/counter/{route}");
            call(0, "POST", &path, &body.to_string())
        };
        let hold = post("holds", json!({ "lines": [{ "quantity": 1 }] }));
        let order = json!({ "hold_id": hold["hold_id"], "payment_reference": "cash", "email": email });
        post("orders", order);
    };
    // The opera has its own server, at first with a wrong password (SMTP 535). The circus uses the shared one.
    let (own, shared) = (Smtp::start(), Smtp::start());
    let path = "/v1/mail-server?organiser=Opera";
    call(0, "PUT", "/v1/mail-server", &shared.settings().to_string());
    let mistyped = with(own.settings(), "password", "a typo");
    call(1, "PUT", path, &mistyped.to_string());
    until("the other node has the settings", || call(0, "GET", path, "")["server"].is_object().then_some(()));
    sell(&opera, "ada@buyer.example");
    sell(&circus, "bob@buyer.example");
    until("the login has failed", || {
        let delivery_status = call(0, "GET", &format!("{opera}/notifications"), "");
        delivery_status.to_string().contains("535").then_some(())
    });

    call(0, "PUT", path, &own.settings().to_string());
    until("both have their tickets", || (own.has_email_to("ada@") && shared.has_email_to("bob@")).then_some(()));
    assert!(!own.has_email_to("bob@") && !shared.has_email_to("ada@"));
    // An empty password selects the stored one, which is never returned or written in plain text.
    for node in 0..2 {
        let test = json!({ "server": with(own.settings(), "password", ""), "to": "eve@opera.example" });
        let route = "/v1/mail-server/test?organiser=Opera";
        call(node, "POST", route, &test.to_string());
        assert!(!call(node, "GET", path, "").to_string().contains("password"));
    }
    let directory = local.nodes()[0].log.parent().unwrap();
    assert!(any_file_contains(directory, "box@opera.example"));
    assert!(!any_file_contains(directory, PASSWORD));

    call(0, "DELETE", path, "");
    until("the other node has removed it", || call(1, "GET", path, "")["server"].is_null().then_some(()));
    sell(&opera, "cem@buyer.example");
    until("the shared server takes over", || shared.has_email_to("cem@").then_some(()));
}

#[test]
fn stored_password_stays_with_its_server_and_private_hosts_need_an_operator() {
    // `notifications.allow_private` lists the private addresses that organisers may use.
    let mut node = TestNode::start_with(|config| config.notifications.allow_private.clear());
    let (_, key) = node.add_key(json!({ "role": "organiser", "organiser": OPERA }));
    let (first, second) = (Smtp::start(), Smtp::start());
    node.put("/v1/mail-server?organiser=Opera", &first.settings().to_string());
    let send_test_email = |server: Value| {
        let body = json!({ "server": server, "to": "eve@opera.example" });
        node.call_as(&key, "POST", "/v1/mail-server/test", &body.to_string())
    };
    let token_url = token_endpoint();
    let saved = with(first.settings(), "password", "");
    assert_eq!(send_test_email(saved.clone()).status, 204);
    for (server, error) in [
        (with(saved.clone(), "port", second.port), "password: is required"),
        (with(saved, "sender", "box office"), "sender: is not"),
        (second.settings(), "not a public address"),
        (with_oauth(&second, &token_url, "hush"), "oauth.token_url: 127.0.0.1 is not a public address"),
        (with(second.settings(), "hots", ""), "unknown field"),
        (with(second.settings(), "host", "localhost"), "only an operator"),
    ] {
        let text = send_test_email(server).text();
        assert!(text.contains(error), "{text}");
    }
    assert_eq!((first.received().len(), second.received().len()), (1, 0));

    // OAuth secrets stay with their token URL too.
    node.put("/v1/mail-server?organiser=Opera", &with_oauth(&second, &token_url, " hush ").to_string());
    let shown = node.call_as(&key, "GET", "/v1/mail-server", "").text();
    assert!(shown.contains(&token_url) && !shown.contains("hush"));
    assert_eq!(send_test_email(with_oauth(&second, &token_url, "")).status, 204);
    let text = send_test_email(with_oauth(&second, &token_endpoint(), "")).text();
    assert!(text.contains("refresh token is required"), "{text}");
    assert_eq!(second.received().len(), 1);
}

#[test]
fn sign_in_links_avoid_an_organisers_server_once_it_has_a_competitor() {
    let mut node = TestNode::start_with(|config| config.notifications.destinations.clear());
    let (_, key) = node.add_key(json!({ "role": "organiser", "organiser": OPERA }));
    let (own, shared, event_id) = (Smtp::start(), Smtp::start(), node.add_event(OPERA));
    let response = node.call_as(&key, "PUT", "/v1/mail-server", &own.settings().to_string());
    assert_eq!(response.status, 200);
    let sign_in = |email: &str, server: &Smtp| {
        let request = onsale_proto::channel::v1::SendLinkRequest {
            event_id,
            idempotency_key: id(),
            mail: email.into(),
            url: "https://shop.example/sign-in".into(),
            valid_minutes: 15,
            ..Default::default()
        };
        node.shop_send("send_link", request).unwrap();
        until("the link arrives", || server.has_email_to(email).then_some(()));
    };
    let is_off = || node.call_as(&key, "GET", "/v1/mail-server", "").json()["is_sign_in_off"] == true;
    sign_in("ada@buyer.example", &own);
    assert!(!is_off());
    // A second organiser appears. The opera must no longer see sign-in links, so they go through the shared server.
    node.post("/v1/events?name=Clowns&dedupe=true&organiser=Circus", HALL);
    assert!(is_off());
    until("the operator is warned", || node.get("/v1/problems").to_string().contains("buyers of Opera").then_some(()));
    node.put("/v1/mail-server", &shared.settings().to_string());
    assert!(!is_off());
    sign_in("bob@buyer.example", &shared);
}

#[test]
fn first_server_emails_the_buyers_of_an_event_that_lists_another_destination() {
    let node = TestNode::start_with(|config| config.notifications.destinations[0].carries = PayloadKind::Accounting);
    let path = format!("/v1/events/{}", node.add_event(OPERA));
    node.put(&format!("{path}/prices"), PRICES);
    node.put(&format!("{path}/policy"), "notifications = 'mail'");
    node.post(&format!("{path}/open"), "");
    let hold = node.post(&format!("{path}/counter/holds"), r#"{"lines": [{"quantity": 1}]}"#);
    let order = json!({ "hold_id": hold["hold_id"], "payment_reference": "cash", "email": "ada@buyer.example" });
    node.post(&format!("{path}/counter/orders"), &order.to_string());

    let smtp = Smtp::start();
    node.put("/v1/mail-server", &smtp.settings().to_string());
    until("the earlier buyer has the tickets", || smtp.has_email_to("ada@").then_some(()));
    assert!(!node.get(&format!("{path}/unsafe-settings")).to_string().contains("no_buyer_email"));
}

#[test]
fn emails_leave_a_silent_server_as_soon_as_it_is_replaced() {
    let node = TestNode::start();
    let (silent, working) = (onsale_mocks::listen(), Smtp::start());
    let path = "/v1/mail-server?organiser=Opera";
    node.put(path, &with(working.settings(), "port", silent.local_addr().unwrap().port()).to_string());
    let event = node.add_event(OPERA);
    node.put_on_sale(event);
    let hold = node.post(&format!("/v1/events/{event}/counter/holds"), r#"{"lines": [{"quantity": 1}]}"#);
    let order = json!({ "hold_id": hold["hold_id"], "payment_reference": "cash", "email": "ada@buyer.example" });
    node.post(&format!("/v1/events/{event}/counter/orders"), &order.to_string());
    silent.set_nonblocking(true).unwrap();
    let (unanswered, _) = until("the node calls the silent server", || silent.accept().ok());

    node.put(path, &working.settings().to_string());
    until("the new server has the email", || working.has_email_to("ada@").then_some(()));
    // The first attempt has not timed out yet.
    unanswered.set_nonblocking(true).unwrap();
    assert_eq!(unanswered.peek(&mut [0]).unwrap_err().kind(), std::io::ErrorKind::WouldBlock);
}
