//! Indexes the events by organiser and time, so that a request reads those that concern it and not all past ones.
//!
//! An event is *finished* if it is closed and archived on this node, its summary cannot change with time, and nothing in
//! it needs attention. Every other event is *current*, including one that has no replica here. Each read first applies
//! the changes of the map and the archive since the last one, so the index is as up to date as this node's replicas.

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
    map_position: u64,
    archive_position: u64,
    /// The groups whose replicas on this node have caught up.
    groups: BTreeSet<GroupId>,
    /// The archived events whose summaries may become final without notice.
    provisional: Vec<u64>,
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
    pub fn newest_first(&self, ids: Vec<u64>) -> Vec<SaleEntry> {
        ids.iter().rev().filter_map(|id| self.map.sales.get(id)).cloned().collect()
    }
}

impl Timeline {
    pub(crate) fn view(&self, cluster: &Cluster, sales: &Sales) -> View<'_> {
        let mut state = lock(&self.0);
        let mut changed = set_of(std::mem::take(&mut state.provisional));
        // These are about to be loaded. One that is loaded before this check is among the archive's changes below.
        let is_waking = |it: &SaleHandle| it.unapplied_entries() > 0 && it.is_archived();
        changed.extend(sales.active().into_iter().filter(is_waking).map(|it| it.id().0));
        let archived = sales.archive_changes(&mut state.archive_position);
        let (map, listed) = cluster.map_with_changes(&mut state.map_position);
        let groups = map.groups.keys().copied();
        let groups = set_of(groups.filter(|it| cluster.has_caught_up(*it)));
        match archived.zip(listed) {
            Some((archived, listed)) if groups == state.groups => changed.extend(archived.into_iter().chain(listed)),
            _ => {
                (state.index, state.groups) = (EventIndex::default(), groups);
                changed = map.sales.keys().copied().collect();
            }
        }
        for id in changed {
            state.index.remove(id);
            if let Some(entry) = map.sales.get(&id) {
                let finished = state.finished(entry, sales);
                state.index.insert(entry, finished);
            }
        }
        View { map, state }
    }
}

impl State {
    fn finished(&mut self, entry: &SaleEntry, sales: &Sales) -> Option<Finished> {
        let sale = sales.get(SaleId(entry.sale_id))?;
        if sale.group() != entry.group || !self.groups.contains(&entry.group) || !sale.is_archived() {
            return None;
        }
        let read = |summary: &ArchiveSummary| {
            let is_done = summary.sale.phase == EventPhase::Closed && summary.attention.iter().all(|it| *it == 0);
            let business = summary.business().filter(|_| is_done)?;
            Some(Finished {
                period_ms: business.period_ms.clone(),
                unsettled: business.unsettled.clone(),
                checksum: summary.vault.mirror.checksum,
                business: Arc::downgrade(business),
            })
        };
        let finished = sale.archived_summary(read).filter(|_| sale.unapplied_entries() == 0);
        if finished.is_none() {
            self.provisional.push(entry.sale_id);
        }
        finished.flatten()
    }
}
