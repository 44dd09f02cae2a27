//! Unary calls that share a `Multiplex` stream: the node's side, and the client library's use of it.

use std::time::Duration;

use futures::future::join_all;
use onsale_client::{Client, Error, Hold, Rpc, api};
use onsale_grpc::Config;
use onsale_proto::channel::v1::multiplex_service_client::MultiplexServiceClient;
use prost::Message as _;
use tonic::Code;
use tonic::transport::Channel;

use super::fixture::{EVENT, TestNode};

const OPEN: &str = "onsale_rpc_in_flight{method=\"multiplex\"}";
const HOLDS: &str = "onsale_rpc_seconds_count{method=\"place_hold\"}";

fn metric(node: &TestNode, series: &str) -> u32 {
    let text = node.scrape();
    let value = text.lines().find_map(|line| line.strip_prefix(series));
    value.map_or(0, |it| it.trim().parse().unwrap())
}

fn hold(node: &TestNode) -> api::PlaceHoldRequest {
    api::PlaceHoldRequest { idempotency_key: node.key(), ..Hold::best(EVENT, 1).into() }
}

fn call<R: Rpc>(request: R) -> api::MultiplexCall {
    api::MultiplexCall {
        path: onsale_proto::PARTNER_METHODS[R::METHOD].path.into(),
        request: request.encode_to_vec().into(),
        ..Default::default()
    }
}

/// Sends calls in one message. Returns their results in the same order, and the number of messages that had them.
async fn exchange(
    node: &TestNode,
    partner: usize,
    mut calls: Vec<api::MultiplexCall>,
) -> (Vec<api::MultiplexResult>, usize) {
    for (call_id, call) in (0..).zip(&mut calls) {
        call.call_id = call_id;
    }
    let request = node.auth_as(partner, tokio_stream::once(api::MultiplexRequest { calls }));
    let mut client = MultiplexServiceClient::new(node.channel.clone());
    let mut responses = client.multiplex(request).await.unwrap().into_inner();
    let (mut results, mut messages) = (Vec::new(), 0);
    while let Some(response) = responses.message().await.unwrap() {
        results.extend(response.results);
        messages += 1;
    }
    results.sort_by_key(|it| it.call_id);
    (results, messages)
}

/// Returns a client whose stream to `node` is open.
async fn client(node: &TestNode, channels: Vec<Channel>) -> Client {
    let request = node.auth(());
    let bearer = request.metadata().get("authorization").unwrap();
    let key = bearer.to_str().unwrap().trim_start_matches("Bearer");
    let builder = Client::builder().channels(channels).api_key(key).multiplexing(true);
    let client = builder.attempt_timeout(Duration::from_secs(20)).build().unwrap();
    for _ in 0..10 {
        client.call(hold(node)).await.unwrap();
    }
    client
}

#[tokio::test]
async fn each_call_has_the_checks_and_metrics_of_its_rpc() {
    let config = Config { message_bytes_max: 1000, session_calls: 2, ..Config::default() };
    let node = TestNode::open_with(config, Default::default(), 4, 5).await;
    let calls = vec![
        call(hold(&node)),
        call(api::PlaceHoldRequest { pass_token: "x".repeat(1000), ..hold(&node) }),
        api::MultiplexCall { request: vec![0xff].into(), ..call(hold(&node)) },
        api::MultiplexCall { timeout_ms: 1, ..call(hold(&node)) },
        call(api::MultiplexRequest::default()),
    ];
    let (results, messages) = exchange(&node, 0, calls).await;
    assert_eq!(
        Vec::from_iter(results.iter().map(|it| Code::from_i32(it.code))),
        [Code::Ok, Code::InvalidArgument, Code::InvalidArgument, Code::DeadlineExceeded, Code::Unimplemented]
    );
    assert!(results[1].message.contains("1000 bytes"));
    assert!(messages >= 3, "only two calls may be outstanding");
    assert_eq!(metric(&node, HOLDS), 4);
    let held = api::PlaceHoldResponse::decode(results[0].payload.clone()).unwrap();
    let read = call(api::GetHoldRequest { event_id: EVENT, hold_id: held.hold_id, name_seats: false });
    for (partner, is_allowed) in [(0, true), (1, false)] {
        let (results, _) = exchange(&node, partner, vec![read.clone()]).await;
        assert_eq!(results[0].code == 0, is_allowed);
        assert!(results[0].is_leader);
    }
    node.set_leader(false).await;
    let read = api::MultiplexCall { timeout_ms: 20, ..read };
    assert!(!exchange(&node, 0, vec![read]).await.0[0].is_leader);
}

#[tokio::test]
async fn concurrent_callers_get_their_own_results_until_the_key_is_revoked() {
    let node = TestNode::open(40, 5).await;
    let client = client(&node, vec![node.channel.clone()]).await;
    assert_eq!(metric(&node, OPEN), 1);
    let holds = Vec::from_iter((0..200).map(|_| hold(&node)));
    let results = join_all(holds.iter().map(|it| client.call(it.clone()))).await;
    for (hold, result) in holds.iter().zip(results) {
        assert_eq!(result.unwrap().hold_id, hold.idempotency_key);
    }
    let invalid = api::PlaceHoldRequest::from(Hold::best(EVENT, 65_537));
    assert_eq!(client.call(invalid).await.unwrap_err().fields, ["lines[0].quantity"]);

    node.set_committing(false);
    let hurried = client.with_timeout(Duration::from_millis(300));
    let error = hurried.call(hold(&node)).await.unwrap_err();
    assert!(matches!(error, Error::Unknown(_)), "{error}");
    node.set_committing(true);
    node.revoke();
    let error = client.call(hold(&node)).await.unwrap_err();
    assert!(error.reason.starts_with("API_KEY_"), "{error}");
}

#[tokio::test]
async fn calls_stay_with_a_leader_until_it_stops() {
    // Each of these nodes leads its own copy of the event.
    let mut nodes = vec![TestNode::open(8, 5).await, TestNode::open(8, 5).await];
    let channels = Vec::from_iter(nodes.iter().map(|it| it.channel.clone()));
    let client = client(&nodes[0], channels).await;
    let next = || client.call(api::PlaceHoldRequest::from(Hold::best(EVENT, 1)));
    let before = metric(&nodes[1], HOLDS);
    for _ in 0..10 {
        next().await.unwrap();
    }
    let served = metric(&nodes[1], HOLDS) - before;
    assert!(served == 0 || served == 10, "{served}");
    nodes.remove(usize::from(served > 0)).shut_down().await;
    for _ in 0..10 {
        next().await.unwrap();
    }
    assert_eq!(client.stats().retries, 1);
}

#[tokio::test]
async fn timeout_includes_the_wait_behind_other_calls() {
    let config = Config { session_calls: 1, ..Config::default() };
    let node = TestNode::open_with(config, Default::default(), 4, 5).await;
    node.set_committing(false);
    let calls = [300, 100, 1].map(|timeout_ms| api::MultiplexCall { timeout_ms, ..call(hold(&node)) });
    let (results, _) = exchange(&node, 0, calls.into()).await;
    // Only the first was proposed, and has an unknown outcome.
    assert_ne!(results[1].message, results[0].message);
    assert_eq!(results[1].message, results[2].message);
}
