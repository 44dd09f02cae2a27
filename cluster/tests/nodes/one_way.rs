//! Tests partitions that drop the connections from one node to another, but not those in the other direction.
//!
//! Group 0 is the root group. `commit(group, number)` appends a number to a group's test state machine.

use std::thread::sleep;
use std::time::Duration;

use onsale_cluster::group::Leadership;
use onsale_map::{GroupId, NodeId, ROOT_GROUP};
use tokio::time::Instant;

use crate::nodes::harness::{Harness, address};

fn drop_connections(test: &Harness, from: &[NodeId], to: &[NodeId]) {
    for from in from {
        for to in to {
            test.net.drop_connections(&address(*from), &address(*to));
        }
    }
}

fn leadership(test: &Harness, at: NodeId, group: GroupId) -> Leadership {
    test.node(at).cluster.group(group).unwrap().leadership()
}

fn leads(test: &Harness, node: NodeId, group: GroupId) -> bool {
    leadership(test, node, group).leader == Some(node)
}

/// Returns three nodes that lead one sale group each, and their IDs, starting with the root group's leader.
fn balanced() -> (Harness, [NodeId; 3]) {
    let test = Harness::new(3, |config| config.sale_groups = 3);
    until_balanced(&test);
    let root = test.leader(ROOT_GROUP);
    (test, [root, root % 3 + 1, (root + 1) % 3 + 1])
}

fn until_balanced(test: &Harness) {
    test.wait_until("each node leads a sale group", |test| {
        (1..=3).all(|node| (1..=3).any(|group| leads(test, node, group)))
    });
}

/// Waits until these nodes lead all groups, and no term changes for longer than the balancer waits between attempts.
fn until_settled_on(test: &Harness, nodes: &[NodeId]) {
    let terms = || -> Option<Vec<Leadership>> {
        let current = |group| {
            let leader = nodes.iter().find(|node| leads(test, **node, group))?;
            Some(leadership(test, *leader, group))
        };
        (0..=3).map(current).collect()
    };
    test.wait_until("leadership settles", |_| {
        terms().is_some_and(|before| {
            sleep(Duration::from_secs(3));
            terms() == Some(before)
        })
    });
}

#[test]
fn unreachable_node_leads_nothing_until_the_partition_heals() {
    let (test, [cut_off, second, third]) = balanced();
    drop_connections(&test, &[second, third], &[cut_off]);
    until_settled_on(&test, &[second, third]);
    for group in 1..=3 {
        test.commit(group, 1);
    }
    let stale_groups = |node| {
        let cluster = &test.node(node).cluster;
        (0..=3).filter(|group| cluster.is_stale(*group)).count()
    };
    test.wait_until("its replicas are stale", |test| {
        assert!((0..=3).all(|group| !leads(test, cut_off, group)));
        assert_eq!([second, third].map(stale_groups), [0, 0]);
        stale_groups(cut_off) == 4
    });
    test.wait_until("only it reports being unreachable", |test| {
        let peers = |node| test.metric(node, "onsale_cluster_unreachable_from_peers", None);
        [cut_off, second, third].map(peers) == [2.0, 0.0, 0.0]
    });

    test.net.heal();
    test.wait_until("it catches up", |_| stale_groups(cut_off) == 0);
    until_balanced(&test);
    for group in 1..=3 {
        test.until_all_have(group, &[1]);
    }
}

#[test]
fn one_broken_link_moves_leadership_to_the_node_that_all_reach() {
    let (test, [first, second, third]) = balanced();
    drop_connections(&test, &[second], &[first]);
    until_settled_on(&test, &[third]);
    test.commit(1, 1);
    test.until_all_have(1, &[1]);
}

#[test]
fn balancer_skips_a_node_that_reaches_nobody() {
    let (test, [first, second, third]) = balanced();
    drop_connections(&test, &[third], &[first, second]);
    until_settled_on(&test, &[first, second]);
    let transfer = test.node(first).cluster.transfer_leader(1, third);
    assert!(test.run_on(first, transfer).is_err());
}

#[test]
fn groups_keep_leaders_when_every_node_is_partly_unreachable() {
    let (test, nodes) = balanced();
    for node in nodes {
        drop_connections(&test, &[node], &[node % 3 + 1]);
    }
    // Longer than a node waits before it gives up leadership.
    sleep(Duration::from_secs(6));
    until_settled_on(&test, &nodes);
    for group in 1..=3 {
        test.commit(group, 1);
    }
}

#[test]
fn heartbeats_of_a_leader_in_a_minority_do_not_keep_a_follower_current() {
    let test = Harness::new(5, |config| (config.sale_groups, config.replicas) = (1, 5));
    test.commit(1, 1);
    let leader = test.leader(1);
    let others: Vec<NodeId> = (1..=5).filter(|node| *node != leader).collect();
    let (follower, started) = (&test.node(others[0]).cluster, Instant::now());
    test.wait_until("it is current", |_| follower.current_at(1) > Some(started));
    drop_connections(&test, &[leader, others[0]], &others[1..]);
    drop_connections(&test, &others[1..], &[leader, others[0]]);
    test.wait_until("it is stale", |_| follower.is_stale(1));
}
