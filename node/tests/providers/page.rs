//! What a buyer sees at the node's payment link, and what an operator sees of rejected webhooks.

use payments::account::wire::Message;
use proto::channel::v1::PaymentState;

use crate::providers::server::{Fault, Reply};
use crate::providers::stage::until;
use crate::providers::venue::Venue;

fn text(reply: &Reply) -> &str {
    str::from_utf8(&reply.message.body).unwrap()
}

#[test]
fn the_page_tells_refusals_from_outages_and_rate_limits() {
    let venue = Venue::open("stripe", 1);
    for (fault, status, words, state) in [
        (Fault::Busy(429, 0), 303, "", PaymentState::Awaiting),
        (
            Fault::Busy(503, 0),
            503,
            "cannot be reached",
            PaymentState::Awaiting,
        ),
        (
            Fault::Busy(401, 0),
            422,
            "at present",
            PaymentState::Awaiting,
        ),
        (Fault::Busy(400, 0), 422, "HTTP 400", PaymentState::Over),
        (
            Fault::Busy(429, 60),
            202,
            "continues automatically",
            PaymentState::Awaiting,
        ),
    ] {
        let payment = venue.start_payments(1).remove(0);
        let mut books = venue.stage.server.books();
        books.fault = Some((books.requests + 1, fault));
        drop(books);
        let page = venue.visit(&payment, &Message::default());
        assert_eq!(page.status, status, "{fault:?}");
        assert!(text(&page).contains(words), "{}", text(&page));
        assert_eq!(page.message.header("refresh").is_empty(), status != 202);
        let payment = venue.reload(&payment);
        assert_eq!(payment.state(), state, "{fault:?}");
        assert_eq!(payment.refusal.is_empty(), state != PaymentState::Over);
    }
}

#[test]
fn a_phone_gets_a_link_to_wechat_pay_instead_of_a_code() {
    let venue = Venue::open("wechatpay", 1);
    let (phone, computer) = (
        "Mozilla/5.0 (iPhone) Mobile/15E148",
        "Mozilla/5.0 (X11; Linux x86_64)",
    );
    let payments = venue.start_payments(2);
    for (payment, agent, expected) in [
        (
            0,
            "Mozilla/5.0 (iPhone) MicroMessenger/8.0",
            "in your browser",
        ),
        (0, phone, "redirect_url="),
        (0, computer, "already open"),
        (0, phone, "redirect_url="),
        (1, computer, "1 × Concert"),
    ] {
        let headers = Reply::text(0, "").header("user-agent", agent).header(
            "x-forwarded-for",
            "unknown, 192.168.1.4, 203.0.113.9, 10.0.0.1",
        );
        let page = venue.visit(&payments[payment], &headers.message);
        assert!(text(&page).contains(expected), "{agent}: {}", text(&page));
    }
    assert_eq!(venue.reload(&payments[0]).state(), PaymentState::Awaiting);
    assert!(
        venue.stage.server.books().trades[0]
            .request
            .contains("203.0.113.9")
    );
}

#[test]
fn rejected_webhooks_are_counted_and_logged_once() {
    for provider in ["sandbox", "stripe"] {
        let venue = Venue::open(provider, 1);
        let unsigned = Reply::text(0, "{}").message;
        assert_eq!(
            [venue.deliver(&unsigned), venue.deliver(&unsigned)],
            [401; 2]
        );
        until("both are counted, and one is logged", || {
            let counted = venue.metric("onsale_provider_webhooks_total{outcome=\"rejected\"}");
            let log = std::fs::read_to_string(&venue.local.nodes()[0].log).unwrap();
            (counted == 2 && log.matches("a payment webhook was rejected").count() == 1)
                .then_some(())
        });
    }
}
