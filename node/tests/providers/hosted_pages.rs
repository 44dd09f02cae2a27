//! Tests the details that Onsale sends to a provider's hosted payment page, and how it finds that payment again.
//!
//! `PaymentTerms` are a payment's ID and amount. A provider client's `poll` polls a payment, and `read_webhook` parses a webhook.
//! `charge_of` asserts that exactly one charge was reported. A mock's `quirk` selects a special behaviour.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use onsale_payments::account::{AccountConfig, Connect, NextAction, PaymentTerms, Purchase, WebhookEvent};
use onsale_payments::link::Link;

use crate::providers::mock_apis::{now_s, stripe};
use crate::providers::quirks::new_client;
use crate::providers::test_env::{TestEnv, charge_of};

const SUMMARY: &str = "3 × Summer concert, 2030-07-01 20:00";

fn concert() -> Purchase {
    Purchase {
        event: "Summer concert".into(),
        date: "2030-07-01 20:00".into(),
        tickets: 3,
        language: "de-AT".into(),
        email: "ada@example.org".into(),
        descriptor: "Arena".into(),
        is_instant_only: true,
        mobile_ip: None,
    }
}

/// Opens the page through a new client, like a node that has never seen the payment.
fn visit(env: &TestEnv, terms: &PaymentTerms, purchase: &Purchase) -> NextAction {
    new_client(env, 0).begin(terms, now_s() + 600, purchase, None).unwrap()
}

fn last_request(env: &TestEnv) -> String {
    env.server.store().trades.last().unwrap().request.clone()
}

fn last_form(env: &TestEnv) -> BTreeMap<String, String> {
    serde_urlencoded::from_str(&last_request(env)).unwrap()
}

#[test]
fn page_describes_the_purchase_and_a_changed_description_finds_the_same_payment() {
    let expected: [(&str, &[&str]); 4] = [
        ("stripe", &[SUMMARY, "de", "ada@example.org", "ARENA", "sepa_debit"]),
        ("paypal", &[SUMMARY, "de-DE", "ada@example.org", "ARENA"]),
        ("alipay", &[SUMMARY]),
        ("wechatpay", &[SUMMARY]),
    ];
    for (name, values) in expected {
        let env = TestEnv::new(name);
        let terms = env.terms(5_000, "CNY");
        let first = visit(&env, &terms, &concert());
        if matches!(name, "stripe" | "paypal") {
            let renamed = Purchase { event: "Autumn concert".into(), ..concert() };
            assert_eq!(visit(&env, &terms, &renamed), first);
        }
        assert!(env.pay(&first));
        charge_of(&terms, &env.poll(&terms).unwrap());
        assert_eq!(env.tally(&terms).created, 1);
        let sent = if name == "stripe" { format!("{:?}", last_form(&env)) } else { last_request(&env) };
        for value in values {
            assert!(sent.contains(&format!("{value:?}")), "{value}: {sent}");
        }
    }
}

#[test]
fn page_names_the_event_although_polling_came_first() {
    for name in ["stripe", "paypal"] {
        let env = TestEnv::new(name);
        let terms = env.terms(5_000, "EUR");
        assert_eq!(env.poll(&terms), Some(vec![]));
        visit(&env, &terms, &concert());
        assert!(last_request(&env).contains("Summer"), "{name}");
    }
}

#[test]
fn stripe_page_is_retried_without_a_rejected_parameter() {
    let env = TestEnv::new("stripe");
    for quirk in ["rejects customer_email", "rejects excluded_payment_method_types"] {
        env.server.store().quirk = quirk;
        assert!(env.pay(&visit(&env, &env.terms(5_000, "EUR"), &concert())));
    }
    assert_eq!(last_form(&env)["payment_method_types[0]"], "card");
    env.server.store().quirk = "";
    let mut purchase = concert();
    purchase.is_instant_only = false;
    visit(&env, &env.terms(5_000, "EUR"), &purchase);
    assert!(!last_request(&env).contains("payment_method_types"));
}

