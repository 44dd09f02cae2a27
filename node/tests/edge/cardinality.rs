//! Checks that callers cannot inflate the number of metric series. A million distinct inputs go through a node's real
//! listeners, so they reach every label that a caller could influence.

use std::io::{BufWriter, Read as _, Write as _};
use std::net::TcpStream;
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt as _;
use onsale_proto::channel::v1::JoinManyRequest;
use onsale_proto::channel::v1::admission_service_client::AdmissionServiceClient;
use onsale_tools::load::call::Line;
use onsale_tools::load::packed::{CallHeader, Writer};
use onsale_tools::load::venue;
use onsale_tools::local::api;
use tonic::codegen::http::uri::PathAndQuery;
use tonic_prost::ProstCodec;

use crate::edge::client::Session;
use crate::edge::metrics::{lint, parse_scrape};
use crate::edge::node::Node;
use crate::support::nodes::new_event;
use crate::support::partner::hold_call;

/// HTTP requests with unknown methods, paths, user agents and keys.
const HTTP_CALLS: usize = 60_000;
/// Calls to unknown gRPC services and methods.
const RPC_CALLS: usize = 20_000;
const VISITORS: usize = 20_000;
/// Holds with unique buyers and idempotency keys. Most are for unknown events.
const HOLDS: usize = 900_000;
const _: () = assert!(HTTP_CALLS + RPC_CALLS + VISITORS + HOLDS >= 1_000_000);

/// The most series that all these inputs may add. Most are those of the 32 channels that are distinguished.
const ADDED_SERIES_MAX: usize = 200;

/// The number of calls in one message.
const BATCH: usize = 1_000;
/// Every Nth hold is for the real event, though usually for an unknown section.
const KNOWN_EVERY: usize = 100;
/// Exceeds the number of channels that get their own series.
const CHANNELS: u64 = 40;
/// Events with distinct names and varied sections.
const EVENTS: u32 = 40;

/// Pipelines the HTTP requests, which actix allows. Returns how many were refused.
fn send_http_calls(address: &str) -> usize {
    let stream = TcpStream::connect(address).unwrap();
    let mut read_half = stream.try_clone().unwrap();
    let reader = std::thread::spawn(move || {
        let mut responses = Vec::new();
        read_half.read_to_end(&mut responses).unwrap();
        String::from_utf8_lossy(&responses).matches("HTTP/1.1 4").count()
    });
    let mut out = BufWriter::new(stream);
    for number in 0..HTTP_CALLS {
        let (method, path) = match number % 5 {
            0 => ("GET".to_owned(), format!("/{number}/nowhere")),
            1 => ("GET".to_owned(), format!("/v1/events/{number}")),
            2 => ("GET".to_owned(), format!("/v1/orders/{number}?page={number}")),
            3 => (format!("ODD{number}"), "/v1/events".to_owned()),
            _ => (format!("ODD{number}"), format!("/v1/{number}")),
        };
        let close_header = if number + 1 == HTTP_CALLS { "connection: close\r\n" } else { "" };
        write!(
            out,
            "{method} {path} HTTP/1.1\r\nhost: h{number}\r\nuser-agent: Browser/{number}\r\n\
             authorization: Bearer {number}\r\nx-forwarded-for: 10.{}.{}.{}\r\n{close_header}\r\n",
            number >> 16 & 255,
            number >> 8 & 255,
            number & 255
        )
        .expect("the request is written");
    }
    out.flush().expect("the requests are flushed");
    reader.join().unwrap()
}

async fn send_rpc_calls(node: &Node) {
    let channel = node.channel().await;
    let calls = futures::stream::iter(0..RPC_CALLS).map(|number| {
        let mut client = tonic::client::Grpc::new(channel.clone());
        let mut request = node.with_key(());
        let agent = format!("Client/{number}").parse().expect("ASCII");
        request.metadata_mut().insert("x-client", agent);
        async move {
            client.ready().await.unwrap();
            let path = format!("/odd.v{number}.Service/Method{number}");
            let path = PathAndQuery::try_from(path).unwrap();
            let codec: ProstCodec<(), ()> = ProstCodec::default();
            let result = client.unary(request, path, codec).await;
            assert!(result.is_err());
        }
    });
    calls.buffer_unordered(64).collect::<Vec<()>>().await;
}

