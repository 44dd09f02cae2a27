//! Habits that only some providers have, and settings that are refused.

use std::sync::Arc;

use onsale::config::Config;
use onsale_engine::providers::{PaymentConfig, Providers};
use payments::account::wire::{Answer, Request, Wire};
use payments::account::{Account, Failure, Heard, Refunding, Shop, Terms};
use payments::sandbox::{DisputeState, RefundState};
use serde_json::json;

use crate::providers::browser;
use crate::providers::server::{Fault, Reply};
use crate::providers::stage::{Stage, Told, charge_of, ending, until};
use crate::providers::twins::{FRONT, now_s, paypal, stripe, unionpay};

fn aged(terms: Terms, hours: u64) -> Terms {
    Terms {
        started_s: now_s() - hours * 3_600,
        ..terms
    }
}

#[test]
fn a_key_that_stripe_has_stored_a_failure_under_is_passed_over() {
    let stage = Stage::new("stripe");
    let terms = stage.terms(5_000, "EUR");
    stage.server.books().quirk = "stores a failure";
    assert_eq!(stage.begin(&terms), None);
    stage.buy(&terms);
    assert_eq!(stage.tally(&terms).begun, 1);
}

#[test]
fn a_payment_link_that_a_buyer_has_given_our_reference_pays_nothing() {
    let stage = Stage::new("stripe");
    let terms = stage.terms(5_000, "EUR");
    stage.server.books().quirk = "a payment link";
    assert!(stage.pay(&stage.begin(&terms).unwrap()));
    let heard = stage.provider().real().unwrap().hear(stage.news());
    assert!(matches!(
        stage.runtime.block_on(heard),
        Ok((Heard::Nothing, _))
    ));
}

#[test]
fn stripe_closes_what_it_refuses_and_finds_a_payment_after_the_title_has_changed() {
    let mut stage = Stage::new("stripe");
    let tiny = stage.terms(10, "EUR");
    assert_eq!(
        (stage.begin(&tiny), stage.close(&tiny)),
        (None, Some(vec![Told::Closed]))
    );

    let raced = stage.terms(5_000, "EUR");
    stage.server.books().quirk = "paid while closing";
    charge_of(&raced, &stage.close(&raced).unwrap());
    stage.restart(|config| config.title = Some("Other goods".into()));
    charge_of(&raced, &stage.close(&raced).unwrap());
}

#[test]
fn nothing_is_created_once_the_idempotency_key_is_forgotten() {
    for (name, hours) in [("stripe", 24), ("paypal", 6)] {
        let mut stage = Stage::new(name);
        let terms = stage.terms(5_000, "EUR");
        let charge = stage.buy(&terms);
        stage.server.books().trades[0].key.clear();
        stage.restart(|_| {});
        let told = stage.close(&aged(terms.clone(), hours)).unwrap();
        // PayPal has no search that would find it: its callback does.
        let told = if name == "stripe" {
            told
        } else {
            stage.hear(&terms, &stage.news()).unwrap()
        };
        assert_eq!(
            (charge_of(&terms, &told), stage.tally(&terms).begun),
            (charge, 1)
        );
    }
}

#[test]
fn a_refund_at_stripe_is_found_without_its_key_and_may_fail_after_it_was_done() {
    let stage = Stage::new("stripe");
    let terms = stage.terms(5_000, "EUR");
    let charge = stage.buy(&terms);
    for number in [0, 1, 0] {
        assert_eq!(
            stage.refund(&terms, &charge, number, 1_000),
            Some(Some(true))
        );
        stage.server.books().refunds[0].key.clear();
    }
    assert_eq!(stage.tally(&terms).refunds, [1_000; 2]);
    stage.server.books().refunds[0].state = RefundState::Failed;
    let news = stage
        .server
        .twin
        .refund_news(&stage.server.books(), 0)
        .unwrap();
    let told = stage.hear(&terms, &news).unwrap();
    assert_eq!(
        (ending(&told, 0), ending(&told, 1)),
        (Some(false), Some(true))
    );
}

#[test]
fn disputes_are_read_as_they_stand() {
    use DisputeState::{Lost, Open, Won};
    for (name, quirk, expected) in [
        ("stripe", "dispute warning_needs_response", None),
        ("stripe", "dispute needs_response", Some((Open, 1_500))),
        ("stripe", "dispute won", Some((Won, 1_500))),
        ("stripe", "dispute lost", Some((Lost, 1_500))),
        ("paypal", "", Some((Open, 0))),
        ("paypal", "dispute RESOLVED_SELLER_FAVOUR", Some((Won, 0))),
        ("paypal", "dispute RESOLVED_BUYER_FAVOUR", Some((Lost, 0))),
    ] {
        let stage = Stage::new(name);
        let charge = stage.buy(&stage.terms(5_000, "EUR"));
        stage.server.books().quirk = quirk;
        let news = match name {
            "stripe" => stripe::event(
                &stage.server.books(),
                json!({ "object": "dispute", "charge": charge }),
            ),
            _ => paypal::event(
                &stage.server.books(),
                "CUSTOMER.DISPUTE.UPDATED",
                "dispute",
                json!({ "dispute_id": "PP-D-000000" }),
            ),
        };
        let heard = stage
            .runtime
            .block_on(stage.provider().real().unwrap().hear(news));
        let Ok((Heard::Stands(standing), _)) = heard else {
            panic!("{heard:?}")
        };
        let dispute = standing.charges[0].dispute;
        assert_eq!(
            dispute.map(|told| (told.state, told.fee)),
            expected,
            "{name} {quirk}"
        );
        assert!(dispute.is_none_or(|told| told.amount == 5_000));
    }
}

