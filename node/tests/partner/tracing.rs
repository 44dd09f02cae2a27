//! Checks that a sampled call yields one trace across all nodes involved, and that other calls yield none.
//!
//! A *part* is the spans that one node exports for a call. The *owner* is the node that leads the event's sale.

use std::collections::{BTreeSet, HashMap, HashSet};

use onsale_core::ids::SaleId;
use onsale_engine::trace::{TracePart, context};
use onsale_proto::channel::v1::sales_service_client::SalesServiceClient;
use onsale_proto::channel::v1::session_service_client::SessionServiceClient;
use onsale_proto::channel::v1::*;
use opentelemetry::trace::{SpanKind, Status};
use opentelemetry::{SpanId, Value};
use opentelemetry_sdk::trace::SpanData as Span;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::metadata::MetadataMap;
use tonic::{Code, Request};
use tonic_prost::ProstCodec;

use super::cluster::{self, TestCluster};
use super::fixture::{EVENT, TestNode};
use super::selling::{best, new_hold};
use super::session::hold_one;

const TRACE: &str = "4bf92f3577b34da6a3ce929d0e0e4736";
const CALLER: &str = "00f067aa0ba902b7";

fn traced<T>(mut request: Request<T>, is_sampled: bool) -> Request<T> {
    let flags = if is_sampled { "01" } else { "00" };
    let parent = format!("00-{TRACE}-{CALLER}-{flags}");
    let metadata = request.metadata_mut();
    metadata.insert("traceparent", parent.parse().expect("ASCII"));
    metadata.insert("tracestate", "shop=1,other=a:b".parse().expect("ASCII"));
    request
}

/// Parses the `traceparent` header of a response.
fn traceparent(metadata: &MetadataMap) -> Option<context::Parent> {
    context::read(metadata.get("traceparent")?.to_str().ok()?)
}

fn find_span<'a>(spans: &'a [Span], name: &str) -> &'a Span {
    let mut found = spans.iter().filter(|span| span.name == name);
    let span = found.next();
    let span = span.unwrap_or_else(|| panic!("no {name} in {spans:?}"));
    assert!(found.next().is_none(), "{name} occurs twice");
    span
}

fn attr(span: &Span, key: &str) -> Option<Value> {
    let entry = span.attributes.iter().find(|it| it.key.as_str() == key);
    entry.map(|it| it.value.clone())
}

fn id(span: &Span) -> SpanId {
    span.span_context.span_id()
}

fn assert_within(inner: &Span, outer: &Span) {
    assert!(inner.start_time <= inner.end_time, "{inner:?}");
    assert!(outer.start_time <= inner.start_time && inner.end_time <= outer.end_time, "{inner:?} in {outer:?}");
}

/// Asserts that span IDs are unique, and that each span's parent is another span or the caller.
fn assert_connected(parts: &[TracePart], caller: SpanId) {
    let spans: Vec<&Span> = parts.iter().flat_map(|part| &part.spans).collect();
    let ids: HashSet<SpanId> = spans.iter().map(|span| id(span)).collect();
    assert_eq!(ids.len(), spans.len());
    for span in spans {
        assert!(span.parent_span_id == caller || ids.contains(&span.parent_span_id), "{span:?}");
    }
}

