//! Membership commands keep the number of failures that the cluster tolerates.

use std::time::Duration;

use cluster::node::Stranger;
use cluster::types::{NodeId, ROOT_GROUP};
use proto::log::v1::PutNode;

use crate::nodes::stage::{Stage, address};

const UNDERREPLICATED: &str = "onsale_cluster_underreplicated_groups";

/// Returns whether every group has exactly these voters, as a node sees it.
pub fn all_vote(stage: &Stage, at: NodeId, voters: &[NodeId]) -> bool {
    let status = stage.node(at).cluster.status();
    status.len() == 3
        && (status.iter()).all(|group| group.settled && group.voters.iter().eq(voters))
}

/// Starts a node on empty disks and adds it through another.
pub fn join(stage: &mut Stage, node_id: NodeId, through: NodeId) {
    stage.start(node_id);
    let node = PutNode {
        node_id,
        peer_address: address(node_id),
        ..PutNode::default()
    };
    let cluster = &stage.node(through).cluster;
    stage.on(through, cluster.add_node(node)).unwrap();
    stage.until("the new node is ready", |stage| {
        stage.node(node_id).cluster.ready()
    });
}

#[test]
fn three_nodes_survive_a_lost_disk_after_a_drain() {
    let mut stage = Stage::new(3, |_| {});
    stage.commit(1, 1);
    let cluster = stage.node(2).cluster.clone();
    stage.on(2, cluster.drain(3)).unwrap();
    // Long enough for the vote to be taken away, if it were.
    std::thread::sleep(Duration::from_secs(2));
    stage.lose_disks(1);
    stage.until("the loss is reported", |stage| {
        stage.metric(2, UNDERREPLICATED, None) == 3.0
    });
    stage.until("node 1 is replaced", |stage| {
        stage.on(2, cluster.replace(1, None)).ok();
        stage.node(1).cluster.ready() && all_vote(stage, 1, &[1, 2, 3])
    });
    stage.until("the report ends", |stage| {
        stage.metric(2, UNDERREPLICATED, None) == 0.0
    });
}

#[test]
fn removing_one_of_three_needs_the_operators_consent() {
    let stage = Stage::new(3, |_| {});
    let cluster = stage.node(1).cluster.clone();
    let refused = stage.on(1, cluster.reduce_redundancy(3)).unwrap_err();
    assert!(refused.to_string().contains("drain it first"), "{refused}");
    stage.on(1, cluster.drain(3)).unwrap();
    let refused = stage.on(1, cluster.remove(3)).unwrap_err();
    assert!(
        refused.to_string().contains("--accept-reduced-redundancy"),
        "{refused}"
    );
    stage.until("node 3 is removed", |stage| {
        stage.on(1, cluster.reduce_redundancy(3)).is_ok() && stage.on(1, cluster.remove(3)).is_ok()
    });
    stage.until("two voters are reported", |stage| {
        all_vote(stage, 1, &[1, 2]) && cluster.underreplicated_groups() == [0, 1, 2]
    });
}

#[test]
fn removed_node_is_not_ready_even_if_it_missed_its_removal() {
    let mut stage = Stage::new(1, |_| {});
    let cluster = stage.node(1).cluster.clone();
    for node in [2, 3] {
        join(&mut stage, node, 1);
    }
    stage.wires.isolate(&address(3));
    for node in [2, 3] {
        stage.until("it is removed", |stage| {
            stage.on(1, cluster.remove(node)).is_ok()
        });
    }
    stage.until("neither is a member", |_| {
        cluster.status()[0].learners.is_empty()
    });
    stage.wires.heal();
    let knows = |stage: &Stage, node| {
        let cluster = &stage.node(node).cluster;
        cluster.stranger() == Some(Stranger::Removed { node }) && !cluster.ready()
    };
    stage.until("both know", |stage| knows(stage, 2) && knows(stage, 3));
    let (log, snapshots) = stage.kill(2);
    stage.start_on(2, log, snapshots);
    stage.until("it knows after a restart", |stage| knows(stage, 2));
}

#[test]
fn promoted_node_gets_no_vote_until_it_answers() {
    let mut stage = Stage::new(1, |_| {});
    let cluster = stage.node(1).cluster.clone();
    assert_eq!(cluster.underreplicated_groups(), []);
    join(&mut stage, 2, 1);
    let (log, snapshots) = stage.kill(2);
    stage.on(1, cluster.promote(2)).unwrap();
    std::thread::sleep(Duration::from_secs(2));
    let root = cluster.status().remove(0);
    assert_eq!((root.group, root.voters), (ROOT_GROUP, [1].into()));
    stage.commit(1, 1);
    stage.start_on(2, log, snapshots);
    stage.until("both vote", |stage| all_vote(stage, 1, &[1, 2]));
}

#[test]
fn cluster_follows_a_node_to_its_new_address() {
    const MOVED: NodeId = 13;
    let mut stage = Stage::new(3, |_| {});
    let cluster = stage.node(1).cluster.clone();
    let set = |stage: &Stage, at| stage.on(1, cluster.set_addresses(3, &address(at), None, None));
    let (log, snapshots) = stage.kill(3);
    assert!(
        set(&stage, MOVED)
            .unwrap_err()
            .to_string()
            .contains("no node answers")
    );
    assert!(
        set(&stage, 2)
            .unwrap_err()
            .to_string()
            .contains("not node 3")
    );
    stage.try_start_as(MOVED, 3, log, snapshots).unwrap();
    stage.until("the address is set", |stage| set(stage, MOVED).is_ok());
    stage.until("the node is ready", |stage| {
        stage.node(MOVED).cluster.ready()
    });

    // Memberships still have the old address, which a restart must not bring back.
    for node in [1, 2] {
        let (log, snapshots) = stage.kill(node);
        stage.start_on(node, log, snapshots);
    }
    stage.kill(2);
    stage.until("nodes 1 and 3 make a majority", |stage| {
        stage.node(1).cluster.ready()
    });
}
