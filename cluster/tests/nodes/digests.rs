//! Tests that a replica whose state digest differs from the majority's stops until it is rebuilt.

use onsale_cluster::disk::memory::{Faults, MemoryDisk};
use onsale_cluster::group::ProposalOutcome;
use onsale_cluster::node::{AdminFailure, StartFailure};
use onsale_cluster::{Config, DigestStatus, ReplicaState};
use onsale_log::v1::map_change::Change;
use onsale_log::v1::{MapSnapshot, PutPartner};
use onsale_map::{GroupId, NodeId, ROOT_GROUP};
use prost::Message as _;

use crate::nodes::harness::{Harness, propose};

const GROUP: GroupId = 1;

fn frequent_digests(config: &mut Config) {
    config.digest_entries = 8;
    config.keep_entries = 4;
}

fn digest_status(test: &Harness, node: NodeId) -> Option<DigestStatus> {
    let statuses = test.node(node).cluster.digest_statuses();
    statuses.get(&GROUP).copied()
}

/// Returns whether a node's digest has matched its peers' at log index `from` or later.
fn agrees(test: &Harness, node: NodeId, from: u64) -> bool {
    agrees_on(test, node, GROUP, from)
}

fn agrees_on(test: &Harness, node: NodeId, group: GroupId, from: u64) -> bool {
    let statuses = test.node(node).cluster.digest_statuses();
    matches!(statuses.get(&group), Some(DigestStatus::Agrees { index }) if *index >= from)
}

fn replica_runs(test: &Harness, node: NodeId) -> bool {
    test.node(node).cluster.group(GROUP).is_some()
}

fn corrupt(test: &Harness, node: NodeId) {
    let state_machine = test.node(node).machines.get(GROUP).unwrap();
    state_machine.corrupt();
}

/// Commits `count` numbers, retrying after any failure. Returns the last one's log index.
fn keep_committing(test: &Harness, count: usize) -> u64 {
    let mut indexes = Vec::new();
    while indexes.len() < count {
        let leader = test.leader(GROUP);
        let Some(group) = test.node(leader).cluster.group(GROUP) else {
            continue;
        };
        let outcome = propose(group.as_ref(), indexes.len() as u64);
        if let Ok(ProposalOutcome::Committed { index }) = test.run_on(leader, outcome) {
            indexes.push(index);
        }
    }
    indexes.last().copied().unwrap_or_default()
}

fn others(test: &Harness, node: NodeId) -> Vec<NodeId> {
    let ids = test.nodes.keys().copied();
    ids.filter(|id| *id != node).collect()
}

#[test]
fn idle_group_is_compared_at_its_last_entry() {
    let test = Harness::new(3, |_| {});
    let last = test.commit(GROUP, 7);
    test.wait_until("all agree on the last entry", |test| (1..=3).all(|node| agrees(test, node, last)));
}

#[test]
fn a_follower_that_differs_stops_and_is_rebuilt_from_its_peers() {
    let mut test = Harness::new(3, frequent_digests);
    let leader = test.leader(GROUP);
    let follower = others(&test, leader)[0];
    keep_committing(&test, 10);
    corrupt(&test, follower);
    let last = keep_committing(&test, 10);
    test.wait_until("it stops", |test| {
        digest_status(test, follower) == Some(DigestStatus::Stopped) && !replica_runs(test, follower)
    });
    assert!(!test.node(follower).cluster.ready());
    test.wait_until("its gauges are removed", |test| {
        let gauges = ["onsale_raft_leader", "onsale_raft_apply_index"];
        !gauges.iter().any(|it| test.exports_metric(follower, it, GROUP))
    });
    let count = test.metric(follower, "onsale_raft_digest_mismatches_total", Some(GROUP));
    assert!(count >= 1.0, "counters should remain");
    test.wait_until("the others agree", |test| others(test, follower).iter().all(|node| agrees(test, *node, last)));
    // Purge the log, so that the rebuild needs a snapshot.
    for node in others(&test, follower) {
        test.snapshot(node, GROUP);
    }

    test.restart(follower);
    assert_eq!(digest_status(&test, follower), Some(DigestStatus::Stopped));
    keep_committing(&test, 10);
    assert!(!replica_runs(&test, follower), "a restart must not resume it");

    let cluster = test.node(follower).cluster.clone();
    test.wait_until("it has the map", |_| cluster.map().groups.contains_key(&GROUP));
    test.run_on(follower, cluster.rebuild(GROUP)).unwrap();
    test.wait_until("it votes again", |test| {
        let status = test.status(follower, GROUP);
        status.is_some_and(|it| it.state == ReplicaState::Follower && it.voters.contains(&follower))
    });
    let last = keep_committing(&test, 10);
    test.wait_until("all agree and the node is ready", |test| {
        test.node(follower).cluster.ready() && (1..=3).all(|node| agrees(test, node, last))
    });
    let numbers = test.applied_numbers(test.leader(GROUP), GROUP);
    test.until_all_have(GROUP, &numbers);
}

