//! Tests the payment accounts that organisers configure themselves, on real nodes with mock providers.
//!
//! `Site::start(nodes, allowed_private_hosts)` returns a cluster and two organisers, Opera and Club, with one event
//! each. A `TestEnv` is one merchant's account at a mock provider, which calls its payments *trades*.

mod connect;
mod site;

use std::io::Read as _;
use std::path::Path;
use std::sync::LazyLock;

use onsale_payments::PaymentId;
use onsale_payments::account::{NextAction, PaymentTerms};
use onsale_payments::sandbox::RefundState;
use onsale_proto::channel::v1::{Payment, PaymentState};
use serde_json::Value::Null;
use serde_json::{Value, json};

use self::site::{PRICES, Site};
use crate::admin::matrix::fixture::TestNode;
use crate::providers::mock_apis::{PUBLIC_URL, State};
use crate::providers::test_env::{TIMEOUT, TestEnv, wait_for};

const LOOPBACK: &[&str] = &["127.0.0.1"];
const SAVE_ACCOUNT: &str = "PUT /v1/payment-accounts/opera";
const TEST_ACCOUNT: &str = "POST /v1/payment-accounts/opera/test";

/// Returns a valid account form for a mock Stripe that runs until this process exits.
pub fn sample() -> Value {
    static STRIPE: LazyLock<TestEnv> = LazyLock::new(|| TestEnv::new("stripe"));
    form(&STRIPE)
}

/// Fills in the form as an organiser would, with the contents of the key files.
pub fn form(env: &TestEnv) -> Value {
    let mut account = json!(env.config.account);
    let settings = account.as_object_mut().unwrap();
    let kind = settings.remove("kind");
    settings.remove("connect");
    if let Some(keys) = settings.remove("wechatpay_keys") {
        let (id, file) = keys.as_object().unwrap().iter().next().unwrap();
        settings.extend([("wechatpay_key_id".to_owned(), json!(id)), ("wechatpay_key".to_owned(), file.clone())]);
    }
    for value in settings.values_mut() {
        if let Some(file) = value.as_str().filter(|text| Path::new(text).starts_with(env.dir.path())) {
            *value = json!(std::fs::read_to_string(file).unwrap().replace('\n', "\r\n"));
        }
    }
    json!({ "kind": kind, "public_url": PUBLIC_URL, "settings": settings })
}

/// Makes a genuine charge for a payment at an account that Onsale did not send the buyer to.
fn pay_elsewhere(env: &TestEnv, event: u64, payment: &Payment) {
    let order = u128::from_be_bytes(payment.order_id[..].try_into().unwrap());
    env.buy(&PaymentTerms { id: PaymentId { event, order }, ..env.terms(payment.amount, "CNY") });
}

/// Asserts that no file under `path` contains the secret.
fn assert_absent(path: &Path, secret: &str) {
    for entry in std::fs::read_dir(path).into_iter().flatten() {
        assert_absent(&entry.unwrap().path(), secret);
    }
    let mut bytes = Vec::new();
    if path.is_file() {
        // The rest of a log segment is preallocated and empty.
        std::fs::File::open(path).unwrap().take(2 << 20).read_to_end(&mut bytes).unwrap();
    }
    assert!(!String::from_utf8_lossy(&bytes).contains(secret), "{}", path.display());
}

#[test]
fn accounts_of_every_kind_sell_after_a_restart_and_keep_their_secrets() {
    let (mut site, opera, _) = Site::start(1, LOOPBACK);
    let envs = ["stripe", "paypal", "alipay", "wechatpay", "unionpay"].map(TestEnv::new);
    for env in &envs {
        let path = format!("/v1/payment-accounts/{}", env.config.name);
        site.ok(&opera.key, &format!("POST {path}/test"), form(env));
        site.ok(&opera.key, &format!("PUT {path}"), form(env));
        let relabel = json!({ "label": "主账户" });
        site.ok(&opera.key, &format!("PUT {path}"), relabel);
    }
    site.local.kill(0);
    site.local.restart(0).unwrap();
    site.local.wait_ready(0, TIMEOUT).unwrap();
    for env in &envs {
        site.buy(opera.event, env, &env.config.name);
    }
    let list = site.ok(&opera.key, "GET /v1/payment-accounts", Null);
    let output = format!("{list} {}", String::from_utf8(site.local.api().audit_export().unwrap()).unwrap());
    assert!(output.contains("主账户") && output.contains("payment account stripe"));
    site.local.kill(0);
    let stripe = form(&envs[0]);
    for secret in [stripe["settings"]["secret_key"].as_str().unwrap(), "PRIVATE KEY-----\\r"] {
        assert!(!output.contains(secret));
        assert_absent(site.local.directory(), secret);
    }
}

