//! The log's in-memory state, which its workers and handles share under one briefly held lock. It has each group's
//! metadata, entry locations and cached entries, the segments in use, and any failure. This module does no I/O.
//!
//! An entry is *live* until it is purged or truncated, and *pins* its segment file against removal.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::sync::{Arc, Mutex, MutexGuard};

use onsale_map::{GroupId, ROOT_GROUP};
use tokio::sync::{Notify, watch};
use tokio::time::Instant;

use super::codec::{GroupMeta, entry_len, log_id};
use super::format::FRAME_HEADER;
use super::mark::Mark;
use super::metrics::LogMetrics;
use super::segment::Segment;
use crate::components::Halt;
use crate::mutex::lock;
use crate::types::{Entry, LogId, Vote};

/// The root group is rarely compacted, and its followers are rarely behind. Without a limit of its own, the cache would
/// keep a second copy of everything that is added to the map.
const ROOT_ENTRIES_CACHED: usize = 256;

/// The state that handles and workers share. It holds no queue sender, so the workers exit with the last handle.
pub struct Shared {
    state: Mutex<State>,
    pub metrics: LogMetrics,
    pub halt: Arc<dyn Halt>,
    /// Wakes the file manager to write the acknowledgement mark or remove segments.
    pub changed: Notify,
    pub exited: watch::Sender<usize>,
}

impl Shared {
    pub fn new(state: State, metrics: LogMetrics, halt: Arc<dyn Halt>) -> Self {
        metrics.set_segments(state.segments.len());
        Shared { state: Mutex::new(state), metrics, halt, changed: Notify::new(), exited: watch::Sender::new(0) }
    }

    pub fn lock(&self) -> MutexGuard<'_, State> {
        // Ignore poisoning, so that other threads can still respond to their callers after a panic.
        lock(&self.state)
    }

    /// Marks the log as permanently failed. The caller must fail the waiting requests, and then halt the node.
    pub fn fail(&self, operation: &str, error: &io::Error) -> Failure {
        let mut state = self.lock();
        let failure = state.failure.get_or_insert_with(|| Failure {
            kind: error.kind(),
            closed: false,
            reason: format!("the log has failed while {operation}: {error}"),
        });
        failure.clone()
    }
}

/// The reason why all further calls fail.
#[derive(Clone, Debug)]
pub struct Failure {
    kind: io::ErrorKind,
    /// Whether the log was closed normally.
    pub closed: bool,
    pub reason: String,
}

impl Failure {
    pub fn closed() -> Self {
        Failure { kind: io::ErrorKind::BrokenPipe, closed: true, reason: "the log is closed".to_owned() }
    }

