//! Tests data directories that are wiped, incomplete, copied, or brought back after their replacement.
//!
//! The test state machine is a list of committed numbers. A node's *exclusion* is its reason for not participating.

use std::time::{Duration, Instant};

use onsale_cluster::disk::memory::MemoryDisk;
use onsale_cluster::node::{AdminFailure, Exclusion};
use onsale_map::{GroupId, NodeId, ROOT_GROUP};

use crate::nodes::harness::{Harness, TIMEOUT, address};

const GROUP: GroupId = 1;
/// Long enough for several elections.
const SEVERAL_ELECTIONS: Duration = Duration::from_secs(2);

fn has_membership(test: &Harness, node: NodeId) -> bool {
    let status = test.node(node).cluster.status();
    status.iter().any(|group| !group.voters.is_empty())
}

fn votes_everywhere(test: &Harness, node: NodeId) -> bool {
    let votes = |group| {
        let status = test.status(node, group);
        status.is_some_and(|it| it.voters.contains(&node) && it.settled)
    };
    test.node(node).cluster.ready() && votes(ROOT_GROUP) && votes(GROUP)
}

/// Asks the node `via` to replace another, and asks again while the root group is still electing a leader.
fn replace(test: &Harness, via: NodeId, node: NodeId) -> Result<(), AdminFailure> {
    let started = Instant::now();
    loop {
        match test.run_on(via, test.node(via).cluster.replace(node, None)) {
            Err(error) if error.to_string().contains("has no leader") && started.elapsed() < TIMEOUT => {}
            result => return result,
        }
    }
}

#[track_caller]
fn assert_no_leader(test: &Harness, among: &[NodeId]) {
    std::thread::sleep(SEVERAL_ELECTIONS);
    for node in among {
        assert!(!test.leads(*node, GROUP), "node {node} leads");
    }
}

#[test]
fn wiped_node_cannot_elect_a_leader_that_lacks_a_commit() {
    let mut test = Harness::new(3, |config| config.sale_groups = 1);
    test.commit(GROUP, 1);
    test.until_all_have(GROUP, &[1]);
    let leader = test.leader(GROUP);
    let others: Vec<NodeId> = (1..=3).filter(|node| *node != leader).collect();
    let (behind, wiped) = (others[0], others[1]);

    // Only the leader and the node that will be wiped acknowledge this entry.
    test.net.isolate(&address(behind));
    test.commit(GROUP, 2);
    let (log, snapshots) = test.kill(leader);
    test.lose_disks(wiped);
    test.net.heal();
    assert_no_leader(&test, &others);
    test.wait_until("the wiped node reports its exclusion", |test| {
        let cluster = &test.node(wiped).cluster;
        cluster.exclusion() == Some(Exclusion::EmptyDataDir { node: wiped }) && !cluster.ready()
    });

    test.start_on(leader, log, snapshots);
    test.wait_until("the other two recover", |test| {
        test.applied_numbers(behind, GROUP) == [1, 2] && test.node(leader).cluster.ready()
    });
    let cluster = test.node(behind).cluster.clone();
    test.wait_until("the wiped node is replaceable", |_| cluster.replaceable().contains(&wiped));
    assert_eq!(cluster.replaceable(), [wiped].into());
    replace(&test, behind, wiped).expect("replaced");
    test.wait_until("it votes again", |test| votes_everywhere(test, wiped));
    test.commit(GROUP, 3);
    test.until_all_have(GROUP, &[1, 2, 3]);
    let again = replace(&test, behind, wiped);
    let error = again.expect_err("it is healthy").to_string();
    assert!(error.contains("nothing to replace"), "{error}");
}

