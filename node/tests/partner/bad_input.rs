//! Tests how the partner API refuses calls: bad keys, malformed or oversized messages, deadlines and rate limits.
//!
//! `TestNode::open(rows, standing)` sells one event, with rows of ten seats in section 0 and standing places in section
//! 1.

use std::time::Duration;

use onsale_grpc::Config;
use onsale_proto::channel::v1::admission_service_client::AdmissionServiceClient;
use onsale_proto::channel::v1::hold_line::Line;
use onsale_proto::channel::v1::sales_service_client::SalesServiceClient;
use onsale_proto::channel::v1::seats_service_client::SeatsServiceClient;
use onsale_proto::channel::v1::*;
use tonic::metadata::MetadataMap;
use tonic::{Code, Request, Status};
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_check_response::ServingStatus;
use tonic_health::pb::health_client::HealthClient;
use tonic_types::StatusExt as _;

use super::fixture::{EVENT, TestNode};
use super::selling::{best, new_hold};
use super::session::Session;
use crate::support::partner::status_reason;

#[track_caller]
fn assert_status(status: &Status, code: Code, reason: &str) {
    assert_eq!(status.code(), code, "{status:?}");
    assert_eq!(status_reason(status), reason, "{status:?}");
}

#[tokio::test]
async fn call_without_a_valid_key_is_refused() {
    let node = TestNode::open(1, 5).await;
    let mut sales = SalesServiceClient::new(node.channel.clone());
    let request = Request::new(new_hold(&node, best(1)));
    let missing = sales.place_hold(request).await.unwrap_err();
    assert_status(&missing, Code::Unauthenticated, "API_KEY_MISSING");
    let mut wrong = Request::new(new_hold(&node, best(1)));
    let key = "Bearer onsale_01010101_00000000000000000000000000000000";
    wrong.metadata_mut().insert("authorization", key.parse().unwrap());
    let wrong = sales.place_hold(wrong).await.unwrap_err();
    assert_status(&wrong, Code::Unauthenticated, "API_KEY_INVALID");
}

#[tokio::test]
async fn bad_fields_are_named() {
    let node = TestNode::open(1, 5).await;
    let mut sales = SalesServiceClient::new(node.channel.clone());
    let mut request = new_hold(&node, best(0));
    request.hold_id = vec![1; 3].into();
    let status = sales.place_hold(node.auth(request)).await.unwrap_err();
    assert_eq!(status.code(), Code::InvalidArgument);
    let bad = status.get_details_bad_request().expect("has BadRequest");
    let fields: Vec<_> = bad.field_violations.iter().map(|bad| bad.field.as_str()).collect();
    assert_eq!(fields, ["hold_id", "lines[0].quantity"]);
}

/// A client accepts only a few kilobytes of headers, and a thousand visitors may all have the same error.
#[tokio::test]
async fn only_the_first_ten_bad_fields_are_listed() {
    let node = TestNode::open(1, 5).await;
    let mut admission = AdmissionServiceClient::new(node.channel.clone());
    let request =
        JoinManyRequest { event_id: EVENT, visitors: vec![vec![1; 256].into(); 1_000], ..JoinManyRequest::default() };
    let status = admission.join_many(node.auth(request)).await.unwrap_err();
    assert_eq!(status.code(), Code::InvalidArgument, "{status:?}");
    assert!(status.message().ends_with("; and 990 more"), "{status:?}");
    let bad = status.get_details_bad_request().expect("has BadRequest");
    assert_eq!(bad.field_violations.len(), 10);
}

#[tokio::test]
async fn unknown_ids_and_duplicates_are_refused_with_a_reason() {
    let node = TestNode::open(1, 5).await;
    let mut sales = SalesServiceClient::new(node.channel.clone());
    let mut request = new_hold(&node, best(1));
    request.event_id = 1;
    let status = sales.place_hold(node.auth(request)).await.unwrap_err();
    assert_status(&status, Code::NotFound, "UNKNOWN_EVENT");

    let seats = |seats: &[(u32, u32)]| {
        let seats = seats.iter().map(|&(section, seat)| SeatRef { section, seat }).collect();
        vec![HoldLine { line: Some(Line::Seats(ChosenSeats { seats, ..Default::default() })), ..Default::default() }]
    };
    for (lines, reason) in [
        (seats(&[(0, 1), (0, 1)]), "DUPLICATE_SEAT"),
        (seats(&[(0, 99)]), "UNKNOWN_SEAT"),
        (seats(&[(7, 0)]), "UNKNOWN_SECTION"),
        (seats(&[(1, 0)]), "WRONG_SECTION_KIND"),
        (best(101), "TOO_MANY_SEATS"),
    ] {
        let request = node.auth(new_hold(&node, lines));
        let status = sales.place_hold(request).await.unwrap_err();
        assert_status(&status, Code::InvalidArgument, reason);
    }
}