#[test]
fn wechat_pay_without_its_v2_key_is_listed_and_refused_beyond_loopback() {
    let (site, opera, club) = Site::start(1, LOOPBACK);
    let env = TestEnv::new("wechatpay");
    let mut keyless = form(&env);
    keyless["settings"]["api_v2_key"] = json!("");
    let is_listed = |key| site.ok(key, "GET /v1/unsafe-settings", Null).to_string().contains("no_refund_notices");
    site.fails(&opera.key, SAVE_ACCOUNT, keyless.clone(), "api_v2_key: is required");
    keyless["public_url"] = json!("http://127.0.0.1:1");
    site.ok(&opera.key, SAVE_ACCOUNT, keyless.clone());
    assert_eq!([is_listed(&opera.key), is_listed(&club.key)], [true, false]);
    site.ok(&opera.key, SAVE_ACCOUNT, form(&env));
    assert!(!is_listed(&opera.key));

    let public = TestNode::start_with(|config| config.shop.public_url = "https://tickets.example".into());
    keyless["organiser"] = json!("Opera");
    let refused = public.call("PUT", "/v1/payment-accounts/opera", &keyless.to_string());
    assert!(refused.status == 400 && refused.text().contains("api_v2_key: is required"), "{}", refused.text());
}

#[test]
fn stripe_account_with_payments_takes_only_a_key_of_its_merchant() {
    let (site, opera, _) = Site::start(1, LOOPBACK);
    let env = TestEnv::new("stripe");
    let key = |key: &str| json!({ "settings": { "secret_key": key } });
    for change in [form(&env), key("sk_of_another_merchant"), key("sk_mock")] {
        site.ok(&opera.key, SAVE_ACCOUNT, change);
    }
    site.buy(opera.event, &env, "opera");
    site.fails(&opera.key, SAVE_ACCOUNT, key("sk_of_another_merchant"), "key of the same merchant");
    site.fails(&opera.key, SAVE_ACCOUNT, key("sk_mistyped"), "401");
    site.ok(&opera.key, SAVE_ACCOUNT, key("sk_live_mock"));
}

