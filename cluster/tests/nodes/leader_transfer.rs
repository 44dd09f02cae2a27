//! Tests that leadership is transferred only to nodes that can accept it.
//!
//! `commit(group, number)` appends a number to a group's test state machine, which `machines` gives access to.

use onsale_cluster::Config;
use onsale_cluster::node::AdminFailure;
use onsale_map::{GroupId, NodeId, Term};

use crate::nodes::harness::Harness;

/// Makes elections too slow to be mistaken for a transfer. With only one group, the balancer stays idle.
fn slow_to_elect(config: &mut Config) {
    config.sale_groups = 1;
    config.election_min_ms = 3_000;
    config.election_max_ms = 4_000;
}

fn term(test: &Harness, node: NodeId, group: GroupId) -> Term {
    test.status(node, group).unwrap().term
}

fn try_transfer(test: &Harness, group: GroupId, to: NodeId) -> Result<(), AdminFailure> {
    let leader = test.leader(group);
    let cluster = test.node(leader).cluster.clone();
    test.run_on(leader, cluster.transfer_leader(group, to))
}

#[test]
fn stopped_replica_cannot_lead_but_its_node_can_lead_other_groups() {
    let (damaged_group, healthy_group) = (1, 2);
    let test = Harness::new(3, |config| config.digest_entries = 8);
    test.commit(damaged_group, 0);
    test.wait_until("node 3 does not lead the group", |test| {
        test.leader(damaged_group) != 3 || {
            try_transfer(test, damaged_group, 1).ok();
            false
        }
    });
    test.node(3).machines.get(damaged_group).expect("a replica").corrupt();
    test.wait_until("the replica that differs has stopped", |test| {
        test.commit(damaged_group, 1);
        test.node(3).cluster.group(damaged_group).is_none()
    });
    let error = try_transfer(&test, damaged_group, 3).unwrap_err();
    assert!(error.to_string().contains("has stopped"), "{error}");
    test.wait_until("the node leads the other group", |test| {
        try_transfer(test, healthy_group, 3).is_ok() && test.leader(healthy_group) == 3
    });
}

#[test]
fn leadership_does_not_return_to_a_node_that_is_shutting_down() {
    let test = Harness::new(3, slow_to_elect);
    let transfer = |to: NodeId| {
        test.wait_until("the transfer is complete", |test| try_transfer(test, 1, to).is_ok() && test.leader(1) == to);
    };
    transfer(3);
    test.node(3).cluster.decline_leadership();
    transfer(2);
    let error = try_transfer(&test, 1, 3).expect_err("node 3 declines");
    assert!(error.to_string().contains("shutting down"), "{error}");
    test.commit(1, 1);
}

#[test]
fn shutdown_finds_a_successor_although_a_peer_has_just_restarted() {
    let mut test = Harness::new(3, slow_to_elect);
    test.wait_until("node 3 leads", |test| {
        test.leader(1) == 3 || {
            try_transfer(test, 1, 3).ok();
            false
        }
    });
    test.restart(1);
    test.wait_until("node 1 follows the leader again", |test| test.node(1).cluster.leader(1) == Some(3));
    let before = term(&test, 2, 1);
    let leaving = test.node(3).cluster.clone();
    test.run_on(3, leaving.shutdown());
    assert!(term(&test, 2, 1) > before, "no transfer happened");
    test.commit(1, 1);
}
