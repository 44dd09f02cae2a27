//! Looks after what a node's groups have in the store: has damage repaired, merges small chunks, and enforces retention.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use cluster::types::{GroupId, ROOT_GROUP};

use super::{Complaints, Shared};
use crate::layout::{self, Chunk, Damage, Object};
use crate::reader::{read_heads, read_history};
use crate::{Backup, History, compaction, retention};

const LOG_TARGET: &str = "onsale::backup::upkeep";

/// The shipping rounds between two passes.
const PASS_ROUNDS: u32 = 30;
/// The most merges for one group in one pass.
const MERGES_MAX: usize = 10;
/// The passes for which a chunk outlives the merged one that contains it. A restore may have listed it just before.
const GRACE_PASSES: u32 = 60;
const RETENTION_EVERY: Duration = Duration::from_secs(3_600);

#[derive(Default)]
struct Tended {
    /// The passes that have seen each chunk inside another.
    contained: BTreeMap<Chunk, u32>,
    /// Chunks that a merge could not read.
    damaged: Vec<(Object, Damage)>,
}

/// Runs until the node ends.
pub fn run(shared: &Shared) {
    let mut complaints = Complaints::default();
    let mut groups = BTreeMap::<GroupId, Tended>::new();
    let mut pruned: Option<Instant> = None;
    while !shared.is_ending() {
        if !shared.cluster.ready() {
            shared.pause(shared.every);
            continue;
        }
        let led = shared.led();
        groups.retain(|group, _| led.contains(group));
        if !led.contains(&ROOT_GROUP) || !shared.cluster.clock().is_confirmed() {
            pruned = None;
            shared.metrics.retention_failing.set(0);
        } else if pruned.is_none_or(|at| at.elapsed() > RETENTION_EVERY) {
            pruned = Some(Instant::now());
            let outcome =
                prune(shared).context("cannot delete backup objects older than backup.keep_days");
            shared
                .metrics
                .retention_failing
                .set(outcome.is_err().into());
            complaints.hear(shared, outcome);
        }
        if !led.is_empty() {
            complaints.hear(shared, pass(shared, &led, &mut groups));
        }
        shared.pause(shared.every * PASS_ROUNDS);
    }
}

fn prune(shared: &Shared) -> anyhow::Result<()> {
    let claim = shared.claim()?;
    let backup = Backup::of(shared.store.clone())?;
    shared.confirm(&claim)?;
    let deleted = retention::enforce(&backup, shared.now_ms().saturating_sub(shared.keep_ms))?;
    if deleted > 0 {
        tracing::info!(target: LOG_TARGET, deleted, "deleted expired backup objects");
    }
    Ok(())
}

/// Tends each group, whatever becomes of the others. Returns the last failure.
fn pass(
    shared: &Shared,
    led: &[GroupId],
    groups: &mut BTreeMap<GroupId, Tended>,
) -> anyhow::Result<()> {
    let store = &shared.store;
    shared.claim()?;
    let asked = store.list(layout::REPAIRS)?.into_iter();
    let asked: BTreeSet<GroupId> = asked.filter_map(|(name, _)| name.parse().ok()).collect();
    let (heads, _) = read_heads(store)?;
    let mut outcome = Ok(());
    for &group in led {
        let tended = groups.entry(group).or_default();
        let done = read_history(store, group, &heads).and_then(|mut history| {
            (tended.damaged).retain(|(object, damage)| history.set_aside(*object, damage.clone()));
            if asked.contains(&group) || history.needs_snapshot() {
                tracing::error!(
                    target: LOG_TARGET,
                    group,
                    "the backup is damaged; a new snapshot will make later states \
                     restorable again"
                );
                shared.ask_for_snapshot(group);
                store.delete(&format!("{}/{group}", layout::REPAIRS))?;
            }
            tended.delete_contained(shared, group, &history)?;
            tended.merge(shared, group, &history)
        });
        outcome = done.with_context(|| format!("group {group}")).and(outcome);
    }
    outcome
}

impl Tended {
    fn merge(&mut self, shared: &Shared, group: GroupId, history: &History) -> anyhow::Result<()> {
        for run in compaction::runs(history).into_iter().take(MERGES_MAX) {
            let merged = compaction::merge(&shared.store, group, run);
            let (name, bytes) = merged.inspect_err(|error| self.note_damage(error))?;
            shared.put(&shared.claim()?, &name, bytes)?;
        }
        Ok(())
    }

    fn delete_contained(
        &mut self,
        shared: &Shared,
        group: GroupId,
        history: &History,
    ) -> anyhow::Result<()> {
        let outer: BTreeSet<Chunk> = history
            .outer_chunks()
            .into_iter()
            .map(|(chunk, _)| chunk)
            .collect();
        let contained = history.chunks.iter().map(|(chunk, _)| *chunk);
        let contained = contained.filter(|chunk| !outer.contains(chunk));
        let passes = |chunk| self.contained.get(&chunk).map_or(1, |passes| passes + 1);
        self.contained = contained.map(|chunk| (chunk, passes(chunk))).collect();
        let due = self
            .contained
            .iter()
            .filter(|(_, passes)| **passes > GRACE_PASSES);
        let due: Vec<Chunk> = due.map(|(chunk, _)| *chunk).collect();
        if due.is_empty() {
            return Ok(());
        }
        // From now on the merged chunks are the only copies.
        let contains = |outer: &Chunk| {
            due.iter()
                .any(|chunk| outer.first <= chunk.first && chunk.last <= outer.last)
        };
        for chunk in outer.iter().filter(|chunk| contains(chunk)) {
            let read = crate::read_ahead::read_chunk(&shared.store, group, *chunk);
            read.inspect_err(|error| self.note_damage(error))?;
        }
        shared.confirm(&shared.claim()?)?;
        let names: Vec<String> = due
            .iter()
            .map(|chunk| Object::Chunk(*chunk).name(group))
            .collect();
        shared.store.delete_all(&names)
    }

    fn note_damage(&mut self, error: &anyhow::Error) {
        if let Some(damage) = error.downcast_ref::<Damage>()
            && let Some(object) = damage.name.rsplit('/').next().and_then(Object::read)
        {
            self.damaged.push((object, damage.clone()));
        }
    }
}