#[test]
fn account_serves_only_the_events_of_its_organiser() {
    let (site, opera, club) = Site::start(1, LOOPBACK);
    let (opera_env, club_env) = (TestEnv::new("stripe"), TestEnv::new("stripe"));
    site.ok(&opera.key, SAVE_ACCOUNT, form(&opera_env));
    assert_eq!([site.offered(opera.event), site.offered(club.event)], [json!(["opera"]), json!(["sandbox"])]);
    site.fails(&club.key, SAVE_ACCOUNT, form(&club_env), "already in use");
    let reserved_name = "PUT /v1/payment-accounts/Sandbox";
    site.fails(&club.key, reserved_name, form(&club_env), "already in use");
    assert_eq!(site.ok(&club.key, "GET /v1/payment-accounts", Null)["accounts"], json!([]));
    site.ok(&club.key, "PUT /v1/payment-accounts/club", form(&club_env));

    // Club's account can neither be attached to Opera's event, nor pay for it with a genuine charge.
    let bind = format!("PUT /v1/events/{}/payment-accounts", opera.event);
    let foreign = json!({ "accounts": ["club"] });
    site.fails(&site.operator, &bind, foreign, "event's organiser");
    for other in ["club", "sandbox"] {
        assert_eq!(site.start_payment(opera.event, other).unwrap_err().code(), tonic::Code::InvalidArgument);
    }
    let payment = site.start_payment(opera.event, "").unwrap();
    pay_elsewhere(&club_env, opera.event, &payment);
    site.deliver(&club_env, &["club"]);
    assert_eq!(site.state(opera.event, &payment), PaymentState::Awaiting);

    // The same merchant under a second name does not make a second charge.
    let save_again = "PUT /v1/payment-accounts/again";
    site.ok(&opera.key, save_again, form(&opera_env));
    site.pay(&opera_env, &payment);
    site.deliver(&opera_env, &["again", "opera"]);
    let usage = site.ok(&opera.key, &bind.replace("PUT", "GET"), Null)["usage"].take();
    assert_eq!(usage, json!({ "opera": { "paid_orders": 1, "unfinished_payments": 0, "latest_charge": "ch_000000" } }));

    // Only an operator can attach the sandbox. Names ignore case, and duplicates are dropped.
    let sandbox = json!({ "accounts": ["sandbox"] });
    site.fails(&opera.key, &bind, sandbox, "event's organiser");
    let repeated = json!({ "accounts": ["Sandbox", "opera", "opera"] });
    site.ok(&site.operator, &bind, repeated);
    assert_eq!(site.offered(opera.event), json!(["sandbox", "opera"]));

    // After the event passes to Club, the former account refunds its own payments and cannot claim new ones.
    let edit_event = format!("PATCH /v1/events/{}", opera.event);
    site.ok(&site.operator, &edit_event, json!({ "organiser": "Club", "take_over_orders": true }));
    assert_eq!(site.offered(opera.event), json!(["club"]));
    let later = site.start_payment(opera.event, "").unwrap();
    pay_elsewhere(&opera_env, opera.event, &later);
    site.deliver(&opera_env, &["opera"]);
    assert_eq!(site.state(opera.event, &later), PaymentState::Awaiting);
    site.cancel(opera.event, &payment);
    wait_for("the former account refunds", || (opera_env.server.store().refunds.len() == 1).then_some(()));
}

#[test]
fn node_without_a_replica_does_not_count_a_merchant_twice() {
    let (site, opera, _) = Site::start(4, LOOPBACK);
    let env = TestEnv::new("stripe");
    site.ok(&opera.key, SAVE_ACCOUNT, form(&env));
    site.ok(&opera.key, "PUT /v1/payment-accounts/again", form(&env));
    let payment = wait_for("the account is offered", || site.start_payment(opera.event, "opera").ok());
    site.pay(&env, &payment);
    let webhook = env.webhook();
    // The fourth node has no replica, and asks the leader for the payment's account.
    for account in ["opera", "again"] {
        wait_for("all nodes accept the webhook", || {
            let nodes = site.local.nodes();
            let replies = nodes.iter().map(|node| {
                let url = format!("http://{}/payments/{account}/webhook", node.http_address);
                crate::providers::browser::send("POST", &url, &webhook).status
            });
            (Vec::from_iter(replies) == [200; 4]).then_some(())
        });
    }
    // It also knows that the payment has ended, and shows its outcome.
    for node in site.local.nodes() {
        let visit = |url: &str| {
            crate::providers::browser::get(&url.replace(PUBLIC_URL, &format!("http://{}", node.http_address)))
        };
        wait_for("the node shows the outcome", || {
            let Some(NextAction::Address(back)) = crate::providers::browser::next_step(&visit(&payment.url)) else {
                return None;
            };
            let is_paid = || String::from_utf8_lossy(&visit(&back).message.body).contains("Payment received");
            (back.starts_with(PUBLIC_URL) && is_paid()).then_some(())
        });
    }
    let route = format!("GET /v1/events/{}/payment-accounts", opera.event);
    assert_eq!(
        site.ok(&opera.key, &route, Null)["usage"],
        json!({ "opera": { "paid_orders": 1, "unfinished_payments": 0, "latest_charge": "ch_000000" } })
    );
}

