//! Tests behaviour that is specific to some providers, and the validation of account settings.
//!
//! Setting `quirk` in a mock's store switches on the special behaviour of that name. `PaymentTerms` are a payment's ID and
//! amount. `poll`, `close` and `receive` (a webhook) return the resulting commands for the sale, or `None` on failure;
//! `charge_of` asserts that they are exactly one charge. `refund` returns `Some(Some(true))` once the refund is done,
//! and `Some(None)` while it is not.

use std::sync::Arc;

use onsale_engine::providers::{PaymentConfig, Providers};
use onsale_payments::account::wire::{Request, Response, Transport};
use onsale_payments::account::{Account, AccountContext, Failure, PaymentTerms, RefundRequest, WebhookEvent};
use onsale_payments::sandbox::{DisputeState, RefundState};
use onsale_server::config::Config;
use serde_json::json;

use crate::providers::browser;
use crate::providers::mock_apis::{PUBLIC_URL, now_s, paypal, stripe, unionpay};
use crate::providers::server::{Fault, Reply};
use crate::providers::test_env::{Record, TestEnv, charge_of, refund_result, wait_for};

fn backdate(terms: PaymentTerms, hours: u64) -> PaymentTerms {
    PaymentTerms { started_s: now_s() - hours * 3_600, ..terms }
}

#[test]
fn stripe_idempotency_key_with_a_stored_failure_is_skipped() {
    let env = TestEnv::new("stripe");
    let terms = env.terms(5_000, "EUR");
    env.server.store().quirk = "stores a failure";
    assert_eq!(env.begin(&terms), None);
    env.buy(&terms);
    assert_eq!(env.tally(&terms).created, 1);
}

#[test]
fn stripe_payment_link_with_our_reference_is_ignored() {
    let env = TestEnv::new("stripe");
    let terms = env.terms(5_000, "EUR");
    env.server.store().quirk = "a payment link";
    assert!(env.pay(&env.begin(&terms).unwrap()));
    let result = env.provider().live_account().unwrap().parse_webhook(env.webhook());
    assert!(matches!(env.runtime.block_on(result), Ok((WebhookEvent::Nothing, _))));
}

#[test]
fn stripe_closes_a_refused_payment_and_finds_a_paid_one_after_a_title_change() {
    let mut env = TestEnv::new("stripe");
    let tiny = env.terms(10, "EUR");
    assert_eq!(env.begin(&tiny), None);
    assert_eq!(env.close(&tiny), Some(vec![Record::Closed]));

    let raced = env.terms(5_000, "EUR");
    env.server.store().quirk = "paid while closing";
    charge_of(&raced, &env.close(&raced).unwrap());
    env.restart(|config| config.title = Some("Other goods".into()));
    charge_of(&raced, &env.close(&raced).unwrap());
}

#[test]
fn nothing_is_created_once_the_idempotency_key_is_forgotten() {
    for (name, hours) in [("stripe", 24), ("paypal", 6)] {
        let mut env = TestEnv::new(name);
        let terms = env.terms(5_000, "EUR");
        let charge = env.buy(&terms);
        // The provider forgets its idempotency keys after `hours`.
        env.server.store().trades[0].key.clear();
        env.restart(|_| {});
        let commands = env.close(&backdate(terms.clone(), hours)).unwrap();
        // PayPal has no search that would find the payment, so only its webhook reports it.
        let commands = if name == "stripe" { commands } else { env.receive(&terms, &env.webhook()).unwrap() };
        assert_eq!(charge_of(&terms, &commands), charge);
        assert_eq!(env.tally(&terms).created, 1);
    }
}