#[test]
fn paypal_renews_its_token_and_ends_a_payment_that_is_declined() {
    let stage = Stage::new("paypal");
    let terms = stage.terms(5_000, "EUR");
    assert!(stage.pay(&stage.begin(&terms).unwrap()));
    stage.server.books().quirk = "declines";
    // The first command notes the reason.
    assert_eq!(stage.ask(&terms), Some(vec![Told::Other, Told::Closed]));
    stage.server.books().quirk = "new token";
    stage.buy(&stage.terms(5_000, "EUR"));
}

#[test]
fn paypal_takes_certificates_from_its_own_api_only() {
    let (stage, elsewhere) = (Stage::new("paypal"), Stage::new("paypal"));
    let terms = stage.terms(5_000, "EUR");
    stage.buy(&terms);
    let mut news = stage.news();
    for (name, is_taken) in [
        ("CERT-2", false),
        ("../../oauth2/token", false),
        ("CERT-1", true),
    ] {
        news.headers.last_mut().unwrap().1 = format!(
            "{}/v1/notifications/certs/{name}",
            elsewhere.server.books().api
        );
        assert_eq!(stage.hear(&terms, &news).is_some(), is_taken, "{name}");
    }
    assert_eq!(elsewhere.server.books().requests, 0);
}

#[test]
fn money_that_went_to_another_merchant_pays_nothing() {
    for name in ["paypal", "alipay", "wechatpay", "unionpay"] {
        let stage = Stage::new(name);
        let terms = stage.terms(5_000, "CNY");
        stage.server.books().quirk = "another merchant";
        assert!(stage.pay(&stage.begin(&terms).unwrap()));
        // PayPal reports money only after the capture.
        stage.ask(&terms);
        assert_eq!(
            stage.hear(&terms, &stage.news()).unwrap_or_default(),
            [],
            "{name}"
        );
    }
}

#[test]
fn answers_with_a_wrong_signature_are_not_believed() {
    for name in ["alipay", "wechatpay", "unionpay"] {
        let stage = Stage::new(name);
        let terms = stage.terms(5_000, "CNY");
        stage.buy(&terms);
        stage.server.books().is_forger = true;
        assert_eq!(stage.ask(&terms), None, "{name}");
    }
}

#[test]
fn only_a_valid_certificate_of_unionpay_itself_is_believed() {
    let stage = Stage::new("unionpay");
    let terms = stage.terms(5_000, "CNY");
    stage.buy(&terms);
    for quirk in [
        "a merchant's certificate",
        "the test system's certificate",
        "an old certificate",
    ] {
        stage.server.books().quirk = quirk;
        assert_eq!(stage.ask(&terms), None, "{quirk}");
    }
}

#[test]
fn a_message_to_another_merchant_cannot_be_cut_into_one_to_us() {
    let stage = Stage::new("unionpay");
    let terms = stage.terms(5_000, "CNY");
    stage.server.books().quirk = "another merchant";
    let (ours, order) = (unionpay::MERCHANT_ID, terms.id.short().unwrap());
    let wanted = [
        ("currencyCode", "156"),
        ("merId", ours),
        ("orderId", &order),
        ("queryId", "1"),
        ("respCode", "00"),
    ];
    let inside = format!("x&{}", unionpay::joined(&unionpay::fields(&wanted)));
    let own = [
        ("accessType", "0"),
        ("reqReserved", &inside),
        ("txnAmt", "5000"),
        ("txnType", "01"),
    ];
    let mut cut = unionpay::signed(&stage.server.books(), unionpay::fields(&own));
    let genuine = payments::signature::unionpay::signed_text(&cut);
    cut.remove("reqReserved");
    cut.insert(
        "accessType".into(),
        format!("0&merId={}&reqReserved=x", cut["merId"]),
    );
    cut.extend(unionpay::fields(&wanted));
    assert_eq!(
        payments::signature::unionpay::signed_text(&cut),
        genuine,
        "the signature still fits"
    );
    let news = Reply::text(0, serde_urlencoded::to_string(cut).unwrap()).message;
    assert_eq!(stage.hear(&terms, &news), None);
}

