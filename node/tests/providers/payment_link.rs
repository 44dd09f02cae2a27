//! Tests the page that a node serves at a payment link, and how rejected webhooks are reported to operators.

use onsale_payments::account::wire::Message;
use onsale_proto::channel::v1::PaymentState;

use crate::providers::fixture::Venue;
use crate::providers::server::{Fault, Reply};
use crate::providers::test_env::wait_for;

fn text(reply: &Reply) -> &str {
    str::from_utf8(&reply.message.body).unwrap()
}

#[test]
fn page_distinguishes_refusals_outages_and_rate_limits() {
    use PaymentState::{Awaiting, Over};
    let venue = Venue::open("stripe", 1);
    // The provider's status and `Retry-After`, then the page's expected status and text, and the payment's state.
    for (fault, status, expected, state) in [
        (Fault::Busy(429, 0), 303, "", Awaiting),
        (Fault::Busy(503, 0), 503, "cannot be reached", Awaiting),
        (Fault::Busy(401, 0), 422, "at present", Awaiting),
        (Fault::Busy(400, 0), 422, "HTTP 400", Over),
        (Fault::Busy(429, 60), 202, "continues automatically", Awaiting),
    ] {
        let payment = venue.start_payments(1).remove(0);
        venue.env.server.fail_request(1, fault);
        let page = venue.visit(&payment, &Message::default());
        assert_eq!(page.status, status, "{fault:?}");
        assert!(text(&page).contains(expected), "{}", text(&page));
        assert_eq!(page.message.header("refresh").is_empty(), status != 202);
        let payment = venue.reload(&payment);
        assert_eq!(payment.state(), state, "{fault:?}");
        assert_eq!(payment.refusal.is_empty(), state != Over);
    }
}

#[test]
fn a_phone_gets_a_link_to_wechat_pay_instead_of_a_code() {
    let venue = Venue::open("wechatpay", 1);
    let phone = "Mozilla/5.0 (iPhone) Mobile/15E148";
    let wechat = "Mozilla/5.0 (iPhone) MicroMessenger/8.0";
    let computer = "Mozilla/5.0 (X11; Linux x86_64)";
    let payments = venue.start_payments(2);
    for (payment, agent, expected) in [
        (0, wechat, "in your browser"),
        (0, phone, "redirect_url="),
        (0, computer, "already open"),
        (0, phone, "redirect_url="),
        (1, computer, "1 × Concert"),
    ] {
        // `Reply` only serves to build the headers. The provider must get the first public address of the proxy chain.
        let proxy_chain = "unknown, 192.168.1.4, 203.0.113.9, 10.0.0.1";
        let headers = Reply::text(0, "").header("user-agent", agent);
        let headers = headers.header("x-forwarded-for", proxy_chain);
        let page = venue.visit(&payments[payment], &headers.message);
        assert!(text(&page).contains(expected), "{agent}: {}", text(&page));
    }
    assert_eq!(venue.reload(&payments[0]).state(), PaymentState::Awaiting);
    assert!(venue.env.server.store().trades[0].request.contains("203.0.113.9"));
}

#[test]
fn rejected_webhooks_are_counted_and_logged_once() {
    for provider in ["sandbox", "stripe"] {
        let venue = Venue::open(provider, 1);
        let unsigned = Reply::text(0, "{}").message;
        assert_eq!([venue.deliver(&unsigned), venue.deliver(&unsigned)], [401; 2]);
        wait_for("both are counted, and one is logged", || {
            let counted = venue.metric("onsale_provider_webhooks_total{outcome=\"rejected\"}");
            let log = std::fs::read_to_string(&venue.local.nodes()[0].log).unwrap();
            (counted == 2 && log.matches("a payment webhook was rejected").count() == 1).then_some(())
        });
    }
}

#[test]
fn webhook_for_an_unknown_account_counts_as_rejected() {
    let venue = Venue::open("sandbox", 1);
    let call = crate::admin::client::ApiCall::anonymous("POST", "/payments/misspelt/webhook");
    let reply = call.body("{}").send_to(&venue.local.nodes()[0].http_address);
    assert_eq!(reply.status, 404);
    wait_for("it is counted", || {
        (venue.metric("onsale_provider_webhooks_total{outcome=\"rejected\"}") == 1).then_some(())
    });
}
