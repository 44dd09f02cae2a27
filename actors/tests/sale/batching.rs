//! Tests when a leader proposes its waiting calls.

use std::sync::atomic::Ordering;
use std::time::Duration;

use onsale_actors::faults::Faults;
use onsale_actors::sale::Summary;
use onsale_actors::{Config, SaleHandle};
use onsale_core::rules::SaleRules;

use crate::solo::*;

/// Reads twice, because a sale proposes at the end of the round that answers the first read.
async fn settled(sale: &SaleHandle) -> Summary {
    sale.summary().await.unwrap();
    sale.summary().await.unwrap()
}

fn submit_holds(node: &TestNode, sale: &SaleHandle, count: usize) -> AnswerStream {
    let mut records = Vec::new();
    for _ in 0..count {
        let key = node.key();
        put_record(key, hold_one(key.0), &mut records);
    }
    node.submit(sale, records, Duration::from_secs(30))
}

#[tokio::test]
async fn only_full_batches_deepen_the_pipeline() {
    let config = Config { batch_commands: 200, queue_commands: 1200, ..Config::default() };
    let node = TestNode::start(config, Faults::default()).await;
    let sale = node.open_sale(1, 10, &SaleRules::default()).await;
    node.set_committing(false);
    // Each step is the number of new calls, and the proposals in flight afterwards. The first call is proposed at once,
    // the next three batches need 128 calls, and later ones must be full.
    let steps = [(1, 1), (127, 1), (1, 2), (128, 3), (128, 4), (199, 4), (1, 5), (600, 6)];
    for (calls, in_flight) in steps {
        submit_holds(&node, &sale, calls);
        assert_eq!(settled(&sale).await.in_flight, in_flight);
    }
}

#[tokio::test(start_paused = true)]
async fn calls_behind_a_proposal_wake_the_actor_only_as_a_batch() {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let sale = node.open_sale(1, 20, &SaleRules::default()).await;
    node.set_committing(false);
    let mut callers = Vec::new();
    // Each step is the number of new calls, and the unread messages afterwards. The actor wakes at 128 waiting calls.
    for (calls, unread) in [(1, 0), (1, 1), (126, 2), (1, 0), (1, 1)] {
        callers.push(submit_holds(&node, &sale, calls));
        tokio::time::sleep(Duration::from_millis(1)).await;
        assert_eq!(sale.queued_messages(), unread);
    }
    node.set_committing(true);
    for mut answers in callers {
        assert_done(&answers.next().await.1);
    }
}

#[tokio::test]
async fn single_calls_overlap_only_while_every_commit_was_slow() {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let sale = node.open_sale(1, 10, &SaleRules::default()).await;
    node.set_leader_term(Some(2)).await;
    // Submits single calls while a commit takes `commit_ms`, and returns how many proposals were in flight together.
    let commit = async |calls: usize, commit_ms: u64| {
        node.set_committing(false);
        let (mut callers, mut in_flight) = (Vec::new(), 0);
        for _ in 0..calls {
            callers.push(submit_holds(&node, &sale, 1));
            in_flight = settled(&sale).await.in_flight;
        }
        node.clock.0.fetch_add(commit_ms, Ordering::SeqCst);
        node.set_committing(true);
        for mut answers in callers {
            answers.next().await;
        }
        in_flight
    };
    for _ in 0..8 {
        commit(1, 30).await;
    }
    // After eight slow commits, single calls may fill half of the pipeline. One fast commit ends that.
    assert_eq!(commit(20, 1).await, 16);
    assert_eq!(commit(20, 30).await, 1);
}