/// Opens the stage's account as a node does whose clock is so many hours ahead.
pub fn after_hours(stage: &Stage, hours: u64) -> Arc<dyn Account> {
    struct Later(u64);
    impl Wire for Later {
        fn send(&self, request: &Request) -> Result<Answer, Failure> {
            let Reply { status, message } =
                browser::send(request.method, &request.url, &request.message);
            Ok(Answer { status, message })
        }

        fn now_s(&self) -> u64 {
            now_s() + self.0 * 3_600
        }
    }
    let shop = Shop {
        wire: Box::new(Later(hours)),
        title: "Tickets".into(),
        news: format!("{FRONT}/payments/{}/news", stage.config.name),
        back: Box::new(|_| format!("{FRONT}/back")),
    };
    stage.config.account.as_ref().unwrap().open(shop).unwrap()
}

fn refund_at_unionpay(stage: &Stage, amount: i64) -> impl Fn(u64) -> RefundState {
    let terms = aged(stage.terms(5_000, "CNY"), 48);
    let refund = Refunding {
        charge: stage.buy(&terms),
        terms,
        number: 0,
        amount,
        numbered_s: now_s(),
    };
    move |hours| after_hours(stage, hours).refund(&refund).unwrap().charges[0].refunds[0].state
}

#[test]
fn a_partial_refund_at_unionpay_is_one_transaction_whenever_it_is_sent() {
    let stage = Stage::new("unionpay");
    let send_after = refund_at_unionpay(&stage, 1_000);
    // So it looks to a leader whose question overtakes the request of the leader before.
    stage.server.books().quirk = "finds no refund";
    for hours in [0, 0, 1] {
        assert_eq!(send_after(hours), RefundState::Pending);
        assert_eq!(stage.server.books().refunds.len(), 1, "after {hours} h");
    }
    stage.server.books().quirk = "";
    for hours in [1, 26, 1_000] {
        assert_eq!(send_after(hours), RefundState::Done, "after {hours} h");
    }
    assert_eq!(stage.server.books().refunds.len(), 1);
}

#[test]
fn a_whole_refund_at_unionpay_is_found_under_the_hour_in_which_it_was_sent() {
    let stage = Stage::new("unionpay");
    let send_after = refund_at_unionpay(&stage, 5_000);
    assert_eq!(
        [0, 20].map(send_after),
        [RefundState::Pending, RefundState::Done]
    );
    assert_eq!(stage.server.books().refunds.len(), 1);
}

#[test]
fn wechat_pay_makes_no_second_refund_of_an_abnormal_one_and_checks_its_bill() {
    let stage = Stage::new("wechatpay");
    let terms = stage.terms(5_000, "CNY");
    let charge = stage.buy(&terms);
    stage.server.books().new_refunds = RefundState::Pending;
    stage.server.books().quirk = "abnormal";
    assert_eq!(stage.refund(&terms, &charge, 0, 1_000), Some(None));
    let news = stage
        .server
        .twin
        .refund_news(&stage.server.books(), 0)
        .unwrap();
    assert_eq!(ending(&stage.hear(&terms, &news).unwrap(), 0), None);
    stage.server.books().quirk = "damages the bill";
    let bill = stage
        .provider()
        .real()
        .unwrap()
        .statement(jiff::civil::date(2026, 9, 1));
    assert!(matches!(bill, Err(Failure::Signature(_))));
}

#[test]
fn a_provider_that_asks_for_a_pause_gets_it() {
    for name in ["stripe", "alipay"] {
        let mut stage = Stage::new(name);
        let terms = stage.terms(5_000, "CNY");
        stage.server.books().fault = Some((1, Fault::Busy(429, 3_600)));
        assert_eq!(
            (stage.ask(&terms), stage.ask(&stage.terms(100, "CNY"))),
            (None, None)
        );
        assert_eq!(stage.server.books().requests, 1);
        stage.restart(|_| {});
        until("it answers", || stage.ask(&terms));
    }
}

#[test]
fn an_account_that_cannot_work_is_refused_by_its_key_and_no_secret_is_printed() {
    let stage = Stage::new("wechatpay");
    let payment = PaymentConfig {
        providers: vec![stage.config.clone()],
    };
    let text = toml::to_string(&Config {
        payment,
        ..Config::default()
    })
    .unwrap();
    let read = |from: &str, to: &str| {
        assert!(text.contains(from));
        let config = Config::parse(&text.replace(from, to), "node.toml".as_ref())
            .map_err(|why| why.to_string())?;
        config.check().map_err(|why| why.to_string())?;
        Providers::from(&config.payment)
            .open()
            .map_err(|why| why.to_string())?;
        Ok::<_, String>(format!("{config:?}"))
    };
    assert!(!read("", "").unwrap().contains("0123456789abcdef"));
    for (from, to, why) in [
        (
            "api = \"http://127.0.0.1",
            "api = \"http://twin.invalid",
            "account.api: must begin with https://",
        ),
        ("abcdef\"", "\"", "account.api_v3_key: must have 32"),
        ("app_id =", "appid =", "unknown field `appid`"),
        ("merchant.pem", "missing.pem", "missing.pem"),
        (
            "merchant.pem",
            "wechatpay.pem",
            "is not an unencrypted RSA private key",
        ),
        ("wechatpay.pem", "merchant.pem", "is not an RSA public key"),
    ] {
        let said = read(from, to).unwrap_err();
        assert!(said.contains(why), "{said}");
    }
}
