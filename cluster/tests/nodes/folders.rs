//! Folders that are lost, empty, half there, or back after their replacement.

use std::sync::atomic::Ordering;
use std::time::Duration;

use cluster::disk::memory::MemoryDisk;
use cluster::node::Stranger;
use cluster::types::{GroupId, NodeId, ROOT_GROUP};
use proto::log::v1::PutNode;

use crate::nodes::stage::{Stage, address};

const GROUP: GroupId = 1;
/// Several elections.
const A_WHILE: Duration = Duration::from_secs(2);

fn leads_or_votes(stage: &Stage, node: NodeId) -> bool {
    let status = stage.node(node).cluster.status();
    status.iter().any(|group| !group.voters.is_empty())
}

fn votes_everywhere(stage: &Stage, node: NodeId) -> bool {
    let status = stage.node(node).cluster.status();
    let votes = |group| {
        let mut groups = status.iter();
        groups
            .any(|status| status.group == group && status.voters.contains(&node) && status.settled)
    };
    stage.node(node).cluster.ready() && votes(ROOT_GROUP) && votes(GROUP)
}

#[track_caller]
fn nobody_leads(stage: &Stage, among: &[NodeId]) {
    std::thread::sleep(A_WHILE);
    for node in among {
        let handle = stage.node(*node).cluster.group(GROUP);
        let leader = handle.and_then(|handle| handle.leadership().leader);
        assert_ne!(leader, Some(*node), "node {node} leads");
    }
}

