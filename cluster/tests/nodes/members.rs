//! A cluster grows by a node and shrinks by another.

use cluster::map::NodeState;
use cluster::types::ROOT_GROUP;
use cluster::{Cluster, ReplicaState};
use proto::log::v1::PutNode;

use crate::nodes::stage::{Stage, address};

#[test]
fn a_node_joins_takes_over_and_another_leaves() {
    let mut stage = Stage::new(3, |_| {});
    for group in [1, 2] {
        stage.commit(group, 1);
    }
    stage.start(4);
    let node = PutNode {
        node_id: 4,
        peer_address: address(4),
        ..PutNode::default()
    };
    let cluster = stage.node(2).cluster.clone();
    stage.on(2, cluster.add_node(node)).expect("it is known");
    stage.until("the new node has the map", |stage| {
        stage.node(4).cluster.map().nodes.contains_key(&4)
    });
    assert_eq!(
        stage.node(4).cluster.map().nodes[&4].state,
        NodeState::Learner
    );

    stage.on(2, cluster.promote(4)).expect("promoted");
    stage.until("it votes in the root group", |stage| {
        let status = stage.node(4).cluster.status();
        status
            .iter()
            .any(|status| status.group == ROOT_GROUP && status.voters.contains(&4))
    });

    stage.on(2, cluster.drain(1)).expect("drained");
    stage.until("the drained node carries nothing", |stage| {
        let map = stage.node(2).cluster.map();
        let gone = map.carries(1).next().is_none();
        let left = stage.node(1).cluster.status().len() == 1;
        let votes = stage
            .node(2)
            .cluster
            .status()
            .iter()
            .any(|status| status.voters.contains(&1));
        gone && left && !votes
    });
    stage.until("its machines have ended", |stage| {
        [1, 2]
            .iter()
            .all(|group| stage.node(1).toys.has_ended(*group))
    });
    // What its replicas told last does not stand for ever.
    stage.until("the drained node tells nothing of them", |stage| {
        let gauges = ["onsale_raft_leader", "onsale_raft_commit_index"];
        gauges.iter().all(|name| {
            stage.tells(1, name, ROOT_GROUP) && !stage.tells(1, name, 1) && !stage.tells(1, name, 2)
        })
    });
    stage.on(2, cluster.remove(1)).expect("removed");
    stage.kill(1);
    for group in [1, 2] {
        stage.commit(group, 2);
        stage.until("the new node has everything", |stage| {
            stage.numbers(4, group) == [1, 2]
        });
    }
    let map = stage.node(4).cluster.map();
    assert!(!map.nodes.contains_key(&1));
    assert!(
        map.groups
            .values()
            .all(|placement| placement.replicas.len() == 3)
    );
}

#[test]
fn a_node_is_removed_only_when_every_group_does_without_it() {
    let mut stage = Stage::new(4, |_| {});
    for group in [1, 2] {
        stage.commit(group, 1);
    }
    let leaves = *stage.node(1).cluster.map().groups[&1]
        .replicas
        .first()
        .expect("a replica");
    let asked = (1..=4).find(|id| *id != leaves).expect("another node");
    let cluster = stage.node(asked).cluster.clone();
    stage.on(asked, cluster.drain(leaves)).expect("drained");
    stage.until("it is removed", |stage| {
        stage.on(asked, cluster.remove(leaves)).is_ok()
    });
    // From this moment on the operator may switch it off.
    let counts_on_it: Vec<_> = stage
        .nodes
        .values()
        .flat_map(|node| node.cluster.status())
        .filter(|status| status.state == ReplicaState::Leader)
        .filter(|status| status.voters.contains(&leaves) || !status.settled)
        .collect();
    assert!(counts_on_it.is_empty(), "{counts_on_it:?}");
    stage.kill(leaves);
    for group in [1, 2] {
        stage.commit(group, 2);
    }
}

/// Seed 670 of the simulation: a change of members that could not finish stood in the way of all others, and a
/// lost node was never replaced.
#[test]
fn a_group_without_a_majority_keeps_no_other_waiting() {
    let mut stage = Stage::new(5, |config| config.sale_groups = 1);
    stage.commit(1, 1);
    let leads = stage.leader(1);
    let replicas = stage.node(leads).cluster.map().groups[&1].replicas.clone();
    let lost: Vec<_> = replicas.into_iter().filter(|id| *id != leads).collect();
    stage.until("one node leads both groups", |stage| {
        let root = stage.leader(ROOT_GROUP);
        let cluster = stage.node(root).cluster.clone();
        root == leads
            || stage
                .on(root, cluster.transfer_leader(ROOT_GROUP, leads))
                .is_ok()
    });
    let cluster = stage.node(leads).cluster.clone();
    for id in &lost {
        stage.kill(*id);
    }
    let status = |stage: &Stage, group| {
        let mut status = stage.node(leads).cluster.status().into_iter();
        status.find(|status| status.group == group).unwrap()
    };
    stage.on(leads, cluster.drain(lost[0])).expect("drained");
    stage.until("the group without a majority takes a step", |stage| {
        !status(stage, 1).settled
    });
    stage.on(leads, cluster.drain(lost[1])).expect("drained");
    stage.until("the root group does without both votes", |stage| {
        let voters = status(stage, ROOT_GROUP).voters;
        lost.iter().all(|id| !voters.contains(id))
    });
}

/// Seed 8 of the simulation: a node was started again while its replica waited for its successor, did not
/// take it up, and with the next loss the group had no majority for good.
#[test]
fn a_replica_that_is_to_leave_runs_until_its_group_lets_it_go() {
    let mut stage = Stage::new(4, |config| config.sale_groups = 1);
    stage.commit(1, 1);
    let replicas = stage.node(1).cluster.map().groups[&1].replicas.clone();
    let spare = (1..=4).find(|id| !replicas.contains(id)).expect("a fourth");
    let (leaves, lost) = (replicas[1], replicas[2]);
    stage.wires.isolate(&address(spare));
    let asked = replicas[0];
    let cluster = stage.node(asked).cluster.clone();
    stage.on(asked, cluster.drain(leaves)).expect("drained");
    stage.until("its place is given to the spare node", |stage| {
        let map = stage.node(leaves).cluster.map();
        map.groups[&1].replicas.contains(&spare)
    });
    // So that it begins with this map and not with an older one.
    let cluster = stage.node(leaves).cluster.clone();
    let root = |cluster: &Cluster| {
        let mut status = cluster.status().into_iter();
        status.find(|status| status.group == ROOT_GROUP).unwrap()
    };
    let known = root(&cluster).applied;
    stage
        .on(leaves, cluster.snapshot(ROOT_GROUP))
        .expect("is begun");
    stage.until("the map is in a snapshot", |_| {
        root(&cluster).snapshot >= known
    });
    let (log, snapshots) = stage.kill(leaves);
    stage.start_on(leaves, log, snapshots);
    stage.kill(lost);
    stage.commit(1, 2);
    stage.until("it has what was committed", |stage| {
        stage.numbers(leaves, 1) == [1, 2]
    });
}
