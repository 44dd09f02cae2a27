//! Elections that do not wait for the election timeout.

use std::time::{Duration, Instant};

use crate::nodes::stage::{Stage, address};

/// Returns a cluster whose followers' election timeout outlasts the test, and the leader of group 1.
fn patient_followers() -> (Stage, u64) {
    let mut stage = Stage::new(3, |config| {
        config.sale_groups = 1;
        config.heartbeat_ms = 250;
        config.election_min_ms = 1_000;
        config.election_max_ms = 1_500;
    });
    stage.commit(1, 1);
    stage.configure = |config| {
        config.heartbeat_ms = 1_000;
        config.election_min_ms = 100_000;
        config.election_max_ms = 120_000;
    };
    let leader = stage.leader(1);
    for id in (1..=3).filter(|id| *id != leader) {
        let (log, snapshots) = stage.kill(id);
        stage.start_on(id, log, snapshots);
        stage.until("it is ready", |stage| stage.node(id).cluster.ready());
    }
    stage.until_all_have(1, &[1]);
    let leader = stage.leader(1);
    (stage, leader)
}

#[test]
fn a_killed_leader_is_replaced_before_the_election_timeout() {
    let (mut stage, leader) = patient_followers();
    stage.kill(leader);
    stage.commit(1, 2);
    stage.until_all_have(1, &[1, 2]);
}

#[test]
fn a_stalled_link_causes_no_early_election() {
    let (stage, leader) = patient_followers();
    let follower = stage.node(leader % 3 + 1).cluster.group(1).unwrap();
    let before = follower.leadership();
    stage.wires.isolate(&address(leader));
    std::thread::sleep(Duration::from_secs(4));
    assert_eq!(follower.leadership(), before);
}

#[test]
fn a_live_leader_may_refuse_connections_for_six_heartbeats() {
    let (stage, leader) = patient_followers();
    let follower = stage.node(leader % 3 + 1).cluster.group(1).unwrap();
    let (before, began) = (follower.leadership(), Instant::now());
    stage.wires.reject(&address(leader));
    stage.until("an election begins", |_| follower.leadership() != before);
    assert!(began.elapsed() >= Duration::from_secs(6));
}