    pub fn error(&self) -> io::Error {
        io::Error::new(self.kind, self.reason.clone())
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Location {
    pub segment: u64,
    /// The file offset of the frame's header.
    pub offset: u64,
    pub len: u32,
}

#[derive(Default)]
pub struct State {
    pub groups: BTreeMap<GroupId, GroupState>,
    /// Segments that hold a batch; the last one is written to.
    pub segments: BTreeMap<u64, SegmentUse>,
    /// The segments that the file manager should remove, oldest first.
    pub obsolete: VecDeque<u64>,
    /// The index up to which each group is durably purged.
    pub purged: BTreeMap<GroupId, u64>,
    /// The last batch that was synced.
    pub acknowledged: Mark,
    pub failure: Option<Failure>,
    /// The start of the write in progress.
    pub writing_since: Option<Instant>,
    pub wants_segment: bool,
    /// Whether the disk lacks space for the next segment.
    pub full: bool,
    /// The cached entries of all groups in append order, for eviction.
    recent: VecDeque<CacheKey>,
    cached_bytes: usize,
    /// Counts appended entries across all groups. Unlike a log index, a serial number is never reused.
    last_serial: u64,
}

struct CacheKey {
    group: GroupId,
    index: u64,
    serial: u64,
}

/// A segment and the highest live index of each group in it.
pub struct SegmentUse {
    pub segment: Segment,
    pub highest: BTreeMap<GroupId, u64>,
}

#[derive(Default)]
pub struct GroupState {
    pub meta: GroupMeta,
    /// One slot for each live entry, without gaps, up to `meta.last`.
    slots: VecDeque<Slot>,
    /// A suffix of the live entries.
    cached: VecDeque<Entry>,
    /// The size of all live entries, including their frame headers.
    pub bytes: u64,
    /// While a truncation waits for the writer, the entries on disk may differ from those in memory.
    truncations_queued: u64,
}

#[derive(Clone, Copy)]
struct Slot {
    term: u64,
    /// Distinguishes this entry from a truncated one that had the same index.
    serial: u64,
    len: u32,
    location: Option<Location>,
}

/// A cached entry, or the location from which it must be read.
pub enum Lookup {
    Cached(Entry),
    Stored { location: Location, index: u64, term: u64 },
}

impl State {
    pub fn new(groups: BTreeMap<GroupId, GroupState>, segments: BTreeMap<u64, SegmentUse>, acknowledged: Mark) -> Self {
        let purged = groups.iter().filter_map(|(group, state)| Some((*group, state.meta.purged?.index)));
        State { purged: purged.collect(), groups, segments, acknowledged, ..State::default() }
    }

    /// Caches new entries, and returns the first one's serial number. Fails unless they directly follow the last entry.
    pub fn append(&mut self, group: GroupId, entries: &[Entry]) -> io::Result<u64> {
        let first_serial = self.last_serial + 1;
        let state = self.groups.entry(group).or_default();
        state.check_contiguous(entries)?;
        for entry in entries {
            self.last_serial += 1;
            let len = entry_len(entry) as u32;
            state.push_slot(entry.log_id, len, self.last_serial, None);
            state.cached.push_back(entry.clone());
            self.cached_bytes += cache_size(entry);
            self.recent.push_back(CacheKey { group, index: entry.log_id.index, serial: self.last_serial });
        }
        Ok(first_serial)
    }

    /// Returns whether any entry was dropped. If so, the caller must queue the truncation for the writer.
    pub fn truncate_after(&mut self, group: GroupId, after: Option<LogId>) -> bool {
        let state = self.groups.entry(group).or_default();
        let freed = state.truncate_after(after);
        self.cached_bytes -= freed.unwrap_or(0);
        state.truncations_queued += u64::from(freed.is_some());
        freed.is_some()
    }

    /// Records that the writer has added a queued truncation to its batch.
    pub(crate) fn dequeue_truncation(&mut self, group: GroupId) {
        if let Some(state) = self.groups.get_mut(&group) {
            state.truncations_queued = state.truncations_queued.saturating_sub(1);
        }
    }

    /// Returns a group's commit position if it is safe to persist. It is not while a truncation is queued, because the
    /// disk may still hold a superseded entry at that index.
    pub(crate) fn committed_on_disk(&self, group: GroupId) -> Option<LogId> {
        let state = self.groups.get(&group)?;
        let committed = state.meta.committed;
        committed.filter(|_| state.truncations_queued == 0)
    }

    pub fn purge(&mut self, group: GroupId, upto: LogId) {
        let state = self.groups.entry(group).or_default();
        self.cached_bytes -= state.purge(upto);
    }

    /// Drops everything about a group, except for `vote`.
    pub fn forget(&mut self, group: GroupId, vote: Option<Vote>) {
        if let Some(state) = self.groups.remove(&group) {
            self.cached_bytes -= state.cached.iter().map(cache_size).sum::<usize>();
        }
        if vote.is_some() {
            self.groups.entry(group).or_default().meta.vote = vote;
        }
    }

    pub(crate) fn on_entry_synced(&mut self, group: GroupId, index: u64, serial: u64, location: Location) {
        if let Some(used) = self.segments.get_mut(&location.segment) {
            let highest = used.highest.entry(group).or_insert(index);
            *highest = index.max(*highest);
        }
        // The entry may have been truncated and replaced during its write. The replacement has another serial number,
        // and must not get the old entry's location.
        let state = self.groups.get_mut(&group);
        if let Some(slot) = state.and_then(|state| state.slot_mut(index))
            && slot.serial == serial
        {
            slot.location = Some(location);
        }
    }

    /// Records a synced truncation. The removed entries no longer pin their segments.
    pub(crate) fn on_truncation_synced(&mut self, group: GroupId, after: Option<LogId>) {
        for used in self.segments.values_mut() {
            lower_highest(&mut used.highest, group, after);
        }
    }

    pub(crate) fn on_purge_synced(&mut self, group: GroupId, upto: LogId) {
        let purged = self.purged.entry(group).or_insert(upto.index);
        *purged = upto.index.max(*purged);
    }

    pub(crate) fn on_forget_synced(&mut self, group: GroupId) {
        self.purged.remove(&group);
        for used in self.segments.values_mut() {
            used.highest.remove(&group);
        }
    }

    /// Queues the oldest segments for removal, up to the first with a live entry. Returns whether it queued any.
    pub(crate) fn release_segments(&mut self) -> bool {
        let mut released = false;
        while self.segments.len() > 1 && self.pinning_groups().next().is_none() {
            if let Some((number, _)) = self.segments.pop_first() {
                self.obsolete.push_back(number);
                released = true;
            }
        }
        released
    }

    /// Returns the groups with live entries in the oldest segment. For example, a group whose highest index there is 90
    /// pins the segment until it is durably purged up to 90.
    pub(crate) fn pinning_groups(&self) -> impl Iterator<Item = GroupId> + '_ {
        let oldest = self.segments.values().next();
        let groups = oldest.into_iter().flat_map(|used| &used.highest);
        groups
            .filter(|(group, highest)| self.purged.get(group).is_none_or(|purged| purged < *highest))
            .map(|(group, _)| *group)
    }

    /// Drops the oldest cached entries that can be read from disk until the cache is small enough.
    pub(crate) fn evict(&mut self, bytes_max: usize) {
        if let Some(root) = self.groups.get_mut(&ROOT_GROUP) {
            self.cached_bytes -= root.shrink_cache(ROOT_ENTRIES_CACHED);
        }
        // An idle group's entry at the front of the queue lets stale keys of busy groups pile up behind it.
        let cached: usize = self.groups.values().map(|group| group.cached.len()).sum();
        if self.recent.len() > 2 * cached + 1024 {
            let groups = &mut self.groups;
            self.recent.retain(|recent| {
                let state = groups.get_mut(&recent.group);
                let slot = state.and_then(|state| state.cached_slot(recent.index));
                slot.is_some_and(|slot| slot.serial == recent.serial)
            });
        }
        while let Some(oldest) = self.recent.front() {
            let state = self.groups.get_mut(&oldest.group);
            let live = state.and_then(|state| {
                let slot = state.cached_slot(oldest.index)?;
                (slot.serial == oldest.serial).then_some((state, slot))
            });
            // Truncated and purged entries, and the root group's older ones, have already left the cache.
            if let Some((state, slot)) = live {
                // An entry without a location is not synced yet, so the cache has its only readable copy.
                if self.cached_bytes <= bytes_max || slot.location.is_none() {
                    return;
                }
                if let Some(entry) = state.cached.pop_front() {
                    self.cached_bytes -= cache_size(&entry);
                }
            }
            self.recent.pop_front();
        }
    }

    pub(crate) fn cached_bytes(&self) -> usize {
        self.cached_bytes
    }
}

impl GroupState {
    pub fn new(meta: GroupMeta) -> Self {
        GroupState { meta, ..GroupState::default() }
    }

