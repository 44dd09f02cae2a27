//! Tests the latency and backlog metrics of the sale actor and the admission actor.
//!
//! A *round* is one pass of the sale actor over its mailbox. `onsale_queue_look_seconds` times the admission actor's
//! ticks. For a histogram, `metric` returns the number of samples.

use std::sync::atomic::Ordering;
use std::time::Duration;

use onsale_actors::faults::Faults;
use onsale_actors::{Config, SaleHandle};
use onsale_core::ids::VisitorId;
use onsale_core::rules::SaleRules;
use onsale_core::waiting_room::pace::AdmissionLimits;
use onsale_core::waiting_room::shuffle::Seed;
use onsale_core::waiting_room::{LaneRules, Plan};
use onsale_domain::command::Command;
use tokio::time::sleep;

use crate::solo::*;

#[tokio::test]
async fn one_round_of_eight_is_timed() {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let sale = node.open_sale(1, 10, &SaleRules::default()).await;
    for hold in 1..=40 {
        node.execute(&sale, hold_one(hold)).await;
    }
    // Each call takes one round to propose and one to apply. Reads and ticks add more.
    let timed = node.metric("onsale_sale_round_seconds");
    assert!((5.0..40.0).contains(&timed), "{timed}");
    assert_eq!(sale.queued_messages(), 0);
}

const VISITORS: u128 = 100;

/// Returns a sale whose waiting room has visitors and has just opened.
pub async fn open_room(node: &TestNode) -> SaleHandle {
    let sale = node.announce_sale(1, 100, &SaleRules::default()).await;
    let plan = Plan {
        lobby_at_ms: NOW_MS - 1_000,
        open_at_ms: NOW_MS + 1_000,
        seed: Seed([1; 32]),
        waits_for_beacon: false,
        pass_ttl_ms: 600_000,
        pass_tickets: 4,
        ceilings: AdmissionLimits::default(),
        lanes: vec![LaneRules { channel: None, class: None, weight: 1 }],
    };
    let mut commands = vec![Command::OpenRoom(Box::new(plan))];
    commands.extend((1..=VISITORS).map(|visitor| Command::JoinRoom {
        visitor: VisitorId(visitor),
        class: 0,
        party: 1,
    }));
    for command in commands {
        assert_done(&node.execute(&sale, command).await);
    }
    node.clock.0.store(NOW_MS + 2_000, Ordering::SeqCst);
    sale
}

/// Advances both Tokio's time and the node's clock.
async fn advance(node: &TestNode, ms: u64) {
    for _ in 0..ms / 20 {
        sleep(Duration::from_millis(20)).await;
        node.clock.0.fetch_add(20, Ordering::SeqCst);
    }
}

async fn admitted(sale: &SaleHandle) -> u64 {
    let report = sale.room().await.unwrap().expect("has a room");
    report.room.census.released
}

#[tokio::test(start_paused = true)]
async fn admission_ticks_are_timed_and_coalesce_behind_a_slow_one() {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let sale = open_room(&node).await;
    while admitted(&sale).await == 0 {
        advance(&node, 20).await;
    }
    assert_eq!(sale.admission_rates().pending_ticks(), 0);
    assert!(node.metric("onsale_queue_look_seconds") >= 1.0);

    // With commits paused, the next tick blocks on its `ReleaseVisitors`.
    node.set_committing(false);
    advance(&node, 1_500).await;
    let due = sale.admission_rates().pending_ticks();
    assert!((3..=6).contains(&due), "{due}");

    let before = node.metric("onsale_queue_look_seconds");
    node.set_committing(true);
    advance(&node, 220).await;
    let ticks = node.metric("onsale_queue_look_seconds") - before;
    assert!((1.0..=3.0).contains(&ticks), "{ticks} ticks at once");
    while admitted(&sale).await < VISITORS as u64 {
        advance(&node, 100).await;
    }
    assert_eq!(sale.admission_rates().pending_ticks(), 0);

    // A follower does not tick.
    node.set_leader_term(None).await;
    advance(&node, 1_000).await;
    assert_eq!(sale.admission_rates().pending_ticks(), 0);
}
