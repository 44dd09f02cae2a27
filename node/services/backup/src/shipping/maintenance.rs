//! Maintains the backup of the groups that this node leads: requests snapshots to repair damage, merges small chunks,
//! enforces retention, and encrypts what was written before the backup had a key.
//!
//! A *chunk* is an object with a range of log entries. The *claim* proves that the store still belongs to this cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use onsale_map::{CollectMap as _, GroupId, ROOT_GROUP};

use super::plain_objects::PlainObjects;
use super::{ErrorLog, Shared};
use crate::layout::{self, Chunk, Damage, Object};
use crate::reader::{read_heads, read_history};
use crate::{Backup, History, compaction, retention};

/// The time between two maintenance passes, in backup upload intervals.
const PASS_ROUNDS: u32 = 30;
/// The most merges for one group in one pass.
const MERGES_MAX: usize = 10;
/// The number of passes for which a chunk is kept after it was merged, because a running restore may still need it.
const GRACE_PASSES: u32 = 60;
const RETENTION_INTERVAL: Duration = Duration::from_secs(3_600);

#[derive(Default)]
struct GroupState {
    /// For each chunk that lies inside a merged one, the number of passes since that was first seen.
    contained: BTreeMap<Chunk, u32>,
    /// Chunks that a merge could not read.
    damaged: Vec<(Object, Damage)>,
}

/// Runs until the node shuts down.
pub fn run(shared: &Shared) {
    let mut errors = ErrorLog::default();
    let mut groups = BTreeMap::<GroupId, GroupState>::new();
    let mut pruned_at: Option<Instant> = None;
    let mut plain_objects = PlainObjects::default();
    while !shared.is_stopping() {
        if !shared.cluster.ready() {
            shared.pause(shared.interval);
            continue;
        }
        let led_groups = shared.led_groups();
        groups.retain(|group, _| led_groups.contains(group));
        // Only the root group's leader enforces retention, and only with a confirmed clock, since it deletes by age.
        if !led_groups.contains(&ROOT_GROUP) || !shared.cluster.clock().is_confirmed() {
            pruned_at = None;
            shared.metrics.retention_failing.set(0);
        } else if pruned_at.is_none_or(|at| at.elapsed() > RETENTION_INTERVAL) {
            pruned_at = Some(Instant::now());
            let outcome = prune(shared).context("cannot delete backup objects older than backup.keep_days");
            shared.metrics.retention_failing.set(outcome.is_err().into());
            errors.record(shared, outcome);
        }
        if led_groups.contains(&ROOT_GROUP) {
            errors.record(shared, plain_objects.encrypt(shared).context("cannot encrypt the backup's older objects"));
        }
        errors.record(shared, shared.repair_uploads());
        if !led_groups.is_empty() {
            errors.record(shared, run_pass(shared, &led_groups, &mut groups));
        }
        shared.pause(shared.interval * PASS_ROUNDS);
    }
}

#[tracing::instrument(target = "onsale::task", name = "prune_backup", skip_all)]
fn prune(shared: &Shared) -> anyhow::Result<()> {
    let claim = shared.claim()?;
    let backup = Backup::of(shared.store.clone())?;
    shared.verify_claim(&claim)?;
    let deleted = retention::enforce(&backup, shared.now_ms().saturating_sub(shared.keep_ms))?;
    let deleted = deleted + shared.prune_uploads()?;
    if deleted > 0 {
        tracing::info!(deleted, "deleted expired backup objects");
    }
    Ok(())
}

/// Maintains each group, even if others fail. Returns the last error.
#[tracing::instrument(target = "onsale::task", name = "compact_backup", skip_all)]
fn run_pass(shared: &Shared, led_groups: &[GroupId], groups: &mut BTreeMap<GroupId, GroupState>) -> anyhow::Result<()> {
    let store = &shared.store;
    shared.claim()?;
    // An object in this directory, named after a group, requests a new snapshot of that group.
    let repairs = store.list(layout::REPAIRS)?.into_iter();
    let repairs: BTreeSet<GroupId> = repairs.filter_map(|(name, _)| name.parse().ok()).collect();
    let (heads, _) = read_heads(store)?;
    let mut outcome = Ok(());
    for &group in led_groups {
        let state = groups.entry(group).or_default();
        let result = read_history(store, group, &heads).and_then(|mut history| {
            // Leave the damaged chunks out of the history, and forget those that no longer exist.
            state.damaged.retain(|(object, damage)| history.exclude(*object, damage.clone()));
            if repairs.contains(&group) || history.needs_snapshot() {
                tracing::error!(group, "the backup is damaged; a new snapshot will make later states restorable again");
                shared.request_snapshot(group);
                store.delete(&format!("{}/{group}", layout::REPAIRS))?;
            }
            state.delete_contained(shared, group, &history)?;
            state.merge(shared, group, &history)
        });
        outcome = result.with_context(|| format!("group {group}")).and(outcome);
    }
    outcome
}

impl GroupState {
    fn merge(&mut self, shared: &Shared, group: GroupId, history: &History) -> anyhow::Result<()> {
        for run in compaction::runs(history).into_iter().take(MERGES_MAX) {
            let merged = compaction::merge(&shared.store, group, run);
            let (name, bytes) = merged.inspect_err(|error| self.record_damage(error))?;
            shared.put(&shared.claim()?, &name, bytes)?;
        }
        Ok(())
    }

    /// Deletes the chunks that have been contained in a merged one for more than `GRACE_PASSES`.
    fn delete_contained(&mut self, shared: &Shared, group: GroupId, history: &History) -> anyhow::Result<()> {
        let outer = BTreeSet::from_iter(history.outer_chunks().into_iter().map(|(it, _)| it));
        let contained = history.chunks.iter().map(|(chunk, _)| *chunk).filter(|chunk| !outer.contains(chunk));
        // Count this pass for each contained chunk. Rebuilding the map forgets those that are gone or needed again.
        let passes = |chunk| self.contained.get(&chunk).map_or(1, |passes| passes + 1);
        self.contained = contained.map(|chunk| (chunk, passes(chunk))).collect_map();
        let due = self.contained.iter().filter(|(_, passes)| **passes > GRACE_PASSES);
        let due: Vec<Chunk> = due.map(|(chunk, _)| *chunk).collect();
        if due.is_empty() {
            return Ok(());
        }
        // The merged chunks are about to become the only copies, so they are verified first.
        let contains = |outer: &Chunk| due.iter().any(|chunk| outer.first <= chunk.first && chunk.last <= outer.last);
        for chunk in outer.iter().filter(|chunk| contains(chunk)) {
            crate::read_ahead::read_chunk(&shared.store, group, *chunk)
                .inspect_err(|error| self.record_damage(error))?;
        }
        shared.verify_claim(&shared.claim()?)?;
        let names = Vec::from_iter(due.iter().map(|chunk| Object::Chunk(*chunk).name(group)));
        shared.store.delete_all(&names)
    }

    fn record_damage(&mut self, error: &anyhow::Error) {
        if let Some(damage) = error.downcast_ref::<Damage>()
            && let Some(object) = damage.name.rsplit('/').next().and_then(Object::parse)
        {
            self.damaged.push((object, damage.clone()));
        }
    }
}
