//! When a leader proposes the calls that wait.

use std::sync::atomic::Ordering;
use std::time::Duration;

use actors::codec::answer::Answer;
use actors::faults::Faults;
use actors::sale::Summary;
use actors::{Config, SaleHandle};
use domain::rules::SaleRules;

use crate::solo::*;

/// Reads twice, because a sale proposes at the end of the round that answers the first read.
async fn settled(sale: &SaleHandle) -> Summary {
    sale.summary().await.expect("reads");
    sale.summary().await.expect("reads")
}

fn submit_holds(solo: &Solo, sale: &SaleHandle, count: usize) -> Collected {
    let mut records = Vec::new();
    for _ in 0..count {
        let key = solo.key();
        put_record(key, hold_one(key.0), &mut records);
    }
    solo.submit(sale, records, Duration::from_secs(30))
}

#[tokio::test]
async fn only_full_batches_deepen_the_pipeline() {
    let config = Config {
        batch_commands: 200,
        queue_commands: 1200,
        ..Config::default()
    };
    let solo = Solo::start(config, Faults::default()).await;
    let sale = solo.open_sale(1, 10, &SaleRules::default()).await;
    solo.commit(false);
    let steps = [
        (1, 1),
        (127, 1),
        (1, 2),
        (128, 3),
        (128, 4),
        (199, 4),
        (1, 5),
        (600, 6),
    ];
    for (calls, in_flight) in steps {
        submit_holds(&solo, &sale, calls);
        assert_eq!(settled(&sale).await.in_flight, in_flight);
    }
}

#[tokio::test(start_paused = true)]
async fn calls_behind_a_proposal_wake_the_actor_only_as_a_batch() {
    let solo = Solo::start(Config::default(), Faults::default()).await;
    let sale = solo.open_sale(1, 20, &SaleRules::default()).await;
    solo.commit(false);
    let mut callers = Vec::new();
    for (calls, unread) in [(1, 0), (1, 1), (126, 2), (1, 0), (1, 1)] {
        callers.push(submit_holds(&solo, &sale, calls));
        tokio::time::sleep(Duration::from_millis(1)).await;
        assert_eq!(sale.queued_messages(), unread);
    }
    solo.commit(true);
    for mut answers in callers {
        assert!(matches!(answers.next().await.1, Answer::Done { .. }));
    }
}

#[tokio::test]
async fn single_calls_overlap_only_while_every_commit_was_slow() {
    let solo = Solo::start(Config::default(), Faults::default()).await;
    let sale = solo.open_sale(1, 10, &SaleRules::default()).await;
    solo.lead(Some(2)).await;
    let commit = async |calls: usize, commit_ms: u64| {
        solo.commit(false);
        let (mut callers, mut in_flight) = (Vec::new(), 0);
        for _ in 0..calls {
            callers.push(submit_holds(&solo, &sale, 1));
            in_flight = settled(&sale).await.in_flight;
        }
        solo.clock.0.fetch_add(commit_ms, Ordering::SeqCst);
        solo.commit(true);
        for mut answers in callers {
            answers.next().await;
        }
        in_flight
    };
    for _ in 0..8 {
        commit(1, 30).await;
    }
    assert_eq!(commit(20, 1).await, 16);
    assert_eq!(commit(20, 30).await, 1);
}
