//! Tests network partitions. An isolated leader must resolve every proposal exactly once, and serve no reads.
//!
//! `commit(group, number)` appends a number to a group's test state machine. That machine also records each change of
//! its leadership: `Some(term)` when it starts leading, and `None` when it stops.

use onsale_cluster::group::{BarrierFailure, ProposalOutcome};

use crate::nodes::harness::{Harness, address, propose};

#[test]
fn isolated_leader_resolves_its_proposals_and_fails_read_barriers() {
    let test = Harness::new(3, |_| {});
    test.commit(1, 1);
    test.until_all_have(1, &[1]);
    let old = test.leader(1);
    let handle = test.node(old).cluster.group(1).expect("a replica");
    test.net.isolate(&address(old));

    let replies: Vec<_> = (100..200).map(|number| propose(handle.as_ref(), number)).collect();
    let read = test.run_on(old, handle.read_barrier());
    assert!(read.is_err(), "a barrier without a quorum: {read:?}");
    let mut unknown = 0;
    for reply in replies {
        match test.run_on(old, reply).expect("every reply fires") {
            ProposalOutcome::Unknown => unknown += 1,
            ProposalOutcome::NotLeader { .. } => {}
            ProposalOutcome::Committed { .. } => panic!("committed without a quorum"),
            ProposalOutcome::DiskFull | ProposalOutcome::TooLarge { .. } => {
                panic!("the disk has room")
            }
        }
    }
    assert!(unknown > 0, "some were appended");
    test.wait_until("it knows that it does not lead", |test| {
        let machine = test.node(old).machines.get(1);
        let changes = machine.map(|it| it.state().leadership_changes);
        changes.is_some_and(|changes| changes.last() == Some(&None))
    });
    let read = test.run_on(old, handle.read_barrier());
    assert!(matches!(read, Err(BarrierFailure::NotLeader { .. })), "{read:?}");
    // Openraft still considers it the leader, but the metric requires a quorum.
    test.wait_until("its leader gauge is 0", |test| test.metric(old, "onsale_raft_leader", Some(1)) == 0.0);

    // The others continue without it.
    let successor = || (1..=3).find(|id| *id != old && test.leads(*id, 1));
    test.wait_until("another node leads", |_| successor().is_some());
    assert!((1..=3).all(|id| test.node(id).cluster.group(1).is_some()));
    let new = successor().unwrap();
    let outcome = test.propose(new, 1, 2);
    assert!(matches!(outcome, ProposalOutcome::Committed { .. }), "{outcome:?}");

    test.net.heal();
    test.wait_until("all replicas agree", |test| {
        let numbers = test.applied_numbers(new, 1);
        numbers.contains(&2) && (1..=3).all(|id| test.applied_numbers(id, 1) == numbers)
    });
    test.commit(1, 3);
}

#[test]
fn silent_peers_gauge_follows_a_partition() {
    let test = Harness::new(3, |_| {});
    let silent = |test: &Harness, id| test.metric(id, "onsale_cluster_silent_peers", None);
    test.wait_until("no peer is silent", |test| (1..=3).all(|id| silent(test, id) == 0.0));
    test.net.isolate(&address(3));
    test.wait_until("both sides report the partition", |test| {
        silent(test, 3) == 2.0 && silent(test, 1) == 1.0 && silent(test, 2) == 1.0
    });
    test.net.heal();
    test.wait_until("no peer is silent any more", |test| (1..=3).all(|id| silent(test, id) == 0.0));
}

/// No other node is left to report that the group has no leader.
#[test]
fn leader_without_followers_stops_reporting_leadership() {
    let mut test = Harness::new(3, |_| {});
    test.commit(1, 1);
    let leader = test.leader(1);
    test.wait_until("its leader gauge is 1", |test| test.metric(leader, "onsale_raft_leader", Some(1)) == 1.0);
    for follower in (1..=3).filter(|id| *id != leader) {
        test.kill(follower);
    }
    test.wait_until("its leader gauge is 0", |test| test.metric(leader, "onsale_raft_leader", Some(1)) == 0.0);
}

#[test]
fn isolated_follower_causes_no_election_and_catches_up() {
    // With only one group, the balancer moves no leadership.
    let test = Harness::new(3, |config| config.sale_groups = 1);
    test.commit(1, 1);
    let leader = test.leader(1);
    let handle = test.node(leader).cluster.group(1).expect("a replica");
    let term = handle.leadership().term;
    let follower = leader % 3 + 1;
    test.net.isolate(&address(follower));
    test.commit(1, 2);
    // Each attempt sends a pre-vote to both peers. Without pre-votes, each would have raised the term.
    test.wait_until("it asks for votes again and again", |test| {
        test.metric(follower, "onsale_raft_pre_votes_total", Some(1)) >= 6.0
    });
    test.net.heal();
    test.commit(1, 3);
    test.until_all_have(1, &[1, 2, 3]);
    assert_eq!(handle.leadership().term, term, "no election was forced");
}

#[test]
fn small_entries_start_without_waiting_for_a_commit() {
    let test = Harness::new(3, |config| {
        config.sale_groups = 1;
        config.election_min_ms = 1_500;
        config.election_max_ms = 2_000;
    });
    test.commit(1, 1);
    let leader = test.leader(1);
    let handle = test.node(leader).cluster.group(1).expect("a replica");
    test.net.isolate(&address(leader));
    let entries = |test: &Harness| test.metric(leader, "onsale_raft_entries_total", Some(1));
    for number in 2..6 {
        let before = entries(&test);
        let _reply = propose(handle.as_ref(), number);
        test.wait_until("the entry starts", |test| entries(test) > before);
    }
}
