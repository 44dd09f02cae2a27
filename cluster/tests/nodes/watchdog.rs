//! Tests the watchdog for stuck log syncs.

use onsale_cluster::disk::memory::Faults;

use crate::nodes::harness::Harness;

#[test]
fn leader_with_a_stuck_sync_transfers_leadership_and_then_halts() {
    let mut test = Harness::new(3, |_| {});
    test.commit(1, 1);
    let stuck = test.leader(1);
    let faults = Faults { sync_ms: Some(60_000..60_001), ..Faults::default() };
    test.node(stuck).log_disk.set_faults(faults);
    // Give it something to sync. The entry can commit only through the followers' disks.
    let handle = test.node(stuck).cluster.group(1).expect("a replica");
    drop(crate::nodes::harness::propose(handle.as_ref(), 2));
    test.wait_until("another leads", |test| {
        assert!((1..=3).all(|id| id == stuck || test.node(id).cluster.group(1).is_some()));
        (1..=3).any(|id| id != stuck && test.leads(id, 1))
    });
    // The gauge shows the sync although it has not finished.
    let write_seconds = |test: &Harness, id| test.metric(id, "onsale_log_write_under_way_seconds", None);
    let earlier = write_seconds(&test, stuck);
    assert!(earlier > 0.0);
    test.wait_until("it halts", |test| test.has_halted(stuck));
    assert!(write_seconds(&test, stuck) > earlier);
    test.kill(stuck);
    test.commit(1, 3);
    test.wait_until("both others have it", |test| {
        test.nodes.keys().all(|id| test.applied_numbers(*id, 1).contains(&3))
    });
}

#[test]
fn a_disk_that_all_share_may_pause_for_longer_than_an_election() {
    let test = Harness::new(3, |config| config.sync_max_ms = 60_000);
    test.commit(1, 1);
    let pauses = Faults { sync_ms: Some(2_000..2_001), ..Faults::default() };
    for node in test.nodes.values() {
        node.log_disk.set_faults(pauses.clone());
    }
    for (id, node) in &test.nodes {
        let handle = node.cluster.group(1).expect("a replica");
        drop(crate::nodes::harness::propose(handle.as_ref(), 10 + id));
    }
    // All disks are equally slow, so a leadership transfer does not help.
    test.wait_until("every disk hangs for longer than an election", |test| {
        (1..=3).all(|id| test.metric(id, "onsale_log_write_under_way_seconds", None) > 0.7)
    });
    for node in test.nodes.values() {
        node.log_disk.set_faults(Faults::default());
    }
    test.commit(1, 2);
    test.wait_until("all have it", |test| (1..=3).all(|id| test.applied_numbers(id, 1).contains(&2)));
    assert!((1..=3).all(|id| !test.has_halted(id)));
}