    fn first_index(&self) -> u64 {
        self.next_index() - self.slots.len() as u64
    }

    fn next_index(&self) -> u64 {
        self.meta.last.map_or(0, |last| last.index + 1)
    }

    fn first_cached_index(&self) -> u64 {
        self.next_index() - self.cached.len() as u64
    }

    fn slot_mut(&mut self, index: u64) -> Option<&mut Slot> {
        let at = index.checked_sub(self.first_index())?;
        self.slots.get_mut(usize::try_from(at).ok()?)
    }

    fn cached_slot(&mut self, index: u64) -> Option<Slot> {
        let is_cached = index >= self.first_cached_index();
        self.slot_mut(index).copied().filter(|_| is_cached)
    }

    /// Drops the oldest synced entries from the cache until `count` are left. Returns the cache bytes freed.
    fn shrink_cache(&mut self, count: usize) -> usize {
        let mut freed = 0;
        while self.cached.len() > count
            && let Some(oldest) = self.slots.get(self.slots.len() - self.cached.len())
            && oldest.location.is_some()
            && let Some(entry) = self.cached.pop_front()
        {
            freed += cache_size(&entry);
        }
        freed
    }

    /// Fails if the entries would leave a gap or overwrite others.
    fn check_contiguous(&self, entries: &[Entry]) -> io::Result<()> {
        let mut last = self.meta.last.map(|last| last.index);
        for entry in entries {
            let index = entry.log_id.index;
            if last.is_some_and(|last| index != last + 1) {
                let (id, last) = (entry.log_id, self.meta.last);
                let reason = format!("entry {id} does not follow the last one, {last:?}");
                return Err(io::Error::new(io::ErrorKind::InvalidInput, reason));
            }
            last = Some(index);
        }
        Ok(())
    }