#[tokio::test]
async fn an_oversized_message_is_refused() {
    let config = Config { message_bytes_max: 4096, ..Config::default() };
    let node = TestNode::open_with(config, onsale_actors::Config::default(), 1, 5).await;
    let mut sales = SalesServiceClient::new(node.channel.clone());
    let mut request = new_hold(&node, best(1));
    request.buyer = vec![0; 8192].into();
    let status = sales.place_hold(node.auth(request)).await.unwrap_err();
    assert_status(&status, Code::InvalidArgument, "TOO_LARGE");
    let info = status.get_details_error_info().unwrap();
    assert_eq!(info.metadata["bytes_max"], "4096");
    let mut session = Session::open(&node).await;
    session.send(vec![], vec![0; 8192]).await;
    let status = session.responses.message().await.unwrap_err();
    assert_status(&status, Code::InvalidArgument, "TOO_LARGE");
    // The connection is still usable.
    let request = node.auth(new_hold(&node, best(1)));
    sales.place_hold(request).await.unwrap();
}

#[tokio::test]
async fn malformed_protobuf_is_refused() {
    let node = TestNode::open(1, 5).await;
    let status = send_malformed(&node, "SalesService/PlaceHold", |_| ()).await;
    assert_status(&status, Code::InvalidArgument, "BAD_REQUEST");
    assert!(status.message().contains("decode"), "{status:?}");
    // It is counted as a client error.
    let text = node.scrape();
    let sample = "onsale_rpc_requests_total{code=\"INVALID_ARGUMENT\",method=\"place_hold\"} 1";
    assert!(text.contains(sample), "{text}");

    let mut session = Session::open(&node).await;
    // Three bytes are too few for a packed call.
    session.send(vec![], vec![1, 2, 3]).await;
    let status = session.responses.message().await.unwrap_err();
    assert_status(&status, Code::InvalidArgument, "BAD_REQUEST");
}

#[tokio::test]
async fn unknown_method_or_encoding_is_refused_with_a_reason() {
    let node = TestNode::open(1, 5).await;
    for method in ["SalesService/SellHold", "OddService/PlaceHold"] {
        let status = send_malformed(&node, method, |_| ()).await;
        assert_status(&status, Code::Unimplemented, "UNKNOWN_METHOD");
    }
    let gzip = |metadata: &mut MetadataMap| {
        metadata.insert("grpc-encoding", "gzip".parse().expect("ASCII"));
    };
    let status = send_malformed(&node, "SalesService/PlaceHold", gzip).await;
    assert_status(&status, Code::Unimplemented, "ENCODING_UNKNOWN");
    assert!(status.message().contains("gzip"), "{status:?}");
}

#[tokio::test]
async fn invalid_timeout_header_is_refused() {
    let node = TestNode::open(1, 5).await;
    let mut sales = SalesServiceClient::new(node.channel.clone());
    let mut request = node.auth(new_hold(&node, best(1)));
    let soon = "soon".parse().expect("ASCII");
    request.metadata_mut().insert("grpc-timeout", soon);
    let status = sales.place_hold(request).await.unwrap_err();
    assert_status(&status, Code::InvalidArgument, "BAD_REQUEST");
    let bad = status.get_details_bad_request().expect("has BadRequest");
    assert_eq!(bad.field_violations[0].field, "grpc-timeout");
}

/// Sends a message of the wrong type: its field 1 is a message, where the server expects a number.
async fn send_malformed(node: &TestNode, method: &str, edit: impl Fn(&mut MetadataMap)) -> Status {
    let mut client = tonic::client::Grpc::new(node.channel.clone());
    client.ready().await.unwrap();
    let codec = tonic_prost::ProstCodec::<ListEventsResponse, PlaceHoldResponse>::default();
    let path = format!("/onsale.channel.v1.{method}");
    let malformed = ListEventsResponse { events: vec![Event::default()], next_page_token: String::new() };
    let mut request = node.auth(malformed);
    edit(request.metadata_mut());
    let path = path.parse().unwrap();
    client.unary(request, path, codec).await.unwrap_err()
}

#[tokio::test]
async fn call_past_its_deadline_is_not_attempted() {
    let node = TestNode::open(1, 5).await;
    let mut sales = SalesServiceClient::new(node.channel.clone());
    let mut request = node.auth(new_hold(&node, best(1)));
    request.metadata_mut().insert("grpc-timeout", "0S".parse().unwrap());
    let status = sales.place_hold(request).await.unwrap_err();
    assert!(matches!(status.code(), Code::DeadlineExceeded | Code::Cancelled), "{status:?}");
}

