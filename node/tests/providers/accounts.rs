//! Organisers' own payment accounts on real nodes.

mod site;

use std::io::Read as _;
use std::path::Path;
use std::sync::LazyLock;

use payments::PaymentId;
use payments::account::Terms;
use payments::sandbox::RefundState;
use proto::channel::v1::{Payment, PaymentState};
use serde_json::Value::Null;
use serde_json::{Value, json};

use self::site::Site;
use crate::providers::stage::{PATIENCE, Stage, until};
use crate::providers::twins::{FRONT, State};

const LOOPBACK: &[&str] = &["127.0.0.1"];
const PUT: &str = "PUT /v1/payment-accounts/opera";

/// Returns the form of an account at a mock that runs as long as this process.
pub fn sample() -> Value {
    static STRIPE: LazyLock<Stage> = LazyLock::new(|| Stage::new("stripe"));
    form(&STRIPE)
}

/// Fills in the form as an organiser would, with the contents of the key files.
fn form(stage: &Stage) -> Value {
    let mut account = json!(stage.config.account);
    let settings = account.as_object_mut().unwrap();
    let kind = settings.remove("kind");
    settings.remove("connect");
    if let Some(keys) = settings.remove("wechatpay_keys") {
        let (id, file) = keys.as_object().unwrap().iter().next().unwrap();
        settings.extend([
            ("wechatpay_key_id".to_owned(), json!(id)),
            ("wechatpay_key".to_owned(), file.clone()),
        ]);
    }
    for value in settings.values_mut() {
        if let Some(file) = value
            .as_str()
            .filter(|text| Path::new(text).starts_with(stage.folder.path()))
        {
            *value = json!(std::fs::read_to_string(file).unwrap().replace('\n', "\r\n"));
        }
    }
    json!({ "kind": kind, "public_url": FRONT, "settings": settings })
}

/// Makes a genuine charge for a payment at an account that Onsale did not send the buyer to.
fn pay_elsewhere(stage: &Stage, event: u64, payment: &Payment) {
    let order = u128::from_be_bytes(payment.order_id[..].try_into().unwrap());
    stage.buy(&Terms {
        id: PaymentId { event, order },
        ..stage.terms(payment.amount, "CNY")
    });
}

fn assert_absent(path: &Path, secret: &str) {
    for entry in std::fs::read_dir(path).into_iter().flatten() {
        assert_absent(&entry.unwrap().path(), secret);
    }
    let mut bytes = Vec::new();
    if path.is_file() {
        // The rest of a log segment is preallocated and empty.
        std::fs::File::open(path)
            .unwrap()
            .take(2 << 20)
            .read_to_end(&mut bytes)
            .unwrap();
    }
    assert!(
        !String::from_utf8_lossy(&bytes).contains(secret),
        "{}",
        path.display()
    );
}

#[test]
fn accounts_of_every_kind_sell_after_a_restart_and_keep_their_secrets() {
    let (mut site, opera, _) = Site::start(1, LOOPBACK);
    let stages = ["stripe", "paypal", "alipay", "wechatpay", "unionpay"].map(Stage::new);
    for stage in &stages {
        let path = format!("/v1/payment-accounts/{}", stage.config.name);
        site.done(&opera.key, &format!("POST {path}/test"), form(stage));
        site.done(&opera.key, &format!("PUT {path}"), form(stage));
        site.done(
            &opera.key,
            &format!("PUT {path}"),
            json!({ "label": "主账户" }),
        );
    }
    site.local.kill(0);
    site.local.restart(0).unwrap();
    site.local.wait_ready(0, PATIENCE).unwrap();
    for stage in &stages {
        site.buy(opera.event, stage, &stage.config.name);
    }
    let list = site.done(&opera.key, "GET /v1/payment-accounts", Null);
    let shown = format!(
        "{list} {}",
        String::from_utf8(site.local.api().audit_export().unwrap()).unwrap()
    );
    assert!(shown.contains("主账户") && shown.contains("payment account stripe"));
    site.local.kill(0);
    let stripe = form(&stages[0]);
    for secret in [
        stripe["settings"]["secret_key"].as_str().unwrap(),
        "PRIVATE KEY-----\\r",
    ] {
        assert!(!shown.contains(secret));
        assert_absent(site.local.folder(), secret);
    }
}

