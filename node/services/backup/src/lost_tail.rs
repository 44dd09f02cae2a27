//! Reads the *lost tail* of a forced takeover: what the old backup has beyond the end of the surviving logs.
//!
//! A group whose survivors are not behind costs only a listing and its last chunks. Any other is replayed to the last
//! entry that both sides share, and to its end. `event` and `map` turn the differences into repairs, without I/O.

mod event;
mod map;

use std::collections::BTreeSet;
use std::io::Write as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};
use onsale_api::gap::{Line, Recorded};
use onsale_core::ids::SaleId;
use onsale_log::v1::{RecoveryNote, SaleSnapshot, SurvivingLog};
use onsale_map::{GroupId, Map, ROOT_GROUP};

pub use self::event::{LostChanges, Repair};
pub use self::map::MapRepair;
use crate::carry_over::newest_sales;
use crate::cut::{RestoreState, each_entry, newest_copy, unpack};
use crate::reapply::Recording;
use crate::scratch::Scratch;
use crate::{Backup, Store, gap};

pub struct LostTail {
    /// Only the groups that are behind. Their first states are those at the last shared entry.
    state: RestoreState,
    has_root: bool,
    /// The events that have changed in the tail.
    events: BTreeSet<SaleId>,
    /// The time until which the backup has everything, or 0.
    pub complete_until_ms: u64,
}

impl LostTail {
    /// Reads the backup in `store`. It blocks, and keeps the states in nameless files below `scratch`.
    pub fn read(store: Store, logs: &[SurvivingLog], scratch: &Path) -> Result<LostTail> {
        let mut backup = Backup::of(store)?;
        backup.scratch = Scratch(Some(scratch.to_owned()));
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build()?;
        let tail = loop {
            match runtime.block_on(LostTail::replay(&backup, logs)) {
                Err(error) if backup.exclude(&error) => {}
                result => break result,
            }
        };
        runtime.shutdown_background();
        tail
    }

    pub(crate) async fn replay(backup: &Backup, logs: &[SurvivingLog]) -> Result<LostTail> {
        let (mut state, mut has_root) = (RestoreState::default(), false);
        for group in backup.groups() {
            // A group that was created in the tail has no surviving log.
            let log = logs.iter().find(|it| it.group_id == group).cloned();
            let log = log.unwrap_or(SurvivingLog { group_id: group, ..SurvivingLog::default() });
            if is_behind(backup, &log)? {
                state.replay_from_index(backup, group, log.shared_index).await?;
                has_root |= group == ROOT_GROUP;
            }
        }
        let (first, last) = (newest_sales(&state.groups), newest_sales(&state.later_groups));
        let mut events = BTreeSet::from_iter(first.keys().chain(last.keys()).copied());
        events.retain(|event| first.get(event) != last.get(event) || is_incomplete(&state, *event));
        let complete_until_ms = backup.covered_until_ms().unwrap_or(0);
        Ok(LostTail { state, has_root, events, complete_until_ms })
    }

    /// Returns the events and organisers that have changed in the tail.
    pub fn actors(&self) -> impl Iterator<Item = SaleId> + '_ {
        self.events.iter().copied()
    }

    /// Unpacks the changes of one of the `actors`, which the running cluster has in `group`.
    pub fn changes_of(&self, id: SaleId, group: GroupId) -> Result<LostChanges> {
        let snapshots @ [_, newest] = self.snapshots(id);
        let mut in_group = self.state.later_groups.get(&group).into_iter().flat_map(|it| &it.sales);
        let has_stayed = in_group.any(|it| Some(it) == newest);
        let [base, last] = snapshots.map(|it| it.map(unpack).transpose());
        Ok(LostChanges {
            id,
            base: base?,
            last: last?,
            layout: newest.map(|it| it.layout.clone()).unwrap_or_default(),
            has_stayed,
            withdrawals: self.state.facts.withdrawals.get(&id).cloned().unwrap_or_default(),
            is_incomplete: is_incomplete(&self.state, id),
        })
    }

    /// Returns what the running cluster's map lacks.
    pub fn repair_map(&self, current: &Map) -> Result<MapRepair> {
        let mut repair = if self.has_root {
            map::repair(&self.state.map, &self.state.later_map, current)
        } else {
            MapRepair::default()
        };
        for id in self.actors().filter(|id| current.actor(id.0).is_none() && !id.is_organiser()) {
            let [_, last] = self.snapshots(id);
            let orders = last.map(unpack).transpose()?.map_or(0, |it| it.counts().orders);
            let text = format!(
                "event {id} was created in the lost period, and the backup has {orders} of its orders. Create it \
                 again, and enter them from {}",
                gap::TAKEOVER_GAP_FILE
            );
            repair.notes.extend(last.map(|_| RecoveryNote { sale_id: id.0, text, needs_action: true }));
            repair.needs_gap_file |= orders > 0;
        }
        Ok(repair)
    }

    /// Writes the whole tail as a gap file for `orders reinstate`, and returns its path.
    pub fn write_gap_file(&self, data_dir: &Path, map: &Map, lost_since_ms: u64) -> Result<PathBuf> {
        let (mut lines, mut recordings) = (Vec::new(), Vec::new());
        for id in self.actors().filter(|id| !id.is_organiser()) {
            let [base, last] = self.snapshots(id).map(|it| it.map(unpack).transpose());
            let (base, Some(last)) = (base?, last?) else {
                continue;
            };
            let event_lines = gap::between(id, base.as_ref(), &last, &self.state.facts);
            let recording = base.and_then(|base| Recording::new(base.export(), last.export()));
            if let Some(recording) = recording.filter(Recording::has_changes) {
                let ids = event_lines.iter().map(Line::id).collect();
                recordings.push(Recorded { event_id: id.0, ids, recording: recording.encode()? });
            }
            lines.extend(event_lines);
        }
        let gap = gap::by_channel(lines, recordings, map, lost_since_ms, self.complete_until_ms);
        let path = data_dir.join(gap::TAKEOVER_GAP_FILE);
        // A temporary file is readable only by its owner.
        let mut file = tempfile::NamedTempFile::new_in(data_dir)?;
        file.write_all(&serde_json::to_vec_pretty(&gap)?)?;
        file.as_file().sync_all()?;
        file.persist(&path).with_context(|| format!("cannot write {}", path.display()))?;
        Ok(path)
    }

    /// Returns an actor at the last shared entry, and at the end of the backup.
    fn snapshots(&self, id: SaleId) -> [Option<&SaleSnapshot>; 2] {
        [&self.state.groups, &self.state.later_groups].map(|groups| newest_copy(groups, id))
    }
}

/// Returns whether the backup lacks a part of the log of the actor's group.
fn is_incomplete(state: &RestoreState, id: SaleId) -> bool {
    let groups = state.facts.incomplete.iter().filter_map(|group| state.groups.get(group));
    groups.flat_map(|group| &group.sales).any(|it| it.sale_id == id.0)
}

/// Returns whether the backup has an entry that the surviving log lacks. Raft orders logs by their last term and index.
fn is_behind(backup: &Backup, log: &SurvivingLog) -> Result<bool> {
    let history = backup.history(log.group_id)?;
    if history.starts().is_empty() || history.end() <= log.shared_index + 1 {
        return Ok(false);
    }
    let mut is_behind = history.end() > log.last_index + 1;
    if !is_behind {
        each_entry(backup, log.group_id, log.shared_index + 1..u64::MAX, |entry| {
            is_behind |= (entry.term, entry.index) > (log.last_term, log.last_index);
            Ok(())
        })?;
    }
    Ok(is_behind)
}
