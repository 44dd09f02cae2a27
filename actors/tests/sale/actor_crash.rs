//! Tests an actor that panics outside the domain logic. Every caller is answered, the crash is counted, the group's
//! replica stops, other groups keep selling, and a rebuilt replica recovers everything in the log.
//!
//! The panic is injected through an `AnswerReceiver` sink, because that is caller code that runs inside the actor.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use onsale_actors::calls::{AnswerReceiver, Calls};
use onsale_actors::codec::answer::{Answer, FailureReason};
use onsale_actors::faults::Faults;
use onsale_actors::sale::ReadFailure;
use onsale_actors::{Config, SaleHandle};
use onsale_core::ids::{HoldId, IdempotencyKey, SaleId};
use onsale_core::rules::SaleRules;
use onsale_domain::sale::HoldLookup;
use tokio::time::Instant;

use crate::solo::*;

const NO_LEADER: Answer = Answer::Failed { reason: FailureReason::NoLeader, retry_after_ms: 0 };

struct PanickingSink;

impl AnswerReceiver for PanickingSink {
    fn answer(&self, _: Bytes, _: u32) {
        panic!("injected crash");
    }
}

fn record(key: IdempotencyKey, hold: u128) -> Vec<u8> {
    let mut record = Vec::new();
    put_record(key, hold_one(hold), &mut record);
    record
}

/// Submits an expired call, so that the actor panics when it reports the missed deadline.
pub fn inject_crash(node: &TestNode, sale: &SaleHandle) {
    let calls = Calls {
        records: record(node.key(), 99).into(),
        call_ids: [0].into_iter().collect(),
        deadline: Instant::now(),
        answers: Arc::new(PanickingSink),
        trace: None,
    };
    assert!(sale.submit(calls).is_ok());
}

pub async fn wait_for_crash(node: &TestNode) {
    let counted = async {
        while node.metric("onsale_sale_actors_failed_total") == 0.0 {
            // Deadline checks are scheduled by the node's clock.
            node.clock.0.fetch_add(50, Ordering::SeqCst);
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    let result = tokio::time::timeout(Duration::from_secs(10), counted).await;
    result.expect("is counted");
}

pub async fn wait_for_stop(node: &TestNode) {
    let mut stopped = node.group.stopped.subscribe();
    let stopped = stopped.wait_for(|stopped| *stopped);
    let result = tokio::time::timeout(Duration::from_secs(10), stopped).await;
    result.expect("the replica stops").unwrap();
}

#[tokio::test]
async fn crash_answers_every_caller_and_loses_no_committed_entry() {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let other_group = node.add_group().await;
    let sale = node.open_sale(1, 1, &SaleRules::default()).await;
    let other = other_group.open_sale(2, 1, &SaleRules::default()).await;
    assert_done(&node.execute(&sale, hold_one(1)).await);

    // Pause commits, so that the crash finds one call in flight and one queued.
    node.set_committing(false);
    let key = node.key();
    let long = Duration::from_secs(30);
    let mut in_flight = node.submit(&sale, record(key, 2), long);
    while sale.summary().await.unwrap().in_flight == 0 {
        tokio::task::yield_now().await;
    }
    let mut queued = node.submit(&sale, record(node.key(), 3), long);
    inject_crash(&node, &sale);
    wait_for_crash(&node).await;
    assert_eq!(node.metric("onsale_sale_actors_failed_total"), 1.0);
    assert_eq!(in_flight.next().await.1, Answer::Unknown);
    assert_eq!(queued.next().await.1, NO_LEADER, "never proposed");
    let after_crash = node.execute(&sale, hold_one(4)).await;
    assert_eq!(after_crash, NO_LEADER, "afterwards");
    let read = sale.summary().await;
    assert_eq!(read.err(), Some(ReadFailure::Stopped));

    node.set_committing(true);
    wait_for_stop(&node).await;
    assert_eq!(in_flight.try_next(), None, "answered once");
    assert_eq!(queued.try_next(), None, "answered once");
    assert_done(&other_group.execute(&other, hold_one(1)).await);
    assert_eq!(node.metric("onsale_sale_frozen"), 0.0);

    // Replay the log, as another node or a restart would.
    let rebuilt = TestNode::start(Config::default(), Faults::default()).await;
    let log = node.group.log().clone();
    for entry in log {
        rebuilt.machine.deliver(entry).await.expect("delivers");
    }
    let sale = rebuilt.sales.get(SaleId(1)).unwrap();
    for hold in [1, 2] {
        let status = sale.hold(HoldId(hold)).await.unwrap();
        assert!(matches!(status, HoldLookup::Held(_)), "{hold}: {status:?}");
    }
    assert_done(&rebuilt.execute_with_key(&sale, key, hold_one(2)).await);
}

/// The replica must stop without further traffic, because calls no longer reach the crashed sale.
#[tokio::test]
async fn crash_stops_the_replica_of_an_idle_group() {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let sale = node.open_sale(1, 1, &SaleRules::default()).await;
    inject_crash(&node, &sale);
    wait_for_crash(&node).await;
    wait_for_stop(&node).await;
}