#[test]
fn a_refund_at_stripe_is_found_without_its_key_and_may_fail_after_it_was_done() {
    let env = TestEnv::new("stripe");
    let terms = env.terms(5_000, "EUR");
    let charge = env.buy(&terms);
    // Refund 0 is repeated after Stripe has forgotten its idempotency key, and must not be paid twice.
    for number in [0, 1, 0] {
        assert_eq!(env.refund(&terms, &charge, number, 1_000), Some(Some(true)));
        env.server.store().refunds[0].key.clear();
    }
    assert_eq!(env.tally(&terms).refunds, [1_000; 2]);
    env.server.store().refunds[0].state = RefundState::Failed;
    let webhook = env.server.refund_webhook(0).unwrap();
    let commands = env.receive(&terms, &webhook).unwrap();
    assert_eq!(refund_result(&commands, 0), Some(false));
    assert_eq!(refund_result(&commands, 1), Some(true));
}

#[test]
fn dispute_webhook_reports_the_current_state() {
    use DisputeState::{Lost, Open, Won};
    // The expected values are the dispute's state and fee.
    for (name, quirk, expected) in [
        ("stripe", "dispute warning_needs_response", None),
        ("stripe", "dispute needs_response", Some((Open, 1_500))),
        ("stripe", "dispute won", Some((Won, 1_500))),
        ("stripe", "dispute lost", Some((Lost, 1_500))),
        ("stripe", "dispute prevented", Some((Lost, 1_500))),
        ("stripe", "dispute appeal_under_review", Some((Open, 1_500))),
        ("paypal", "", Some((Open, 0))),
        ("paypal", "dispute RESOLVED_SELLER_FAVOUR", Some((Won, 0))),
        ("paypal", "dispute RESOLVED_BUYER_FAVOUR", Some((Lost, 0))),
    ] {
        let env = TestEnv::new(name);
        let charge = env.buy(&env.terms(5_000, "EUR"));
        env.server.store().quirk = quirk;
        let webhook = match name {
            "stripe" => stripe::event(&env.server.store(), json!({ "object": "dispute", "charge": charge })),
            _ => paypal::event(
                &env.server.store(),
                "CUSTOMER.DISPUTE.UPDATED",
                "dispute",
                json!({ "dispute_id": "PP-D-000000" }),
            ),
        };
        let result = env.runtime.block_on(env.provider().live_account().unwrap().parse_webhook(webhook));
        let Ok((WebhookEvent::Status(status), _)) = result else { panic!("{result:?}") };
        let dispute = status.charges[0].dispute;
        let actual = dispute.map(|it| (it.state, it.fee));
        assert_eq!(actual, expected, "{name} {quirk}");
        assert!(dispute.is_none_or(|it| it.amount == 5_000));
    }
}

#[test]
fn paypal_renews_its_token_and_ends_a_payment_that_is_declined() {
    let env = TestEnv::new("paypal");
    let terms = env.terms(5_000, "EUR");
    assert!(env.pay(&env.begin(&terms).unwrap()));
    env.server.store().quirk = "declines";
    // The first command records the reason.
    assert_eq!(env.poll(&terms), Some(vec![Record::Other, Record::Closed]));
    env.server.store().quirk = "new token";
    env.buy(&env.terms(5_000, "EUR"));
}

#[test]
fn paypal_certificates_are_fetched_only_from_the_configured_api() {
    let (env, other) = (TestEnv::new("paypal"), TestEnv::new("paypal"));
    let terms = env.terms(5_000, "EUR");
    env.buy(&terms);
    let mut webhook = env.webhook();
    for (name, is_accepted) in [("CERT-2", false), ("../../oauth2/token", false), ("CERT-1", true)] {
        // The last header is the certificate's URL. Only its file name may be used, never its host.
        webhook.headers.last_mut().unwrap().1 = format!("{}/v1/notifications/certs/{name}", other.server.store().api);
        let commands = env.receive(&terms, &webhook);
        assert_eq!(commands.is_some(), is_accepted, "{name}");
    }
    assert_eq!(other.server.store().requests, 0);
}

#[test]
fn payment_to_another_merchant_is_ignored() {
    for name in ["paypal", "alipay", "wechatpay", "unionpay"] {
        let env = TestEnv::new(name);
        let terms = env.terms(5_000, "CNY");
        env.server.store().quirk = "another merchant";
        assert!(env.pay(&env.begin(&terms).unwrap()));
        // PayPal reports money only after the capture.
        env.poll(&terms);
        let commands = env.receive(&terms, &env.webhook());
        assert_eq!(commands.unwrap_or_default(), [], "{name}");
    }
}

