//! Tests how a replica handles log entries that a newer version has written.
//!
//! The tests edit command records, which start with a two-byte length and then the command's kind, at index 2.

use bytes::Bytes;
use onsale_actors::Config;
use onsale_actors::faults::Faults;
use onsale_cluster::machine::{Committed, MachineError};
use onsale_core::ids::{HoldId, SaleId};
use onsale_core::rules::SaleRules;
use onsale_domain::command::{Command, CommandKind};
use onsale_log::v1 as log;
use prost::Message as _;

use crate::solo::*;

const UNKNOWN_KIND: u8 = 200;

/// Returns a node and its log: create a sale, open it, place a hold, release it, and place another.
async fn sample_log() -> (TestNode, Vec<Committed>) {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let sale = node.open_sale(1, 1, &SaleRules::default()).await;
    node.execute(&sale, hold_one(1)).await;
    let release = Command::ReleaseHold { hold: HoldId(1) };
    node.execute(&sale, release).await;
    node.execute(&sale, hold_one(2)).await;
    let log = node.group.log().clone();
    (node, log)
}

/// Replays the log on a new replica, with `change` applied to each `RELEASE_HOLD` record. Stops at the first error.
async fn deliver(log: Vec<Committed>, change: impl Fn(&mut Vec<u8>)) -> (TestNode, Option<MachineError>) {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    for committed in log {
        let mut entry = log::Entry::decode(committed.payload.clone()).expect("an entry");
        for part in &mut entry.parts {
            if let Some(log::part::Body::Commands(commands)) = &mut part.body
                && commands.records[2] == CommandKind::ReleaseHold as u8
            {
                let mut records = commands.records.to_vec();
                change(&mut records);
                commands.records = records.into();
            }
        }
        let payload = Bytes::from(entry.encode_to_vec());
        let delivered = node.machine.deliver(Committed { payload, ..committed });
        if let Err(error) = delivered.await {
            return (node, Some(error));
        }
    }
    (node, None)
}

#[tokio::test]
async fn a_command_of_an_unknown_kind_stops_the_replica() {
    let (_, log) = sample_log().await;
    let entries = log.len() as u64;
    let (older, error) = deliver(log, |records| records[2] = UNKNOWN_KIND).await;
    let Some(MachineError::Unreadable { index, why }) = error else {
        panic!("the replica did not stop: {error:?}");
    };
    assert_eq!(index, entries - 1, "at the entry that it does not know");
    assert!(why.contains("kind 200") && why.contains("later version"), "{why}");
    let sale = older.sales.get(SaleId(1)).unwrap();
    let counts = sale.summary().await.unwrap().counts;
    assert_eq!((counts.free, counts.held), (9, 1), "no later entry was applied");
}

#[tokio::test]
async fn malformed_command_of_a_known_kind_is_rejected_without_stopping() {
    let (_, log) = sample_log().await;
    // Append a stray byte to the body.
    let (older, error) = deliver(log, |records| {
        records.push(0);
        records[0] += 1;
    })
    .await;
    assert!(error.is_none(), "{error:?}");
    let sale = older.sales.get(SaleId(1)).unwrap();
    let counts = sale.summary().await.unwrap().counts;
    assert_eq!((counts.free, counts.held), (8, 2));
}

#[tokio::test]
async fn an_unknown_part_stops_the_replica() {
    let (node, log) = sample_log().await;
    let index = log.len() as u64 + 1;
    let entry = log::Entry { parts: vec![log::Part::default()] };
    let payload = Bytes::from(entry.encode_to_vec());
    let last = log.last().expect("entries").clone();
    let delivered = node.machine.deliver(Committed { index, payload, ..last });
    let error = delivered.await.unwrap_err();
    assert!(error.to_string().contains("later version"), "{error}");
}

#[tokio::test]
async fn unknown_field_in_a_creation_entry_stops_the_replica() {
    let (_, log) = sample_log().await;
    let created = log.first().expect("entries").clone();
    let mut payload = created.payload.to_vec();
    // Append varint field 100, which Protobuf decoding silently skips.
    payload.extend_from_slice(&[0xa0, 0x06, 0x01]);
    let older = TestNode::start(Config::default(), Faults::default()).await;
    let delivered = older.machine.deliver(Committed { payload: payload.into(), ..created });
    assert!(delivered.await.is_err());
    assert!(older.sales.get(SaleId(1)).is_none());
}