#[test]
fn account_serves_only_the_events_of_its_organiser() {
    let (site, opera, club) = Site::start(1, LOOPBACK);
    let (ours, theirs) = (Stage::new("stripe"), Stage::new("stripe"));
    site.done(&opera.key, PUT, form(&ours));
    assert_eq!(
        [site.offered(opera.event), site.offered(club.event)],
        [json!(["opera"]), json!(["sandbox"])]
    );
    site.refused(&club.key, PUT, form(&theirs), "already in use");
    site.refused(
        &club.key,
        "PUT /v1/payment-accounts/Sandbox",
        form(&theirs),
        "already in use",
    );
    assert_eq!(
        site.done(&club.key, "GET /v1/payment-accounts", Null)["accounts"],
        json!([])
    );
    site.done(&club.key, "PUT /v1/payment-accounts/club", form(&theirs));

    let bind = format!("PUT /v1/events/{}/payment-accounts", opera.event);
    site.refused(
        &site.operator,
        &bind,
        json!({ "accounts": ["club"] }),
        "event's organiser",
    );
    for other in ["club", "sandbox"] {
        assert_eq!(
            site.start_payment(opera.event, other).unwrap_err().code(),
            tonic::Code::InvalidArgument
        );
    }
    let payment = site.start_payment(opera.event, "").unwrap();
    pay_elsewhere(&theirs, opera.event, &payment);
    site.deliver(&theirs, &["club"]);
    assert_eq!(site.state(opera.event, &payment), PaymentState::Awaiting);

    // The same merchant under a second name does not make a second charge.
    site.done(&opera.key, "PUT /v1/payment-accounts/again", form(&ours));
    site.pay(&ours, &payment);
    site.deliver(&ours, &["again", "opera"]);
    let usage = site.done(&opera.key, &bind.replace("PUT", "GET"), Null)["usage"].take();
    assert_eq!(
        usage,
        json!({ "opera": { "paid_orders": 1, "unfinished_payments": 0 } })
    );
    site.refused(
        &opera.key,
        &bind,
        json!({ "accounts": ["sandbox"] }),
        "event's organiser",
    );
    site.done(
        &site.operator,
        &bind,
        json!({ "accounts": ["Sandbox", "opera", "opera"] }),
    );
    assert_eq!(site.offered(opera.event), json!(["sandbox", "opera"]));

    // After a transfer, the former account refunds its own payments and cannot claim new ones.
    site.done(
        &site.operator,
        &format!("PATCH /v1/events/{}", opera.event),
        json!({ "organiser": "Club" }),
    );
    assert_eq!(site.offered(opera.event), json!(["club"]));
    let later = site.start_payment(opera.event, "").unwrap();
    pay_elsewhere(&ours, opera.event, &later);
    site.deliver(&ours, &["opera"]);
    assert_eq!(site.state(opera.event, &later), PaymentState::Awaiting);
    site.cancel(opera.event, &payment);
    until("the former account refunds", || {
        (ours.server.books().refunds.len() == 1).then_some(())
    });
}

#[test]
fn node_without_a_replica_does_not_count_a_merchant_twice() {
    let (site, opera, _) = Site::start(4, LOOPBACK);
    let stage = Stage::new("stripe");
    site.done(&opera.key, PUT, form(&stage));
    site.done(&opera.key, "PUT /v1/payment-accounts/again", form(&stage));
    let payment = until("the account is offered", || {
        site.start_payment(opera.event, "opera").ok()
    });
    site.pay(&stage, &payment);
    let webhook = stage.news();
    for account in ["opera", "again"] {
        until("the three replicas accept the webhook", || {
            let nodes = site.local.nodes();
            let replies = nodes.iter().map(|node| {
                let url = format!("http://{}/payments/{account}/webhook", node.http_address);
                crate::providers::browser::send("POST", &url, &webhook).status
            });
            let mut statuses: Vec<_> = replies.collect();
            statuses.sort_unstable();
            (statuses == [200, 200, 200, 503]).then_some(())
        });
    }
    let route = format!("GET /v1/events/{}/payment-accounts", opera.event);
    assert_eq!(
        site.done(&opera.key, &route, Null)["usage"],
        json!({ "opera": { "paid_orders": 1, "unfinished_payments": 0 } })
    );
}

#[test]
fn removed_account_stays_until_its_refunds_are_done() {
    let (site, opera, _) = Site::start(3, LOOPBACK);
    let stage = Stage::new("stripe");
    site.done(&opera.key, PUT, form(&stage));
    let payment = site.buy(opera.event, &stage, "opera");
    let remove = |query: &str| {
        site.done(
            &opera.key,
            &format!("DELETE /v1/payment-accounts/opera{query}"),
            Null,
        )
    };
    assert_eq!(
        remove(""),
        json!({ "is_deleted": false, "paid_orders": 1, "unfinished_payments": 0, "unavailable_events": [] })
    );
    assert!(site.start_payment(opera.event, "opera").is_err());
    assert!(site.start_payment(opera.event, "sandbox").is_err());

    stage.server.books().new_refunds = RefundState::Pending;
    site.cancel(opera.event, &payment);
    until("the refund begins", || {
        (stage.server.books().refunds.len() == 1).then_some(())
    });
    assert_eq!(remove("?force=true")["is_deleted"], false);
    {
        let mut books = stage.server.books();
        books.refunds[0].state = RefundState::Done;
        let webhook = stage.server.twin.refund_news(&books, 0);
        books.news.extend(webhook);
    }
    site.deliver(&stage, &["opera"]);
    until("the account is deleted", || {
        (remove("")["is_deleted"] == true).then_some(())
    });
}

