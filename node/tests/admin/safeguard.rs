//! Changes to where money or email goes: who may make them, and what the owners and the audit log learn.

use std::collections::BTreeSet;
use std::net::TcpListener;
use std::sync::LazyLock;

use onsale_audit::verify::verify;
use onsale_auth::role::Right;
use onsale_mocks::smtp::{PASSWORD, Smtp};
use serde_json::{Value, json};

use crate::admin::client::{self, ApiCall, until};
use crate::admin::matrix::fixture::{CIRCUS, OPERA, PRICES, TestNode};
use crate::admin::team::accept;
use crate::admin::{CLUSTER, HALL};

const OWN: &str = "DE89370400440532013000";
const OTHER: &str = "GB29NWBK60161331926819";
const SECRET: &str = "sk_test_never_shown";

fn policy(iban: &str) -> String {
    format!("[bank_transfer]\naccount_holder = 'Opera'\niban = '{iban}'\npay_within = '7 days'\n")
}

fn account(secret_key: &str) -> Value {
    // No test pays, so the provider needs only an address.
    static PROVIDER: LazyLock<TcpListener> = LazyLock::new(|| TcpListener::bind("127.0.0.1:0").unwrap());
    let api = format!("http://{}", PROVIDER.local_addr().unwrap());
    let settings = json!({ "api": api, "secret_key": secret_key, "webhook_secret": "whsec_1" });
    json!({ "organiser": OPERA, "kind": "stripe", "public_url": "https://office.example", "settings": settings })
}

fn temporary_key(organiser: &str) -> Value {
    json!({ "role": "organiser", "organiser": organiser, "until": "2098-01-01T00:00:00Z" })
}