fn caller() -> SpanId {
    SpanId::from_hex(CALLER).unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_trace_covers_the_node_that_was_called_and_the_owner() {
    let cluster = TestCluster::open(3, 1).await;
    let sale = SaleId(cluster::EVENT);
    let owns = |index: &usize| cluster.nodes[*index].sales.get(sale).is_some();
    let owner = (0..3).find(owns).expect("one node owns the sale");
    let entry = (owner + 1) % 3;
    let mut sales = SalesServiceClient::new(cluster.nodes[entry].channel.clone());
    // Warm up with an untraced call, because the connection between the two nodes may not be open yet.
    let warm_up = cluster.auth(cluster.hold_request());
    sales.place_hold(warm_up).await.unwrap();
    let request = traced(cluster.auth(cluster.hold_request()), true);
    let response = sales.place_hold(request).await.unwrap();
    let parent = traceparent(response.metadata()).unwrap();
    let log_index = response.into_inner().log_index;

    let entry_parts = cluster.nodes[entry].traces.parts(1).await;
    let owner_parts = cluster.nodes[owner].traces.parts(1).await;
    assert_eq!((entry_parts.len(), owner_parts.len()), (1, 1));
    let parts = [entry_parts[0].clone(), owner_parts[0].clone()];
    for span in parts.iter().flat_map(|part| &part.spans) {
        assert_eq!(span.span_context.trace_id().to_string(), TRACE);
        assert_eq!(span.span_context.trace_state().header(), "shop=1,other=a:b");
    }
    assert_eq!(parts[0].node_id, entry as u64 + 1);
    assert_eq!(parts[1].node_id, owner as u64 + 1);
    assert_connected(&parts, caller());

    // The node that was called: the rpc's span contains the forwarding and the reply.
    let call = find_span(&parts[0].spans, "place_hold");
    assert_eq!((id(call), call.parent_span_id), (parent.span_id.into(), caller()));
    assert_eq!(call.span_kind, SpanKind::Server);
    assert_eq!(attr(call, "rpc.grpc.status_code"), Some(Value::I64(0)));
    let gateway = find_span(&parts[0].spans, "gateway");
    assert_eq!((gateway.parent_span_id, &gateway.span_kind), (id(call), &SpanKind::Client));
    let to = Value::I64(owner as i64 + 1);
    assert_eq!(attr(gateway, "onsale.to_node"), Some(to));
    assert_within(gateway, call);
    let link = find_span(&parts[0].spans, "link");
    assert_eq!(link.parent_span_id, id(gateway));
    assert_within(link, gateway);
    assert_within(find_span(&parts[0].spans, "reply"), call);

    // The owner: the sale's span contains its four stages, in order.
    let sale = find_span(&parts[1].spans, "sale");
    assert_eq!((sale.parent_span_id, &sale.span_kind), (id(gateway), &SpanKind::Server));
    assert_eq!(attr(sale, "onsale.log_index"), Some(Value::I64(log_index as i64)));
    // The nodes share this machine's clock, so the owner's span lies within the gateway's.
    assert_within(sale, gateway);
    let mut from = sale.start_time;
    for stage in ["mailbox", "collect", "log", "decide"] {
        let span = find_span(&parts[1].spans, stage);
        assert_eq!(span.parent_span_id, id(sale));
        assert_within(span, sale);
        assert!(from <= span.start_time, "{stage} is out of order");
        from = span.end_time;
    }
    for node in &cluster.nodes {
        assert!(node.traces.count() <= 1, "the untraced call was exported");
    }
    cluster.shut_down().await;
}

#[tokio::test]
async fn owner_that_is_called_directly_exports_the_whole_trace() {
    let node = TestNode::open(5, 5).await;
    let mut sales = SalesServiceClient::new(node.channel.clone());
    let request = traced(node.auth(new_hold(&node, best(1))), true);
    sales.place_hold(request).await.unwrap();
    let parts = node.traces.parts(1).await;
    assert_eq!(parts.len(), 1);
    assert_connected(&parts, caller());
    let spans = &parts[0].spans;
    let gateway = find_span(spans, "gateway");
    assert_eq!(attr(gateway, "onsale.to_node"), Some("here".into()));
    assert_eq!(find_span(spans, "sale").parent_span_id, id(gateway));
    let mut names: Vec<&str> = spans.iter().map(|span| &*span.name).collect();
    names.sort_unstable();
    let stages = ["collect", "decide", "gateway", "log", "mailbox"];
    assert_eq!(names[..5], stages);
    assert_eq!(names[5..], ["place_hold", "reply", "sale"]);
}

#[tokio::test]
async fn unsampled_calls_are_traced_only_with_a_sampling_ratio() {
    let node = TestNode::open(5, 5).await;
    let mut sales = SalesServiceClient::new(node.channel.clone());
    let plain = sales.place_hold(node.auth(new_hold(&node, best(1))));
    let plain = plain.await.unwrap();
    assert!(traceparent(plain.metadata()).is_none());
    let unsampled = traced(node.auth(new_hold(&node, best(1))), false);
    let unsampled = sales.place_hold(unsampled).await.unwrap();
    assert!(traceparent(unsampled.metadata()).is_none());

    node.tracer.set_ratio(1.0).unwrap();
    let sampled = sales.place_hold(node.auth(new_hold(&node, best(1))));
    let sampled = sampled.await.unwrap();
    let parent = traceparent(sampled.metadata()).unwrap();
    let parts = node.traces.parts(1).await;
    assert_eq!(parts.len(), 1, "the earlier calls were exported");
    assert_eq!(parts[0].spans[0].span_context.trace_id(), parent.trace_id.into());
    assert_eq!(parts[0].spans[0].parent_span_id, SpanId::INVALID, "expected a root span");

    node.tracer.set_ratio(0.0).unwrap();
    let again = sales.place_hold(node.auth(new_hold(&node, best(1))));
    assert!(traceparent(again.await.unwrap().metadata()).is_none());
    assert_eq!(node.traces.count(), 1);
}

#[tokio::test]
async fn refused_call_is_traced_only_if_authenticated() {
    let node = TestNode::open(5, 5).await;
    let mut sales = SalesServiceClient::new(node.channel.clone());
    let anonymous = traced(Request::new(new_hold(&node, best(1))), true);
    let refused = sales.place_hold(anonymous).await.unwrap_err();
    assert_eq!(refused.code(), Code::Unauthenticated);
    assert!(traceparent(refused.metadata()).is_none());
    let no_seats = traced(node.auth(new_hold(&node, best(0))), true);
    let refused = sales.place_hold(no_seats).await.unwrap_err();
    assert!(traceparent(refused.metadata()).is_some());
    let parts = node.traces.parts(1).await;
    assert_eq!((parts.len(), parts[0].spans.len()), (1, 1));
    let call = &parts[0].spans[0];
    let code = Value::I64(Code::InvalidArgument as i64);
    assert_eq!(attr(call, "rpc.grpc.status_code"), Some(code));
    assert_eq!(call.status, Status::Unset, "a client error does not fail the span");
}

#[tokio::test]
async fn malformed_message_is_traced_only_if_authenticated() {
    /// The real `PlaceHoldRequest` has a numeric `event_id`.
    #[derive(Clone, PartialEq, prost::Message)]
    struct Unreadable {
        #[prost(string, tag = "1")]
        event_id: String,
    }
    let node = TestNode::open(5, 5).await;
    let mut client = tonic::client::Grpc::new(node.channel.clone());
    let path = PathAndQuery::from_static("/onsale.channel.v1.SalesService/PlaceHold");
    let message = || Unreadable { event_id: "tonight".into() };
    for request in [Request::new(message()), node.auth(message())] {
        let is_anonymous = request.metadata().get("authorization").is_none();
        client.ready().await.unwrap();
        let codec: ProstCodec<Unreadable, PlaceHoldResponse> = ProstCodec::default();
        let call = client.unary(traced(request, true), path.clone(), codec);
        let refused = call.await.unwrap_err();
        assert_eq!(refused.code() == Code::Unauthenticated, is_anonymous);
        assert_eq!(traceparent(refused.metadata()).is_none(), is_anonymous);
    }
    assert_eq!(node.traces.parts(1).await.len(), 1);
}

#[tokio::test]
async fn each_message_of_a_sampled_session_has_a_span() {
    let node = TestNode::open(5, 5).await;
    node.add_event(EVENT + 1).await;
    let (requests, outgoing) = mpsc::channel(16);
    let opening = traced(node.auth(ReceiverStream::new(outgoing)), true);
    let mut sessions = SessionServiceClient::new(node.channel.clone());
    let mut answers = sessions.session(opening).await.unwrap().into_inner();
    for _ in 0..2 {
        let packed: Vec<u8> = (1..=4).flat_map(|id| hold_one(id, &node.key())).collect();
        let calls = vec![SessionCall {
            call_id: 9,
            call: Some(session_call::Call::PlaceHold(PlaceHoldRequest {
                event_id: EVENT + 1,
                ..new_hold(&node, best(1))
            })),
        }];
        let message = SessionRequest { calls, packed: packed.into() };
        requests.send(message).await.unwrap();
        let (mut packed, mut nested) = (0, 0);
        while packed < 4 || nested < 1 {
            let next = answers.message().await.unwrap().unwrap();
            packed += onsale_actors::codec::answer::decode(&next.packed).count();
            nested += next.results.len();
        }
    }
    let parts = node.traces.parts(3).await;
    assert_eq!(parts.len(), 3, "the stream's opening, and two messages");
    assert_connected(&parts, caller());
    let mut names: HashMap<&str, usize> = HashMap::new();
    for part in &parts {
        *names.entry(&part.spans[0].name).or_default() += 1;
        assert_eq!(part.spans[0].parent_span_id, caller());
    }
    assert_eq!(names, HashMap::from([("session", 1), ("session_message", 2)]));
    for message in parts.iter().filter(|part| part.spans.len() > 1) {
        let gateways = message.spans.iter().filter(|span| span.name == "gateway");
        let events: BTreeSet<_> = gateways.map(|span| format!("{:?}", attr(span, "onsale.event_id"))).collect();
        assert_eq!(events.len(), 2, "one for each sale of the message");
        assert_within(find_span(&message.spans, "reply"), &message.spans[0]);
    }
}

#[tokio::test]
async fn traces_contain_no_buyers_or_keys() {
    let node = TestNode::open(5, 5).await;
    let mut sales = SalesServiceClient::new(node.channel.clone());
    let request =
        PlaceHoldRequest { buyer: bytes::Bytes::from_static(b"jane.doe@example"), ..new_hold(&node, best(1)) };
    let (buyer, key) = (request.buyer.clone(), request.idempotency_key.clone());
    let request = traced(node.auth(request), true);
    sales.place_hold(request).await.unwrap();
    let dump = format!("{:?}", node.traces.parts(1).await);
    let number = |bytes: &[u8]| u128::from_be_bytes(bytes.try_into().unwrap());
    for secret in [&buyer, &key] {
        let (number, text) = (number(secret), String::from_utf8_lossy(secret));
        let hex = format!("{number:032x}");
        assert!(!dump.contains(&*text) && !dump.contains(&hex), "{dump}");
        assert!(!dump.contains(&number.to_string()), "{dump}");
    }
    assert!(!dump.contains("Bearer"), "{dump}");
}
