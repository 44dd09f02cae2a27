//! Tests how the provider adapters classify errors, refused payments and payments that are still processing.
//!
//! `new_client(env, hours)` is a fresh adapter whose clock is that far ahead.

use onsale_payments::account::{AccountConfig, Failure, NextAction, WebhookEvent};
use onsale_payments::sandbox::RefundState;

use crate::providers::external_refunds::paid_order;
use crate::providers::keys::PROVIDER;
use crate::providers::mock_apis::State;
use crate::providers::quirks::new_client;
use crate::providers::test_env::TestEnv;

#[test]
fn refund_errors_are_classified_and_explained() {
    let kinds = ["refused:", "refused for now:", "no usable response:", "rate limited:"];
    // Each provider's HTTP statuses and error codes, in the order of `kinds`.
    let errors: [(&str, &[(u16, &str)]); 5] = [
        (
            "stripe",
            &[(400, "charge_already_refunded"), (400, "balance_insufficient"), (500, "api_error"), (429, "rate_limit")],
        ),
        (
            "paypal",
            &[
                (422, "REFUND_TIME_LIMIT_EXCEEDED"),
                (422, "REFUND_FAILED_INSUFFICIENT_FUNDS"),
                (409, "PREVIOUS_REQUEST_IN_PROGRESS"),
                (429, "RATE_LIMIT_REACHED"),
            ],
        ),
        (
            "wechatpay",
            &[(403, "USER_ACCOUNT_ABNORMAL"), (403, "NOT_ENOUGH"), (500, "SYSTEM_ERROR"), (429, "FREQUENCY_LIMITED")],
        ),
        (
            "alipay",
            &[(200, "ACQ.TRADE_HAS_FINISHED"), (200, "ACQ.SELLER_BALANCE_NOT_ENOUGH"), (200, "ACQ.SYSTEM_ERROR")],
        ),
        ("unionpay", &[(200, "39"), (200, "64"), (200, "06"), (200, "37")]),
    ];
    for (name, errors) in errors {
        let (env, refund) = paid_order(name);
        for (&(status, code), kind) in errors.iter().zip(kinds) {
            env.server.store().refusal = Some((status, code));
            let error = new_client(&env, 0).refund(&refund).unwrap_err().to_string();
            assert!(error.starts_with(kind) && error.contains(code), "{name}: {error}");
            assert!(status == 200 || error.ends_with("(request ID req_1)"), "{error}");
            // The mock's message quotes the secret key, which must be redacted.
            assert!(name != "stripe" || error.contains("it quotes … "), "{error}");
        }
    }
}

#[test]
fn failed_stripe_refund_has_its_reason() {
    let (env, refund) = paid_order("stripe");
    env.server.store().new_refunds = RefundState::Failed;
    let mut status = new_client(&env, 0).refund(&refund).unwrap();
    let charge = status.charges.remove(0);
    assert_eq!(charge.refund_failure.unwrap(), "expired_or_canceled_card: refund re_000000");
}

#[test]
fn amount_below_stripes_minimum_is_refused_without_a_request() {
    let env = TestEnv::new("stripe");
    let terms = env.terms(49, "EUR");
    assert_eq!(env.link(&terms), None);
    let result = new_client(&env, 0).begin(&terms, 0, &Default::default(), None);
    assert!(matches!(result, Err(Failure::Refused(error)) if error.contains("0.50 EUR")));
    assert_eq!(env.server.store().creations, 0);
    env.buy(&env.terms(50, "EUR"));
}

#[test]
fn refused_paypal_capture_ends_the_payment_or_sends_the_buyer_back() {
    let env = TestEnv::new("paypal");
    let account = new_client(&env, 0);
    for (issue, goes_back) in [
        ("PAYER_ACTION_REQUIRED", true),
        ("REDIRECT_PAYER_FOR_ALTERNATE_FUNDING", true),
        ("COMPLIANCE_VIOLATION", false),
        ("A_FUTURE_ISSUE", false),
    ] {
        let terms = env.terms(5_000, "EUR");
        let page = account.begin(&terms, 0, &Default::default(), None).unwrap();
        assert!(env.pay(&page));
        env.server.store().refusal = Some((422, issue));
        let status = account.poll(&terms).unwrap();
        assert_eq!(status.is_open, goes_back, "{issue}");
        if goes_back {
            assert_eq!(account.begin(&terms, 0, &Default::default(), None), Ok(page));
            env.server.store().refusal = None;
            assert_eq!(account.poll(&terms).unwrap().charges.len(), 1);
        } else {
            assert!(status.refusal.unwrap().contains(issue));
        }
        assert_eq!(account.page_to_revisit(terms.id), None);
        assert_eq!(account.begin(&terms, 0, &Default::default(), None), Ok(NextAction::Ended));
    }
}

#[test]
fn processing_payment_stays_open_until_it_clears_or_fails() {
    for name in ["stripe", "paypal"] {
        let env = TestEnv::new(name);
        let terms = env.terms(5_000, "EUR");
        env.server.store().quirk = "slow";
        assert!(env.pay(&env.begin(&terms).unwrap()));
        let (account, days_later) = (new_client(&env, 0), new_client(&env, 72));
        assert!(account.poll(&terms).unwrap().is_processing, "{name}");
        assert!(days_later.poll(&terms).unwrap().is_open, "{name}");
        let webhook = env.webhook();
        for state in [State::Processing, State::Failed, State::Paid] {
            env.server.store().trades[0].state = state;
            let status = account.close(&terms).unwrap();
            // Exactly one holds: open while processing, refused once failed, or charged once paid.
            assert_eq!(
                [status.is_open, status.refusal.is_some(), !status.charges.is_empty()],
                [State::Processing, State::Failed, State::Paid].map(|it| it == state),
                "{name}"
            );
            if name == "stripe" {
                assert_eq!(days_later.close(&terms).unwrap(), status);
            }
            assert_eq!(account.read_webhook(&webhook), Ok(WebhookEvent::Status(status)));
        }
    }
}

#[test]
fn credentials_test_moves_no_money_and_notices_a_wrong_key() {
    for name in ["stripe", "paypal", "alipay", "wechatpay", "unionpay"] {
        let mut env = TestEnv::new(name);
        assert_eq!(new_client(&env, 0).test(), Ok(()), "{name}");
        // Only an order shows PayPal's payee. Nobody is asked to pay it.
        let trades = env.server.store().trades.clone();
        assert_eq!(trades.len(), usize::from(name == "paypal"));
        assert!(trades.iter().all(|it| it.state == State::Waiting));
        match env.config.account.as_mut().unwrap() {
            AccountConfig::Stripe { secret_key: key, .. } | AccountConfig::Paypal { client_secret: key, .. } => {
                key.0.push('x')
            }
            _ => std::fs::write(env.dir.path().join("merchant.pem"), PROVIDER.private_pem()).unwrap(),
        }
        let result = new_client(&env, 0).test();
        assert!(matches!(result, Err(Failure::Blocked(_))), "{name}: {result:?}");
    }
}