#[test]
fn diverged_leader_stops_and_the_others_continue() {
    let test = Harness::new(3, frequent_digests);
    keep_committing(&test, 10);
    let leader = test.leader(GROUP);
    corrupt(&test, leader);
    keep_committing(&test, 10);
    test.wait_until("it stops", |test| {
        digest_status(test, leader) == Some(DigestStatus::Stopped) && !replica_runs(test, leader)
    });
    let last = keep_committing(&test, 10);
    assert_ne!(test.leader(GROUP), leader);
    test.wait_until("the others agree", |test| others(test, leader).iter().all(|node| agrees(test, *node, last)));
    let other_group = test.commit(2, 1);
    assert!(other_group > 0, "other groups should be unaffected");
}

#[test]
fn dispute_between_two_replicas_is_settled_by_the_third() {
    let mut test = Harness::new(3, frequent_digests);
    keep_committing(&test, 10);
    let leader = test.leader(GROUP);
    let [corrupted, absent] = others(&test, leader)[..] else {
        panic!("three nodes");
    };
    let (log, snapshots) = test.kill(absent);
    corrupt(&test, corrupted);
    keep_committing(&test, 10);
    test.wait_until("both report a dispute", |test| {
        [corrupted, leader].iter().all(|node| {
            let status = digest_status(test, *node);
            matches!(status, Some(DigestStatus::Disputed { .. }))
        })
    });
    for node in [corrupted, leader] {
        assert!(test.node(node).cluster.ready(), "both must keep running");
    }
    keep_committing(&test, 10);
    test.start_on(absent, log, snapshots);
    test.wait_until("the third decides", |test| digest_status(test, corrupted) == Some(DigestStatus::Stopped));
    let last = keep_committing(&test, 10);
    test.wait_until("the others agree", |test| agrees(test, leader, last) && agrees(test, absent, last));
}

#[test]
fn snapshots_and_restarts_cause_no_mismatch() {
    let mut test = Harness::new(3, frequent_digests);
    keep_committing(&test, 10);
    let leader = test.leader(GROUP);
    let offline = others(&test, leader)[0];
    let (log, snapshots) = test.kill(offline);
    let first_missed = keep_committing(&test, 1);
    let last = keep_committing(&test, 30);
    // Either survivor may lead when the node returns, so both must have purged the entries that it needs.
    for node in others(&test, offline) {
        test.wait_until("it has applied all entries", |test| test.status(node, GROUP).unwrap().applied >= last);
        test.snapshot(node, GROUP);
        test.until_purged(&[node], GROUP, first_missed);
    }
    test.start_on(offline, log, snapshots);
    let last = keep_committing(&test, 10);
    test.wait_until("all agree after a snapshot", |test| (1..=3).all(|node| agrees(test, node, last)));
    let restored = test.node(offline).machines.get(GROUP).unwrap().state();
    assert!(restored.restores > 0, "it should have received a snapshot");

    for node in 1..=3 {
        test.restart(node);
    }
    let last = keep_committing(&test, 20);
    test.wait_until("all agree after restarts", |test| (1..=3).all(|node| agrees(test, node, last)));
}