#[test]
fn polling_stripe_from_another_node_creates_nothing_and_lists_once() {
    let env = TestEnv::new("stripe");
    let open: Vec<_> = (0..120).map(|_| env.terms(5_000, "EUR")).collect();
    for terms in &open {
        visit(&env, terms, &concert());
    }
    let leader = new_client(&env, 0);
    assert!(open.iter().all(|terms| leader.poll(terms).unwrap().is_open));
    // All 120 payments were found in two pages of one listing.
    assert_eq!(env.server.store().listings, 2);

    let late = env.terms(5_000, "EUR");
    assert!(leader.poll(&late).unwrap().is_open);
    assert_eq!(env.server.store().creations, 120);
    assert!(env.pay(&visit(&env, &late, &concert())));
    assert_eq!(leader.poll(&late).unwrap().charges.len(), 1);
}

#[test]
fn stripe_connect_takes_and_returns_the_fee_and_ignores_other_accounts() {
    for (fee_basis_points, fee_fixed, fee) in [(250, 30, Some("155")), (0, 9_000, Some("5000")), (0, 0, None)] {
        let mut env = TestEnv::new("stripe");
        env.server.store().connected = "acct_1";
        env.restart(|config| {
            if let Some(AccountConfig::Stripe { connect, .. }) = &mut config.account {
                *connect = Some(Connect { account: "acct_1".into(), fee_basis_points, fee_fixed });
            }
        });
        let terms = env.terms(5_000, "EUR");
        let charge = env.buy(&terms);
        let sent = last_form(&env).remove("payment_intent_data[application_fee_amount]");
        assert_eq!(sent.as_deref(), fee);
        charge_of(&terms, &env.receive(&terms, &env.webhook()).unwrap());
        assert_eq!(env.refund(&terms, &charge, 0, 1_000), Some(Some(true)));
        for other in ["acct_2", ""] {
            let mut store = env.server.store();
            store.connected = other;
            let webhook = stripe::event(&store, stripe::session(&store, 0));
            drop(store);
            assert_eq!(new_client(&env, 0).read_webhook(&webhook), Ok(WebhookEvent::Nothing));
        }
    }
}

#[test]
fn phone_gets_the_mobile_product_where_that_is_possible() {
    let on_phone = Purchase { mobile_ip: Some([127, 0, 0, 9].into()), ..concert() };
    for (name, expected) in [("alipay", "QUICK_WAP_WAY"), ("wechatpay", "127.0.0.9")] {
        let env = TestEnv::new(name);
        let terms = env.terms(5_000, "CNY");
        let page = visit(&env, &terms, &on_phone);
        assert!(matches!(&page, NextAction::Address(url) if url.contains("%2Fback")));
        assert!(env.pay(&page) && last_request(&env).contains(expected));
        charge_of(&terms, &env.poll(&terms).unwrap());
    }
    // WeChat Pay falls back to a QR code if the payment began with one, or if mobile web (H5) is not enabled.
    let env = TestEnv::new("wechatpay");
    let terms = env.terms(5_000, "CNY");
    let code = visit(&env, &terms, &concert());
    assert_eq!(visit(&env, &terms, &on_phone), code);
    env.server.store().quirk = "no H5 contract";
    assert!(matches!(visit(&env, &env.terms(5_000, "CNY"), &on_phone), NextAction::Code(_)));
}

#[test]
fn link_carries_the_purchase_without_showing_it() {
    let link = Link { purchase: concert(), ..Link::for_return(&TestEnv::new("stripe").terms(5_000, "EUR")) };
    let sealed = link.sign(b"secret");
    assert_eq!(sealed, link.sign(b"secret"));
    assert_eq!(Link::verify(&sealed, b"secret"), Some(link));
    assert!(!String::from_utf8_lossy(&URL_SAFE_NO_PAD.decode(sealed).unwrap()).contains("example.org"));
}