#[tokio::test]
async fn uncommitted_call_times_out_with_unknown_outcome() {
    // Only the node has a timeout. A client with one would give up first.
    let config = Config { timeout: Duration::from_millis(300), ..Config::default() };
    let node = TestNode::open_with(config, onsale_actors::Config::default(), 1, 5).await;
    let mut sales = SalesServiceClient::new(node.channel.clone());
    node.set_committing(false);
    let request = node.auth(new_hold(&node, best(1)));
    let status = sales.place_hold(request).await.unwrap_err();
    node.set_committing(true);
    assert_status(&status, Code::Unknown, "UNKNOWN_OUTCOME");
}

#[tokio::test]
async fn rate_limited_partner_gets_a_retry_delay() {
    let config = Config { calls_per_s: 2, ..Config::default() };
    let node = TestNode::open_with(config, onsale_actors::Config::default(), 2, 5).await;
    let mut sales = SalesServiceClient::new(node.channel.clone());
    let mut refused = None;
    for _ in 0..10 {
        if let Err(status) = sales.place_hold(node.auth(new_hold(&node, best(1)))).await {
            refused = Some(status);
            break;
        }
    }
    let status = refused.expect("the rate limit is exceeded");
    assert_eq!(status.code(), Code::ResourceExhausted);
    let delay = status.get_details_retry_info().unwrap().retry_delay;
    assert!(delay.unwrap() <= Duration::from_secs(1));
    // Other partners are not affected.
    let request = node.auth_as(1, new_hold(&node, best(1)));
    sales.place_hold(request).await.unwrap();
}

#[tokio::test]
async fn health_reports_readiness_and_idle_node_shuts_down() {
    let node = TestNode::open(1, 5).await;
    let mut health = HealthClient::new(node.channel.clone());
    let check = HealthCheckRequest { service: "onsale.channel.v1.SalesService".into() };
    let mut status = async || loop {
        // The health service does not know the name until its status is first set.
        if let Ok(response) = health.check(check.clone()).await {
            return response.into_inner().status();
        }
        tokio::time::sleep(Duration::from_millis(5)).await;
    };
    assert_eq!(status().await, ServingStatus::NotServing);
    node.set_ready();
    while status().await != ServingStatus::Serving {
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    let shutdown = tokio::time::timeout(Duration::from_secs(10), node.shut_down());
    drop(health);
    shutdown.await.expect("an idle node shuts down at once");
}

#[tokio::test]
async fn paused_sale_reports_its_phase() {
    let node = TestNode::open(1, 5).await;
    node.apply(onsale_domain::command::Command::PauseSale).await;
    let mut sales = SalesServiceClient::new(node.channel.clone());
    let request = node.auth(new_hold(&node, best(1)));
    let status = sales.place_hold(request).await.unwrap_err();
    assert_eq!(status.code(), Code::FailedPrecondition);
    let details = status.get_error_details();
    assert_eq!(details.error_info().unwrap().metadata["phase"], "paused");
    assert!(details.retry_info().is_some());
    let missing = sales
        .get_order(node.auth(GetOrderRequest { event_id: EVENT, order_id: node.key(), name_seats: false }))
        .await
        .unwrap_err();
    assert_eq!(missing.code(), Code::NotFound);
}

/// Reads have a separate rate limit.
#[tokio::test]
async fn a_flood_of_reads_does_not_stop_the_same_partner_from_selling() {
    let config = Config { reports_per_s: 1, ..Config::default() };
    let node = TestNode::open_with(config, onsale_actors::Config::default(), 2, 5).await;
    let read = || async {
        let mut seats = SeatsServiceClient::new(node.channel.clone());
        let request = GetSeatsRequest { event_id: EVENT, linearizable: false };
        seats.get_seats(node.auth(request)).await
    };
    read().await.unwrap();
    let refused = read().await.expect_err("the rate limit is exceeded");
    assert_eq!(refused.code(), Code::ResourceExhausted);
    assert!(refused.get_details_retry_info().is_some());
    let mut sales = SalesServiceClient::new(node.channel.clone());
    // A search settles unknown outcomes, so it is admitted. It then fails because this fixture has no cluster.
    let search = node.auth(onsale_proto::channel::v1::FindOrdersRequest::default());
    assert_eq!(sales.find_orders(search).await.unwrap_err().code(), Code::Unavailable);
    for _ in 0..3 {
        let held = sales.place_hold(node.auth(new_hold(&node, best(1)))).await;
        held.unwrap();
    }
}
