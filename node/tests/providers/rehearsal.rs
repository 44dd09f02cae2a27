//! The rehearsal, on real nodes behind two proxies, with mocks of Stripe, a mail server and DNS.

mod proxy;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use onsale_mocks::dns::Dns;
use onsale_mocks::smtp::Smtp;
use onsale_server::config::Config;
use onsale_tools::local::LocalCluster;
use onsale_tools::local::api::time_in;
use serde_json::{Value, json};

use self::proxy::Proxy;
use crate::admin::client::ApiCall;
use crate::providers::accounts::form;
use crate::providers::browser;
use crate::providers::mock_apis::{State, stripe};
use crate::providers::test_env::{TestEnv, wait_for};
use crate::support::program::{as_operator, output_of};

const PRICES: &str = "currency = 'EUR'\n[[type]]\nid = 'adult'\n[prices]\nFront = 25\nMiddle = 25\nBack = 25\n";
const ACCOUNT: &str = "/v1/payment-accounts/stripe";
const MAIL_SERVER: &str = "/v1/mail-server?organiser=Opera";
const RECORDS: [(&str, &str); 3] = [
    ("opera.example", "v=spf1 ip4:192.0.2.1 -all"),
    ("s1._domainkey.opera.example", "v=DKIM1; k=ed25519; p=11qYAYKxCrfVS/7TyWQHOg7hcvPapiMlrwIaaPcHURo="),
    ("_dmarc.opera.example", "v=DMARC1; p=none"),
];

/// An installation whose only flaw is that it has no backup.
struct Venue {
    local: LocalCluster,
    shop: Arc<Proxy>,
    console: Arc<Proxy>,
    webhook_url: String,
    stripe: TestEnv,
    smtp: Smtp,
    dns: Dns,
    event: u64,
}

impl Venue {
    fn start() -> Venue {
        let ((shop, shop_url), (console, console_url)) = (Proxy::start(), Proxy::start());
        let mut config = Config::default();
        config.shop.address = onsale_mocks::listen().local_addr().unwrap().to_string();
        config.shop.public_url = shop_url;
        config.shop.trusted_proxies = vec!["127.0.0.1".into()];
        config.http.public_url = console_url.clone();
        config.notifications.allow_private = vec!["127.0.0.1".into()];
        let dns = Dns::start();
        dns.publish(&RECORDS);
        config.notifications.dns_servers = vec![dns.address];
        *shop.upstream.lock().unwrap() = config.shop.address.clone();
        let local = crate::support::nodes::start(1, config);
        *console.upstream.lock().unwrap() = local.nodes()[0].http_address.clone();
        let webhook_url = format!("{console_url}/payments/stripe/webhook");
        let mut venue = Venue {
            local,
            shop,
            console,
            webhook_url,
            stripe: TestEnv::new("stripe"),
            smtp: Smtp::start(),
            dns,
            event: 0,
        };
        let plan = serde_json::from_str(include_str!("../plans/hall.json")).unwrap();
        let event = venue.call("POST", "/v1/events?name=Gala&dedupe=true&organiser=Opera", plan);
        venue.event = event["event_id"].as_u64().unwrap();
        venue.local.api().set_prices(venue.event, PRICES).unwrap();
        venue.stripe.server.store().registration = json!({ "url": venue.webhook_url });
        let mut account = form(&venue.stripe);
        (account["organiser"], account["public_url"]) = (json!("Opera"), json!(console_url));
        venue.call("PUT", ACCOUNT, account);
        venue.call("PUT", MAIL_SERVER, venue.smtp.settings());
        venue
    }

    fn call(&self, method: &'static str, path: &str, body: Value) -> Value {
        let body = if body.is_null() { String::new() } else { body.to_string() };
        let reply = ApiCall::new(&self.local, method, path).body(&body).send_to(&self.local.nodes()[0].http_address);
        assert!(reply.status < 300, "{path}: {}", reply.text());
        serde_json::from_slice(&reply.body).unwrap_or_default()
    }