#[test]
fn wiped_founder_does_not_bootstrap_again() {
    let mut test = Harness::new(3, |config| config.sale_groups = 1);
    test.commit(GROUP, 1);
    test.until_all_have(GROUP, &[1]);
    test.lose_disks(1);
    test.wait_until("it reports its exclusion", |test| {
        test.node(1).cluster.exclusion() == Some(Exclusion::EmptyDataDir { node: 1 })
    });
    assert!(!has_membership(&test, 1));

    // It also does not bootstrap while the other founders are down.
    let disks: Vec<_> = [2, 3].map(|node| (node, test.kill(node))).into();
    test.lose_disks(1);
    std::thread::sleep(SEVERAL_ELECTIONS);
    assert!(!has_membership(&test, 1));
    for (node, (log, snapshots)) in disks {
        test.start_on(node, log, snapshots);
    }
    replace(&test, 2, 1).expect("replaced");
    test.wait_until("it votes again", |test| votes_everywhere(test, 1));
    test.until_all_have(GROUP, &[1]);
}

#[test]
fn bootstrap_waits_for_all_founders() {
    let mut test = Harness::new(0, |config| config.sale_groups = 1);
    test.founders = 3;
    test.start(1);
    test.start(2);
    std::thread::sleep(SEVERAL_ELECTIONS);
    assert!(!has_membership(&test, 1) && !has_membership(&test, 2));
    test.start(3);
    test.wait_until("the cluster is founded", |test| test.nodes.values().all(|node| node.cluster.ready()));
    test.commit(GROUP, 1);
}

/// The log contains an old membership in which that node was the only voter.
#[test]
fn the_first_node_of_a_cluster_that_grew_is_replaced() {
    let mut test = Harness::new(1, |config| config.sale_groups = 1);
    let numbers: Vec<u64> = (0..1_000).collect();
    for number in &numbers {
        test.commit(GROUP, *number);
    }
    for node_id in 2..=3 {
        test.add_node(node_id, 1);
        test.promote(node_id, 1);
    }
    test.wait_until("all three vote", |test| (2..=3).all(|node| votes_everywhere(test, node)));

    // With its original configuration, it bootstraps a separate cluster, and then detects that.
    test.lose_disks(1);
    test.wait_until("it knows that there is another cluster", |test| {
        test.node(1).cluster.exclusion() == Some(Exclusion::OtherCluster { node: 1 })
    });
    assert!(!test.node(1).cluster.ready());
    let error = replace(&test, 2, 1).unwrap_err();
    assert!(error.to_string().contains("empty it"));

    // Configured without founders, it waits to be replaced instead.
    test.founders = 0;
    test.lose_disks(1);
    replace(&test, 2, 1).expect("replaced");
    test.wait_until("it has everything and votes", |test| {
        votes_everywhere(test, 1) && test.applied_numbers(1, GROUP) == numbers
    });
}

#[test]
fn node_halts_on_a_replaced_data_directory() {
    let mut test = Harness::new(3, |config| config.sale_groups = 1);
    test.commit(GROUP, 1);
    test.until_all_have(GROUP, &[1]);
    let (log, snapshots) = test.kill(3);
    test.start(3);
    replace(&test, 1, 3).expect("replaced");
    test.wait_until("it votes again", |test| votes_everywhere(test, 3));
    test.kill(3);
    test.commit(GROUP, 2);

    test.start_on(3, log, snapshots);
    test.wait_until("it halts", |test| test.has_halted(3));
    test.wait_until("the others have both entries", |test| (1..=2).all(|id| test.applied_numbers(id, GROUP) == [1, 2]));
}

#[test]
fn second_process_on_a_copied_data_directory_halts() {
    let mut test = Harness::new(3, |config| config.sale_groups = 1);
    test.commit(GROUP, 1);
    test.until_all_have(GROUP, &[1]);
    let (log, snapshots) = test.kill(3);
    let copy = (log.fork(7), snapshots.fork(8));
    test.start_on(3, log, snapshots);
    test.wait_until("the first one votes", |test| votes_everywhere(test, 3));

    let clone = 30;
    let started = test.try_start_as(clone, 3, copy.0, copy.1);
    started.expect("the copy is detected only after its start");
    test.wait_until("the copy halts", |test| test.has_halted(clone));
    assert!(!test.has_halted(3));
    let handle = test.node(clone).cluster.group(GROUP).expect("a replica");
    assert_ne!(handle.leadership().leader, Some(3), "the copy leads");
}

