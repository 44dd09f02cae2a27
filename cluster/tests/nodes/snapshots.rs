//! Tests snapshot metrics and disk faults. A failed write is retried, but a failed installation halts the node.
//!
//! `commit(group, number)` appends a number to a group's test state machine, and `snapshot(node, group)` starts a
//! snapshot. All tests use group 1.

use onsale_cluster::disk::memory::{Call, Faults};

use crate::nodes::harness::{Harness, address};

fn next_fails(call: Call) -> Faults {
    Faults { fail_next: Some(call), ..Faults::default() }
}

fn snapshot_index(test: &Harness, id: u64) -> u64 {
    test.status(id, 1).map_or(0, |group| group.snapshot)
}

#[test]
fn a_snapshot_that_cannot_be_written_is_tried_again() {
    let test = Harness::new(1, |config| config.sale_groups = 1);
    let mut numbers = Vec::new();
    for (number, call) in (1..).zip([Call::Write, Call::Sync, Call::Rename, Call::Other]) {
        test.commit(1, number);
        numbers.push(number);
        let before = snapshot_index(&test, 1);
        test.node(1).snapshot_disk.set_faults(next_fails(call));
        test.snapshot(1, 1);
        test.wait_until("the retry succeeds", |test| snapshot_index(test, 1) > before);
    }
    test.commit(1, 9);
    numbers.push(9);
    test.until_all_have(1, &numbers);
    assert!(!test.has_halted(1));
}

#[test]
fn snapshot_time_and_duration_are_exported() {
    let mut test = Harness::new(3, |config| {
        config.sale_groups = 1;
        config.keep_entries = 1;
    });
    let snapshot_time = |test: &Harness, id| test.metric(id, "onsale_raft_snapshot_timestamp_seconds", Some(1));
    let written = |test: &Harness, id| test.metric(id, "onsale_raft_snapshot_write_seconds", None);
    let installed = |test: &Harness, id| test.metric(id, "onsale_raft_snapshot_install_seconds", None);
    let started = snapshot_time(&test, 1);
    assert!(started > 1.7e9, "it should default to the start time");
    let (log, snapshots) = test.kill(3);
    let numbers: Vec<u64> = (0..60).collect();
    for number in &numbers {
        test.commit(1, *number);
    }
    for id in [1, 2] {
        test.snapshot(id, 1);
    }
    test.wait_until("both have written one", |test| {
        let is_newer = |id| snapshot_time(test, id) > started && written(test, id) >= 1.0;
        [1, 2].into_iter().all(is_newer)
    });
    test.until_purged(&[1, 2], 1, 40);
    assert_eq!(installed(&test, 1), 0.0);
    test.start_on(3, log, snapshots);
    let started = snapshot_time(&test, 3);
    test.until_all_have(1, &numbers);
    test.wait_until("the installation is reported", |test| {
        installed(test, 3) >= 1.0 && snapshot_time(test, 3) >= started
    });
}

#[test]
fn disk_fault_during_installation_halts_the_node() {
    let mut test = Harness::new(3, |config| {
        config.sale_groups = 1;
        config.keep_entries = 1;
    });
    test.commit(1, 0);
    test.until_all_have(1, &[0]);
    // Each node snapshots the root group once the log level is raised. That snapshot must not meet the fault.
    test.wait_until("the root group has its snapshot", |test| test.node(3).cluster.status()[0].snapshot > 0);
    let (log, snapshots) = test.kill(3);
    let numbers: Vec<u64> = (0..60).collect();
    for number in &numbers[1..] {
        test.commit(1, *number);
    }
    for id in [1, 2] {
        test.snapshot(id, 1);
    }
    test.until_purged(&[1, 2], 1, 40);
    test.net.isolate(&address(3));
    test.start_on(3, log, snapshots);
    // The rename comes after the snapshot has been received and synced.
    let renaming = next_fails(Call::Rename);
    test.node(3).snapshot_disk.set_faults(renaming);
    test.net.heal();
    test.wait_until("it halts", |test| test.has_halted(3));
    let (log, snapshots) = test.kill(3);
    snapshots.set_faults(Faults::default());
    test.start_on(3, log, snapshots);
    test.until_all_have(1, &numbers);
}
