//! What a provider's page is told, and how its payment is found again.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use payments::account::{AccountConfig, Begun, Connect, Heard, Purchase, Terms};
use payments::link::Link;

use crate::providers::particulars::after_hours;
use crate::providers::stage::{Stage, charge_of};
use crate::providers::twins::{now_s, stripe};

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
        phone: None,
    }
}

/// Opens the page through a node that knows nothing of the payment.
fn visit(stage: &Stage, terms: &Terms, purchase: &Purchase) -> Begun {
    after_hours(stage, 0)
        .begin_for(terms, now_s() + 600, purchase)
        .unwrap()
}

fn last_request(stage: &Stage) -> String {
    stage.server.books().trades.last().unwrap().request.clone()
}

fn last_form(stage: &Stage) -> BTreeMap<String, String> {
    serde_urlencoded::from_str(&last_request(stage)).unwrap()
}

#[test]
fn page_describes_the_purchase_and_a_changed_description_finds_the_same_payment() {
    let expected: [(&str, &[&str]); 4] = [
        (
            "stripe",
            &[SUMMARY, "de", "ada@example.org", "ARENA", "sepa_debit"],
        ),
        ("paypal", &[SUMMARY, "de-DE", "ada@example.org", "ARENA"]),
        ("alipay", &[SUMMARY]),
        ("wechatpay", &[SUMMARY]),
    ];
    for (name, values) in expected {
        let stage = Stage::new(name);
        let terms = stage.terms(5_000, "CNY");
        let first = visit(&stage, &terms, &concert());
        if matches!(name, "stripe" | "paypal") {
            let renamed = Purchase {
                event: "Autumn concert".into(),
                ..concert()
            };
            assert_eq!(visit(&stage, &terms, &renamed), first);
        }
        assert!(stage.pay(&first));
        charge_of(&terms, &stage.ask(&terms).unwrap());
        assert_eq!(stage.tally(&terms).begun, 1);
        let sent = if name == "stripe" {
            format!("{:?}", last_form(&stage))
        } else {
            last_request(&stage)
        };
        for value in values {
            assert!(sent.contains(&format!("{value:?}")), "{value}: {sent}");
        }
    }
}

#[test]
fn page_names_the_event_although_polling_came_first() {
    for name in ["stripe", "paypal"] {
        let stage = Stage::new(name);
        let terms = stage.terms(5_000, "EUR");
        assert_eq!(stage.ask(&terms), Some(vec![]));
        visit(&stage, &terms, &concert());
        assert!(last_request(&stage).contains("Summer"), "{name}");
    }
}

#[test]
fn stripe_page_does_without_a_rejected_detail() {
    let stage = Stage::new("stripe");
    for quirk in [
        "rejects customer_email",
        "rejects excluded_payment_method_types",
    ] {
        stage.server.books().quirk = quirk;
        assert!(stage.pay(&visit(&stage, &stage.terms(5_000, "EUR"), &concert())));
    }
    assert_eq!(last_form(&stage)["payment_method_types[0]"], "card");
    stage.server.books().quirk = "";
    visit(
        &stage,
        &stage.terms(5_000, "EUR"),
        &Purchase {
            is_instant_only: false,
            ..concert()
        },
    );
    assert!(!last_request(&stage).contains("payment_method_types"));
}

#[test]
fn polling_stripe_from_another_node_creates_nothing_and_lists_once() {
    let stage = Stage::new("stripe");
    let open: Vec<_> = (0..120).map(|_| stage.terms(5_000, "EUR")).collect();
    for terms in &open {
        visit(&stage, terms, &concert());
    }
    let leader = after_hours(&stage, 0);
    assert!(open.iter().all(|terms| leader.ask(terms).unwrap().is_open));
    assert_eq!(stage.server.books().listings, 2);

    let late = stage.terms(5_000, "EUR");
    assert!(leader.ask(&late).unwrap().is_open);
    assert_eq!(stage.server.books().creations, 120);
    assert!(stage.pay(&visit(&stage, &late, &concert())));
    assert_eq!(leader.ask(&late).unwrap().charges.len(), 1);
}

#[test]
fn stripe_connect_takes_and_returns_the_fee_and_ignores_other_accounts() {
    for (fee_basis_points, fee_fixed, fee) in [
        (250, 30, Some("155")),
        (0, 9_000, Some("5000")),
        (0, 0, None),
    ] {
        let mut stage = Stage::new("stripe");
        stage.server.books().connected = "acct_1";
        stage.restart(|config| {
            if let Some(AccountConfig::Stripe { connect, .. }) = &mut config.account {
                *connect = Some(Connect {
                    account: "acct_1".into(),
                    fee_basis_points,
                    fee_fixed,
                });
            }
        });
        let terms = stage.terms(5_000, "EUR");
        let charge = stage.buy(&terms);
        let sent = last_form(&stage).remove("payment_intent_data[application_fee_amount]");
        assert_eq!(sent.as_deref(), fee);
        charge_of(&terms, &stage.hear(&terms, &stage.news()).unwrap());
        assert_eq!(stage.refund(&terms, &charge, 0, 1_000), Some(Some(true)));
        for other in ["acct_2", ""] {
            let mut books = stage.server.books();
            books.connected = other;
            let webhook = stripe::event(&books, stripe::session(&books, 0));
            drop(books);
            assert_eq!(after_hours(&stage, 0).hear(&webhook), Ok(Heard::Nothing));
        }
    }
}

#[test]
fn phone_gets_the_mobile_product_where_that_is_possible() {
    let on_phone = Purchase {
        phone: Some([127, 0, 0, 9].into()),
        ..concert()
    };
    for (name, mark) in [("alipay", "QUICK_WAP_WAY"), ("wechatpay", "127.0.0.9")] {
        let stage = Stage::new(name);
        let terms = stage.terms(5_000, "CNY");
        let page = visit(&stage, &terms, &on_phone);
        assert!(matches!(&page, Begun::Address(url) if url.contains("%2Fback")));
        assert!(stage.pay(&page) && last_request(&stage).contains(mark));
        charge_of(&terms, &stage.ask(&terms).unwrap());
    }
    let stage = Stage::new("wechatpay");
    let terms = stage.terms(5_000, "CNY");
    let code = visit(&stage, &terms, &concert());
    assert_eq!(visit(&stage, &terms, &on_phone), code);
    stage.server.books().quirk = "no H5 contract";
    assert!(matches!(
        visit(&stage, &stage.terms(5_000, "CNY"), &on_phone),
        Begun::Code(_)
    ));
}

#[test]
fn link_carries_the_purchase_without_showing_it() {
    let link = Link {
        purchase: concert(),
        ..Link::bare(&Stage::new("stripe").terms(5_000, "EUR"))
    };
    let sealed = link.seal(b"secret");
    assert_eq!(sealed, link.seal(b"secret"));
    assert_eq!(Link::open(&sealed, b"secret"), Some(link));
    assert!(
        !String::from_utf8_lossy(&URL_SAFE_NO_PAD.decode(sealed).unwrap()).contains("example.org")
    );
}
