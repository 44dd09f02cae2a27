//! An in-memory index of events by organiser and time, so that lists and reports need not read every past event.
//!
//! An event is *finished* if it is closed, archived on this node with a final summary, and has no open problems. Every
//! other event is *current*, including one that has no replica here. The index is updated before each read.

mod index;

use std::collections::BTreeSet;
use std::ops::{Deref, Range};
use std::sync::{Arc, Mutex, MutexGuard};

use onsale_actors::{SaleHandle, Sales};
use onsale_api::sets::set_of;
use onsale_cluster::Cluster;
use onsale_core::ids::SaleId;
use onsale_map::{GroupId, Map, SaleEntry};
use onsale_proto::channel::v1::EventPhase;
use onsale_units::lock;

pub use self::index::EventIndex;
use self::index::Finished;
use crate::archive::ArchiveSummary;
use crate::readable::is_readable;

/// No time zone is this far from UTC.
const OFFSET_MS_MAX: u64 = 26 * 3_600_000;

/// Widens a period that was read in UTC, so that it contains the same period in every time zone.
pub fn in_any_zone(period_ms: Range<u64>) -> Range<u64> {
    period_ms.start.saturating_sub(OFFSET_MS_MAX)..period_ms.end.saturating_add(OFFSET_MS_MAX)
}

#[derive(Default)]
pub(crate) struct Timeline(Mutex<State>);

#[derive(Default)]
struct State {
    index: EventIndex,
    /// How far the index has read the change lists of the cluster map and of the archive.
    map_position: u64,
    archive_position: u64,
    caught_up_groups: BTreeSet<GroupId>,
    /// Archived events without a final summary. No change announces one, so every read checks them again.
    to_recheck: Vec<SaleId>,
}

/// The index, and the map that it describes. It holds a lock, so keep it briefly and take only one at a time.
pub struct View<'a> {
    pub map: Arc<Map>,
    state: MutexGuard<'a, State>,
}

impl Deref for View<'_> {
    type Target = EventIndex;

    fn deref(&self) -> &EventIndex {
        &self.state.index
    }
}

impl View<'_> {
    /// Returns the entries of these events, in reverse order.
    pub fn newest_first(&self, ids: Vec<SaleId>) -> Vec<SaleEntry> {
        ids.iter().rev().filter_map(|id| self.map.sales.get(&id.0)).cloned().collect()
    }
}

impl Timeline {
    /// Reindexes the events that have changed since the last call, and returns the index.
    pub(crate) fn view(&self, cluster: &Cluster, sales: &Sales) -> View<'_> {
        let mut state = lock(&self.0);
        let mut changed = set_of(std::mem::take(&mut state.to_recheck));
        // A new log entry brings an event back from the archive. One that is already back is in `archive_changes`.
        let is_about_to_load = |it: &SaleHandle| it.unapplied_entries() > 0 && it.is_archived();
        changed.extend(sales.active().into_iter().filter(is_about_to_load).map(|it| it.id()));
        let archive_changes = sales.archive_changes(&mut state.archive_position);
        let (map, map_changes) = cluster.map_with_changes(&mut state.map_position);
        let caught_up_groups = set_of(map.groups.keys().copied().filter(|it| is_readable(cluster, *it)));
        if let (Some(archive_changes), Some(map_changes)) = (archive_changes, map_changes)
            && caught_up_groups == state.caught_up_groups
        {
            changed.extend(archive_changes.into_iter().chain(map_changes).map(SaleId));
        } else {
            // The changes are not all known, so rebuild the index.
            state.index = EventIndex::default();
            state.caught_up_groups = caught_up_groups;
            changed = map.sales.keys().map(|id| SaleId(*id)).collect();
        }
        for id in changed {
            state.index.remove(id);
            if let Some(entry) = map.sales.get(&id.0) {
                let finished = state.check_finished(entry, sales);
                state.index.insert(entry, finished);
            }
        }
        View { map, state }
    }
}

impl State {
    /// Returns `None` for a current event.
    fn check_finished(&mut self, entry: &SaleEntry, sales: &Sales) -> Option<Finished> {
        let sale = sales.get(SaleId(entry.sale_id))?;
        if sale.group() != entry.group || !self.caught_up_groups.contains(&entry.group) || !sale.is_archived() {
            return None;
        }
        let if_finished = |summary: &ArchiveSummary| {
            let is_done = summary.sale.phase == EventPhase::Closed && summary.attention.iter().all(|it| *it == 0);
            let business = summary.business().filter(|_| is_done)?;
            Some(Finished {
                period_ms: business.period_ms.clone(),
                unsettled: business.unsettled.clone(),
                business: Arc::downgrade(business),
            })
        };
        match sale.archived_summary(if_finished) {
            Some(finished) if sale.unapplied_entries() == 0 => finished,
            _ => {
                self.to_recheck.push(sale.id());
                None
            }
        }
    }
}
