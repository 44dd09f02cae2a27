//! Tests a replica that returns to a node which once was the group's only voter.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use onsale_cluster::{GroupStatus, ReplicaState};
use onsale_map::{GroupId, NodeId};

use crate::nodes::harness::{Harness, address};

const GROUP: GroupId = 1;
const NUMBERS: u64 = 5_000;
/// Long enough for several elections.
const WATCH_FOR: Duration = Duration::from_secs(3);

fn status(test: &Harness, node: NodeId) -> Option<GroupStatus> {
    test.status(node, GROUP)
}

/// Node 1 starts alone, the cluster grows, and node 1 is drained and promoted again, as for maintenance. It is isolated
/// while its new replica replays the entries from when it was the only voter.
fn run_scenario(restarts: bool) {
    let mut test = Harness::new(1, |config| config.sale_groups = 1);
    for number in 0..NUMBERS {
        test.commit(GROUP, number);
    }
    for node_id in 2..=4 {
        test.add_node(node_id, 1);
        test.promote(node_id, 1);
    }
    test.wait_until("three vote", |test| status(test, 1).is_some_and(|it| it.voters.len() == 3));
    test.drain(1, 3);
    test.wait_until("it is gone", |test| status(test, 1).is_none());
    // Drain another node, so that a replica moves back to node 1.
    test.drain(2, 3);
    test.promote(1, 3);

    // Isolate node 1 as soon as it replays the membership in which it was alone, and check that it never leads.
    let mut cut_at: Option<Instant> = None;
    while cut_at.is_none_or(|cut_at| cut_at.elapsed() < WATCH_FOR) {
        let Some(replica) = status(&test, 1) else {
            continue;
        };
        if cut_at.is_none() && replica.voters == BTreeSet::from([1]) {
            // The isolation only makes the timing reliable. The risk exists without it.
            test.net.isolate(&address(1));
            cut_at = Some(Instant::now());
            if restarts {
                test.restart(1);
            }
        }
        let numbers = test.applied_numbers(1, GROUP).len();
        assert_ne!(replica.state, ReplicaState::Leader, "with {numbers} of {NUMBERS} numbers");
        assert!(cut_at.is_some() || (numbers as u64) < NUMBERS, "it never replayed the single-voter membership");
    }

    test.net.heal();
    test.wait_until("it votes with all that the others have", |test| {
        let votes = status(test, 1).is_some_and(|it| it.voters.len() == 3);
        votes && test.applied_numbers(1, GROUP).len() as u64 == NUMBERS
    });
    // Kill another voter, so that the next commit needs node 1.
    let other = *status(&test, 1).expect("it runs").voters.last().unwrap();
    test.kill(other);
    test.commit(GROUP, NUMBERS);
}

#[test]
fn returning_replica_does_not_lead_under_an_old_membership() {
    run_scenario(false);
}

#[test]
fn returning_replica_does_not_lead_after_a_restart() {
    run_scenario(true);
}