#[test]
fn responses_with_a_wrong_signature_are_rejected() {
    for name in ["alipay", "wechatpay", "unionpay"] {
        let env = TestEnv::new(name);
        let terms = env.terms(5_000, "CNY");
        env.buy(&terms);
        env.server.store().uses_wrong_key = true;
        assert_eq!(env.poll(&terms), None, "{name}");
    }
}

#[test]
fn only_unionpays_own_valid_certificate_is_trusted() {
    let env = TestEnv::new("unionpay");
    let terms = env.terms(5_000, "CNY");
    env.buy(&terms);
    for quirk in ["a merchant's certificate", "the test system's certificate", "an old certificate"] {
        env.server.store().quirk = quirk;
        assert_eq!(env.poll(&terms), None, "{quirk}");
    }
}

/// UnionPay signs unescaped `name=value&…` text, so the same text can be split into different fields.
#[test]
fn message_to_another_merchant_cannot_be_resplit_into_one_to_us() {
    let env = TestEnv::new("unionpay");
    let terms = env.terms(5_000, "CNY");
    env.server.store().quirk = "another merchant";
    let (our_id, order) = (unionpay::MERCHANT_ID, terms.id.short().unwrap());
    let injected =
        [("currencyCode", "156"), ("merId", our_id), ("orderId", &order), ("queryId", "1"), ("respCode", "00")];
    // Another merchant has UnionPay sign our fields inside its free-text field.
    let payload = format!("x&{}", unionpay::join_fields(&unionpay::fields(&injected)));
    let original = [("accessType", "0"), ("reqReserved", &payload), ("txnAmt", "5000"), ("txnType", "01")];
    let mut forged = unionpay::sign(&env.server.store(), unionpay::fields(&original));
    let genuine = onsale_payments::signature::unionpay::signed_text(&forged);
    // It then moves the field boundaries, so that the injected fields become the real ones.
    forged.remove("reqReserved");
    forged.insert("accessType".into(), format!("0&merId={}&reqReserved=x", forged["merId"]));
    forged.extend(unionpay::fields(&injected));
    assert_eq!(onsale_payments::signature::unionpay::signed_text(&forged), genuine, "the signature is still valid");
    let webhook = Reply::text(0, serde_urlencoded::to_string(forged).unwrap()).message;
    assert_eq!(env.receive(&terms, &webhook), None);
}

/// Opens a new client for the account, with no cached state and a clock that is `hours` ahead.
pub fn new_client(env: &TestEnv, hours: u64) -> Arc<dyn Account> {
    struct ShiftedWire(u64);
    impl Transport for ShiftedWire {
        fn send(&self, request: &Request) -> Result<Response, Failure> {
            let Reply { status, message } = browser::send(request.method, &request.url, &request.message);
            Ok(Response { status, message })
        }

        fn now_s(&self) -> u64 {
            now_s() + self.0 * 3_600
        }
    }
    let shop = AccountContext {
        transport: Box::new(ShiftedWire(hours)),
        title: "Tickets".into(),
        webhook_url: format!("{PUBLIC_URL}/payments/{}/news", env.config.name),
        return_url: Box::new(|_| format!("{PUBLIC_URL}/back")),
    };
    env.config.account.as_ref().unwrap().open(shop, &onsale_payments::account::read_key_file).unwrap()
}

/// Makes a payment. Returns a function that sends its refund a given number of hours from now.
fn refund_at_unionpay(env: &TestEnv, amount: i64) -> impl Fn(u64) -> RefundState {
    let terms = backdate(env.terms(5_000, "CNY"), 48);
    let refund = RefundRequest { charge: env.buy(&terms), terms, number: 0, amount, numbered_s: now_s() };
    move |hours| new_client(env, hours).refund(&refund).unwrap().charges[0].refunds[0].state
}

