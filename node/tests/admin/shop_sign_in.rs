//! A buyer's sign-in email works once, and signing out ends the session.

use std::collections::BTreeMap;

use onsale_mocks::smtp::Smtp;

use super::shop_calls::{Buyer, filled};
use super::shop_health::until_health;
use crate::admin::client::{ApiCall, until};
use crate::admin::matrix::fixture::{OPERA, TestNode};

const ADDRESS: &str = "ada@buyer.example";

struct Email {
    code_page: String,
    code: String,
    link: String,
}

fn request_email(buyer: &mut Buyer<'_>, server: &Smtp) -> Email {
    let form = filled(&buyer.open("/en/sign-in", ""), &[("email", ADDRESS)]);
    let code_page = buyer.open("/en/sign-in", &form).header("location").to_owned();
    let text = until("the email arrives", || server.received().pop()).replace("=\r\n", "").replace("=\n", "");
    server.take();
    let word_after = |start: &str| text.split_once(start).unwrap().1.split_whitespace().next().unwrap().to_owned();
    Email {
        code_page,
        code: word_after("this code:"),
        link: format!("/en/sign-in/link/{}", word_after("/sign-in/link/")),
    }
}

fn is_signed_in(buyer: &mut Buyer<'_>) -> bool {
    buyer.open("/en/orders", "").text().contains(ADDRESS)
}

#[test]
fn email_works_once_and_signing_out_ends_the_session() {
    let node = TestNode::start_with(|config| config.notifications.destinations.clear());
    let server = Smtp::start();
    node.put_on_sale(node.add_event(OPERA));
    node.put("/v1/mail-server", &server.settings().to_string());
    let shop = until_health(&node.local, 0, 200, "ok");
    let browser = || Buyer { node: &node, shop: shop.clone(), cookies: BTreeMap::new() };
    let is_used = |path: &str, form: &str| {
        let request = ApiCall::anonymous(if form.is_empty() { "GET" } else { "POST" }, path).body(form);
        let reply =
            request.header("content-type", "application/x-www-form-urlencoded").without_redirects().send_to(&shop);
        reply.status == 422 && reply.text().contains("already been used")
    };

    // A mail scanner opens the link first, and the buyer clicks the button twice.
    let mut buyer = browser();
    let email = request_email(&mut buyer, &server);
    let scanned = filled(&browser().open(&email.link, ""), &[]);
    let form = filled(&buyer.open(&email.link, ""), &[]);
    for _ in 0..2 {
        buyer.open(&email.link, &form);
        assert!(is_signed_in(&mut buyer));
    }
    assert!(is_used(&email.link, "") && is_used(&email.link, &scanned));
    assert!(is_used(&email.code_page, &format!("code={}", email.code)));

    let mut copy = Buyer { cookies: buyer.cookies.clone(), ..browser() };
    assert!(is_signed_in(&mut copy));
    assert_eq!(buyer.open("/en/sign-out", "confirm=1").header("clear-site-data"), "\"storage\"");
    assert!(!is_signed_in(&mut copy));
    buyer.open(&email.link, &form);
    assert!(!is_signed_in(&mut buyer), "the form in the browser's history starts no new session");

    // A new email works at once, and its code uses up its link.
    let email = request_email(&mut buyer, &server);
    buyer.open(&email.code_page, &format!("code={}", email.code));
    assert!(is_signed_in(&mut buyer) && !is_signed_in(&mut copy));
    assert!(is_used(&email.link, ""));
}
