//! Fails each disk call of a scenario in turn. Every waiting caller must get a response, the node must halt, and
//! recovery on a healthy disk must find everything that was acknowledged.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use onsale_cluster::disk::memory::{Faults, MemoryDisk};
use onsale_cluster::log::Log;
use onsale_cluster::types::Vote;
use onsale_map::GroupId;
use openraft::storage::RaftLogStorage;
use tokio::time::timeout;

use crate::log::support::{
    Halts, Store, append, begin_append, contents, entries, log_config, log_id, open, open_halting,
};

const SEGMENT: u64 = 3 * 1024;

/// Each group's last acknowledged vote and entry index.
#[derive(Clone, Default)]
struct Acknowledged {
    votes: BTreeMap<GroupId, Vote>,
    last: BTreeMap<GroupId, u64>,
}

/// Runs votes, pipelined appends of two groups, a purge and segment rotation, and records what succeeded.
async fn scenario(log: &Log, acknowledged: &mut Acknowledged) {
    let mut next = BTreeMap::from([(1, 1), (2, 1)]);
    for round in 1..=6 {
        let mut acks = Vec::new();
        for group in [1, 2] {
            let mut store: Store = log.group(group);
            let vote = Vote::new(round, 1);
            if store.save_vote(&vote).await.is_ok() {
                acknowledged.votes.insert(group, vote);
            }
            for _ in 0..3 {
                let first = next[&group];
                let batch = entries(round, first, 2);
                if let Ok(ack) = begin_append(&mut store, batch).await {
                    acks.push((group, first + 1, ack));
                    next.insert(group, first + 2);
                }
            }
        }
        for (group, last, ack) in acks {
            let result = timeout(Duration::from_secs(60), ack).await;
            if result.expect("an append was not answered").is_ok() {
                acknowledged.last.insert(group, last);
            }
        }
        if round == 4 {
            let mut store: Store = log.group(1);
            // This fails like any other call once the log has failed.
            let _ = store.purge(log_id(2, 8)).await;
        }
    }
    // Let the file manager write its mark and remove segments.
    tokio::time::sleep(Duration::from_millis(5)).await;
    log.close().await;
}

/// Reopens the log, and asserts that it has everything that was acknowledged.
async fn assert_recovers(disk: &MemoryDisk, acknowledged: &Acknowledged, case: &str) {
    let log = open(disk.attach(), log_config(SEGMENT)).await;
    let log = log.unwrap_or_else(|error| panic!("{case}: {error}"));
    let recovered = contents(&log).await;
    for (group, vote) in &acknowledged.votes {
        let actual = recovered.get(group).and_then(|content| content.vote);
        assert!(actual >= Some(*vote), "{case}: a vote is lost");
    }
    for (group, last) in &acknowledged.last {
        let actual = recovered.get(group).and_then(|content| content.last);
        let actual = actual.map(|actual| actual.index);
        assert!(actual >= Some(*last), "{case}: {last} of {group} is lost");
    }
    // The log must accept new entries.
    let mut store: Store = log.group(1);
    let last = recovered.get(&1).and_then(|content| content.last);
    let next = last.map_or(1, |last| last.index + 1);
    append(&mut store, entries(99, next, 1)).await.unwrap();
    log.close().await;
}

#[tokio::test(start_paused = true)]
async fn acknowledged_writes_survive_a_failure_of_any_disk_call() {
    let healthy = MemoryDisk::new(0);
    let log = open(healthy.attach(), log_config(SEGMENT)).await.unwrap();
    scenario(&log, &mut Acknowledged::default()).await;
    let calls = healthy.calls();
    assert!(calls > 50, "only {calls} calls");

    let mut halted = 0;
    for call in 1..=calls {
        for power_cut in [false, true] {
            let case = format!("call {call} of {calls}, power cut {power_cut}");
            let disk = MemoryDisk::new(call);
            disk.set_faults(Faults { fail_call: Some(call), ..Faults::default() });
            let halts = Arc::new(Halts::default());
            let mut acknowledged = Acknowledged::default();
            // A log that cannot be opened has acknowledged nothing.
            if let Ok(log) = open_halting(disk.attach(), log_config(SEGMENT), halts.clone()).await {
                scenario(&log, &mut acknowledged).await;
                if disk.calls() >= call {
                    assert!(halts.count() > 0, "{case}: the node did not halt");
                    halted += 1;
                }
            }
            if power_cut {
                disk.crash();
            } else {
                disk.kill();
            }
            disk.set_faults(Faults::default());
            assert_recovers(&disk, &acknowledged, &case).await;
            // Recovery must make what it has read durable, even if an earlier sync of it failed.
            disk.crash();
            assert_recovers(&disk, &acknowledged, &case).await;
        }
    }
    assert!(halted > 50, "the log was hit only {halted} times");
}
