//! Partitions in which the connections from one node to another are dropped, while those in the other direction work.

use std::thread::sleep;
use std::time::Duration;

use cluster::group::Leadership;
use cluster::types::{GroupId, NodeId, ROOT_GROUP};
use tokio::time::Instant;

use crate::nodes::stage::{Stage, address};

fn drop_connections(stage: &Stage, from: &[NodeId], to: &[NodeId]) {
    for from in from {
        for to in to {
            stage.wires.drop_connections(&address(*from), &address(*to));
        }
    }
}

fn leadership(stage: &Stage, at: NodeId, group: GroupId) -> Leadership {
    stage.node(at).cluster.group(group).unwrap().leadership()
}

fn leads(stage: &Stage, node: NodeId, group: GroupId) -> bool {
    leadership(stage, node, group).leader == Some(node)
}

/// Returns three nodes that lead one sale group each, and their IDs, starting with the root group's leader.
fn balanced() -> (Stage, [NodeId; 3]) {
    let stage = Stage::new(3, |config| config.sale_groups = 3);
    until_balanced(&stage);
    let root = stage.leader(ROOT_GROUP);
    (stage, [root, root % 3 + 1, (root + 1) % 3 + 1])
}

fn until_balanced(stage: &Stage) {
    stage.until("each node leads a sale group", |stage| {
        (1..=3).all(|node| (1..=3).any(|group| leads(stage, node, group)))
    });
}

/// Waits until these nodes lead all groups, and no term changes for longer than the balancer waits between attempts.
fn until_settled_on(stage: &Stage, nodes: &[NodeId]) {
    let terms = || -> Option<Vec<Leadership>> {
        let of_group = |group| {
            let leader = nodes.iter().find(|node| leads(stage, **node, group))?;
            Some(leadership(stage, *leader, group))
        };
        (0..=3).map(of_group).collect()
    };
    stage.until("leadership settles", |_| {
        terms().is_some_and(|before| {
            sleep(Duration::from_secs(3));
            terms() == Some(before)
        })
    });
}

#[test]
fn unreachable_node_leads_nothing_until_the_partition_heals() {
    let (stage, [cut_off, second, third]) = balanced();
    drop_connections(&stage, &[second, third], &[cut_off]);
    until_settled_on(&stage, &[second, third]);
    for group in 1..=3 {
        stage.commit(group, 1);
    }
    let stale_groups = |node| {
        let cluster = &stage.node(node).cluster;
        (0..=3).filter(|group| cluster.is_stale(*group)).count()
    };
    stage.until("its replicas are stale", |stage| {
        assert!((0..=3).all(|group| !leads(stage, cut_off, group)));
        assert_eq!([second, third].map(stale_groups), [0, 0]);
        stale_groups(cut_off) == 4
    });
    stage.until("only it reports being unreachable", |stage| {
        let peers = |node| stage.metric(node, "onsale_cluster_unreachable_from_peers", None);
        [cut_off, second, third].map(peers) == [2.0, 0.0, 0.0]
    });

    stage.wires.heal();
    stage.until("it catches up", |_| stale_groups(cut_off) == 0);
    until_balanced(&stage);
    for group in 1..=3 {
        stage.until_all_have(group, &[1]);
    }
}

#[test]
fn one_broken_link_moves_leadership_to_the_node_that_all_reach() {
    let (stage, [first, second, third]) = balanced();
    drop_connections(&stage, &[second], &[first]);
    until_settled_on(&stage, &[third]);
    stage.commit(1, 1);
    stage.until_all_have(1, &[1]);
}

#[test]
fn balancer_skips_a_node_that_reaches_nobody() {
    let (stage, [first, second, third]) = balanced();
    drop_connections(&stage, &[third], &[first, second]);
    until_settled_on(&stage, &[first, second]);
    let transfer = stage.node(first).cluster.transfer_leader(1, third);
    assert!(stage.on(first, transfer).is_err());
}

#[test]
fn groups_keep_leaders_when_every_node_is_partly_unreachable() {
    let (stage, nodes) = balanced();
    for node in nodes {
        drop_connections(&stage, &[node], &[node % 3 + 1]);
    }
    // Longer than a node waits before it gives up leadership.
    sleep(Duration::from_secs(6));
    until_settled_on(&stage, &nodes);
    for group in 1..=3 {
        stage.commit(group, 1);
    }
}

#[test]
fn heartbeats_of_a_leader_in_a_minority_do_not_keep_a_follower_current() {
    let stage = Stage::new(5, |config| (config.sale_groups, config.replicas) = (1, 5));
    stage.commit(1, 1);
    let leader = stage.leader(1);
    let others: Vec<NodeId> = (1..=5).filter(|node| *node != leader).collect();
    let (follower, began) = (&stage.node(others[0]).cluster, Instant::now());
    stage.until("it is current", |_| follower.current_at(1) > Some(began));
    drop_connections(&stage, &[leader, others[0]], &others[1..]);
    drop_connections(&stage, &others[1..], &[leader, others[0]]);
    stage.until("it is stale", |_| follower.is_stale(1));
}
