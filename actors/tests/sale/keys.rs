//! Tests idempotency keys from partner servers whose clocks run fast.

use std::time::Duration;

use bytes::Bytes;
use onsale_actors::Config;
use onsale_actors::codec::record::Records;
use onsale_actors::faults::Faults;
use onsale_core::ids::{HoldId, IdempotencyKey};
use onsale_core::rejection::Rejection;
use onsale_core::rules::SaleRules;
use onsale_domain::command::Command;
use onsale_log::v1 as log;
use prost::Message as _;

use crate::solo::*;

/// Returns a key whose timestamp (its top 48 bits) is `ahead_ms` in the future.
fn key_ahead(node: &TestNode, ahead_ms: u64) -> IdempotencyKey {
    IdempotencyKey(node.key().0 + (u128::from(ahead_ms) << 80))
}

/// A server that is three minutes fast sends more failing calls than the sale remembers keys for.
#[tokio::test]
async fn fast_clock_does_not_lock_out_the_partners_other_servers() {
    const BATCH: usize = 1_000;
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let sale = node.open_sale(1, 1, &SaleRules::default()).await;
    for _ in 0..67 {
        let mut records = Vec::new();
        for _ in 0..BATCH {
            let release = Command::ReleaseHold { hold: HoldId(9) };
            put_record(key_ahead(&node, 180_000), release, &mut records);
        }
        let mut answers = node.submit(&sale, records, Duration::from_secs(20));
        for _ in 0..BATCH {
            let (_, answer) = answers.next().await;
            assert_eq!(rejection(&answer), Some(Rejection::KeyFromFuture));
        }
    }
    assert_done(&node.execute(&sale, hold_one(1)).await);
}

#[tokio::test]
async fn a_clock_some_seconds_ahead_does_no_harm() {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let sale = node.open_sale(1, 1, &SaleRules::default()).await;
    let key = key_ahead(&node, 9_000);
    assert_done(&node.execute_with_key(&sale, key, hold_one(1)).await);
}

/// An earlier leader accepted the key, so a retry must learn that the command was applied.
#[tokio::test]
async fn retry_of_an_applied_command_succeeds_even_with_a_future_key() {
    let old_leader = TestNode::start(Config::default(), Faults::default()).await;
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let sale = old_leader.open_sale(1, 1, &SaleRules::default()).await;
    old_leader.execute(&sale, hold_one(1)).await;
    // Replay the log on another node, as if the hold's key had been three minutes ahead.
    let key = key_ahead(&old_leader, 180_000);
    let entries = old_leader.group.log().clone();
    let last = entries.len() - 1;
    for (at, mut committed) in entries.into_iter().enumerate() {
        if at == last {
            committed.payload = with_key(&committed.payload, key);
        }
        node.machine.deliver(committed).await.unwrap();
    }
    let sale = node.sales.get(onsale_core::ids::SaleId(1)).unwrap();
    assert_done(&node.execute_with_key(&sale, key, hold_one(1)).await);
    let other = node.execute_with_key(&sale, key_ahead(&node, 180_000), hold_one(2));
    assert_eq!(rejection(&other.await), Some(Rejection::KeyFromFuture));
}

/// Replaces the key in a log entry that has one command.
fn with_key(payload: &Bytes, key: IdempotencyKey) -> Bytes {
    let mut entry = log::Entry::decode(payload.clone()).unwrap();
    let Some(log::part::Body::Commands(commands)) = &mut entry.parts[0].body else {
        panic!("the last entry has a command");
    };
    assert_eq!(Records::new(&commands.records).count(), 1);
    let mut records = commands.records.to_vec();
    // The key occupies bytes 10..26 of the record's header.
    records[10..26].copy_from_slice(&key.0.to_be_bytes());
    commands.records = records.into();
    entry.encode_to_vec().into()
}
