//! How the adapters classify errors, refused payments and payments that are still processing.

use payments::account::{AccountConfig, Begun, Failure, Heard};
use payments::sandbox::RefundState;

use crate::providers::keys::PROVIDER;
use crate::providers::outside::bought;
use crate::providers::particulars::after_hours;
use crate::providers::stage::Stage;
use crate::providers::twins::State;

#[test]
fn refund_errors_are_classified_and_explained() {
    let kinds = [
        "refused:",
        "refused for now:",
        "no usable response:",
        "rate limited:",
    ];
    let errors: [(&str, &[(u16, &str)]); 5] = [
        (
            "stripe",
            &[
                (400, "charge_already_refunded"),
                (400, "balance_insufficient"),
                (500, "api_error"),
                (429, "rate_limit"),
            ],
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
            &[
                (403, "USER_ACCOUNT_ABNORMAL"),
                (403, "NOT_ENOUGH"),
                (500, "SYSTEM_ERROR"),
                (429, "FREQUENCY_LIMITED"),
            ],
        ),
        (
            "alipay",
            &[
                (200, "ACQ.TRADE_HAS_FINISHED"),
                (200, "ACQ.SELLER_BALANCE_NOT_ENOUGH"),
                (200, "ACQ.SYSTEM_ERROR"),
            ],
        ),
        (
            "unionpay",
            &[(200, "39"), (200, "64"), (200, "06"), (200, "37")],
        ),
    ];
    for (name, errors) in errors {
        let (stage, refund) = bought(name);
        for (&(status, code), kind) in errors.iter().zip(kinds) {
            stage.server.books().refusal = Some((status, code));
            let why = after_hours(&stage, 0)
                .refund(&refund)
                .unwrap_err()
                .to_string();
            assert!(why.starts_with(kind) && why.contains(code), "{name}: {why}");
            assert!(
                status == 200 || why.ends_with("(request ID req_1)"),
                "{why}"
            );
            assert!(name != "stripe" || why.contains("it quotes … "), "{why}");
        }
    }
}

#[test]
fn failed_stripe_refund_has_its_reason() {
    let (stage, refund) = bought("stripe");
    stage.server.books().new_refunds = RefundState::Failed;
    let charge = after_hours(&stage, 0)
        .refund(&refund)
        .unwrap()
        .charges
        .remove(0);
    assert_eq!(
        charge.refund_failure.unwrap(),
        "expired_or_canceled_card: refund re_000000"
    );
}

#[test]
fn amount_below_stripes_minimum_is_refused_without_a_request() {
    let stage = Stage::new("stripe");
    let terms = stage.terms(49, "EUR");
    assert_eq!(stage.link(&terms), None);
    let begun = after_hours(&stage, 0).begin(&terms, 0);
    assert!(matches!(begun, Err(Failure::Refused(why)) if why.contains("0.50 EUR")));
    assert_eq!(stage.server.books().creations, 0);
    stage.buy(&stage.terms(50, "EUR"));
}

#[test]
fn refused_paypal_capture_ends_the_payment_or_sends_the_buyer_back() {
    let stage = Stage::new("paypal");
    let account = after_hours(&stage, 0);
    for (issue, goes_back) in [
        ("PAYER_ACTION_REQUIRED", true),
        ("REDIRECT_PAYER_FOR_ALTERNATE_FUNDING", true),
        ("COMPLIANCE_VIOLATION", false),
        ("A_FUTURE_ISSUE", false),
    ] {
        let terms = stage.terms(5_000, "EUR");
        let page = account.begin(&terms, 0).unwrap();
        assert!(stage.pay(&page));
        stage.server.books().refusal = Some((422, issue));
        let standing = account.ask(&terms).unwrap();
        assert_eq!(standing.is_open, goes_back, "{issue}");
        if goes_back {
            assert_eq!(account.begin(&terms, 0), Ok(page));
            stage.server.books().refusal = None;
            assert_eq!(account.ask(&terms).unwrap().charges.len(), 1);
        } else {
            assert!(standing.refusal.unwrap().contains(issue));
        }
        assert_eq!(account.page_to_revisit(terms.id), None);
        assert_eq!(account.begin(&terms, 0), Ok(Begun::Ended));
    }
}

#[test]
fn processing_payment_stays_open_until_it_clears_or_fails() {
    for name in ["stripe", "paypal"] {
        let stage = Stage::new(name);
        let terms = stage.terms(5_000, "EUR");
        stage.server.books().quirk = "slow";
        assert!(stage.pay(&stage.begin(&terms).unwrap()));
        let (account, days_later) = (after_hours(&stage, 0), after_hours(&stage, 72));
        assert!(account.ask(&terms).unwrap().is_processing, "{name}");
        assert!(days_later.ask(&terms).unwrap().is_open, "{name}");
        let webhook = stage.news();
        for state in [State::Processing, State::Failed, State::Paid] {
            stage.server.books().trades[0].state = state;
            let standing = account.close(&terms).unwrap();
            assert_eq!(
                [
                    standing.is_open,
                    standing.refusal.is_some(),
                    !standing.charges.is_empty()
                ],
                [State::Processing, State::Failed, State::Paid].map(|it| it == state),
                "{name}"
            );
            if name == "stripe" {
                assert_eq!(days_later.close(&terms).unwrap(), standing);
            }
            assert_eq!(account.hear(&webhook), Ok(Heard::Stands(standing)));
        }
    }
}

#[test]
fn credentials_test_creates_nothing_and_notices_a_wrong_key() {
    for name in ["stripe", "paypal", "alipay", "wechatpay", "unionpay"] {
        let mut stage = Stage::new(name);
        assert_eq!(after_hours(&stage, 0).test(), Ok(()), "{name}");
        assert!(stage.server.books().trades.is_empty());
        match stage.config.account.as_mut().unwrap() {
            AccountConfig::Stripe {
                secret_key: key, ..
            }
            | AccountConfig::Paypal {
                client_secret: key, ..
            } => key.0.push('x'),
            _ => std::fs::write(
                stage.folder.path().join("merchant.pem"),
                PROVIDER.private_pem(),
            )
            .unwrap(),
        }
        let tested = after_hours(&stage, 0).test();
        assert!(
            matches!(tested, Err(Failure::Blocked(_))),
            "{name}: {tested:?}"
        );
    }
}
