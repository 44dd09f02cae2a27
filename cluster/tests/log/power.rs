//! Cuts the power at random times. Acknowledged entries must survive, votes must never regress, and recovery must
//! always succeed.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::FutureExt;
use onsale_cluster::disk::memory::{Faults, MemoryDisk};
use onsale_cluster::types::{Entry, LogId, Vote};
use onsale_map::GroupId;
use openraft::storage::RaftLogStorage;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tokio::task::JoinHandle;

use crate::log::support::{
    Content, Store, append, begin_append, content, contents, entries, entry, log_config, log_id, open,
};

/// The model of one group. The disk may hold more than was acknowledged, but never less.
#[derive(Clone, Default)]
struct Model {
    vote: Option<Vote>,
    /// The queued entries in order. The first `acknowledged` of them are durable.
    queued: Vec<Entry>,
    acknowledged: usize,
    purged: u64,
}

/// Boots the log six times. Each boot verifies what was recovered, runs random operations, and ends in a crash.
async fn run_with_crashes(seed: u64) {
    let mut rng = StdRng::seed_from_u64(seed);
    let disk = MemoryDisk::new(seed);
    disk.set_faults(Faults { sync_ms: Some(0..20), ..Faults::default() });
    let mut models: BTreeMap<GroupId, Model> = BTreeMap::new();
    for boot in 1..=6 {
        let mut config = log_config(rng.random_range(8..40) * 512);
        config.cache_bytes = rng.random_range(0..4096);
        let opened = open(disk.attach(), config).await;
        let log = opened.unwrap_or_else(|error| panic!("seed {seed}: {error}"));
        let recovered = contents(&log).await;
        for (group, model) in &mut models {
            let content = recovered.get(group).cloned().unwrap_or_default();
            verify(seed, *group, model, content);
        }
        let run_ms = rng.random_range(1..400);
        // Each task waits for one append, and returns its group and the log length that it acknowledges.
        let mut pending_appends: Vec<JoinHandle<(GroupId, usize)>> = Vec::new();
        let until = tokio::time::Instant::now() + Duration::from_millis(run_ms);
        while tokio::time::Instant::now() < until {
            let group = rng.random_range(1..4);
            let model = models.entry(group).or_default();
            let mut store: Store = log.group(group);
            match rng.random_range(0..10) {
                0 => {
                    let term = model.vote.map_or(0, |vote| vote.leader_id.term);
                    let vote = Vote::new(term + 1, boot);
                    store.save_vote(&vote).await.unwrap();
                    model.vote = Some(vote);
                    // Saving a vote syncs everything that was queued before it.
                    model.acknowledged = model.acknowledged.max(model.queued.len());
                }
                1 if model.acknowledged > model.purged as usize => {
                    let upto = rng.random_range(model.purged + 1..=model.acknowledged as u64);
                    let id = model.queued[upto as usize - 1].log_id;
                    store.purge(id).await.unwrap();
                    model.purged = upto;
                }
                2 if model.queued.len() > model.purged as usize => {
                    // Truncate, after waiting so that no acknowledgement refers to a removed entry.
                    for task in pending_appends.drain(..) {
                        task.await.unwrap();
                    }
                    let keep = rng.random_range(model.purged as usize..=model.queued.len());
                    let after = keep.checked_sub(1).map(|at| model.queued[at].log_id);
                    store.truncate_after(after).await.unwrap();
                    model.queued.truncate(keep);
                    model.acknowledged = keep;
                }
                _ => {
                    let count = rng.random_range(1..4);
                    let len = rng.random_range(0..1500);
                    let first = model.queued.len() as u64 + 1;
                    let batch: Vec<Entry> =
                        (first..first + count).map(|index| entry(boot, index, vec![index as u8; len])).collect();
                    model.queued.extend(batch.iter().cloned());
                    let len = model.queued.len();
                    let ack = begin_append(&mut store, batch).await.unwrap();
                    pending_appends.push(tokio::spawn(async move {
                        ack.await.unwrap();
                        (group, len)
                    }));
                }
            }
            if rng.random_bool(0.3) {
                tokio::time::sleep(Duration::from_millis(rng.random_range(0..15))).await;
            }
        }
        // A crash may lose unsynced data, whereas a kill only stops the process.
        if rng.random_bool(0.7) {
            disk.crash();
        } else {
            disk.kill();
        }
        // Only the appends that had completed by now count as acknowledged.
        for task in pending_appends {
            if task.is_finished() {
                let (group, len) = task.await.unwrap();
                let model = models.entry(group).or_default();
                model.acknowledged = model.acknowledged.max(len.min(model.queued.len()));
            } else {
                task.abort();
            }
        }
    }
}

