//! Tests adding, draining and removing nodes.
//!
//! `commit(group, number)` appends a number to a group's test state machine. A membership is `settled` when no change
//! of it is in progress.

use onsale_cluster::ReplicaState;
use onsale_log::v1::PutGroup;
use onsale_log::v1::map_change::Change;
use onsale_map::{NodeState, ROOT_GROUP};

use crate::nodes::harness::{Harness, address};

#[test]
fn a_node_joins_takes_over_and_another_leaves() {
    let mut test = Harness::new(3, |_| {});
    for group in [1, 2] {
        test.commit(group, 1);
    }
    test.add_node(4, 2);
    let cluster = test.node(2).cluster.clone();
    test.wait_until("the new node has the map", |test| test.node(4).cluster.map().nodes.contains_key(&4));
    let state = test.node(4).cluster.map().nodes[&4].state;
    assert_eq!(state, NodeState::Learner);

    test.promote(4, 2);
    test.wait_until("it votes in the root group", |test| {
        let root = test.status(4, ROOT_GROUP);
        root.is_some_and(|root| root.voters.contains(&4))
    });

    test.drain(1, 2);
    test.wait_until("the drained node has no replicas", |test| {
        let is_unplaced = cluster.map().groups_on(1).next().is_none();
        let has_only_root = test.node(1).cluster.status().len() == 1;
        let votes = cluster.status().iter().any(|it| it.voters.contains(&1));
        is_unplaced && has_only_root && !votes
    });
    test.wait_until("its state machines are dropped", |test| {
        (1..=2).all(|group| test.node(1).machines.is_dropped(group))
    });
    test.wait_until("their gauges are removed", |test| {
        let gauges = ["onsale_raft_leader", "onsale_raft_commit_index"];
        gauges.iter().all(|name| {
            test.exports_metric(1, name, ROOT_GROUP)
                && !test.exports_metric(1, name, 1)
                && !test.exports_metric(1, name, 2)
        })
    });
    test.run_on(2, cluster.remove(1)).expect("removed");
    test.kill(1);
    for group in [1, 2] {
        test.commit(group, 2);
        test.wait_until("the new node has everything", |test| test.applied_numbers(4, group) == [1, 2]);
    }
    let map = test.node(4).cluster.map();
    assert!(!map.nodes.contains_key(&1));
    assert!(map.groups.values().all(|it| it.replicas.len() == 3));
}

#[test]
fn cancelled_move_leaves_no_replica_behind() {
    let mut test = Harness::new(3, |config| {
        config.sale_groups = 1;
        config.replicas = 1;
    });
    test.commit(1, 1);
    let source = test.leader(1);
    let target = source % 3 + 1;
    let cluster = test.node(target).cluster.clone();
    let place_on = |test: &Harness, node| {
        test.wait_until("the map has changed", |test| {
            let map = cluster.map();
            let put = PutGroup {
                group_id: 1,
                replicas: vec![node],
                expected_epoch: map.groups.get(&1).map_or(0, |it| it.epoch),
            };
            let change = cluster.change_map(Change::PutGroup(put));
            test.run_on(target, change).is_ok()
        });
    };

    // The leader misses the move, so the group keeps its first membership.
    let (log, snapshots) = test.kill(source);
    place_on(&test, target);
    test.wait_until("a replica starts", |test| test.status(target, 1).is_some());
    place_on(&test, source);
    test.start_on(source, log, snapshots);
    test.wait_until("it stops", |test| test.status(target, 1).is_none());

    place_on(&test, target);
    test.wait_until("a later move succeeds", |test| test.applied_numbers(target, 1) == [1]);
}

#[test]
fn node_is_removed_only_when_no_group_depends_on_it() {
    let mut test = Harness::new(4, |_| {});
    for group in [1, 2] {
        test.commit(group, 1);
    }
    let leaver = test.node(1).cluster.map().groups[&1].replicas[0];
    let via = (1..=4).find(|id| *id != leaver).expect("another node");
    let cluster = test.node(via).cluster.clone();
    test.drain(leaver, via);
    test.wait_until("it is removed", |test| test.run_on(via, cluster.remove(leaver)).is_ok());
    // From now on, the operator may switch it off.
    let dependants: Vec<_> = test
        .nodes
        .values()
        .flat_map(|node| node.cluster.status())
        .filter(|status| status.state == ReplicaState::Leader)
        .filter(|status| status.voters.contains(&leaver) || !status.settled)
        .collect();
    assert!(dependants.is_empty(), "{dependants:?}");
    test.kill(leaver);
    for group in [1, 2] {
        test.commit(group, 2);
    }
}

/// Otherwise, one stuck membership change would keep a lost node from ever being replaced.
#[test]
fn group_without_a_majority_does_not_block_other_groups() {
    let mut test = Harness::new(5, |config| config.sale_groups = 1);
    test.commit(1, 1);
    let leader = test.leader(1);
    let replicas = test.node(leader).cluster.map().groups[&1].replicas.clone();
    let lost: Vec<_> = replicas.into_iter().filter(|id| *id != leader).collect();
    test.wait_until("one node leads both groups", |test| {
        let root = test.leader(ROOT_GROUP);
        let cluster = test.node(root).cluster.clone();
        root == leader || test.run_on(root, cluster.transfer_leader(ROOT_GROUP, leader)).is_ok()
    });
    for id in &lost {
        test.kill(*id);
    }
    let status = |test: &Harness, group| test.status(leader, group).unwrap();
    test.drain(lost[0], leader);
    test.wait_until("the group without a majority takes a step", |test| !status(test, 1).settled);
    test.drain(lost[1], leader);
    test.wait_until("the root group drops both voters", |test| {
        let voters = status(test, ROOT_GROUP).voters;
        lost.iter().all(|id| !voters.contains(id))
    });
}

/// A restarted node must resume a replica that is waiting for its successor. Otherwise, one more failure would cost the
/// group its majority for good.
#[test]
fn departing_replica_runs_until_its_group_removes_it() {
    let mut test = Harness::new(4, |config| config.sale_groups = 1);
    test.commit(1, 1);
    let replicas = test.node(1).cluster.map().groups[&1].replicas.clone();
    let spare = (1..=4).find(|id| !replicas.contains(id)).expect("a fourth");
    let (leaver, lost) = (replicas[1], replicas[2]);
    test.net.isolate(&address(spare));
    let via = replicas[0];
    test.drain(leaver, via);
    test.wait_until("its place is given to the spare node", |test| {
        let map = test.node(leaver).cluster.map();
        map.groups[&1].replicas.contains(&spare)
    });
    // Take a snapshot, so that the node restarts with this map instead of an older one.
    test.snapshot_and_wait(leaver, ROOT_GROUP);
    test.restart(leaver);
    test.kill(lost);
    test.commit(1, 2);
    test.wait_until("it has what was committed", |test| test.applied_numbers(leaver, 1) == [1, 2]);
}
