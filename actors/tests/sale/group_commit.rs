//! Tests that a crowd's commands and reads share log entries, and that few callers do not wait. Time is virtual.

use std::sync::atomic::Ordering::SeqCst;

use futures::future::join_all;
use onsale_actors::faults::Faults;
use onsale_actors::{Config, SaleHandle};
use onsale_core::ids::VisitorId;
use onsale_domain::command::Command;
use tokio::time::{Duration, Instant, sleep};

use crate::solo::*;
use crate::timing::open_room;

const COMMIT_MS: u64 = 2;

async fn start() -> (TestNode, SaleHandle) {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let sale = open_room(&node).await;
    node.group.commit_ms.store(COMMIT_MS, SeqCst);
    (node, sale)
}

fn join(node: &TestNode) -> Command<'static> {
    Command::JoinRoom { visitor: VisitorId(node.key().0), class: 0, party: 1 }
}

/// Has one visitor join and read in each millisecond.
async fn crowd(node: &TestNode, sale: &SaleHandle, visitors: u64) {
    let visit = |number| async move {
        sleep(Duration::from_millis(number)).await;
        assert_done(&node.execute(sale, join(node)).await);
        let committed = node.group.entries.load(SeqCst);
        assert!(sale.read_barrier().await.unwrap() >= committed);
    };
    join_all((0..visitors).map(visit)).await;
}

#[tokio::test(start_paused = true)]
async fn crowd_shares_entries_and_its_reads_need_no_round() {
    let (node, sale) = start().await;
    let before = node.group.entries.load(SeqCst);
    crowd(&node, &sale, 1_000).await;
    let entries = node.group.entries.load(SeqCst) - before;
    assert!(entries < 90, "{entries} entries");
    let barriers = node.group.barriers.load(SeqCst);
    assert!(barriers < 60, "{barriers} barriers");

    sleep(Duration::from_secs(1)).await;
    let started = Instant::now();
    sale.read_barrier().await.unwrap();
    assert_eq!(started.elapsed(), Duration::ZERO, "the crowd has gone");
}

#[tokio::test(start_paused = true)]
async fn callers_who_wait_for_their_answers_are_rarely_delayed() {
    for (callers, delayed_max) in [(1, 0), (8, 25)] {
        let (node, sale) = start().await;
        let caller = |_| async {
            let mut delayed = 0;
            for _ in 0..500 {
                let started = Instant::now();
                assert_done(&node.execute(&sale, join(&node)).await);
                delayed += u32::from(started.elapsed() > Duration::from_millis(4 * COMMIT_MS));
            }
            assert!(delayed <= delayed_max, "{delayed} calls were delayed");
        };
        join_all((0..callers).map(caller)).await;
    }
}

#[tokio::test(start_paused = true)]
async fn deposed_leader_proves_no_read() {
    for has_command in [false, true] {
        let (node, sale) = start().await;
        crowd(&node, &sale, 200).await;
        // The actor does not know yet.
        node.group.leads.store(false, SeqCst);
        let _answers = has_command.then(|| node.submit_one(&sale, join(&node)));
        assert!(sale.read_barrier().await.is_err());
    }
}

#[tokio::test(start_paused = true)]
async fn earlier_proposal_proves_no_read() {
    let (node, sale) = start().await;
    crowd(&node, &sale, 200).await;
    node.set_committing(false);
    let _earlier = node.submit_one(&sale, join(&node));
    sleep(Duration::from_millis(20)).await;
    let earlier_index = node.group.entries.load(SeqCst) + 1;
    let _later = node.submit_one(&sale, join(&node));
    node.set_committing(true);
    assert!(sale.read_barrier().await.unwrap() > earlier_index);
}
