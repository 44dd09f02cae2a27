//! Tests how calls are answered when leadership changes or commits stall.

use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use onsale_actors::Config;
use onsale_actors::codec::answer::{Answer, FailureReason};
use onsale_actors::faults::Faults;
use onsale_cluster::group::Group as _;
use onsale_core::rules::SaleRules;

use crate::solo::*;

fn no_leader(answer: &Answer) -> bool {
    failure(answer) == Some(FailureReason::NoLeader)
}

#[tokio::test]
async fn follower_answers_no_leader() {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let sale = node.open_sale(1, 1, &SaleRules::default()).await;
    node.set_leader_term(None).await;
    assert!(no_leader(&node.execute(&sale, hold_one(1)).await));
    node.set_leader_term(Some(2)).await;
    assert_done(&node.execute(&sale, hold_one(1)).await);
}

#[tokio::test]
async fn losing_leadership_resolves_every_caller() {
    let config = Config { batch_commands: 5, in_flight: 2, ..Config::default() };
    let node = TestNode::start(config, Faults::default()).await;
    let sale = node.open_sale(1, 10, &SaleRules::default()).await;
    node.set_committing(false);
    let mut records = Vec::new();
    for hold in 1..=20 {
        put_record(node.key(), hold_one(hold), &mut records);
    }
    let mut answers = node.submit(&sale, records, Duration::from_secs(30));
    while sale.summary().await.unwrap().in_flight < 2 {
        tokio::task::yield_now().await;
    }
    // One proposal's outcome is unknown, the other was not appended, and the remaining calls were still queued.
    node.group.lose_next.store(1, Ordering::SeqCst);
    node.set_leader_term(None).await;
    node.set_committing(true);
    let (mut unknown, mut failed) = (0, 0);
    for _ in 0..20 {
        match answers.next().await.1 {
            Answer::Unknown => unknown += 1,
            answer if no_leader(&answer) => failed += 1,
            answer => panic!("{answer:?}"),
        }
    }
    assert_eq!((unknown, failed), (5, 15));
    assert_eq!(sale.summary().await.unwrap().counts.held, 0);
}

#[tokio::test]
async fn a_proposal_of_an_old_term_has_no_effect() {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let sale = node.open_sale(1, 1, &SaleRules::default()).await;
    node.set_committing(false);
    let mut records = Vec::new();
    put_record(node.key(), hold_one(1), &mut records);
    let mut answers = node.submit(&sale, records, Duration::from_secs(30));
    while sale.summary().await.unwrap().in_flight == 0 {
        tokio::task::yield_now().await;
    }
    node.set_leader_term(None).await;
    node.set_leader_term(Some(2)).await;
    node.set_committing(true);
    assert!(no_leader(&answers.next().await.1));
    assert_eq!(sale.summary().await.unwrap().counts.free, 10);
}

/// Advances the node's clock, which drives the sale's timers, until the task is aborted.
fn tick(node: &TestNode) -> tokio::task::JoinHandle<()> {
    let clock = node.clock.clone();
    tokio::spawn(async move {
        loop {
            clock.0.fetch_add(25, Ordering::SeqCst);
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    })
}

async fn assert_deadline_passed(node: &TestNode, mut answers: AnswerStream) {
    let ticking = tick(node);
    let answer = tokio::time::timeout(Duration::from_secs(10), answers.next()).await;
    ticking.abort();
    let expected = Answer::Failed { reason: FailureReason::DeadlinePassed, retry_after_ms: 0 };
    assert_eq!(answer.expect("answered in time").1, expected);
}

#[tokio::test]
async fn call_in_flight_is_unknown_at_its_deadline() {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let sale = node.open_sale(1, 1, &SaleRules::default()).await;
    node.set_committing(false);
    let mut records = Vec::new();
    put_record(node.key(), hold_one(1), &mut records);
    let mut answers = node.submit(&sale, records, Duration::from_millis(50));
    let ticking = tick(&node);
    assert!(matches!(answers.next().await.1, Answer::Unknown));
    ticking.abort();
    node.set_committing(true);
    while sale.summary().await.unwrap().counts.held == 0 {
        tokio::task::yield_now().await;
    }
    assert_eq!(answers.try_next(), None, "answered once");
}

#[tokio::test]
async fn call_behind_a_stuck_proposal_fails_at_its_deadline() {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let sale = node.open_sale(1, 2, &SaleRules::default()).await;
    node.set_committing(false);
    let mut first = Vec::new();
    put_record(node.key(), hold_one(1), &mut first);
    let _stuck = node.submit(&sale, first, Duration::from_secs(30));
    while sale.summary().await.unwrap().in_flight == 0 {
        tokio::task::yield_now().await;
    }
    let mut second = Vec::new();
    put_record(node.key(), hold_one(2), &mut second);
    let answers = node.submit(&sale, second, Duration::from_millis(50));
    assert_deadline_passed(&node, answers).await;
}

#[tokio::test]
async fn call_blocked_by_a_full_group_queue_fails_at_its_deadline() {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let sale = node.open_sale(1, 2, &SaleRules::default()).await;
    node.set_committing(false);
    // The mock group dequeues one proposal before it blocks, so the queue must be filled twice.
    for _ in 0..2 {
        let fill = || node.group.propose(1, Bytes::new(), Box::new(|_| {}));
        while fill().is_ok() {}
        tokio::task::yield_now().await;
    }
    let mut records = Vec::new();
    put_record(node.key(), hold_one(1), &mut records);
    let answers = node.submit(&sale, records, Duration::from_millis(50));
    assert_deadline_passed(&node, answers).await;
}

/// During a leadership transfer, the replica still believes that it leads, but read barriers fail.
#[tokio::test]
async fn sold_out_call_is_proposed_after_one_failed_barrier() {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let sale = node.open_sale(1, 1, &SaleRules::default()).await;
    for hold in 1..=10 {
        node.execute(&sale, hold_one(hold)).await;
    }
    node.group.leads.store(false, Ordering::SeqCst);
    assert!(no_leader(&node.execute(&sale, hold_one(11)).await));
    let barriers = node.group.barriers.load(Ordering::SeqCst);
    assert_eq!(barriers, 1, "one proof was tried");
}

#[tokio::test]
async fn holds_expire_under_a_leader_whose_clock_is_behind() {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let rules = SaleRules { hold_ttl_ms: 200, ..SaleRules::default() };
    let sale = node.open_sale(1, 1, &rules).await;
    node.execute(&sale, hold_one(1)).await;
    assert_eq!(sale.summary().await.unwrap().counts.held, 1);
    // The next leader's clock runs two hours behind the log.
    node.set_leader_term(None).await;
    node.clock.0.fetch_sub(7_200_000, Ordering::SeqCst);
    node.set_leader_term(Some(2)).await;
    let started = tokio::time::Instant::now();
    while sale.summary().await.unwrap().counts.held == 1 {
        assert!(started.elapsed() < Duration::from_secs(10), "it never ends");
        tokio::time::sleep(Duration::from_millis(5)).await;
        node.clock.0.fetch_add(5, Ordering::SeqCst);
    }
}
