//! Tests nodes that are killed or shut down, and then restart on their disks.
//!
//! `commit(group, number)` appends a number to a group's test state machine, and `until_all_have` waits until every
//! running node has applied exactly the given numbers.

use crate::nodes::harness::Harness;

#[test]
fn a_killed_node_comes_back_and_catches_up_from_the_log() {
    let mut test = Harness::new(3, |_| {});
    test.commit(1, 1);
    test.until_all_have(1, &[1]);
    let (log, snapshots) = test.kill(3);
    test.commit(1, 2);
    test.start_on(3, log, snapshots);
    test.commit(1, 3);
    test.until_all_have(1, &[1, 2, 3]);
    test.wait_until("it is ready again", |test| test.node(3).cluster.ready());
}

/// A restarted node can serve partners without waiting for its peers to confirm its membership.
#[test]
fn restarted_node_is_a_member_immediately() {
    let mut test = Harness::new(3, |_| {});
    test.commit(1, 1);
    test.kill(1);
    test.kill(2);
    test.restart(3);
    let alone = &test.node(3).cluster;
    assert!(alone.is_member());
    assert!(!alone.ready());
}

#[test]
fn node_that_missed_purged_entries_catches_up_from_a_snapshot() {
    let mut test = Harness::new(3, |config| config.keep_entries = 1);
    test.commit(1, 0);
    test.until_all_have(1, &[0]);
    let (log, snapshots) = test.kill(3);
    let numbers: Vec<u64> = (0..60).collect();
    for number in &numbers[1..] {
        test.commit(1, *number);
    }
    for id in [1, 2] {
        test.snapshot(id, 1);
    }
    test.until_purged(&[1, 2], 1, 40);
    test.start_on(3, log, snapshots);
    test.until_all_have(1, &numbers);
    let toy = test.node(3).machines.get(1).expect("a replica").state();
    assert!(toy.restores >= 1, "it should have received a snapshot");

    // The installed snapshot survives another restart.
    test.restart(3);
    test.commit(1, 60);
    let numbers: Vec<u64> = (0..=60).collect();
    test.until_all_have(1, &numbers);
}

#[test]
fn acknowledged_entries_survive_a_power_cut_of_all_nodes() {
    let mut test = Harness::new(3, |_| {});
    let numbers: Vec<u64> = (0..30).collect();
    for number in &numbers {
        test.commit(2, *number);
    }
    let disks: Vec<_> = (1..=3)
        .map(|id| {
            let (log, snapshots) = test.kill(id);
            log.crash();
            snapshots.crash();
            (id, log, snapshots)
        })
        .collect();
    for (id, log, snapshots) in disks {
        test.start_on(id, log, snapshots);
    }
    test.until_all_have(2, &numbers);
    test.commit(2, 30);
    let numbers: Vec<u64> = (0..=30).collect();
    test.until_all_have(2, &numbers);
    assert!((1..=3).all(|id| !test.has_halted(id)));
}

#[test]
fn a_node_that_shuts_down_hands_its_leaderships_over() {
    let mut test = Harness::new(3, |_| {});
    test.commit(1, 1);
    let leader = test.leader(1);
    let cluster = test.node(leader).cluster.clone();
    test.run_on(leader, cluster.shutdown());
    test.kill(leader);
    test.commit(1, 2);
    test.until_all_have(1, &[1, 2]);
}