/// Checks the recovered content against the model, and then resets the model to it.
fn verify(seed: u64, group: GroupId, model: &mut Model, content: Content) {
    let case = format!("seed {seed}, group {group}");
    assert!(content.vote >= model.vote, "{case}: the vote regressed");
    let last = content.last.map_or(0, |last| last.index) as usize;
    assert!(last >= model.acknowledged, "{case}: entries are lost");
    assert!(last <= model.queued.len(), "{case}: unexpected entries");
    let purged = content.purged.map_or(0, |purged| purged.index);
    assert!(purged <= model.purged, "{case}: too much was purged");
    let expected = &model.queued[purged as usize..last];
    assert_eq!(content.entries, expected, "{case}");
    let expected_last = model.queued[..last].last().map(|entry| entry.log_id);
    assert_eq!(content.last, expected_last, "{case}");
    model.queued.truncate(last);
    model.acknowledged = last;
    model.purged = purged;
    model.vote = content.vote;
}

#[tokio::test(start_paused = true)]
async fn acknowledged_writes_survive_power_cuts() {
    for seed in 1..=150 {
        run_with_crashes(seed).await;
    }
}

/// The commit position is piggybacked on the next write, which may come before a truncation that is still queued.
#[tokio::test(start_paused = true)]
async fn recovered_commit_never_refers_to_a_truncated_entry() {
    for seed in 0..32 {
        let disk = MemoryDisk::new(seed);
        let log = open(disk.attach(), log_config(16 << 20)).await.unwrap();
        let (mut one, mut two): (Store, Store) = (log.group(1), log.group(2));
        append(&mut one, entries(1, 1, 8)).await.unwrap();
        disk.set_faults(Faults { sync_ms: Some(5..6), ..Faults::default() });
        // These entries are too large to share a write.
        let first = entry(1, 1, vec![1; 3 << 20]);
        let first = begin_append(&mut two, vec![first]).await.unwrap();
        let second = entry(1, 2, vec![2; 2 << 20]);
        let second = begin_append(&mut two, vec![second]).await.unwrap();
        // The truncation stays queued although its future is dropped.
        let result = one.truncate_after(Some(log_id(1, 5))).now_or_never();
        assert!(result.is_none(), "seed {seed}: it did not wait for its sync");
        let third = begin_append(&mut one, entries(2, 6, 3)).await.unwrap();
        one.save_committed(Some(log_id(2, 7))).await.unwrap();
        first.await.unwrap();
        disk.crash();
        drop((second, third, log));

        let log = open(disk.attach(), log_config(16 << 20)).await.unwrap();
        let mut one: Store = log.group(1);
        let recovered = content(&log, 1).await.entries;
        let committed = one.read_committed().await.unwrap();
        let exists = |id| recovered.iter().any(|entry| entry.log_id == id);
        assert!(committed.is_none_or(exists), "seed {seed}: {committed:?}");
        // Entries 6 to 8 of the first term were never committed.
        let stale = |id: LogId| *id.leader_id == 1 && id.index > 5;
        assert!(!committed.is_some_and(stale), "seed {seed}: {committed:?}");
    }
}