    /// Adds the slot for an entry. Returns `None` unless the entry directly follows the last one.
    pub(crate) fn push_slot(&mut self, id: LogId, len: u32, serial: u64, location: Option<Location>) -> Option<()> {
        if self.meta.last.is_some() && id.index != self.next_index() {
            return None;
        }
        self.slots.push_back(Slot { term: *id.leader_id, serial, len, location });
        self.bytes += (FRAME_HEADER as u64) + u64::from(len);
        self.meta.last = Some(id);
        Some(())
    }

    /// Drops the entries after `after`. Returns the cache bytes freed, or `None` if there was nothing to drop.
    pub fn truncate_after(&mut self, after: Option<LogId>) -> Option<usize> {
        let old_end = self.next_index();
        if !self.meta.truncate_after(after) {
            return None;
        }
        let mut freed = 0;
        for _ in self.next_index()..old_end {
            let Some(slot) = self.slots.pop_back() else {
                break;
            };
            self.bytes -= (FRAME_HEADER as u64) + u64::from(slot.len);
            if let Some(entry) = self.cached.pop_back() {
                freed += cache_size(&entry);
            }
        }
        Some(freed)
    }

    /// Drops the entries up to and including `upto`. Returns the cache bytes freed.
    pub fn purge(&mut self, upto: LogId) -> usize {
        let mut freed = 0;
        while !self.slots.is_empty() && self.first_index() <= upto.index {
            // The cache holds only the newest entries, so it may not include this one.
            if self.first_cached_index() == self.first_index()
                && let Some(entry) = self.cached.pop_front()
            {
                freed += cache_size(&entry);
            }
            if let Some(slot) = self.slots.pop_front() {
                self.bytes -= (FRAME_HEADER as u64) + u64::from(slot.len);
            }
        }
        self.meta.purge(upto);
        freed
    }

    /// Looks up as many live entries in `from..to` as fit in `bytes_max`, but at least one if any exists.
    pub fn look_up(&self, from: u64, to: u64, bytes_max: usize) -> Vec<Lookup> {
        let from = from.max(self.first_index());
        let to = to.min(self.next_index());
        let cached_from = self.first_cached_index();
        let mut lookups = Vec::with_capacity((to.saturating_sub(from) as usize).min(1024));
        let mut bytes = 0;
        for index in from..to {
            let slot = self.slots[(index - self.first_index()) as usize];
            bytes += slot.len as usize + FRAME_HEADER;
            if bytes > bytes_max && !lookups.is_empty() {
                break;
            }
            let lookup = match (index.checked_sub(cached_from), slot.location) {
                (Some(at), _) => Lookup::Cached(self.cached[at as usize].clone()),
                (None, Some(location)) => Lookup::Stored { location, index, term: slot.term },
                // Unreachable: an entry is evicted only after it has been synced.
                (None, None) => break,
            };
            lookups.push(lookup);
        }
        lookups
    }

    pub fn id_at(&self, index: u64) -> Option<LogId> {
        let at = index.checked_sub(self.first_index())?;
        let slot = self.slots.get(usize::try_from(at).ok()?)?;
        Some(log_id(slot.term, index))
    }
}

/// Applies a truncation to a segment's `SegmentUse::highest`. `None` removes all of the group's entries.
pub(super) fn lower_highest(highest: &mut BTreeMap<GroupId, u64>, group: GroupId, after: Option<LogId>) {
    let Some(after) = after else {
        highest.remove(&group);
        return;
    };
    if let Some(index) = highest.get_mut(&group) {
        *index = after.index.min(*index);
    }
}

fn cache_size(entry: &Entry) -> usize {
    entry_len(entry) + size_of::<Entry>()
}
