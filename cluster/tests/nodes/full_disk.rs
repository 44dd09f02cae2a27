//! Tests that a full disk refuses proposals without damage, and that the node recovers once space is freed.
//!
//! The test state machine is a list of numbers, so `propose(1, 1, 7)` asks node 1 to append 7 in group 1.

use std::cell::Cell;

use onsale_cluster::disk::memory::Faults;
use onsale_cluster::group::ProposalOutcome;
use onsale_log::v1::PutPartner;
use onsale_log::v1::map_change::Change;

use crate::nodes::harness::Harness;

fn full() -> Faults {
    Faults { capacity_bytes: Some(0), ..Faults::default() }
}

/// Starts one node with segments that a few hundred small entries fill.
fn small_segments() -> Harness {
    Harness::new(1, |config| {
        config.sale_groups = 1;
        config.log.segment_bytes = 64 << 10;
    })
}

/// Proposes until the disk is reported full. Returns the last number that was committed.
fn fill(test: &Harness) -> u64 {
    test.node(1).log_disk.set_faults(full());
    for number in 1..10_000 {
        match test.propose(1, 1, number) {
            ProposalOutcome::Committed { .. } => {}
            ProposalOutcome::DiskFull => return number - 1,
            other => panic!("{number}: {other:?}"),
        }
    }
    panic!("the disk does not get full");
}

#[test]
fn a_full_disk_refuses_before_anything_is_appended_and_recovers_by_itself() {
    let test = small_segments();
    test.leader(1);
    let last = fill(&test);
    let handle = test.node(1).cluster.group(1).expect("a replica");
    let log_end = || test.status(1, 1).unwrap().last_log;
    let end = log_end();
    for number in 20_000..20_200 {
        assert_eq!(test.propose(1, 1, number), ProposalOutcome::DiskFull);
    }
    assert_eq!(log_end(), end, "nothing was appended");
    assert_eq!(test.metric(1, "onsale_log_disk_full", None), 1.0);

    // Reads and the root group still work, because an operator must be able to free space.
    test.run_on(1, handle.read_barrier()).unwrap();
    let partner = Change::PutPartner(PutPartner { partner_id: 7, ..PutPartner::default() });
    let changed = test.run_on(1, test.node(1).cluster.change_map(partner));
    changed.expect("the map changes");

    test.node(1).log_disk.set_faults(Faults::default());
    test.wait_until("there is room again", |test| {
        matches!(test.propose(1, 1, 30_000), ProposalOutcome::Committed { .. })
    });
    assert_eq!(test.metric(1, "onsale_log_disk_full", None), 0.0);
    let expected: Vec<u64> = (1..=last).chain([30_000]).collect();
    test.until_all_have(1, &expected);
    assert!(!test.has_halted(1));
}

#[test]
fn acknowledged_entries_survive_a_full_disk_and_a_restart() {
    let mut test = small_segments();
    test.leader(1);
    let last = fill(&test);
    let (log_disk, snapshot_disk) = test.kill(1);
    log_disk.set_faults(Faults::default());
    test.start_on(1, log_disk, snapshot_disk);
    test.leader(1);
    let expected: Vec<u64> = (1..=last).collect();
    test.until_all_have(1, &expected);
}

#[test]
fn snapshot_is_retried_until_there_is_space() {
    let test = small_segments();
    test.commit(1, 1);
    test.node(1).snapshot_disk.set_faults(full());
    test.snapshot(1, 1);
    test.wait_until("it was tried", |test| test.node(1).snapshot_disk.calls() > 0);
    test.commit(1, 2);
    test.node(1).snapshot_disk.set_faults(Faults::default());
    test.wait_until("it is written", |test| test.status(1, 1).is_some_and(|it| it.snapshot > 0));
    test.commit(1, 3);
    test.until_all_have(1, &[1, 2, 3]);
}

#[test]
fn leader_with_a_full_disk_transfers_leadership() {
    let test = Harness::new(3, |config| {
        config.sale_groups = 1;
        config.log.segment_bytes = 64 << 10;
    });
    test.commit(1, 0);
    let full_node = test.leader(1);
    test.node(full_node).log_disk.set_faults(full());
    let number = Cell::new(0);
    test.wait_until("another leads and takes proposals", |test| {
        let leader = test.leader(1);
        number.set(number.get() + 1);
        let proposed = test.propose(leader, 1, number.get());
        leader != full_node && matches!(proposed, ProposalOutcome::Committed { .. })
    });
    assert!(!test.has_halted(full_node));
}
