//! Tests a healthy cluster: elections, replication, read barriers, leadership transfers and map changes.
//!
//! `commit(group, number)` appends a number to a group's test state machine. That machine also records each change of
//! its leadership: `Some(term)` when it starts leading, and `None` when it stops.

use onsale_cluster::components::WallClock as _;
use onsale_cluster::group::ProposalOutcome;
use onsale_cluster::node::MapFailure;
use onsale_log::v1::map_change::Change;
use onsale_log::v1::{PutPartner, ReserveSale};
use onsale_map::MapRejection::UnknownGroup;
use onsale_map::ROOT_GROUP;
use onsale_map::level::HIGHEST;

use crate::nodes::harness::{Harness, RaftRuntime, propose};

#[test]
fn three_nodes_elect_replicate_and_deliver() {
    let test = Harness::new(3, |_| {});
    for group in [1, 2] {
        let numbers: Vec<u64> = (0..50).collect();
        for number in &numbers {
            test.commit(group, *number);
        }
        test.until_all_have(group, &numbers);
    }
}

#[test]
fn new_cluster_starts_at_the_highest_log_level() {
    let test = Harness::new(3, |_| {});
    for node in test.nodes.values() {
        assert_eq!(node.cluster.map().log_level(), HIGHEST);
    }
}

#[test]
fn waiting_proposals_are_batched_in_order() {
    let test = Harness::new(3, |config| config.in_flight_entries = 2);
    let leader = test.leader(1);
    let handle = test.node(leader).cluster.group(1).expect("a replica");
    let numbers: Vec<u64> = (0..2_000).collect();
    let replies: Vec<_> = numbers.iter().map(|number| propose(handle.as_ref(), *number)).collect();
    let mut entries = std::collections::BTreeSet::new();
    for reply in replies {
        match test.run_on(leader, reply).expect("every reply fires") {
            ProposalOutcome::Committed { index } => entries.insert(index),
            other => panic!("unexpected outcome: {other:?}"),
        };
    }
    assert!(entries.len() < 1_000, "{} entries for 2,000", entries.len());
    test.until_all_have(1, &numbers);
}

#[test]
fn a_proposal_fenced_to_another_term_is_not_appended() {
    let test = Harness::new(1, |config| config.replicas = 1);
    let leader = test.leader(1);
    let handle = test.node(leader).cluster.group(1).expect("a replica");
    let (done, outcome) = tokio::sync::oneshot::channel();
    let reply = Box::new(move |proposed| {
        done.send(proposed).ok();
    });
    let term = handle.leadership().term;
    let queued = handle.propose(term + 1, vec![0; 8].into(), reply);
    assert!(queued.is_ok());
    let outcome = test.run_on(leader, outcome).expect("every reply fires");
    assert!(matches!(outcome, ProposalOutcome::NotLeader { .. }), "{outcome:?}");
    test.commit(1, 7);
    assert_eq!(test.applied_numbers(leader, 1), [7]);
}

#[test]
fn a_read_barrier_covers_everything_committed_before_it() {
    let test = Harness::new(3, |_| {});
    let index = test.commit(1, 7);
    let leader = test.leader(1);
    let handle = test.node(leader).cluster.group(1).expect("a replica");
    let readers = (0..20).map(|_| handle.read_barrier());
    for result in test.run_on(leader, futures::future::join_all(readers)) {
        assert!(result.unwrap() >= index);
    }
    assert_eq!(test.applied_numbers(leader, 1), [7]);
}

#[test]
fn leadership_transfer_notifies_both_state_machines() {
    let test = Harness::new(3, |_| {});
    test.commit(1, 1);
    let from = test.leader(1);
    let to = from % 3 + 1;
    // Send the request to the third node, which must forward it to the leader.
    let via = to % 3 + 1;
    let transfer = test.node(via).cluster.transfer_leader(1, to);
    test.run_on(via, transfer).unwrap();
    let last_change = |test: &Harness, id| {
        let machine = test.node(id).machines.get(1)?;
        machine.state().leadership_changes.last().copied()
    };
    test.wait_until("the new leader is established", |test| matches!(last_change(test, to), Some(Some(_))));
    test.wait_until("the old leader knows", |test| last_change(test, from) == Some(None));
    test.commit(1, 2);
    test.until_all_have(1, &[1, 2]);
}

