//! Tests the digests that replicas compare, and the integrity checks of snapshots.

use onsale_actors::Config;
use onsale_actors::codec::answer::Answer;
use onsale_actors::codec::snapshot;
use onsale_actors::faults::Faults;
use onsale_core::hold_request::HoldLine;
use onsale_core::ids::{HoldId, IdempotencyKey, SaleId, SeatRef};
use onsale_core::rules::SaleRules;
use onsale_domain::command::Command;
use onsale_log::v1 as log;
use prost::Message as _;

use crate::solo::*;

/// The UUIDv7 key of the command at which faults are injected.
const FAULT_KEY: IdempotencyKey = IdempotencyKey((NOW_MS as u128) << 80 | 7 << 76 | 0xdead);

/// Starts a replica with two sales and a fixed history, which includes a command with `FAULT_KEY`.
async fn replica(config: Config, faults: Faults) -> TestNode {
    let node = TestNode::start(config, faults).await;
    let idle = node.open_sale(2, 1, &SaleRules::default()).await;
    let sale = node.open_sale(1, 2, &SaleRules::default()).await;
    node.execute(&idle, hold_one(1)).await;
    node.execute(&sale, hold_one(2)).await;
    node.execute_with_key(&sale, FAULT_KEY, hold_one(3)).await;
    node
}

async fn place_another_hold(node: &TestNode) {
    let sale = node.sales.get(SaleId(1)).unwrap();
    node.execute(&sale, hold_one(4)).await;
}

#[tokio::test]
async fn replicas_with_the_same_log_have_the_same_digest() {
    let left = replica(Config::default(), Faults::default()).await;
    let right = replica(Config::default(), Faults::default()).await;
    assert_eq!(left.digest().await, right.digest().await);
    assert_eq!(left.digest().await, left.digest().await, "asked twice");
    let before = left.digest().await;
    place_another_hold(&left).await;
    place_another_hold(&right).await;
    assert_ne!(left.digest().await, before);
    assert_eq!(left.digest().await, right.digest().await);

    let snapshot = left.snapshot().await;
    let restored = TestNode::start(Config::default(), Faults::default()).await;
    restored.open_sale(3, 1, &SaleRules::default()).await;
    assert_ne!(restored.digest().await, left.digest().await);
    restored.machine.restore(snapshot).await.expect("restores");
    assert_eq!(restored.digest().await, left.digest().await);
}

#[tokio::test]
async fn skipped_command_changes_the_digest_permanently() {
    let faults = Faults { passed_over: Some(FAULT_KEY), ..Faults::default() };
    let left = replica(Config::default(), Faults::default()).await;
    let right = replica(Config::default(), faults).await;
    assert_ne!(left.digest().await, right.digest().await);
    place_another_hold(&left).await;
    place_another_hold(&right).await;
    assert_ne!(left.digest().await, right.digest().await);
}

#[tokio::test]
async fn frozen_replicas_agree_with_each_other_but_not_with_a_healthy_one() {
    let faults = Faults { panic_in_change: Some(FAULT_KEY), ..Faults::default() };
    let left = replica(Config::default(), faults).await;
    // This replica takes a checkpoint after every batch, so it freezes with a different one.
    let eager = Config { journal_bytes: 1, ..Config::default() };
    let right = replica(eager, faults).await;
    let healthy = replica(Config::default(), Faults::default()).await;
    let sale = left.sales.get(SaleId(1)).unwrap();
    assert!(sale.summary().await.unwrap().frozen.is_some());
    assert_eq!(left.digest().await, right.digest().await);
    assert_ne!(left.digest().await, healthy.digest().await);

    for node in [&left, &right] {
        let sale = node.sales.get(SaleId(1)).unwrap();
        node.sales.unfreeze(&sale).await;
        place_another_hold(node).await;
        assert!(sale.summary().await.unwrap().frozen.is_none());
    }
    assert_eq!(left.digest().await, right.digest().await);
}

/// Returns a node and a snapshot in the first format, in which every field is populated.
async fn populated() -> (TestNode, log::GroupSnapshot) {
    let node = TestNode::at_level(onsale_map::level::FIRST, Config::default()).await;
    let sale = node.open_sale(1, 3, &SaleRules::default()).await;
    for hold in 1..=6 {
        node.execute(&sale, hold_one(hold)).await;
    }
    let release = Command::ReleaseHold { hold: HoldId(1) };
    let seats = [SeatRef { section: 0, seat: 29 }];
    let block = Command::BlockSeats { seats: &seats };
    let too_many: [HoldLine; 1] = [best_available(200)];
    for command in [release, confirm(2), block, hold_lines(9, &too_many)] {
        let answer = node.execute(&sale, command).await;
        let decided = matches!(answer, Answer::Done { .. } | Answer::Rejected { .. });
        assert!(decided, "{answer:?}");
    }
    let decoded = log::GroupSnapshot::decode(node.snapshot().await).expect("decodes");
    (node, decoded)
}

#[tokio::test]
async fn flipped_bit_in_a_snapshot_is_detected() {
    let (_node, group) = populated().await;
    let contents = group.sales[0].contents.as_ref().expect("has contents");
    let healthy = snapshot::restore(contents).unwrap();
    let bytes = contents.encode_to_vec();
    let mut refused = 0;
    for position in 0..bytes.len() {
        for bit in 0..8 {
            let mut flipped = bytes.clone();
            flipped[position] ^= 1 << bit;
            let Ok(contents) = log::SaleContents::decode(&flipped[..]) else {
                refused += 1;
                continue;
            };
            match snapshot::restore(&contents) {
                Err(_) => refused += 1,
                // Any non-zero value decodes as `true`, so some flips are harmless.
                Ok(sale) => assert!(
                    sale.export() == healthy.export(),
                    "bit {bit} of byte {position} of {} went through",
                    bytes.len()
                ),
            }
        }
    }
    assert!(refused > bytes.len() * 7, "{refused} of {}", bytes.len() * 8);
}

#[tokio::test]
async fn rejected_snapshot_leaves_the_replica_unchanged() {
    let (node, mut group) = populated().await;
    let before = node.digest().await;
    let contents = group.sales[0].contents.as_mut().expect("has contents");
    contents.full_hash ^= 1;
    let damaged = group.encode_to_vec();
    let error = node.machine.restore(damaged.into()).await.unwrap_err();
    assert!(error.to_string().contains("hash"));
    assert_eq!(node.digest().await, before);
}