/// Creates a series of two dates that are paid into `OWN`, and returns the path of the first.
fn add_series(node: &TestNode) -> String {
    let event = format!("/v1/events/{}", node.add_event(OPERA));
    node.call_ok("PATCH", &event, r#"{"starts_at": "2090-05-01T19:00:00Z"}"#);
    node.put(&format!("{event}/prices"), PRICES);
    node.put(&format!("{event}/policy"), &policy(OWN));
    let dates = node.post(&format!("{event}/series"), r#"{"every": "day", "count": 2}"#);
    assert_eq!(dates["complete"], true, "{dates}");
    event
}

#[test]
fn no_route_lets_temporary_staff_change_a_destination() {
    let mut node = TestNode::start();
    let (_, key) = node.add_key(temporary_key(OPERA));
    let event = add_series(&node);
    // Another organiser's use of an account does not count.
    node.put(&format!("/v1/events/{}/policy", node.add_event(CIRCUS)), &policy(OTHER));
    node.put("/v1/mail-server?organiser=Opera", &Smtp::start().settings().to_string());
    for name in ["main", "spare"] {
        node.put(&format!("/v1/payment-accounts/{name}"), &account(SECRET).to_string());
    }
    node.put(&format!("{event}/payment-accounts"), r#"{"accounts": ["main"]}"#);
    let destinations = || {
        let mut all = vec![node.get("/v1/profile?organiser=Opera")["email"].take()];
        all.push(node.get("/v1/mail-server?organiser=Opera")["server"].take());
        all.push(node.get("/v1/payment-accounts"));
        for date in node.get(&format!("{event}/series"))["events"].as_array().unwrap() {
            for part in ["policy", "payment-accounts"] {
                all.push(node.get(&format!("/v1/events/{}/{part}", date["event_id"])));
            }
        }
        all
    };
    // One of the routes below would otherwise change the accounts on offer.
    node.post(&format!("{event}/leave-test-mode"), "");
    let before = destinations();

    let terms = json!({ "policy": { "base": policy(OWN), "text": policy(OTHER) } });
    let bodies = [
        json!({ "policy": policy(OTHER) }),
        json!({ "edits": [{ "edit": { "terms": terms } }] }),
        terms,
        json!({ "accounts": ["spare"] }),
        json!({ "name": "Opera", "email": "temp@elsewhere.example" }),
        account("sk_test_other"),
        Smtp::start().settings(),
    ];
    let bodies = Vec::from_iter(bodies.iter().map(Value::to_string).chain([policy(OTHER)]));
    let mut refused = BTreeSet::new();
    for (method, route, access) in super::matrix::routes::policies() {
        let path = route.replace("/v1/events/{event_id}", &event).replace("{account}", "main");
        let method = ["POST", "PUT", "PATCH", "DELETE"].into_iter().find(|it| method == *it);
        if let Some(method) = method
            && matches!(access.right, Right::ManageEvents | Right::ManageKeys | Right::Refund)
            && !path.contains('{')
            // A rehearsal would wait for the provider.
            && !path.contains("rehearsal")
            && (method, &path) != ("DELETE", &event)
        {
            for body in &bodies {
                let reply = node.call_as(&key, method, &path, body);
                if reply.status == 403 && reply.text().contains("that expires") {
                    refused.insert(format!("{method} {route}"));
                }
            }
        }
    }
    assert_eq!(destinations(), before);
    for route in [
        "DELETE /v1/mail-server",
        "DELETE /v1/payment-accounts/{account}",
        "PATCH /v1/events/{event_id}/series",
        "PATCH /v1/events/{event_id}/terms",
        "POST /v1/events/{event_id}/series/edits",
        "PUT /v1/events/{event_id}/payment-accounts",
        "PUT /v1/events/{event_id}/policy",
        "PUT /v1/mail-server",
        "PUT /v1/payment-accounts/{account}",
        "PUT /v1/profile",
    ] {
        assert!(refused.contains(route), "{route} is not in {refused:#?}");
    }

    let new = format!("/v1/events/{}/policy", node.add_event(OPERA));
    let commission = format!("sellers = {{ partner = 1, kind = 'reseller', percent = 90 }}\n{}", policy(OWN));
    for (text, status) in [
        (policy(OTHER), 403),
        (policy(OWN), 200),
        (policy(&OWN.to_lowercase()).replace("7 days", "5 days"), 200),
        (policy(OWN).replace("Opera", "Somebody"), 403),
        (commission, 403),
        ("transfer = 'gift'".into(), 403),
    ] {
        let reply = node.call_as(&key, "PUT", &new, &text);
        assert_eq!(reply.status, status, "{text}: {}", reply.text());
    }
    let renamed = node.call_as(&key, "PUT", "/v1/profile", r#"{"name": "Grand Opera"}"#);
    assert_eq!(renamed.status, 200, "{}", renamed.text());
    let (_, operator) = node.add_key(json!({ "role": "operator", "until": "2098-01-01T00:00:00Z" }));
    for (method, tail, body) in [
        ("PATCH", "", json!({ "organiser": CIRCUS })),
        ("POST", "/ledger/holders", json!({ "account": OWN, "holder": "platform" })),
    ] {
        let reply = node.call_as(&operator, method, &new.replace("/policy", tail), &body.to_string());
        assert_eq!(reply.status, 403, "{}", reply.text());
    }
}

#[test]
fn temporary_staff_neither_divert_shares_nor_silence_an_event() {
    let mut node = TestNode::start();
    let (id, key) = node.add_key(temporary_key(OPERA));
    let series = format!("{}/series", add_series(&node));
    let body = json!({ "policy": policy(OTHER) }).to_string();
    assert_eq!(node.call_as(&key, "PATCH", &series, &body).status, 403);
    let audit = node.call_as(&key, "GET", &format!("/v1/audit?actor={id}"), "").json();
    assert_eq!(audit["records"].as_array().unwrap().len(), 1, "{audit}");
    assert_eq!(audit["records"][0]["change"]["object"], series);
    assert_eq!(audit["records"][0]["change"]["outcome"], "FORBIDDEN");

    let events = [(); 3].map(|()| node.add_event(OPERA));
    node.put_on_sale(events[2]);
    let [first, new, open] = events.map(|it| format!("/v1/events/{it}/policy"));
    let shares = "referrals = { partner = 1, code = 'hush', percent = 5 }\n\
        suppliers = { partner = 1, sections = ['Stalls'], percent = 80 }";
    node.put(&first, shares);
    let server = Smtp::start();
    node.put("/v1/mail-server", &server.settings().to_string());
    let owner = json!({ "email": "owner@opera.example", "roles": ["organiser"], "organiser": OPERA });
    accept(&node, &node.call("POST", "/v1/team", &owner.to_string()));
    for (path, text, status) in [
        (&first, shares.replace("hush", "mine"), 403),
        (&first, shares.replace("']", "', 'Circle']"), 403),
        (&open, "notifications = []".to_owned(), 403),
        (&open, shares.to_owned(), 403),
        (&new, shares.to_owned(), 200),
    ] {
        let reply = node.call_as(&key, "PUT", path, &text);
        assert_eq!(reply.status, status, "{text}: {}", reply.text());
    }
    until("the owner learns of the adopted share", || {
        server.take().into_iter().find(|it| it.text.contains("Please check a change"))
    });
    node.put(&first, &shares.replace("']", "', 'Circle']"));
    let audit = node.get("/v1/audit?destinations=true").to_string();
    assert_eq!(audit.matches("80% of Stalls").count(), 2, "{audit}");
    assert!(audit.contains("referral_code") && !audit.contains("hush"), "{audit}");
}

#[test]
fn temporary_staff_copy_an_event_with_its_account_to_other_nodes() {
    let key = client::post("/v1/keys", &temporary_key("Revue").to_string()).send(0).json();
    let bearer = format!("Bearer {}", key["key"].as_str().unwrap());
    let created = client::post("/v1/events?name=Revue&dedupe=true&organiser=Revue", HALL).send(0);
    let event = format!("/v1/events/{}", created.json()["event_id"]);
    for node in 0..CLUSTER.nodes().len() {
        until("the node knows the key and the event", || {
            let read = ApiCall::anonymous("GET", &event).header("authorization", &bearer);
            (read.send(node).status == 200).then_some(())
        });
        assert_eq!(client::put(&format!("{event}/policy"), &policy(OWN)).send(node).status, 200);
    }
    for node in 0..CLUSTER.nodes().len() {
        let copy = ApiCall::anonymous("POST", &format!("{event}/copy")).header("authorization", &bearer);
        let copy = copy.body(r#"{"name": "Revue"}"#).send(node);
        assert_eq!(copy.status, 200, "{}", copy.text());
        let path = format!("/v1/events/{}/policy", copy.json()["event_id"]);
        until("the copy has the account", || client::get(&path).send(node).text().contains(OWN).then_some(()));
    }
}

#[test]
fn owners_and_the_audit_log_get_the_old_and_new_values() {
    let mut node = TestNode::start();
    let (_, key) = node.add_key(json!({ "role": "organiser", "organiser": OPERA }));
    let (_, outsider) = node.add_key(json!({ "role": "organiser", "organiser": CIRCUS }));
    let (event, [shared, old, new]) = (add_series(&node), [(); 3].map(|()| Smtp::start()));
    node.put("/v1/mail-server", &shared.settings().to_string());
    node.put("/v1/mail-server?organiser=Opera", &old.settings().to_string());
    for (email, role) in [("owner@opera.example", "organiser"), ("clerk@opera.example", "box-office")] {
        let member = json!({ "email": email, "roles": [role], "organiser": OPERA });
        assert_eq!(accept(&node, &node.call("POST", "/v1/team", &member.to_string())).status, 200);
    }
    let change = |method, path: &str, body: Value| {
        let reply = node.call_as(&key, method, path, &body.to_string());
        assert!(reply.status < 300, "{}", reply.text());
    };
    let next_email = |server: &Smtp| {
        until("the owner is emailed", || {
            let mut emails = server.take();
            emails.retain(|it| it.text.contains("Please check a change"));
            let email = emails.pop()?;
            assert!(emails.is_empty() && email.recipient.contains("owner@opera.example"));
            Some(email.text.replace("=\r\n", "").replace("=\n", ""))
        })
    };
    change("PATCH", &format!("{event}/series"), json!({ "policy": policy(OTHER) }));
    let text = next_email(&old);
    assert!(text.contains(OWN) && text.contains(OTHER), "{text}");
    change("PUT", "/v1/payment-accounts/main", account(SECRET));
    let text = next_email(&old);
    assert!(text.contains("stripe") && !text.contains(SECRET), "{text}");
    // A label is not a destination, so the next email is about the server.
    change("PUT", "/v1/payment-accounts/main", json!({ "label": "Main" }));
    change("PUT", "/v1/mail-server", new.settings());
    for server in [&old, &shared] {
        assert!(next_email(server).contains(&format!("127.0.0.1:{}", new.port)));
    }
    assert!(new.received().is_empty());

    let search = |key: &str| node.call_as(key, "GET", "/v1/audit?destinations=true&max_scan=1000", "").json();
    let (own, replaced) = (search(&key), format!("iban: \"{OWN}\" → \"{OTHER}\""));
    let records = own["records"].as_array().unwrap().iter();
    assert_eq!(records.filter(|it| it["change"]["subject"] == replaced).count(), 2, "{own}");
    let text = own.to_string();
    assert!(text.contains("secret_key") && !text.contains(SECRET) && !text.contains(PASSWORD), "{text}");
    assert_eq!(search(&outsider)["records"], json!([]));
    // Both organisers see a move, but the new one does not see what came before it.
    node.call_ok("PATCH", &event, r#"{"organiser": "Circus"}"#);
    assert!(next_email(&new).contains(CIRCUS));
    let moved = search(&key)["records"][0].take();
    assert_eq!(moved["change"]["subject"], "organiser: \"Opera\" → \"Circus\"");
    assert_eq!(search(&outsider)["records"], json!([moved]));
    let export = String::from_utf8(node.local.api().audit_export().unwrap()).unwrap();
    verify(export.as_bytes(), &[], None).unwrap();
    assert!(verify(export.replace(OTHER, OWN).as_bytes(), &[], None).is_err());
}

#[test]
fn owners_email_survives_a_crash_and_uses_the_replaced_server() {
    let mut node = TestNode::start();
    let owner = json!({ "email": "owner@opera.example", "roles": ["organiser"], "organiser": OPERA });
    accept(&node, &node.call("POST", "/v1/team", &owner.to_string()));
    let (old, new) = (TcpListener::bind("127.0.0.1:0").unwrap(), Smtp::start());
    let mut settings = new.settings();
    settings["port"] = old.local_addr().unwrap().port().into();
    for settings in [settings, new.settings()] {
        node.put("/v1/mail-server?organiser=Opera", &settings.to_string());
    }
    old.set_nonblocking(true).unwrap();
    let _unanswered = until("the node calls the old server", || old.accept().ok());
    old.set_nonblocking(false).unwrap();
    node.local.kill(0);
    let (sender, emails) = std::sync::mpsc::channel();
    std::thread::spawn(move || {
        // The first attempt after the restart fails.
        for stream in old.incoming().flatten().skip(1) {
            let _closed = onsale_mocks::smtp::run_session(&stream, |email| drop(sender.send(email)));
        }
    });
    node.local.restart(0).unwrap();
    let email = emails.recv_timeout(std::time::Duration::from_secs(90)).unwrap();
    assert!(email.recipient.contains("owner@opera.example"));
    assert!(email.text.contains("Please check a change"), "{}", email.text);
    assert!(new.received().is_empty());
}