async fn place_holds(node: &Node) {
    let mut session = Session::open(node, node.channel().await).await.unwrap();
    let mut writer = Writer::default();
    let mut keys = node.keys(1);
    for number in 0..HOLDS {
        let is_known = number.is_multiple_of(KNOWN_EVERY);
        let event = if is_known {
            node.event
        } else {
            // No event has an ID this high.
            1 << 40 | number as u64
        };
        let line = Line::General { section: (number / KNOWN_EVERY) as u16, quantity: 1 };
        let key = keys.next_id();
        let call = hold_call(key, 0, vec![line]);
        let call_id = number as u32;
        writer.call(CallHeader { call_id, event, key }, &call);
        if writer.count() == BATCH {
            session.send(Vec::new(), writer.take()).await;
            session.receive(BATCH).await;
        }
    }
}

/// Creates the events, and returns the last one's ID.
async fn create_events(node: &Node) -> u64 {
    let mut last = 0;
    for number in 0..EVENTS {
        let name = format!("Event {number}");
        let seats = [50, 100, 1_000][number as usize % 3];
        let plan = venue::plan(&name, 1 + number % 7, seats);
        let new = new_event(&name, &name, 60, &plan);
        last = node.api().create_event(&new).unwrap().event_id;
    }
    last
}

async fn fill_waiting_room(node: &Node, event: u64) {
    let enabled = node.ctl(&[
        "queue",
        "enable",
        &event.to_string(),
        "--lobby-at",
        &api::time_in(Duration::ZERO),
        "--opens-at",
        &api::time_in(Duration::from_secs(3_600)),
    ]);
    enabled.expect("the waiting room is enabled");
    let mut admission = AdmissionServiceClient::new(node.channel().await);
    for batch in 0..VISITORS / BATCH {
        let numbers = batch * BATCH..(batch + 1) * BATCH;
        let visitors = numbers.map(|number| Bytes::copy_from_slice(&(1 + number as u128).to_be_bytes()));
        let request = node.with_key(JoinManyRequest {
            event_id: event,
            visitors: visitors.collect(),
            ..JoinManyRequest::default()
        });
        let response = admission.join_many(request).await.unwrap().into_inner();
        assert_eq!(response.joined as usize, BATCH);
    }
}

/// Holds seats of one event through many channels.
async fn sell_through_channels(node: &Node) {
    for number in 0..CHANNELS {
        let partner = node.api().create_partner(&format!("Shop {number}")).unwrap();
        node.hold_best(&partner.key, node.keys(number).next_id()).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: sends a million calls"]
async fn series_count_stays_bounded_after_a_million_distinct_inputs() {
    // The partner's rate limit would stop most inputs before they could reach a label.
    let node = Node::start(|config| config.partner.calls_per_s = 0);
    let read_metrics = || parse_scrape(&api::metrics(&node.http_address()).unwrap());
    let before = read_metrics().series;
    let http = node.http_address();
    let http_refusals = tokio::task::spawn_blocking(move || send_http_calls(&http));
    let event = create_events(&node).await;
    fill_waiting_room(&node, event).await;
    sell_through_channels(&node).await;
    place_holds(&node).await;
    send_rpc_calls(&node).await;
    assert_eq!(http_refusals.await.unwrap(), HTTP_CALLS);

    // Wait until the metrics have counted every input.
    let deadline = std::time::Instant::now() + Duration::from_secs(30);
    let all_counted = || {
        node.metric("onsale_http_calls_total") >= HTTP_CALLS as f64
            && node.metric("onsale_rpc_requests_total") >= RPC_CALLS as f64
            && node.metric("onsale_session_calls_total") >= HOLDS as f64
            && node.metric("onsale_queue_visitors") >= VISITORS as f64
            && node.metric("onsale_sale_channel_seats") >= CHANNELS as f64
            && node.metric("onsale_sale_led") >= f64::from(EVENTS)
    };
    while !all_counted() {
        assert!(std::time::Instant::now() < deadline, "counts are too low");
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
    let scrape = read_metrics();
    lint(&scrape);
    let added = Vec::from_iter(scrape.series.difference(&before));
    eprintln!("{} series, and {} more", before.len(), added.len());
    assert!(added.len() <= ADDED_SERIES_MAX, "{added:#?}");
}
