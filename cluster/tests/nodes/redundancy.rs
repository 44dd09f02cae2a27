//! Tests that membership commands preserve the number of failures that the cluster tolerates.

use std::time::Duration;

use onsale_cluster::node::Exclusion;
use onsale_map::{NodeId, ROOT_GROUP};

use crate::nodes::harness::{Harness, address};

const UNDERREPLICATED: &str = "onsale_cluster_underreplicated_groups";

/// Returns whether all three groups (the root group and two sale groups) have exactly these voters, as node `at` sees
/// it.
pub fn all_vote(test: &Harness, at: NodeId, voters: &[NodeId]) -> bool {
    let status = test.node(at).cluster.status();
    status.len() == 3 && (status.iter()).all(|group| group.settled && group.voters.iter().eq(voters))
}

/// Starts a node on empty disks and adds it through another.
pub fn join(test: &mut Harness, node_id: NodeId, through: NodeId) {
    test.add_node(node_id, through);
    test.wait_until("the new node is ready", |test| test.node(node_id).cluster.ready());
}

#[test]
fn three_nodes_survive_a_lost_disk_after_a_drain() {
    let mut test = Harness::new(3, |_| {});
    test.commit(1, 1);
    let cluster = test.node(2).cluster.clone();
    test.drain(3, 2);
    // Wait long enough that a wrong removal of its vote would have happened.
    std::thread::sleep(Duration::from_secs(2));
    test.lose_disks(1);
    test.wait_until("the loss is reported", |test| test.metric(2, UNDERREPLICATED, None) == 3.0);
    test.wait_until("node 1 is replaced", |test| {
        test.run_on(2, cluster.replace(1, None)).ok();
        test.node(1).cluster.ready() && all_vote(test, 1, &[1, 2, 3])
    });
    test.wait_until("the report ends", |test| test.metric(2, UNDERREPLICATED, None) == 0.0);
}

#[test]
fn removing_one_of_three_needs_the_operators_consent() {
    let test = Harness::new(3, |_| {});
    let cluster = test.node(1).cluster.clone();
    let error = test.run_on(1, cluster.reduce_redundancy(3)).unwrap_err();
    assert!(error.to_string().contains("drain it first"), "{error}");
    test.drain(3, 1);
    let error = test.run_on(1, cluster.remove(3)).unwrap_err();
    assert!(error.to_string().contains("--accept-reduced-redundancy"), "{error}");
    test.wait_until("node 3 is removed", |test| {
        test.run_on(1, cluster.reduce_redundancy(3)).is_ok() && test.run_on(1, cluster.remove(3)).is_ok()
    });
    test.wait_until("two voters are reported", |test| {
        all_vote(test, 1, &[1, 2]) && cluster.underreplicated_groups() == [0, 1, 2]
    });
}

#[test]
fn number_of_replicas_changes_while_groups_commit() {
    let mut test = Harness::new(3, |_| {});
    let cluster = test.node(1).cluster.clone();
    test.commit(1, 1);
    for node in [4, 5] {
        join(&mut test, node, 1);
    }
    let error = test.run_on(1, cluster.set_replica_count(5)).unwrap_err();
    assert!(error.to_string().contains("5 active nodes, and the cluster has 3"), "{error}");
    for node in [4, 5] {
        test.promote(node, 1);
    }
    test.wait_until("the number is raised", |test| test.run_on(1, cluster.set_replica_count(5)).is_ok());
    test.commit(1, 2);
    test.wait_until("all five vote", |test| (1..=5).all(|node| all_vote(test, node, &[1, 2, 3, 4, 5])));

    // The number outlasts a restart with the setting of three, and two nodes may now fail.
    test.restart(1);
    test.wait_until("node 1 is ready", |test| test.node(1).cluster.ready());
    let cluster = test.node(1).cluster.clone();
    test.wait_until("it knows the number", |_| cluster.replica_count() == 5);
    let killed = [2, 3].map(|node| (node, test.kill(node)));
    test.commit(1, 3);
    for (node, (log, snapshots)) in killed {
        test.start_on(node, log, snapshots);
    }
    test.until_all_have(1, &[1, 2, 3]);

    test.wait_until("the number is lowered", |test| test.run_on(1, cluster.set_replica_count(3)).is_ok());
    test.wait_until("each sale group has three voters", |test| {
        [1, 2].into_iter().all(|group| {
            test.status(test.leader(group), group).is_some_and(|status| status.settled && status.voters.len() == 3)
        })
    });
    test.commit(1, 4);
    test.wait_until("nothing is lost", |test| test.applied_numbers(test.leader(1), 1) == [1, 2, 3, 4]);
}

#[test]
fn removed_node_is_not_ready_even_if_it_missed_its_removal() {
    let mut test = Harness::new(1, |_| {});
    let cluster = test.node(1).cluster.clone();
    for node in [2, 3] {
        join(&mut test, node, 1);
    }
    test.net.isolate(&address(3));
    for node in [2, 3] {
        test.wait_until("it is removed", |test| test.run_on(1, cluster.remove(node)).is_ok());
    }
    test.wait_until("neither is a member", |_| cluster.status()[0].learners.is_empty());
    test.net.heal();
    let is_removed = |test: &Harness, node| {
        let cluster = &test.node(node).cluster;
        cluster.exclusion() == Some(Exclusion::Removed { node }) && !cluster.ready()
    };
    test.wait_until("both know", |test| is_removed(test, 2) && is_removed(test, 3));
    test.restart(2);
    test.wait_until("it knows after a restart", |test| is_removed(test, 2));
}

#[test]
fn promoted_node_gets_no_vote_until_it_answers() {
    let mut test = Harness::new(1, |_| {});
    let cluster = test.node(1).cluster.clone();
    assert_eq!(cluster.underreplicated_groups(), [0_u32; 0]);
    join(&mut test, 2, 1);
    let (log, snapshots) = test.kill(2);
    test.promote(2, 1);
    std::thread::sleep(Duration::from_secs(2));
    let root = cluster.status().remove(0);
    assert_eq!((root.group, root.voters), (ROOT_GROUP, [1].into()));
    test.commit(1, 1);
    test.start_on(2, log, snapshots);
    test.wait_until("both vote", |test| all_vote(test, 1, &[1, 2]));
}

#[test]
fn cluster_follows_a_node_to_its_new_address() {
    const MOVED: NodeId = 13;
    let mut test = Harness::new(3, |_| {});
    let cluster = test.node(1).cluster.clone();
    let set = |test: &Harness, at| test.run_on(1, cluster.set_addresses(3, &address(at), None, None));
    let (log, snapshots) = test.kill(3);
    for (at, message) in [(MOVED, "no node answers"), (2, "not node 3")] {
        assert!(set(&test, at).unwrap_err().to_string().contains(message));
    }
    test.try_start_as(MOVED, 3, log, snapshots).unwrap();
    test.wait_until("the address is set", |test| set(test, MOVED).is_ok());
    test.wait_until("the node is ready", |test| test.node(MOVED).cluster.ready());

    // Memberships still have the old address, which a restart must not bring back.
    for node in [1, 2] {
        test.restart(node);
    }
    test.kill(2);
    test.wait_until("nodes 1 and 3 make a majority", |test| test.node(1).cluster.ready());
}
