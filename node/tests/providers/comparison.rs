//! Tests the comparison of a real node with each provider. The tests pay and refund with a client of their own and
//! deliver no webhook, so only the provider knows about the money.

use onsale_payments::PaymentId;
use onsale_payments::account::PaymentTerms;
use onsale_proto::channel::v1::{Payment, PaymentState};
use onsale_server::config::Config;
use serde_json::{Value, json};

use crate::admin::client::ApiCall;
use crate::providers::fixture::Venue;
use crate::providers::mock_apis::{now_s, stripe};
use crate::providers::safety::{problem, wait_slowly};
use crate::providers::test_env::{TestEnv, wait_for};

const PRICE: i64 = 2_500;

fn call(venue: &Venue, method: &'static str, path: &str, body: &Value) -> Value {
    let call = ApiCall::new(&venue.local, method, path);
    let call = if body.is_null() { call } else { call.body(&body.to_string()) };
    let reply = call.send_to(&venue.local.nodes()[0].http_address);
    assert!(reply.status < 300, "{path}: {}", reply.text());
    reply.json()
}

fn terms(venue: &Venue, order: u128) -> PaymentTerms {
    PaymentTerms { id: PaymentId { event: venue.events[0], order }, ..venue.env.terms(PRICE, "CNY") }
}

fn order_of(payment: &Payment) -> uuid::Uuid {
    uuid::Uuid::from_slice(&payment.order_id).unwrap()
}

/// Compares from a day whose statement is published, and returns the account's state afterwards.
fn compare(venue: &Venue) -> Value {
    let since = jiff::Timestamp::from_second(now_s() as i64 - 2 * 86_400).unwrap().to_string();
    let path = format!("/v1/payment-accounts/{}/compare", venue.env.config.name);
    let started = call(venue, "POST", &path, &json!({ "since": since }));
    wait_for("the comparison ends", || {
        std::thread::sleep(std::time::Duration::from_millis(100));
        let state = call(venue, "GET", "/v1/payment-comparisons", &Value::Null)["accounts"][0].take();
        assert!(state["failure"].is_null(), "{state}");
        (state["last_at"] != started["last_at"]).then_some(state)
    })
}

fn kinds(findings: &Value) -> Vec<&str> {
    let mut kinds = Vec::from_iter(findings.as_array().unwrap().iter().map(|it| it["kind"].as_str().unwrap()));
    kinds.sort_unstable();
    kinds
}

pub fn what_only_the_provider_knows_is_recorded_once(name: &str) {
    let venue = Venue::open(name, 1);
    let (env, payments) = (&venue.env, venue.start_payments(3));
    let [paid, whole, part] = [0, 1, 2].map(|i| terms(&venue, order_of(&payments[i]).as_u128()));
    env.buy(&paid);
    env.assert_refunded(&whole, &env.buy(&whole), 0, PRICE);
    env.assert_refunded(&part, &env.buy(&part), 0, 1_000);
    // Another installation shares the account. One of its payments even names our event.
    let others = [env.terms(PRICE, "CNY"), terms(&venue, 99)];
    for other in &others {
        env.buy(other);
    }

    let state = compare(&venue);
    assert_eq!(kinds(&state["differences"]), ["refund_without_tickets", "unknown_order"], "{state}");
    assert_eq!(venue.reload(&payments[0]).state(), PaymentState::Paid);
    assert_eq!([1, 2].map(|i| venue.reload(&payments[i]).refunded), [PRICE, 1_000]);
    assert_eq!(venue.local.api().event_linearizable(venue.events[0]).unwrap().seats.sold, 2);
    assert_eq!(call(&venue, "GET", "/v1/payments", &Value::Null)["unmatched"], 0);

    // Cancelling the order pays only what the lost refund left.
    call(
        &venue,
        "POST",
        &format!("/v1/events/{}/orders/{}/cancel", venue.events[0], order_of(&payments[2])),
        &Value::Null,
    );
    wait_for("the rest is refunded", || (env.tally(&part).refunds == [1_000, 1_500]).then_some(()));
    assert_eq!(env.tally(&whole).refunds, [PRICE]);
    assert!(others.iter().all(|it| env.tally(it).refunds.is_empty()));

    let path = format!("/v1/payment-accounts/{name}/dismiss");
    let left = call(&venue, "POST", &path, &json!({ "charge": state["differences"][0]["charge"] }));
    assert_eq!(left["differences"], json!([state["differences"][1]]));
}

#[test]
fn unknown_dispute_status_raises_a_problem_until_the_provider_decides() {
    let venue = Venue::open("stripe", 1);
    let payment = venue.start_payments(1).remove(0);
    let charge = venue.env.buy(&terms(&venue, order_of(&payment).as_u128()));
    venue.env.server.store().quirk = "dispute in_arbitration";
    let webhook = stripe::event(&venue.env.server.store(), json!({ "object": "dispute", "charge": charge }));
    assert_eq!(venue.deliver(&webhook), 200);
    assert!(wait_slowly("it is a problem", || problem(&venue, "provider_differences")).contains("stripe"));
    wait_for("it is counted", || (venue.metric("onsale_provider_differences") == 1).then_some(()));

    venue.env.server.store().quirk = "dispute lost";
    assert_eq!(kinds(&compare(&venue)["repairs"]), ["dispute"]);
    assert_eq!(venue.local.api().event_linearizable(venue.events[0]).unwrap().seats.sold, 0);
    wait_for("the difference ends", || (venue.metric("onsale_provider_differences") == 0).then_some(()));
}

#[test]
fn unmatched_money_is_refunded_after_its_deadline_unless_its_event_is_unknown() {
    let mut config = Config::default();
    config.payment.refund_unmatched_after_s = 1;
    let venue = Venue::start_with(TestEnv::new("stripe"), 1, config);
    compare(&venue);
    let [foreign, stray] = [venue.env.terms(PRICE, "CNY"), terms(&venue, 99)].map(|terms| {
        venue.env.buy(&terms);
        assert_eq!(venue.deliver(&venue.env.webhook()), 200);
        terms
    });
    wait_for("the stray is refunded", || (venue.env.tally(&stray).refunds == [PRICE]).then_some(()));
    assert!(venue.env.tally(&foreign).refunds.is_empty());
}
