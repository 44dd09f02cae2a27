//! Tests when followers start an election before their election timeout.
//!
//! `commit(group, number)` appends a number to a group's test state machine. All tests use group 1.

use std::time::{Duration, Instant};

use onsale_cluster::disk::memory::Faults;

use crate::nodes::harness::{Harness, address};

/// Returns a cluster whose followers' election timeout outlasts the test, and the leader of group 1.
fn with_long_timeouts() -> (Harness, u64) {
    with_timers::<1_000, 100_000>()
}

fn with_timers<const HEARTBEAT_MS: u64, const ELECTION_MIN_MS: u64>() -> (Harness, u64) {
    let mut test = Harness::new(3, |config| {
        config.sale_groups = 1;
        config.heartbeat_ms = 250;
        config.election_min_ms = 1_000;
        config.election_max_ms = 1_500;
    });
    test.commit(1, 1);
    test.configure = |config| {
        config.heartbeat_ms = HEARTBEAT_MS;
        config.election_min_ms = ELECTION_MIN_MS;
        config.election_max_ms = 120_000;
    };
    let leader = test.leader(1);
    for id in (1..=3).filter(|id| *id != leader) {
        test.restart(id);
        test.wait_until("it is ready", |test| test.node(id).cluster.ready());
    }
    test.until_all_have(1, &[1]);
    let leader = test.leader(1);
    (test, leader)
}

#[test]
fn a_killed_leader_is_replaced_before_the_election_timeout() {
    let (mut test, leader) = with_long_timeouts();
    test.kill(leader);
    test.commit(1, 2);
    test.until_all_have(1, &[1, 2]);
}

#[test]
fn a_stalled_link_causes_no_early_election() {
    let (test, leader) = with_long_timeouts();
    let follower = test.node(leader % 3 + 1).cluster.group(1).unwrap();
    let before = follower.leadership();
    test.net.isolate(&address(leader));
    std::thread::sleep(Duration::from_secs(4));
    assert_eq!(follower.leadership(), before);
}

#[test]
fn a_live_leader_may_refuse_connections_for_six_heartbeats() {
    let (test, leader) = with_long_timeouts();
    let follower = test.node(leader % 3 + 1).cluster.group(1).unwrap();
    let (before, started) = (follower.leadership(), Instant::now());
    test.net.reject(&address(leader));
    test.wait_until("an election begins", |_| follower.leadership() != before);
    assert!(started.elapsed() >= Duration::from_secs(6));
}

#[test]
fn false_suspicion_ends_neither_the_lease_nor_the_watch() {
    let (mut test, leader) = with_timers::<100, 100_000>();
    // Without its lease, the first follower would vote for the second.
    for follower in (1..=3).filter(|id| *id != leader) {
        test.net.reject_from(&address(follower), &address(leader));
        std::thread::sleep(Duration::from_millis(1_500));
        test.net.heal();
        std::thread::sleep(Duration::from_secs(2));
        assert!(test.leads(leader, 1));
    }
    test.kill(leader);
    test.commit(1, 2);
}

#[test]
fn silent_leader_is_replaced_in_one_term_before_its_lease_ends() {
    let (test, leader) = with_timers::<250, 1_000>();
    let follower = test.node(leader % 3 + 1).cluster.group(1).unwrap();
    let before = follower.leadership();
    test.net.isolate(&address(leader));
    for group in [0, 1] {
        test.wait_until("another node leads", |test| (1..=3).any(|id| id != leader && test.leads(id, group)));
    }
    test.wait_until("the follower knows", |_| follower.leadership() != before);
    assert_eq!(follower.leadership().term, before.term + 1);
}

#[test]
fn suspended_machine_and_slow_disks_cause_no_election() {
    let test = Harness::new(3, |config| {
        config.sale_groups = 1;
        config.election_min_ms = 1_500;
        config.election_max_ms = 4_000;
        config.sync_max_ms = 60_000;
    });
    test.commit(1, 1);
    let pre_votes = || [1, 2, 3].map(|id| test.metric(id, "onsale_raft_pre_votes_total", None));
    let (before, leader) = (pre_votes(), test.leader(1));
    for id in 1..=3 {
        // The followers wake first, and have heard nothing for longer than the limit.
        test.freeze(id, Duration::from_millis(if id == leader { 2_300 } else { 2_000 }));
    }
    test.commit(1, 2);
    for node in test.nodes.values() {
        node.log_disk.set_faults(Faults { sync_ms: Some(600..601), ..Faults::default() });
    }
    for number in 3..6 {
        test.commit(1, number);
    }
    assert_eq!(pre_votes(), before);
}