#[test]
fn removed_account_stays_until_its_refunds_are_done() {
    let (site, opera, _) = Site::start(3, LOOPBACK);
    let env = TestEnv::new("stripe");
    site.ok(&opera.key, SAVE_ACCOUNT, form(&env));
    let payment = site.buy(opera.event, &env, "opera");
    let remove = |query: &str| {
        let route = format!("DELETE /v1/payment-accounts/opera{query}");
        site.ok(&opera.key, &route, Null)
    };
    // A paid order may still need a refund, so the account only stops taking new payments.
    assert_eq!(
        remove(""),
        json!({ "is_deleted": false, "is_last_account": false, "paid_orders": 1, "unfinished_payments": 0, "unavailable_events": [] })
    );
    assert!(site.start_payment(opera.event, "opera").is_err());
    assert!(site.start_payment(opera.event, "sandbox").is_err());

    env.server.store().new_refunds = RefundState::Pending;
    site.cancel(opera.event, &payment);
    wait_for("the refund begins", || (env.server.store().refunds.len() == 1).then_some(()));
    assert_eq!(remove("?force=true")["is_deleted"], false);
    env.server.store().refunds[0].state = RefundState::Done;
    env.server.queue_refund_webhook(0);
    site.deliver(&env, &["opera"]);
    // Without the account, the organiser's takings would go to the operator.
    wait_for("no payment needs the account", || (remove("")["is_last_account"] == true).then_some(()));
    assert!(site.start_payment(opera.event, "sandbox").is_err());
    assert_eq!(remove("?use_shared_accounts=true")["is_deleted"], true);
}

#[test]
fn test_event_takes_no_real_money() {
    let (site, opera, _) = Site::start(1, LOOPBACK);
    site.ok(&opera.key, SAVE_ACCOUNT, form(&TestEnv::new("stripe")));
    let plan = serde_json::from_str(include_str!("../plans/hall.json")).unwrap();
    let created = site.ok(&opera.key, "POST /v1/events?name=Practice&dedupe=true&test_mode=true", plan);
    let event = created["event_id"].as_u64().unwrap();
    site.ok(&site.operator, &format!("PUT /v1/events/{event}/sellers"), json!({ "invited_only": false }));
    site.local.api().set_prices(event, PRICES).unwrap();
    site.local.api().command(event, "open").unwrap();
    let refusal = site.start_payment(event, "opera").unwrap_err();
    assert!(format!("{refusal:?}").contains("takes no real money"), "{refusal:?}");
    site.start_payment(event, "onsale-test").unwrap();
}

#[test]
fn test_payment_is_opened_and_expired_so_that_stripe_sends_a_webhook() {
    let (site, opera, _) = Site::start(1, LOOPBACK);
    let env = TestEnv::new("stripe");
    site.ok(&opera.key, SAVE_ACCOUNT, form(&env));
    site.ok(&opera.key, "POST /v1/payment-accounts/opera/test?payment_in=usd", json!({}));
    assert_eq!(env.server.store().trades[0].state, State::Closed);
}

#[test]
fn stored_account_reads_no_file_and_keeps_to_allowed_addresses() {
    let (site, opera, _) = Site::start(1, &[]);
    let (env, other) = (TestEnv::new("alipay"), TestEnv::new("alipay"));
    site.fails(&opera.key, SAVE_ACCOUNT, form(&env), "not a public address");
    site.fails(&opera.key, TEST_ACCOUNT, form(&env), "not a public address");
    let mut named = form(&env);
    let api = env.server.store().api.clone();
    named["settings"]["api"] = json!(api.replace("http://127.0.0.1", "https://localhost"));
    site.fails(&opera.key, TEST_ACCOUNT, named, "not a public address");
    assert_eq!(env.server.store().requests, 0);

    // An operator may set a private address. But a key is never read as a file path, and a new address needs the
    // secrets again, so that stored ones are not sent elsewhere.
    let mut by_operator = form(&env);
    by_operator["organiser"] = json!("Opera");
    site.ok(&site.operator, SAVE_ACCOUNT, by_operator);
    let file = json!(env.config.account)["private_key"].take();
    site.fails(&site.operator, SAVE_ACCOUNT, json!({ "settings": { "private_key": file } }), "private_key: is not");
    site.fails(
        &site.operator,
        SAVE_ACCOUNT,
        json!({ "settings": { "api": form(&other)["settings"]["api"] } }),
        "private_key: is required",
    );
    site.fails(&opera.key, SAVE_ACCOUNT, form(&other), "not a public address");
    site.ok(&opera.key, SAVE_ACCOUNT, form(&env));
    site.ok(&opera.key, TEST_ACCOUNT, json!({}));
}
