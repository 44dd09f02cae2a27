//! Tests how a node refuses calls when its disk or a sale's queue is full.

use std::time::Duration;

use onsale_actors::codec::answer::Answer;
use onsale_grpc::Config;
use onsale_proto::channel::v1::sales_service_client::SalesServiceClient;
use onsale_proto::channel::v1::seats_service_client::SeatsServiceClient;
use onsale_proto::channel::v1::session_call::Call;
use onsale_proto::channel::v1::session_result::Result as Outcome;
use onsale_proto::channel::v1::*;
use tokio::task::JoinSet;
use tonic::{Code, Status};
use tonic_types::StatusExt as _;

use super::fixture::{EVENT, TestNode};
use super::selling::{best, new_hold};
use super::session::{Session, hold_one};

#[track_caller]
fn assert_retryable(status: &Status, reason: &str) {
    assert_eq!(status.code(), Code::ResourceExhausted, "{status:?}");
    let details = status.get_error_details();
    assert_eq!(details.error_info().unwrap().reason, reason);
    let delay = details.retry_info().and_then(|info| info.retry_delay);
    assert!(delay.unwrap() > Duration::ZERO);
}

#[tokio::test]
async fn full_disk_refuses_writes_but_serves_reads() {
    let node = TestNode::open(2, 5).await;
    let mut sales = SalesServiceClient::new(node.channel.clone());
    let mut session = Session::open(&node).await;
    node.set_disk_full(true);

    let request = new_hold(&node, best(1));
    let status = sales.place_hold(node.auth(request.clone())).await.unwrap_err();
    assert_retryable(&status, "DISK_FULL");
    // A session refuses calls too, both as nested protobuf messages and in its packed binary form.
    let nested = SessionCall { call_id: 1, call: Some(Call::PlaceHold(new_hold(&node, best(1)))) };
    session.send(vec![nested], hold_one(2, &node.key())).await;
    let (packed, nested) = session.receive(1, 1).await;
    assert!(
        matches!(packed[0].1, Answer::Failed { reason: FailureReason::DiskFull, retry_after_ms: 1.. }),
        "{packed:?}"
    );
    let Some(Outcome::Failed(failed)) = &nested[0].result else {
        panic!("{nested:?}");
    };
    assert_eq!(failed.reason(), FailureReason::DiskFull);
    assert!(failed.retry_after_ms > 0);

    let seats = GetSeatsRequest { event_id: EVENT, linearizable: true };
    let mut reads = SeatsServiceClient::new(node.channel.clone());
    let snapshot = reads.get_seats(node.auth(seats)).await.unwrap();
    let held = &snapshot.get_ref().sections[0].held;
    assert!(held.iter().all(|byte| *byte == 0));

    // Once the disk has space, a retry with the same idempotency key counts as the first attempt.
    node.set_disk_full(false);
    sales.place_hold(node.auth(request)).await.unwrap();
    session.send(vec![], hold_one(3, &node.key())).await;
    let (packed, _) = session.receive(1, 0).await;
    assert!(matches!(packed[0].1, Answer::Done { .. }), "{packed:?}");
}

#[tokio::test]
async fn unary_calls_beyond_the_queue_are_refused_with_a_retry_delay() {
    const QUEUE: usize = 100;
    const FLOOD: usize = 10 * QUEUE;
    let actors_config = onsale_actors::Config {
        queue_commands: QUEUE,
        batch_commands: 10,
        in_flight: 2,
        ..onsale_actors::Config::default()
    };
    let node = TestNode::open_with(Config::default(), actors_config, 200, 5).await;
    node.set_committing(false);
    let mut calls = JoinSet::new();
    for _ in 0..FLOOD {
        let mut sales = SalesServiceClient::new(node.channel.clone());
        let request = node.auth(new_hold(&node, best(1)));
        calls.spawn(async move { sales.place_hold(request).await });
    }
    // Nothing commits, so every call that fits neither in the queue nor in an in-flight proposal is refused.
    let bound = QUEUE + 2 * 10;
    for _ in 0..FLOOD - bound {
        let result = calls.join_next().await.unwrap();
        let status = result.unwrap().expect_err("the queue is full");
        assert_retryable(&status, "BUSY");
    }
    assert!(node.gateway.calls_in_flight() <= bound);
    node.set_committing(true);
    let mut done = 0;
    while let Some(result) = calls.join_next().await {
        match result.unwrap() {
            Ok(_) => done += 1,
            Err(status) => assert_retryable(&status, "BUSY"),
        }
    }
    assert!((1..=bound).contains(&done), "{done}");
    assert_eq!(node.gateway.calls_in_flight(), 0);
}
