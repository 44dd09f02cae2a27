//! Emails of a cluster without an email server, and the test message.

use super::*;
use crate::admin::client::ApiCall;

#[test]
fn unsent_emails_are_readable_on_every_node_until_erased() {
    let sale = TestSale::open(Config::default(), "transfer = 'free'");
    let call = |node: usize, method, path: &str, body: &str| {
        until(path, || {
            let request = ApiCall::new(&sale.local, method, path).body(body);
            Some(request.send_to(&sale.local.nodes()[node].http_address)).filter(|reply| reply.status < 500)
        })
    };
    let log = std::fs::read_to_string(&sale.local.nodes()[0].log).unwrap();
    assert!(log.contains("no email is being sent"));
    let test = sale.run(0, "ctl notifications test ada@buyer.example", "");
    assert!(!test.status.success());
    assert!(String::from_utf8_lossy(&test.stderr).contains("email server is configured"));

    // One more email than fits on a page.
    for number in 0..21 {
        let contact = Some(pb::Contact {
            name: "<b>Ada".into(),
            mail: format!("ada{number}@buyer.example"),
            ..Default::default()
        });
        sale.set_contact(sale.block_on(sale.shop.buy(1)).order_id, contact);
    }
    let list = format!("/v1/events/{}/emails", sale.event);
    let newest = call(0, "GET", &list, "").json();
    assert!(newest["has_server"] == false && newest["is_sending"] == false);
    assert_eq!(newest["emails"][0]["to"], "ada20@buyer.example");
    let older = format!("{list}?before={}", newest["before"]);
    let oldest = call(0, "GET", &older, "").json();
    assert_eq!(oldest["emails"][0]["to"], "ada0@buyer.example");
    assert!(oldest["before"].is_null());

    // Every node renders the email as sandboxed HTML, with the name escaped, and serves its attachment.
    let email = format!("{list}/{}", oldest["emails"][0]["sequence"]);
    for node in 0..3 {
        let html = call(node, "GET", &email, "");
        assert!(html.header("content-type").starts_with("text/html"));
        let policy = html.header("content-security-policy");
        assert!(policy.starts_with("sandbox"));
        assert!(html.text().contains("data:image/png") && !html.text().contains("<b>Ada"));
        let pdf = call(node, "GET", &format!("{email}?attachment=tickets.pdf"), "");
        assert!(pdf.body.starts_with(b"%PDF-"));
    }

    let subject = r#"{"email": "ada0@buyer.example"}"#;
    let erased = call(0, "POST", "/v1/subjects/erase", subject);
    assert_eq!(erased.status, 200, "{}", erased.text());
    assert_eq!(call(0, "GET", &email, "").status, 404);
    assert!(!call(0, "GET", &older, "").text().contains("ada0"));
}

#[test]
fn test_message_goes_to_the_email_destination() {
    let directory = tempfile::tempdir().unwrap();
    let config = format!(
        "notifications.destinations = [{{ name = 'out', carries = 'email', to = 'file:{}' }}]",
        directory.path().display()
    );
    let local = crate::support::nodes::start(1, toml::from_str(&config).unwrap());
    let send = |body: &str| {
        ApiCall::new(&local, "POST", "/v1/notifications/test").body(body).send_to(&local.nodes()[0].http_address)
    };
    assert_eq!(send(r#"{"to": "ada@buyer,example"}"#).status, 400);
    let unknown_destination = r#"{"to": "ada@buyer.example", "destination": "other"}"#;
    assert_eq!(send(unknown_destination).status, 400);
    let valid = r#"{"to": "ada@buyer.example"}"#;
    assert_eq!(send(valid).json()["destination"], "out");
    let file = directory.path().read_dir().unwrap().next().unwrap();
    let message = std::fs::read_to_string(file.unwrap().path()).unwrap();
    assert!(message.contains("ada@buyer.example"));
    // Deleting the destination's directory makes delivery fail.
    directory.close().unwrap();
    assert!(send(valid).text().contains("cannot send through"));
}