    fn path(&self, tail: &str) -> String {
        format!("/v1/events/{}{tail}", self.event)
    }

    fn get(&self, tail: &str) -> Value {
        self.call("GET", &self.path(tail), Value::Null)
    }

    /// Rehearses, while Stripe reports each session that expires.
    fn rehearse(&self) -> Value {
        let call = ApiCall::new(&self.local, "POST", &self.path("/checklist/rehearsal"));
        let address = self.local.nodes()[0].http_address.clone();
        let mut next = self.stripe.server.store().trades.len();
        let running = thread::spawn(move || call.body(r#"{"to": " ada@opera.example "}"#).send_to(&address).json());
        wait_for("the rehearsal ends", || {
            let store = self.stripe.server.store();
            if store.trades.get(next).is_some_and(|it| it.state == State::Closed) {
                let webhook = stripe::event(&store, stripe::session(&store, next));
                drop(store);
                browser::send("POST", &self.webhook_url, &webhook);
                next += 1;
            }
            running.is_finished().then_some(())
        });
        running.join().unwrap()
    }

    /// Asserts that exactly these steps fail, beside the backup. Each is written as `STEP:CODE`.
    #[track_caller]
    fn assert_failures(&self, expected: &str) -> Value {
        let report = self.rehearse();
        let steps = report["steps"].as_array().unwrap().iter();
        let found = BTreeSet::from_iter(steps.filter(|it| it["verdict"] == "failed").map(|step| {
            assert!(step["remedy"].as_str().unwrap().contains(' '), "{step}");
            format!("{}:{}", step["name"], step["code"]).replace('"', "")
        }));
        let expected = expected.split_whitespace().chain(["backup:no_backup"]);
        assert_eq!(found, BTreeSet::from_iter(expected.map(String::from)), "{report}");
        report
    }
}

fn step<'a>(report: &'a Value, name: &str) -> &'a Value {
    report["steps"].as_array().unwrap().iter().find(|it| it["name"] == name).unwrap()
}

#[test]
fn rehearsal_names_each_planted_misconfiguration() {
    let venue = Venue::start();
    assert!(venue.get("/checklist")["rehearsal"]["rehearsed_at"].is_null());
    // The shop's English pages then redirect.
    venue.call("PUT", "/v1/profile/languages?organiser=Opera", json!({ "offered": ["de"] }));
    // A draft that is on sale has a preview link which redirects.
    venue.call("PUT", &venue.path("/listing"), json!({ "draft": true }));
    venue.local.api().command(venue.event, "open").unwrap();
    let report = venue.assert_failures("");
    for name in
        ["selling", "client_address", "live_pages", "streams", "email", "spf", "dkim", "dmarc", "webhook_secret"]
    {
        assert_eq!(step(&report, name)["verdict"], "passed", "{report}");
    }
    assert_eq!(step(&report, "shop_https")["verdict"], "not_proven");
    assert!(step(&report, "payee")["note"].to_string().contains("The money goes to"));
    assert!(venue.smtp.has_email_to("ada@opera.example"));
    assert_eq!(venue.get("/checklist/rehearsal"), report);
    assert_eq!(report["is_stale"], false);
    assert_eq!(venue.get("")["holds"], 0);

    // An organiser learns that the backup step failed, but not why.
    let key = venue.call("POST", "/v1/keys", json!({ "role": "organiser", "organiser": "Opera" }));
    let mut command = as_operator(&venue.local, 0, "ctl rehearse gala --last");
    assert!(output_of(&mut command).unwrap_err().contains("No backup is set up"));
    let text = output_of(command.env("ONSALE_KEY", key["key"].as_str().unwrap())).unwrap_err();
    assert!(text.contains("Ask the operator") && !text.contains("No backup"), "{text}");

    let mut mistyped = venue.smtp.settings();
    mistyped["password"] = json!("a typo");
    venue.call("PUT", MAIL_SERVER, mistyped);
    assert_eq!(venue.get("/checklist")["rehearsal"]["is_stale"], true);
    venue.stripe.server.store().uses_wrong_key = true;
    venue.shop.plant(&["four hours", "no address", "drops cookie", "own scripts"]);
    venue.console.plant(&["metrics", "small bodies", "no address", "drops authorization"]);
    venue.assert_failures(
        "email:reported webhook_secret:webhook_rejected live_pages:cache_header client_address:address_lost \
         cookies:cookies event_page:misrouted metrics:metrics uploads:too_large console_address:address_lost \
         console_requests:header",
    );

    venue.call("PUT", MAIL_SERVER, venue.smtp.settings());
    venue.stripe.server.store().denied = vec!["POST /v1/refunds"];
    venue.shop.plant(&["caches", "believes clients"]);
    venue.console.plant(&["buffers", "drops stripe-signature"]);
    venue.assert_failures(
        "refund:reported private_pages:private_cached live_pages:live_cached client_address:address_forged \
         streams:buffered webhook_path:header webhook_secret:webhook_rejected",
    );
    assert!(venue.stripe.server.store().trades.iter().all(|it| it.state == State::Closed));

    venue.call("PUT", &venue.path("/payment-accounts"), json!({ "accounts": ["stripe"] }));
    venue.call("PUT", ACCOUNT, json!({ "is_active": false }));
    venue.shop.plant(&["default site"]);
    venue.console.plant(&["redirects"]);
    venue.dns.publish(&[]);
    let report = venue.assert_failures(
        "payment_methods:account_missing shop:misrouted console:redirect spf:no_spf dkim:no_dkim dmarc:no_dmarc",
    );
    assert_eq!(step(&report, "cookies")["verdict"], "not_proven");
}

