//! Tests the rate, error and duration metrics of partner calls.

use std::time::Duration;

use onsale_proto::channel::v1::sales_service_client::SalesServiceClient;
use onsale_proto::channel::v1::session_call::Call;
use onsale_proto::channel::v1::*;
use tonic::Request;

use super::fixture::TestNode;
use super::selling::{best, new_hold};
use super::session::{Session, hold_one};

/// Returns the value of one series, or 0 if it is absent.
fn value(text: &str, series: &str) -> f64 {
    let sample = text.lines().find_map(|line| line.strip_prefix(series));
    sample.map_or(0.0, |value| value.trim().parse().unwrap())
}

#[tokio::test]
async fn calls_are_counted_by_method_and_code_and_timed() {
    let node = TestNode::open(5, 5).await;
    let mut sales = SalesServiceClient::new(node.channel.clone());
    for _ in 0..3 {
        let request = node.auth(new_hold(&node, best(1)));
        sales.place_hold(request).await.unwrap();
    }
    let no_key = Request::new(new_hold(&node, best(1)));
    sales.place_hold(no_key).await.unwrap_err();
    let no_seats = node.auth(new_hold(&node, best(0)));
    sales.place_hold(no_seats).await.unwrap_err();

    let text = node.scrape();
    let requests = |method, code| {
        let labels = format!("{{code=\"{code}\",method=\"{method}\"}}");
        value(&text, &format!("onsale_rpc_requests_total{labels}"))
    };
    assert_eq!(requests("place_hold", "OK"), 3.0);
    assert_eq!(requests("place_hold", "UNAUTHENTICATED"), 1.0);
    assert_eq!(requests("place_hold", "INVALID_ARGUMENT"), 1.0);
    let timed = "onsale_rpc_seconds_count{method=\"place_hold\"}";
    assert_eq!(value(&text, timed), 5.0);
    let in_flight = "onsale_rpc_in_flight{method=\"place_hold\"}";
    assert_eq!(value(&text, in_flight), 0.0);
    let answered = "onsale_gateway_answer_seconds_count{command=\"hold\",entry=\"unary\"}";
    assert_eq!(value(&text, answered), 3.0);
}

#[tokio::test]
async fn connections_are_counted_while_they_are_open() {
    let node = TestNode::open(1, 5).await;
    let connections = || value(&node.scrape(), "onsale_rpc_connections");
    let await_count = async |count: f64| {
        let counted = async {
            while connections() != count {
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        };
        let waited = tokio::time::timeout(Duration::from_secs(10), counted).await;
        waited.unwrap_or_else(|_| panic!("expected {count}, found {}", connections()));
    };
    await_count(1.0).await;
    let others = [node.connect().await, node.connect().await];
    await_count(3.0).await;
    drop(others);
    await_count(1.0).await;
}

#[tokio::test]
async fn sessions_are_counted_by_message_and_when_they_end() {
    let node = TestNode::open(5, 5).await;
    let mut session = Session::open(&node).await;
    let nested =
        |call_id, quantity| SessionCall { call_id, call: Some(Call::PlaceHold(new_hold(&node, best(quantity)))) };
    // One message carries four calls in the packed binary form, and two as nested protobuf, one of them invalid.
    let packed = (1..=4).flat_map(|id| hold_one(id, &node.key())).collect();
    session.send(vec![nested(5, 1), nested(6, 0)], packed).await;
    session.receive(4, 2).await;

    let text = node.scrape();
    for (series, expected) in [
        ("onsale_session_messages_total", 1.0),
        ("onsale_session_calls_total{form=\"packed\"}", 4.0),
        ("onsale_session_calls_total{form=\"nested\"}", 1.0),
        ("onsale_session_refused_calls_total", 1.0),
        ("onsale_rpc_in_flight{method=\"session\"}", 1.0),
        ("onsale_gateway_calls_under_way", 0.0),
    ] {
        assert_eq!(value(&text, series), expected, "{series}");
    }
    let holds = "command=\"hold\",entry=\"session\"";
    for series in [
        format!("onsale_gateway_answer_seconds_count{{{holds}}}"),
        format!("onsale_gateway_answered_calls_total{{{holds},outcome=\"done\"}}"),
        "onsale_gateway_calls_total{command=\"hold\",to=\"here\"}".to_owned(),
    ] {
        assert_eq!(value(&text, &series), 5.0, "{series}");
    }

    // A malformed message ends the stream. The session is counted as a request only when it ends.
    let ended = "onsale_rpc_requests_total{code=\"INVALID_ARGUMENT\",method=\"session\"}";
    assert_eq!(value(&text, ended), 0.0);
    session.send(vec![], vec![1, 2, 3]).await;
    session.responses.message().await.unwrap_err();
    let text = node.scrape();
    assert_eq!(value(&text, ended), 1.0);
    let in_flight = "onsale_rpc_in_flight{method=\"session\"}";
    assert_eq!(value(&text, in_flight), 0.0);
}
