//! Tests that the probes name each fault of an account, and that a webhook survives the faults which it can.

use onsale_payments::account::probe::{Subject, Verdict};
use onsale_payments::account::{Failure, WebhookEvent};
use serde_json::json;

use crate::providers::mock_apis::{State, paypal, stripe};
use crate::providers::quirks::new_client;
use crate::providers::test_env::TestEnv;

fn with_setting(name: &str, key: &str, value: &str) -> TestEnv {
    let mut env = TestEnv::new(name);
    let mut account = json!(env.config.account);
    account[key] = value.into();
    env.restart(|config| config.account = serde_json::from_value(account).unwrap());
    env
}

#[track_caller]
fn assert_only_fault(env: &TestEnv, subject: Subject, words: &str) {
    let mut probes = env.runtime.block_on(env.provider().probe());
    probes.retain(|it| it.verdict == Verdict::Failed);
    assert!(
        matches!(&probes[..], [it] if it.subject == subject && it.detail.contains(words) && !it.remedy.is_empty()),
        "{words}: {probes:?}"
    );
}

#[test]
fn working_account_passes_and_no_money_moves() {
    for name in ["stripe", "paypal", "alipay", "wechatpay", "unionpay"] {
        let env = TestEnv::new(name);
        env.buy(&env.terms(5_000, "CNY"));
        let probes = env.runtime.block_on(env.provider().probe());
        assert_eq!(probes.len(), 8, "{name}: {probes:?}");
        for probe in probes {
            let needs_buyer = probe.subject == Subject::Sale && ["alipay", "unionpay"].contains(&name);
            let expected = if needs_buyer { Verdict::NotProven } else { Verdict::Passed };
            assert_eq!(probe.verdict, expected, "{name}: {probe:?}");
        }
        let store = env.server.store();
        assert!(store.refunds.is_empty() && store.trades[1..].iter().all(|it| it.state != State::Paid));
    }
}

#[test]
fn missing_permission_is_named() {
    use Subject::{Dispute, Refund, Sale, Statement};
    #[rustfmt::skip] // A table.
    let cases = [
        ("stripe", "POST /v1/checkout", Sale, "write Checkout Sessions"),
        ("stripe", "GET /v1/payment_intents", Sale, "read PaymentIntents"),
        ("stripe", "GET /v1/charges", Sale, "read charges"),
        ("stripe", "POST /v1/refunds", Refund, "create refunds"),
        ("stripe", "GET /v1/disputes", Dispute, "read disputes"),
        ("stripe", "GET /v1/balance", Statement, "balance"),
        ("paypal", "POST /v2/checkout", Sale, "create orders"),
        ("paypal", "POST /v2/payments", Refund, "create refunds"),
        ("paypal", "GET /v1/customer", Dispute, "read disputes"),
        ("paypal", "GET /v1/reporting", Statement, "search"),
        ("alipay", "alipay.trade.close", Sale, "close trades"),
        ("alipay", "alipay.trade.refund", Refund, "create refunds"),
        ("wechatpay", "POST /v3/refund", Refund, "create refunds"),
        ("unionpay", "POST /gateway/api/back", Refund, "create refunds"),
    ];
    for (name, denied, subject, words) in cases {
        let env = TestEnv::new(name);
        env.server.store().denied = vec![denied];
        assert_only_fault(&env, subject, words);
        let error = new_client(&env, 0).test().unwrap_err();
        assert!(error.to_string().contains(words), "{error}");
    }
}

#[test]
fn wrong_registration_is_named_but_does_not_fail_the_form() {
    for (name, registration, words) in [
        ("stripe", json!({ "url": "https://old.invalid/webhook" }), "no webhook"),
        ("stripe", json!({ "status": "disabled" }), "disabled"),
        ("stripe", json!({ "enabled_events": ["charge.refunded"] }), "charge.dispute.created"),
        ("paypal", json!({ "url": "https://old.invalid/webhook" }), "old.invalid"),
        ("paypal", json!({ "event_types": [] }), "PAYMENT.CAPTURE.REFUNDED"),
    ] {
        let env = TestEnv::new(name);
        env.server.store().registration = registration;
        assert_only_fault(&env, Subject::Webhook, words);
        assert_eq!(new_client(&env, 0).test(), Ok(()));
    }
}

#[test]
fn wrong_setting_or_contract_is_named() {
    for (name, key, subject, words) in [
        ("stripe", "secret_key", Subject::Credentials, "401"),
        ("paypal", "merchant_id", Subject::Payee, "MERCHANT1"),
        ("paypal", "webhook_id", Subject::Webhook, "webhook ID"),
        ("wechatpay", "api_v3_key", Subject::Webhook, "API v3 key"),
    ] {
        assert_only_fault(&with_setting(name, key, &"X".repeat(32)), subject, words);
    }
    for (name, quirk, subject, words) in [
        ("stripe", "not activated", Subject::Payee, "not enabled"),
        ("wechatpay", "no H5 contract", Subject::Sale, "H5"),
    ] {
        let env = TestEnv::new(name);
        env.server.store().quirk = quirk;
        assert_only_fault(&env, subject, words);
    }
}

#[test]
fn paypal_refund_counts_despite_a_mistyped_merchant_id() {
    let env = with_setting("paypal", "merchant_id", "SANDBOX1");
    env.buy(&env.terms(5_000, "EUR"));
    let refund = env.server.store().refund_in_dashboard(0, 5_000);
    let event = new_client(&env, 0).read_webhook(&env.server.refund_webhook(refund).unwrap());
    assert!(matches!(&event, Ok(WebhookEvent::Status(it)) if it.charges[0].remaining_amount() == 0), "{event:?}");
}

#[test]
fn wrong_decryption_key_is_not_taken_for_a_forgery() {
    let env = with_setting("wechatpay", "api_v3_key", &"X".repeat(32));
    env.buy(&env.terms(5_000, "CNY"));
    let event = new_client(&env, 0).read_webhook(&env.webhook());
    assert!(matches!(&event, Err(Failure::Blocked(it)) if it.contains("API v3 key")), "{event:?}");
}

#[test]
fn webhook_of_another_mode_or_product_is_ignored() {
    let env = with_setting("stripe", "secret_key", "sk_live_mock");
    env.server.store().quirk = "test mode";
    let webhook = stripe::event(&env.server.store(), json!({ "object": "charge", "id": "ch_000000" }));
    assert_eq!(new_client(&env, 0).read_webhook(&webhook), Ok(WebhookEvent::Nothing));

    let env = TestEnv::new("paypal");
    env.server.store().quirk = "knows no captures";
    let webhook = paypal::event(&env.server.store(), "PAYMENT.CAPTURE.COMPLETED", "capture", json!({ "id": "OTHER" }));
    assert_eq!(new_client(&env, 0).read_webhook(&webhook), Ok(WebhookEvent::Nothing));
}
