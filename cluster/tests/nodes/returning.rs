//! A replica that comes back to a node it once left, in a cluster that began with that node alone.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use cluster::types::{GroupId, NodeId};
use cluster::{GroupStatus, ReplicaState};
use proto::log::v1::PutNode;

use crate::nodes::stage::{Stage, address};

const GROUP: GroupId = 1;
const NUMBERS: u64 = 5_000;
/// Several times what an election takes here.
const WATCHED: Duration = Duration::from_secs(3);

fn status(stage: &Stage, node: NodeId) -> Option<GroupStatus> {
    let status = stage.node(node).cluster.status();
    status.into_iter().find(|status| status.group == GROUP)
}

/// Node 1 sells alone, the cluster grows, and node 1 is drained and promoted again, as one does to
/// patch a machine. While its replica is sent the time when it was alone, the others fall silent.
fn comes_back(restarts: bool) {
    let mut stage = Stage::new(1, |config| config.sale_groups = 1);
    for number in 0..NUMBERS {
        stage.commit(GROUP, number);
    }
    let cluster = stage.node(1).cluster.clone();
    for node_id in 2..=4 {
        stage.start(node_id);
        let peer_address = address(node_id);
        let node = PutNode {
            node_id,
            peer_address,
            ..PutNode::default()
        };
        stage.on(1, cluster.add_node(node)).expect("it is known");
        stage.on(1, cluster.promote(node_id)).expect("promoted");
    }
    stage.until("three vote", |stage| {
        status(stage, 1).is_some_and(|seen| seen.voters.len() == 3)
    });
    let cluster = stage.node(3).cluster.clone();
    stage.on(3, cluster.drain(1)).expect("drained");
    stage.until("it is gone", |stage| status(stage, 1).is_none());
    // So that a replica moves to the first node again.
    stage.on(3, cluster.drain(2)).expect("drained");
    stage.on(3, cluster.promote(1)).expect("promoted");

    let mut cut: Option<Instant> = None;
    while cut.is_none_or(|cut| cut.elapsed() < WATCHED) {
        let Some(seen) = status(&stage, 1) else {
            continue;
        };
        if cut.is_none() && seen.voters == BTreeSet::from([1]) {
            // Only makes the moment certain: it happens without the cut too.
            stage.wires.isolate(&address(1));
            cut = Some(Instant::now());
            if restarts {
                let (log, snapshots) = stage.kill(1);
                stage.start_on(1, log, snapshots);
            }
        }
        let numbers = stage.numbers(1, GROUP).len();
        assert_ne!(
            seen.state,
            ReplicaState::Leader,
            "with {numbers} of {NUMBERS} numbers"
        );
        assert!(
            cut.is_some() || (numbers as u64) < NUMBERS,
            "it never replayed the time of one node"
        );
    }

    stage.wires.heal();
    stage.until("it votes with all that the others have", |stage| {
        let votes = status(stage, 1).is_some_and(|seen| seen.voters.len() == 3);
        votes && stage.numbers(1, GROUP).len() as u64 == NUMBERS
    });
    // It counts again: with one of the two others gone nobody else makes a majority.
    let other = *status(&stage, 1).expect("it runs").voters.last().unwrap();
    stage.kill(other);
    stage.commit(GROUP, NUMBERS);
}

#[test]
fn a_replica_that_comes_back_does_not_lead_on_an_old_state() {
    comes_back(false);
}

#[test]
fn a_replica_started_again_on_its_way_back_does_not_lead_either() {
    comes_back(true);
}