#[test]
fn leadership_is_not_transferred_to_a_dead_node() {
    let mut test = Harness::new(3, |_| {});
    test.commit(1, 1);
    let leader = test.leader(1);
    let dead = (1..=3).find(|id| *id != leader).expect("another");
    test.until_all_have(1, &[1]);
    test.kill(dead);
    // Ask immediately, before gossip has detected the failure.
    let cluster = test.node(leader).cluster.clone();
    let transfer = cluster.transfer_leader(1, dead);
    assert!(test.run_on(leader, transfer).is_err());
    let outcome = test.propose(leader, 1, 2);
    assert!(matches!(outcome, ProposalOutcome::Committed { .. }), "{outcome:?}");
}

#[test]
fn the_map_is_changed_from_any_node_and_seen_by_the_caller() {
    let test = Harness::new(3, |_| {});
    for id in 1..=3u32 {
        let partner = PutPartner { partner_id: id, name: format!("partner {id}"), channel: id };
        let cluster = &test.node(id.into()).cluster;
        let map =
            test.run_on(id.into(), cluster.change_map(Change::PutPartner(partner))).expect("the change is applied");
        assert_eq!(map.partners[&id].name, format!("partner {id}"));
        assert_eq!(cluster.map().partners[&id].channel, id as u16);
    }
    let sale = ReserveSale { sale_id: 5, group_id: 99, ..ReserveSale::default() };
    let cluster = &test.node(2).cluster;
    let result = test.run_on(2, cluster.change_map(Change::ReserveSale(sale)));
    assert!(matches!(result, Err(MapFailure::Rejected(UnknownGroup))));
    assert!(test.node(1).cluster.leader(ROOT_GROUP).is_some());
}

#[test]
fn leaders_are_balanced_and_clocks_are_exchanged() {
    let test = Harness::new(3, |config| config.sale_groups = 6);
    test.wait_until("two leaderships on each node", |test| {
        let leads = |id| (1..=6).filter(move |group| test.node(id).cluster.leader(*group) == Some(id));
        (1..=3).all(|id| leads(id).count() == 2)
    });
    test.wait_until("each node knows the others' clocks", |test| {
        (1..=3).all(|id| test.node(id).cluster.peer_clocks().len() == 2)
    });
    let local_ms = onsale_cluster::production::SystemWallClock.now_ms();
    for (peer_ms, at) in test.node(1).cluster.peer_clocks().into_values() {
        let now_ms = peer_ms + at.elapsed().as_millis() as u64;
        let apart_ms = now_ms.abs_diff(local_ms);
        assert!(apart_ms < 2_000, "same machine, {apart_ms} ms apart");
    }
}

/// The simulation's seeded runtime panics on any call into Raft outside a scope, so exercising each call is the check.
#[test]
fn every_call_into_raft_runs_in_a_scope() {
    let mut test = Harness::on_runtime(RaftRuntime::Seeded, 3, |_| {});
    test.commit(1, 1);
    let leader = test.leader(1);
    let handle = test.node(leader).cluster.group(1).expect("a replica");
    let read = test.run_on(leader, handle.read_barrier());
    assert!(read.is_ok(), "{read:?}");
    let cluster = test.node(leader).cluster.clone();
    test.snapshot(leader, 1);
    let transfer = cluster.transfer_leader(1, leader % 3 + 1);
    test.run_on(leader, transfer).unwrap();
    let (log, snapshots) = test.kill(leader);
    test.commit(1, 2);
    test.start_on(leader, log, snapshots);
    test.until_all_have(1, &[1, 2]);
}
