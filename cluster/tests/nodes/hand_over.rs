//! Leaderships go only to nodes that take them.

use cluster::Config;
use cluster::node::AdminFailure;
use cluster::types::{GroupId, NodeId, Term};

use crate::nodes::stage::Stage;

/// Elections take so long that nobody mistakes one for a leadership that was handed over. With one group
/// there is nothing to even out.
fn slow_to_elect(config: &mut Config) {
    config.sale_groups = 1;
    config.election_min_ms = 3_000;
    config.election_max_ms = 4_000;
}

fn term(stage: &Stage, node: NodeId, group: GroupId) -> Term {
    let status = stage.node(node).cluster.status();
    let status = status.iter().find(|status| status.group == group);
    status.expect("it carries the group").term
}

fn hand_over(stage: &Stage, group: GroupId, to: NodeId) -> Result<(), AdminFailure> {
    let leader = stage.leader(group);
    let cluster = stage.node(leader).cluster.clone();
    stage.on(leader, cluster.transfer_leader(group, to))
}

#[test]
fn a_stopped_replica_is_given_no_leadership_and_its_node_those_of_other_groups() {
    let stage = Stage::new(3, |config| config.digest_entries = 8);
    stage.commit(1, 0);
    stage.until("node 3 does not lead the group", |stage| {
        stage.leader(1) != 3 || {
            hand_over(stage, 1, 1).ok();
            false
        }
    });
    stage.node(3).toys.get(1).expect("a replica").corrupt();
    stage.until("the replica that differs has stopped", |stage| {
        stage.commit(1, 1);
        stage.node(3).cluster.group(1).is_none()
    });
    let refused = hand_over(&stage, 1, 3).expect_err("nobody would lead there");
    assert!(refused.to_string().contains("has stopped"), "{refused}");
    stage.until("the node leads the other group", |stage| {
        hand_over(stage, 2, 3).is_ok() && stage.leader(2) == 3
    });
}

#[test]
fn leadership_does_not_return_to_a_node_that_is_shutting_down() {
    let stage = Stage::new(3, slow_to_elect);
    let transfer = |to: NodeId| {
        stage.until("the transfer is complete", |stage| {
            hand_over(stage, 1, to).is_ok() && stage.leader(1) == to
        });
    };
    transfer(3);
    stage.node(3).cluster.decline_leadership();
    transfer(2);
    let refused = hand_over(&stage, 1, 3).expect_err("node 3 declines");
    assert!(refused.to_string().contains("shutting down"), "{refused}");
    stage.commit(1, 1);
}

#[test]
fn a_node_that_leaves_finds_an_heir_although_another_has_just_come_back() {
    let mut stage = Stage::new(3, slow_to_elect);
    stage.until("node 3 leads", |stage| {
        stage.leader(1) == 3 || {
            hand_over(stage, 1, 3).ok();
            false
        }
    });
    let (log, snapshots) = stage.kill(1);
    stage.start_on(1, log, snapshots);
    stage.until("it is heard again", |stage| {
        stage.node(1).cluster.leader(1) == Some(3)
    });
    let before = term(&stage, 2, 1);
    let leaving = stage.node(3).cluster.clone();
    stage.on(3, leaving.shutdown());
    assert!(term(&stage, 2, 1) > before, "nobody took it over");
    stage.commit(1, 1);
}