#[test]
fn a_partial_refund_at_unionpay_is_one_transaction_whenever_it_is_sent() {
    let env = TestEnv::new("unionpay");
    let send_after = refund_at_unionpay(&env, 1_000);
    // A new leader sees this when its query overtakes the previous leader's refund request.
    env.server.store().quirk = "finds no refund";
    for hours in [0, 0, 1] {
        assert_eq!(send_after(hours), RefundState::Pending);
        assert_eq!(env.server.store().refunds.len(), 1, "after {hours} h");
    }
    env.server.store().quirk = "";
    for hours in [1, 26, 1_000] {
        assert_eq!(send_after(hours), RefundState::Done, "after {hours} h");
    }
    assert_eq!(env.server.store().refunds.len(), 1);
}

#[test]
fn a_whole_refund_at_unionpay_is_found_under_the_hour_in_which_it_was_sent() {
    let env = TestEnv::new("unionpay");
    let send_after = refund_at_unionpay(&env, 5_000);
    assert_eq!([0, 20].map(send_after), [RefundState::Pending, RefundState::Done]);
    assert_eq!(env.server.store().refunds.len(), 1);
}

#[test]
fn wechat_pay_abnormal_refund_stays_pending_and_corrupt_statement_is_rejected() {
    let env = TestEnv::new("wechatpay");
    let terms = env.terms(5_000, "CNY");
    let charge = env.buy(&terms);
    env.server.store().new_refunds = RefundState::Pending;
    env.server.store().quirk = "abnormal";
    assert_eq!(env.refund(&terms, &charge, 0, 1_000), Some(None));
    let webhook = env.server.refund_webhook(0).unwrap();
    let commands = env.receive(&terms, &webhook).unwrap();
    assert_eq!(refund_result(&commands, 0), None);
    env.server.store().quirk = "damages the bill";
    let bill = env.provider().live_account().unwrap().statement(jiff::civil::date(2026, 9, 1));
    assert!(matches!(bill, Err(Failure::Signature(_))));
}

#[test]
fn retry_after_pauses_all_requests() {
    for name in ["stripe", "alipay"] {
        let mut env = TestEnv::new(name);
        let terms = env.terms(5_000, "CNY");
        // The first request gets a 429 with a `Retry-After` of one hour.
        env.server.store().fault = Some((1, Fault::Busy(429, 3_600)));
        assert_eq!(env.poll(&terms), None);
        assert_eq!(env.poll(&env.terms(100, "CNY")), None);
        assert_eq!(env.server.store().requests, 1);
        env.restart(|_| {});
        wait_for("the poll succeeds", || env.poll(&terms));
    }
}

#[test]
fn invalid_account_setting_is_named_and_secrets_are_not_printed() {
    let env = TestEnv::new("wechatpay");
    let payment = PaymentConfig { providers: vec![env.config.clone()], ..PaymentConfig::default() };
    let text = toml::to_string(&Config { payment, ..Config::default() }).unwrap();
    let load_with_replacement = |from: &str, to: &str| {
        assert!(text.contains(from));
        let config = Config::parse(&text.replace(from, to), "node.toml".as_ref()).map_err(|error| error.to_string())?;
        config.check().map_err(|error| error.to_string())?;
        Providers::from(&config.payment).open().map_err(|error| error.to_string())?;
        Ok::<_, String>(format!("{config:?}"))
    };
    assert!(!load_with_replacement("", "").unwrap().contains("0123456789abcdef"));
    for (from, to, expected) in [
        ("api = \"http://127.0.0.1", "api = \"http://mock.invalid", "account.api: must begin with https://"),
        ("abcdef\"", "\"", "account.api_v3_key: must have 32"),
        ("app_id =", "appid =", "unknown field `appid`"),
        ("merchant.pem", "missing.pem", "missing.pem"),
        ("merchant.pem", "wechatpay.pem", "is not an unencrypted RSA private key"),
        ("wechatpay.pem", "merchant.pem", "is not an RSA public key"),
    ] {
        let error = load_with_replacement(from, to).unwrap_err();
        assert!(error.contains(expected), "{error}");
    }
}
