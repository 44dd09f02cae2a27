//! Tests seat snapshots, and the gapless stream of changes that follows one.

use std::time::Duration;

use futures::StreamExt as _;
use onsale_proto::channel::v1::sales_service_client::SalesServiceClient;
use onsale_proto::channel::v1::seats_service_client::SeatsServiceClient;
use onsale_proto::channel::v1::*;
use tonic::Code;

use super::fixture::{EVENT, TestNode};
use super::selling::{best, new_hold};
use crate::support::partner::status_reason;

fn watch(from_revision: u64) -> WatchSeatsRequest {
    WatchSeatsRequest { event_id: EVENT, from_revision }
}

/// Holds the best `quantity` seats.
async fn hold(node: &TestNode, quantity: u32) {
    let mut sales = SalesServiceClient::new(node.channel.clone());
    let request = node.auth(new_hold(node, best(quantity)));
    sales.place_hold(request).await.unwrap();
}

async fn snapshot(node: &TestNode) -> GetSeatsResponse {
    SeatsServiceClient::new(node.channel.clone())
        .get_seats(node.auth(GetSeatsRequest { event_id: EVENT, linearizable: true }))
        .await
        .unwrap()
        .into_inner()
}

fn held(snapshot: &GetSeatsResponse) -> Vec<u32> {
    let bitmap = &snapshot.sections[0].held;
    (0..snapshot.sections[0].seat_count).filter(|seat| bitmap[(seat / 8) as usize] >> (seat % 8) & 1 == 1).collect()
}

#[tokio::test]
async fn snapshot_plus_changes_equals_the_next_snapshot() {
    let node = TestNode::open(4, 5).await;
    hold(&node, 3).await;
    let before = snapshot(&node).await;
    assert_eq!((before.sections.len(), held(&before).len()), (2, 3));
    for quantity in 1..=4 {
        hold(&node, quantity).await;
    }
    let after = snapshot(&node).await;
    let mut changes = SeatsServiceClient::new(node.channel.clone())
        .watch_seats(node.auth(watch(before.revision)))
        .await
        .unwrap()
        .into_inner();
    let mut seats = held(&before);
    let mut revision = before.revision;
    while revision < after.revision {
        let next = changes.next().await.unwrap().unwrap();
        assert!(next.revision > revision);
        for change in &next.changes {
            assert!(change.revision > revision && change.revision <= next.revision);
            assert_eq!((change.from(), change.to()), (SeatState::Free, SeatState::Held));
            seats.extend(change.first..change.first + change.count);
        }
        revision = next.revision;
    }
    seats.sort_unstable();
    assert_eq!((revision, seats), (after.revision, held(&after)));

    // Later changes arrive on the same stream.
    hold(&node, 1).await;
    let next = changes.next().await.unwrap().unwrap();
    assert_eq!(next.changes.len(), 1);
}

/// A replica that was just added to this node replays the sale's log from the start, so its state is outdated.
#[tokio::test]
async fn replica_serves_no_reads_while_catching_up() {
    let node = TestNode::open(4, 5).await;
    node.set_leader(false).await;
    let read = async |timeout: Duration| {
        let mut request = node.auth(GetSeatsRequest { event_id: EVENT, linearizable: false });
        request.set_timeout(timeout);
        SeatsServiceClient::new(node.channel.clone()).get_seats(request).await
    };
    node.set_caught_up(false);
    let result = read(Duration::from_millis(300)).await;
    assert!(result.is_err(), "{result:?}");
    node.set_caught_up(true);
    read(Duration::from_secs(30)).await.expect("any replica answers");
}

#[tokio::test]
async fn watch_from_a_compacted_or_future_revision_is_refused() {
    let actors_config = onsale_actors::Config { changes_kept: 4, ..onsale_actors::Config::default() };
    let node = TestNode::open_with(onsale_grpc::Config::default(), actors_config, 4, 5).await;
    for _ in 0..8 {
        hold(&node, 1).await;
    }
    let mut seats = SeatsServiceClient::new(node.channel.clone());
    let status = seats.watch_seats(node.auth(watch(0))).await.unwrap_err();
    assert_eq!(status.code(), Code::OutOfRange);
    assert_eq!(status_reason(&status), "COMPACTED");

    let revision = snapshot(&node).await.revision;
    let ahead = seats.watch_seats(node.auth(watch(revision + 1_000_000)));
    let status = ahead.await.unwrap_err();
    assert_eq!(status_reason(&status), "REVISION_AHEAD");
}

#[tokio::test]
async fn shutdown_ends_watch_streams() {
    let node = TestNode::open(1, 5).await;
    let mut changes =
        SeatsServiceClient::new(node.channel.clone()).watch_seats(node.auth(watch(0))).await.unwrap().into_inner();
    node.begin_shutdown();
    let status = loop {
        if let Err(status) = changes.next().await.expect("the stream ends with a status") {
            break status;
        }
    };
    assert_eq!(status.code(), Code::Unavailable);
    assert_eq!(status_reason(&status), "SHUTTING_DOWN");
}