/// Waiting for a silent peer must not make the previous process's last calls look recent.
#[test]
fn restart_with_a_silent_peer_is_not_mistaken_for_a_copy() {
    let mut test = Harness::new(3, |config| config.sale_groups = 1);
    test.commit(1, 1);
    test.restart(1);
    test.net.isolate(&address(3));
    std::thread::sleep(SEVERAL_ELECTIONS);
    assert!(!test.has_halted(1));
    test.commit(1, 2);
}

#[test]
fn outdated_copy_cannot_elect_a_leader_that_lacks_a_commit() {
    let mut test = Harness::new(3, |config| config.sale_groups = 1);
    test.commit(GROUP, 1);
    test.until_all_have(GROUP, &[1]);
    let leader = test.leader(GROUP);
    let others: Vec<NodeId> = (1..=3).filter(|node| *node != leader).collect();
    let (behind, reverted) = (others[0], others[1]);
    let (log, snapshots) = test.kill(reverted);
    let old = (log.fork(7), snapshots.fork(8));
    test.start_on(reverted, log, snapshots);
    test.wait_until("it votes", |test| votes_everywhere(test, reverted));

    test.net.isolate(&address(behind));
    test.commit(GROUP, 2);
    test.kill(reverted);
    test.start_on(reverted, old.0, old.1);
    let (log, snapshots) = test.kill(leader);
    test.net.heal();
    std::thread::sleep(SEVERAL_ELECTIONS);
    for node in &others {
        if test.leads(*node, GROUP) {
            let applied = test.applied_numbers(*node, GROUP);
            assert_eq!(applied, [1, 2], "node {node} leads");
        }
    }
    test.start_on(leader, log, snapshots);
    test.until_all_have(GROUP, &[1, 2]);
    test.commit(GROUP, 3);
}

#[test]
fn incomplete_data_directory_is_rejected_or_treated_as_new() {
    let mut test = Harness::new(3, |config| {
        config.sale_groups = 1;
        config.keep_entries = 1;
    });
    for number in 0..20 {
        test.commit(GROUP, number);
    }
    test.until_all_have(GROUP, &(0..20).collect::<Vec<_>>());
    for group in [ROOT_GROUP, GROUP] {
        test.snapshot(3, group);
    }
    test.wait_until("the log is purged", |test| {
        let status = test.node(3).cluster.status();
        status.iter().all(|group| group.purged > 0)
    });
    let (log, snapshots) = test.kill(3);
    let without = |disk: &MemoryDisk, name: &str| {
        let disk = disk.fork(9);
        disk.delete(name);
        disk
    };
    // Start the node without each of its files in turn, and then without each whole disk.
    let mut tried = 0;
    for name in log.names() {
        let started = test.try_start_on(3, without(&log, &name), snapshots.fork(9));
        tried += 1;
        assert_complete_or_inactive(&mut test, started.is_ok(), &name);
    }
    for name in snapshots.names() {
        let started = test.try_start_on(3, log.fork(9), without(&snapshots, &name));
        tried += 1;
        assert_complete_or_inactive(&mut test, started.is_ok(), &name);
    }
    assert!(tried >= 5, "{tried} files");
    for (log, snapshots) in [(MemoryDisk::new(9), snapshots.fork(9)), (log.fork(9), MemoryDisk::new(9))] {
        let started = test.try_start_on(3, log, snapshots);
        let error = started.expect_err("half of it is gone").to_string();
        assert!(error.contains("onsale ctl nodes replace 3"), "{error}");
    }
    test.start_on(3, log, snapshots);
    test.wait_until("it votes again", |test| votes_everywhere(test, 3));
}

/// Asserts that a node which started without a file either does not participate, or has all the data.
fn assert_complete_or_inactive(test: &mut Harness, started: bool, without: &str) {
    if !started {
        return;
    }
    std::thread::sleep(Duration::from_millis(300));
    let excluded = test.node(3).cluster.exclusion().is_some();
    let complete = test.applied_numbers(3, GROUP).len() == 20;
    let runs = test.node(3).cluster.group(GROUP).is_some();
    assert!(excluded || complete || !runs, "it runs without {without}");
    test.kill(3);
}
