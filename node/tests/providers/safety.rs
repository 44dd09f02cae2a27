//! Tests on a real node that money ends in tickets, a refund or an alert, and what a buyer without cookies then sees.

use onsale_payments::account::wire::Message;
use onsale_proto::channel::v1::{Payment, PaymentState};
use onsale_server::config::Config;
use serde_json::{Value, json};

use crate::admin::client::ApiCall;
use crate::providers::browser;
use crate::providers::fixture::Venue;
use crate::providers::mock_apis::{PUBLIC_URL, State};
use crate::providers::server::Reply;
use crate::providers::test_env::{TestEnv, wait_for};

fn call(venue: &Venue, method: &'static str, path: &str) -> Value {
    ApiCall::new(&venue.local, method, path).send_to(&venue.local.nodes()[0].http_address).json()
}

/// Returns the cause of a problem, if the console shows it.
pub(super) fn problem(venue: &Venue, kind: &str) -> Option<String> {
    let list = call(venue, "GET", "/v1/problems");
    let found = list["problems"].as_array()?.iter().find(|it| it["kind"] == kind)?;
    Some(found["cause"].to_string())
}

fn pay(venue: &Venue, payment: &Payment) -> Message {
    let page = venue.visit(payment, &Message::default());
    assert!(venue.env.pay(&browser::next_step(&page).unwrap()));
    venue.env.webhook()
}

/// Opens the first payment's return link without cookies.
fn return_page(venue: &Venue) -> String {
    let url = venue.env.server.store().trades[0].return_url.clone();
    let page = browser::get(&url.replacen(PUBLIC_URL, &venue.next_url(), 1));
    String::from_utf8(page.message.body).unwrap()
}

#[test]
fn missing_permission_raises_problems_that_name_it() {
    let venue = Venue::open("stripe", 1);
    let payment = venue.start_payments(1).remove(0);
    venue.env.server.store().denied = vec!["GET /v1/charges"];
    let webhook = pay(&venue, &payment);
    assert_eq!(venue.deliver(&webhook), 502);
    assert!(return_page(&venue).contains("do not pay again"));
    for kind in ["payment_webhooks", "payments_unconfirmed"] {
        let cause = wait_slowly(kind, || problem(&venue, kind));
        assert!(cause.contains("stripe (cannot read charges"), "{cause}");
    }
    let failing = || venue.metric("onsale_provider_failing_accounts{work=\"payment\"}");
    wait_for("the account is counted", || (failing() == 1).then_some(()));

    venue.env.server.store().denied.clear();
    assert_eq!(venue.deliver(&webhook), 200);
    assert_eq!(venue.reload(&payment).state(), PaymentState::Paid);
    let (page, order) = (return_page(&venue), uuid::Uuid::from_slice(&payment.order_id).unwrap());
    assert!(page.contains("Payment received") && page.contains("Concert"), "{page}");

    venue.env.server.store().refusal = Some((400, "charge_expired"));
    call(&venue, "POST", &format!("/v1/events/{}/orders/{order}/cancel", venue.events[0]));
    // The mock's own payments are for an event that the node does not have.
    venue.env.buy(&venue.env.terms(5_000, "CNY"));
    assert_eq!(venue.deliver(&venue.env.webhook()), 200);
    let cause = wait_slowly("the refund stops", || problem(&venue, "refunds_failing"));
    assert!(cause.contains("charge_expired"), "{cause}");
    wait_slowly("the money is unmatched", || problem(&venue, "money_unmatched"));
    assert_eq!(problem(&venue, "payments_unconfirmed"), None);
}

#[test]
fn return_page_distinguishes_a_cancellation_from_a_debit() {
    let venue = Venue::open("stripe", 1);
    let page = venue.visit(&venue.start_payments(1)[0], &Message::default());
    assert!(browser::next_step(&page).is_some());
    assert!(return_page(&venue).contains("Payment cancelled"));
    venue.env.server.store().trades[0].state = State::Processing;
    assert!(return_page(&venue).contains("Payment in progress"));
}

/// Problems are found every few seconds, so faster polls would only cost CPU time.
pub(super) fn wait_slowly(condition: &str, check: impl Fn() -> Option<String>) -> String {
    wait_for(condition, || {
        std::thread::sleep(std::time::Duration::from_millis(300));
        check()
    })
}

#[test]
fn test_money_is_refunded_and_bars_its_account() {
    let mut config = Config::default();
    config.shop.enabled = false;
    config.shop.public_url = "https://tickets.invalid".into();
    let venue = Venue::start_with(TestEnv::new("stripe"), 1, config);
    venue.local.api().command(venue.events[0], "open").unwrap();
    let payments = venue.start_payments(2);
    // The key has no prefix, so only the charge shows the mode.
    venue.env.server.store().quirk = "test mode";
    assert_eq!(venue.deliver(&pay(&venue, &payments[0])), 200);
    assert_ne!(venue.reload(&payments[0]).state(), PaymentState::Paid);
    wait_for("it is refunded", || venue.env.server.store().refunds.first().cloned());
    assert!(return_page(&venue).contains("being returned"));

    assert_eq!(venue.visit(&payments[1], &Message::default()).status, 422);
    assert!(venue.reload(&payments[1]).refusal.contains("test mode"));
    let offered = |event: u64| call(&venue, "GET", &format!("/v1/events/{event}/payment-accounts"))["accounts"].take();
    assert_eq!(offered(venue.events[0]), json!([]));
    let cause = wait_slowly("the bar is a problem", || problem(&venue, "test_account"));
    assert!(cause.contains("Concert"), "{cause}");
    let created = venue.ctl("--json events create --name Practice --plan plan.toml --test-mode");
    let created: Value = serde_json::from_slice(&created).unwrap();
    assert_eq!(offered(created["event_id"].as_u64().unwrap()), json!(["stripe"]));
}

#[test]
fn sandbox_serves_no_real_event_of_a_public_shop() {
    let mut config = Config::default();
    config.shop.enabled = false;
    config.shop.public_url = "https://tickets.invalid".into();
    let venue = Venue::start_with(TestEnv::new("sandbox"), 1, config);
    let accounts = call(&venue, "GET", &format!("/v1/events/{}/payment-accounts", venue.events[0]));
    assert_eq!(accounts["accounts"], json!([]));
}

#[test]
fn signature_test_of_wechat_pay_is_rejected_without_an_alert() {
    let venue = Venue::open("wechatpay", 1);
    let test = Reply::text(0, "{}").header("wechatpay-signature", "WECHATPAY/SIGNTEST/abc");
    assert_eq!(venue.deliver(&test.message), 401);
    assert_eq!(venue.deliver(&pay(&venue, &venue.start_payments(1)[0])), 204);
    let count = |outcome: &str| venue.metric(&format!("onsale_provider_webhooks_total{{outcome=\"{outcome}\"}}"));
    wait_for("the genuine one is counted", || (count("accepted") == 1).then_some(()));
    assert_eq!(count("rejected"), 0);
}