#[test]
fn an_empty_folder_does_not_help_to_forget_an_order() {
    let mut stage = Stage::new(3, |config| config.sale_groups = 1);
    stage.commit(GROUP, 1);
    stage.until_all_have(GROUP, &[1]);
    let leader = stage.leader(GROUP);
    let others: Vec<NodeId> = (1..=3).filter(|node| *node != leader).collect();
    let (behind, loses) = (others[0], others[1]);

    // Acknowledged by the leader and the one that will lose its disks.
    stage.wires.isolate(&address(behind));
    stage.commit(GROUP, 2);
    let (log, snapshots) = stage.kill(leader);
    stage.lose_disks(loses);
    stage.wires.heal();
    nobody_leads(&stage, &others);
    stage.until("it says why it takes no part", |stage| {
        let cluster = &stage.node(loses).cluster;
        cluster.stranger() == Some(Stranger::EmptyFolder { node: loses }) && !cluster.ready()
    });

    stage.start_on(leader, log, snapshots);
    stage.until("the two go on", |stage| {
        stage.numbers(behind, GROUP) == [1, 2] && stage.node(leader).cluster.ready()
    });
    let cluster = stage.node(behind).cluster.clone();
    assert_eq!(
        stage.on(behind, async {
            while !cluster.replaceable().contains(&loses) {
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
            cluster.replaceable()
        }),
        [loses].into()
    );
    let replaced = stage.on(behind, cluster.replace(loses, None));
    replaced.expect("replaced");
    stage.until("it votes again", |stage| votes_everywhere(stage, loses));
    stage.commit(GROUP, 3);
    stage.until_all_have(GROUP, &[1, 2, 3]);
    let again = stage.on(behind, cluster.replace(loses, None));
    let why = again.expect_err("it is healthy").to_string();
    assert!(why.contains("nothing to replace"), "{why}");
}

#[test]
fn the_founder_that_lost_its_folder_never_founds_again() {
    let mut stage = Stage::new(3, |config| config.sale_groups = 1);
    stage.commit(GROUP, 1);
    stage.until_all_have(GROUP, &[1]);
    stage.lose_disks(1);
    stage.until("it knows that it is not meant", |stage| {
        stage.node(1).cluster.stranger() == Some(Stranger::EmptyFolder { node: 1 })
    });
    assert!(!leads_or_votes(&stage, 1));

    // Nor while nobody could tell it.
    let kept: Vec<_> = [2, 3].map(|node| (node, stage.kill(node))).into();
    stage.lose_disks(1);
    std::thread::sleep(A_WHILE);
    assert!(!leads_or_votes(&stage, 1));
    for (node, (log, snapshots)) in kept {
        stage.start_on(node, log, snapshots);
    }
    stage.leader(ROOT_GROUP);
    let cluster = stage.node(2).cluster.clone();
    stage.on(2, cluster.replace(1, None)).expect("replaced");
    stage.until("it votes again", |stage| votes_everywhere(stage, 1));
    stage.until_all_have(GROUP, &[1]);
}

#[test]
fn founders_wait_until_all_of_them_are_there() {
    let mut stage = Stage::new(0, |config| config.sale_groups = 1);
    stage.founders = 3;
    stage.start(1);
    stage.start(2);
    std::thread::sleep(A_WHILE);
    assert!(!leads_or_votes(&stage, 1) && !leads_or_votes(&stage, 2));
    stage.start(3);
    stage.until("the cluster is founded", |stage| {
        stage.nodes.values().all(|node| node.cluster.ready())
    });
    stage.commit(GROUP, 1);
}

/// The first node of a cluster that grew, with an old membership in which it is alone.
#[test]
fn the_first_node_of_a_cluster_that_grew_is_replaced() {
    let mut stage = Stage::new(1, |config| config.sale_groups = 1);
    let numbers: Vec<u64> = (0..1_000).collect();
    for number in &numbers {
        stage.commit(GROUP, *number);
    }
    let cluster = stage.node(1).cluster.clone();
    for node_id in 2..=3 {
        stage.start(node_id);
        let node = PutNode {
            node_id,
            peer_address: address(node_id),
            ..PutNode::default()
        };
        stage.on(1, cluster.add_node(node)).expect("it is known");
        stage.on(1, cluster.promote(node_id)).expect("promoted");
    }
    stage.until("all three vote", |stage| {
        (2..=3).all(|node| votes_everywhere(stage, node))
    });

    // Configured as on its first day it founds a cluster of its own, and is told so.
    stage.lose_disks(1);
    stage.until("it knows that there is another cluster", |stage| {
        stage.node(1).cluster.stranger() == Some(Stranger::OtherCluster { node: 1 })
    });
    assert!(!stage.node(1).cluster.ready());
    let cluster = stage.node(2).cluster.clone();
    let refused = stage.on(2, cluster.replace(1, None));
    assert!(
        refused
            .expect_err("not empty")
            .to_string()
            .contains("empty it")
    );

    stage.founders = 0;
    stage.lose_disks(1);
    stage.on(2, cluster.replace(1, None)).expect("replaced");
    stage.until("it has everything and votes", |stage| {
        votes_everywhere(stage, 1) && stage.numbers(1, GROUP) == numbers
    });
}

#[test]
fn a_folder_that_comes_back_after_its_replacement_ends_its_node() {
    let mut stage = Stage::new(3, |config| config.sale_groups = 1);
    stage.commit(GROUP, 1);
    stage.until_all_have(GROUP, &[1]);
    let (log, snapshots) = stage.kill(3);
    stage.start(3);
    let cluster = stage.node(1).cluster.clone();
    stage.on(1, cluster.replace(3, None)).expect("replaced");
    stage.until("it votes again", |stage| votes_everywhere(stage, 3));
    stage.kill(3);
    stage.commit(GROUP, 2);

    stage.start_on(3, log, snapshots);
    stage.until("it has noticed", |stage| {
        stage
            .node(3)
            .halted
            .load(std::sync::atomic::Ordering::SeqCst)
    });
    assert_eq!(stage.numbers(1, GROUP), [1, 2]);
}

#[test]
fn of_two_processes_on_copies_of_a_folder_the_later_one_ends() {
    let mut stage = Stage::new(3, |config| config.sale_groups = 1);
    stage.commit(GROUP, 1);
    stage.until_all_have(GROUP, &[1]);
    let (log, snapshots) = stage.kill(3);
    let copy = (log.fork(7), snapshots.fork(8));
    stage.start_on(3, log, snapshots);
    stage.until("the first one votes", |stage| votes_everywhere(stage, 3));

    let twin = 30;
    let started = stage.try_start_as(twin, 3, copy.0, copy.1);
    started.expect("it cannot know yet");
    stage.until("the copy has noticed", |stage| {
        stage.node(twin).halted.load(Ordering::SeqCst)
    });
    assert!(!stage.node(3).halted.load(Ordering::SeqCst));
    let handle = stage.node(twin).cluster.group(GROUP).expect("a replica");
    assert_ne!(handle.leadership().leader, Some(3), "the copy never stood");
}

/// Seed 198 of the simulation: the answers of those who remember the former process waited for one that
/// never came, and looked too young then.
#[test]
fn a_node_that_starts_again_while_another_is_silent_is_no_copy() {
    let mut stage = Stage::new(3, |config| config.sale_groups = 1);
    stage.commit(1, 1);
    let (log, snapshots) = stage.kill(1);
    stage.start_on(1, log, snapshots);
    stage.wires.isolate(&address(3));
    std::thread::sleep(A_WHILE);
    assert!(!stage.node(1).halted.load(Ordering::SeqCst));
    stage.commit(1, 2);
}

#[test]
fn a_folder_set_back_to_an_older_copy_does_not_help_to_forget_an_order() {
    let mut stage = Stage::new(3, |config| config.sale_groups = 1);
    stage.commit(GROUP, 1);
    stage.until_all_have(GROUP, &[1]);
    let leader = stage.leader(GROUP);
    let others: Vec<NodeId> = (1..=3).filter(|node| *node != leader).collect();
    let (behind, set_back) = (others[0], others[1]);
    let (log, snapshots) = stage.kill(set_back);
    let old = (log.fork(7), snapshots.fork(8));
    stage.start_on(set_back, log, snapshots);
    stage.until("it votes", |stage| votes_everywhere(stage, set_back));

    stage.wires.isolate(&address(behind));
    stage.commit(GROUP, 2);
    stage.kill(set_back);
    stage.start_on(set_back, old.0, old.1);
    let (log, snapshots) = stage.kill(leader);
    stage.wires.heal();
    std::thread::sleep(A_WHILE);
    for node in &others {
        let handle = stage.node(*node).cluster.group(GROUP);
        if handle.and_then(|handle| handle.leadership().leader) == Some(*node) {
            assert_eq!(stage.numbers(*node, GROUP), [1, 2], "node {node} leads");
        }
    }
    stage.start_on(leader, log, snapshots);
    stage.until_all_have(GROUP, &[1, 2]);
    stage.commit(GROUP, 3);
}

#[test]
fn half_a_folder_is_refused_or_counts_as_a_new_one() {
    let mut stage = Stage::new(3, |config| {
        config.sale_groups = 1;
        config.keep_entries = 1;
    });
    for number in 0..20 {
        stage.commit(GROUP, number);
    }
    stage.until_all_have(GROUP, &(0..20).collect::<Vec<_>>());
    for group in [ROOT_GROUP, GROUP] {
        let cluster = stage.node(3).cluster.clone();
        stage.on(3, cluster.snapshot(group)).expect("begun");
    }
    stage.until("the log has been let go", |stage| {
        let status = stage.node(3).cluster.status();
        status.iter().all(|group| group.purged > 0)
    });
    let (log, snapshots) = stage.kill(3);
    let without = |disk: &MemoryDisk, name: &str| {
        let disk = disk.fork(9);
        disk.delete(name);
        disk
    };
    let mut tried = 0;
    for name in log.names() {
        let started = stage.try_start_on(3, without(&log, &name), snapshots.fork(9));
        tried += 1;
        check(&mut stage, started.is_ok(), &name);
    }
    for name in snapshots.names() {
        let started = stage.try_start_on(3, log.fork(9), without(&snapshots, &name));
        tried += 1;
        check(&mut stage, started.is_ok(), &name);
    }
    assert!(tried >= 5, "{tried} files");
    for (log, snapshots) in [
        (MemoryDisk::new(9), snapshots.fork(9)),
        (log.fork(9), MemoryDisk::new(9)),
    ] {
        let started = stage.try_start_on(3, log, snapshots);
        let why = started.expect_err("half of it is gone").to_string();
        assert!(why.contains("onsale ctl nodes replace 3"), "{why}");
    }
    stage.start_on(3, log, snapshots);
    stage.until("the whole folder is good", |stage| {
        votes_everywhere(stage, 3)
    });
}

/// What did start takes no part, or has all that the others have.
fn check(stage: &mut Stage, started: bool, without: &str) {
    if !started {
        return;
    }
    std::thread::sleep(Duration::from_millis(300));
    let stranger = stage.node(3).cluster.stranger().is_some();
    let whole = stage.numbers(3, GROUP).len() == 20;
    let runs = stage.node(3).cluster.group(GROUP).is_some();
    assert!(stranger || whole || !runs, "it went on without {without}");
    stage.kill(3);
}