#[test]
fn test_payment_is_opened_and_expired_so_that_stripe_sends_a_webhook() {
    let (site, opera, _) = Site::start(1, LOOPBACK);
    let stage = Stage::new("stripe");
    site.done(&opera.key, PUT, form(&stage));
    site.done(
        &opera.key,
        "POST /v1/payment-accounts/opera/test?payment_in=usd",
        json!({}),
    );
    assert_eq!(stage.server.books().trades[0].state, State::Closed);
}

#[test]
fn stored_account_reads_no_file_and_keeps_to_allowed_addresses() {
    let (site, opera, _) = Site::start(1, &[]);
    let (stage, other) = (Stage::new("alipay"), Stage::new("alipay"));
    site.refused(&opera.key, PUT, form(&stage), "not a public address");
    site.refused(
        &opera.key,
        "POST /v1/payment-accounts/opera/test",
        form(&stage),
        "not a public address",
    );
    let mut named = form(&stage);
    named["settings"]["api"] = json!(
        stage
            .server
            .books()
            .api
            .replace("http://127.0.0.1", "https://localhost")
    );
    site.refused(
        &opera.key,
        "POST /v1/payment-accounts/opera/test",
        named,
        "not a public address",
    );
    assert_eq!(stage.server.books().requests, 0);

    let mut chosen = form(&stage);
    chosen["organiser"] = json!("Opera");
    site.done(&site.operator, PUT, chosen);
    let file = json!(stage.config.account)["private_key"].take();
    site.refused(
        &site.operator,
        PUT,
        json!({ "settings": { "private_key": file } }),
        "private_key: is not",
    );
    site.refused(
        &site.operator,
        PUT,
        json!({ "settings": { "api": form(&other)["settings"]["api"] } }),
        "private_key: is required",
    );
    site.refused(&opera.key, PUT, form(&other), "not a public address");
    site.done(&opera.key, PUT, form(&stage));
    site.done(
        &opera.key,
        "POST /v1/payment-accounts/opera/test",
        json!({}),
    );
}

#[test]
fn connected_account_pays_the_fee_that_the_operator_sets() {
    let (site, opera, club) = Site::start(1, &[]);
    let stage = Stage::new("stripe");
    stage.server.books().connected = "acct_1";
    let mut platform = form(&stage);
    platform["kind"] = json!("stripe_platform");
    site.done(
        &site.operator,
        "PUT /v1/payment-accounts/platform",
        platform,
    );
    let connected = |organiser: &str| {
        let settings = json!({ "platform": "platform", "account_id": "acct_1", "fee_percent": 2.4, "fee_fixed": 30 });
        json!({ "kind": "stripe_connect", "organiser": organiser, "public_url": FRONT, "settings": settings })
    };
    site.refused(&opera.key, PUT, connected("Opera"), "only an operator");
    let account = site.done(&site.operator, PUT, connected("Opera"));
    assert_eq!(
        account["webhook_url"],
        format!("{FRONT}/payments/platform/webhook")
    );
    site.refused(
        &opera.key,
        PUT,
        json!({ "settings": { "fee_percent": 0 } }),
        "only an operator",
    );
    site.refused(
        &site.operator,
        "PUT /v1/payment-accounts/club",
        connected("Club"),
        "already connected",
    );
    site.refused(
        &site.operator,
        "DELETE /v1/payment-accounts/platform",
        Null,
        "connected accounts",
    );
    site.done(
        &opera.key,
        "POST /v1/payment-accounts/opera/test",
        json!({}),
    );
    assert!(site.start_payment(club.event, "platform").is_err());

    let payment = site.start_payment(opera.event, "").unwrap();
    site.pay(&stage, &payment);
    site.deliver(&stage, &["platform"]);
    assert_eq!(site.state(opera.event, &payment), PaymentState::Paid);
    let request = stage.server.books().trades[0].request.clone();
    assert!(
        request.contains("application_fee_amount%5D=90"),
        "{request}"
    );
}