#[test]
#[ignore = "slow: waits for an opening"]
fn on_sale_is_paused_if_nobody_can_pay() {
    let venue = Venue::start();
    venue.stripe.server.store().denied = vec!["POST /v1/checkout/sessions"];
    venue.rehearse();
    let [lobby_at, opens_at] = [2, 20].map(|it| time_in(Duration::from_secs(it)));
    venue.call("POST", &venue.path("/queue"), json!({ "lobby_at": lobby_at, "opens_at": opens_at }));
    wait_for("the sale is paused", || (venue.get("")["phase"] == "paused").then_some(()));
}

#[test]
#[ignore = "slow: waits for several rounds of the schedule"]
fn on_sale_is_rehearsed_once_and_its_failure_is_reported() {
    let mut venue = Venue::start();
    venue.call("POST", "/v1/keys", json!({ "log_in": "eve@opera.example", "role": "organiser", "organiser": "Opera" }));
    let [lobby_at, opens_at] = [900, 1_800].map(|it| time_in(Duration::from_secs(it)));
    venue.call("POST", &venue.path("/queue"), json!({ "lobby_at": lobby_at, "opens_at": opens_at }));
    wait_for("the problem is listed", || {
        let problems = venue.call("GET", "/v1/problems", Value::Null);
        problems.to_string().contains("rehearsal_failed").then_some(())
    });
    let emails = |smtp: &Smtp| smtp.received().iter().filter(|it| it.contains("rehearsal for Gala failed")).count();
    wait_for("the email arrives", || (emails(&venue.smtp) > 0).then_some(()));
    assert!(venue.smtp.received().iter().any(|it| it.contains("Test message: the rehearsal for Gala")));
    let problems = venue.call("GET", "/v1/problems", Value::Null).to_string();
    assert!(problems.contains("Gala #"), "{problems}");
    let report = venue.get("/checklist/rehearsal");
    venue.local.kill(0);
    venue.local.restart(0).unwrap();
    thread::sleep(Duration::from_secs(40));
    assert_eq!(venue.get("/checklist/rehearsal"), report);
    assert_eq!(emails(&venue.smtp), 1);
}