#[test]
fn a_root_replica_that_differs_stops_and_its_node_is_not_ready() {
    let mut test = Harness::new(3, |_| {});
    put_partner(&test, 1, 1, "true");
    let leader = test.leader(ROOT_GROUP);
    let corrupted = others(&test, leader)[0];
    // The map changes before the status does, and an earlier snapshot may already cover the old status.
    let root = test.node(leader).cluster.group(ROOT_GROUP).unwrap();
    let index = test.run_on(leader, root.read_barrier()).unwrap();
    test.wait_until("it has the partner", |test| test.status(corrupted, ROOT_GROUP).unwrap().applied >= index);
    test.snapshot_and_wait(corrupted, ROOT_GROUP);
    let (log, snapshots) = test.kill(corrupted);
    forge_root(&snapshots, "forged");
    // The node reports the stop first, then records it on this disk, and only then removes the replica.
    snapshots.set_faults(Faults { sync_ms: Some(50..60), ..Faults::default() });
    test.start_on(corrupted, log, snapshots);
    let cluster = test.node(corrupted).cluster.clone();
    test.wait_until("it stops", |_| cluster.stopped_groups() == [ROOT_GROUP] && cluster.group(ROOT_GROUP).is_none());
    assert!(!cluster.ready());
    assert_eq!(cluster.map().partners[&1].name, "forged");
    let result = test.run_on(corrupted, cluster.rebuild(ROOT_GROUP));
    assert!(matches!(result, Err(AdminFailure::Refused(_))), "{result:?}");

    let healthy = others(&test, corrupted);
    put_partner(&test, healthy[0], 2, "another");
    test.wait_until("the others continue and agree", |test| {
        healthy.iter().all(|node| {
            let cluster = &test.node(*node).cluster;
            cluster.ready() && cluster.map().partners.contains_key(&2) && agrees_on(test, *node, ROOT_GROUP, 1)
        })
    });

    let (log, snapshots) = test.kill(corrupted);
    let restarted = test.try_start_on(corrupted, log, snapshots);
    assert!(matches!(restarted, Err(StartFailure::RootStopped)));
}

fn put_partner(test: &Harness, at: NodeId, partner_id: u32, name: &str) {
    let partner = PutPartner { partner_id, name: name.into(), channel: partner_id };
    let cluster = test.node(at).cluster.clone();
    let change = Change::PutPartner(partner);
    test.run_on(at, cluster.change_map(change)).unwrap();
}

/// Renames the first partner in the root group's snapshot and fixes the checksums, as if memory had been corrupted
/// before the snapshot was written.
fn forge_root(disk: &MemoryDisk, name: &str) {
    // See `cluster/src/snapshot/format.rs` for the format.
    const HEADER_BYTES: usize = 46;
    let is_root = |bytes: &[u8]| bytes[10..14] == ROOT_GROUP.to_le_bytes();
    let files = disk.names().into_iter().filter_map(|file| {
        let bytes = disk.bytes(&file)?;
        let root = bytes.starts_with(b"ONSALESN") && is_root(&bytes);
        root.then_some((file, bytes))
    });
    for (file, mut bytes) in files {
        let meta_len = u32::from_le_bytes(bytes[14..18].try_into().unwrap()) as usize;
        let state_len = u64::from_le_bytes(bytes[26..34].try_into().unwrap()) as usize;
        let compressed = bytes.split_off(HEADER_BYTES + meta_len);
        let state = zstd::bulk::decompress(&compressed, state_len).unwrap();
        let mut map = MapSnapshot::decode(&state[..]).unwrap();
        map.partners[0].name = name.into();
        let state = map.encode_to_vec();
        let compressed = zstd::bulk::compress(&state, 1).unwrap();
        bytes[18..26].copy_from_slice(&(compressed.len() as u64).to_le_bytes());
        bytes[26..34].copy_from_slice(&(state.len() as u64).to_le_bytes());
        let checksum = xxhash_rust::xxh3::xxh3_64(&compressed);
        bytes[34..42].copy_from_slice(&checksum.to_le_bytes());
        let mut header = crc32fast::Hasher::new();
        header.update(&bytes[..42]);
        header.update(&bytes[HEADER_BYTES..]);
        bytes[42..46].copy_from_slice(&header.finalize().to_le_bytes());
        bytes.extend_from_slice(&compressed);
        disk.put(&file, bytes);
    }
}
