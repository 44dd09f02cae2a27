//! Reads a backup's groups, snapshots and log entries. It verifies every object that it reads, and that overlapping
//! chunks agree. A cluster may keep writing to the backup meanwhile.
//!
//! A *chunk* is a range of log entries, and a *base* is a snapshot. Each node's *head* object has a *mark* for each
//! group, which says how far it is backed up. The *claim* names the cluster that owns the backup.

use std::collections::BTreeMap;

use anyhow::{Context as _, Result, bail, ensure};
use bytes::Bytes;
use futures::FutureExt as _;
use onsale_cluster::machine::Committed;
use onsale_cluster::restore::StandaloneRoot;
use onsale_log::v1::map_change::Change;
use onsale_log::v1::{BackupHead, BackupMark, MapEntry};
use onsale_map::{CollectMap as _, GroupId, Map, ROOT_GROUP};
use prost::Message as _;

use crate::entries::Item;
use crate::history::{History, ReplayStart, Span};
use crate::layout::{self, Damage, Object};
use crate::scratch::Scratch;
use crate::{Entries, Store};

/// A backup as it was when it was opened.
#[derive(Clone)]
pub struct Backup {
    pub(crate) store: Store,
    pub(crate) groups: BTreeMap<GroupId, History>,
    /// The errors of the skipped heads. Losing a head only hides the most recent restore points.
    pub(crate) damaged_heads: Vec<String>,
    pub(crate) scratch: Scratch,
}

/// A group's state, as `Machine::restore` takes it.
#[derive(Clone, Debug)]
pub struct Snapshot {
    /// The last entry that it includes.
    pub index: u64,
    pub state: Bytes,
}

impl Backup {
    /// Opens a backup that is plain or has a key of its own. See [`Store::at`].
    pub fn open(from: &str) -> Result<Backup> {
        Backup::newest(&Store::at(from)?)
    }

    pub fn of(store: Store) -> Result<Backup> {
        // The claim is optional here, because it is the first object that a bucket's lifecycle rule deletes.
        let is_backup = store.get(layout::CLUSTER)?.is_some() || crate::claim::has_data(&store)?;
        ensure!(is_backup, "there is no backup at {store}");
        // The heads are read first, so that the listings include everything that they refer to.
        let (heads, damaged_heads) = read_heads(&store)?;
        let dirs = store.dirs()?;
        let ids = dirs.iter().filter_map(|name| layout::group_of(name)).chain(heads.iter().map(|mark| mark.group_id));
        let mut groups = BTreeMap::new();
        for group in ids.chain([ROOT_GROUP]) {
            if let std::collections::btree_map::Entry::Vacant(slot) = groups.entry(group) {
                slot.insert(read_history(&store, group, &heads)?);
            }
        }
        Ok(Backup { store, groups, damaged_heads, scratch: Scratch::default() })
    }

    pub fn location(&self) -> String {
        self.store.to_string()
    }

    /// Excludes the damaged object that caused an error. Returns whether a retry may get further.
    pub(crate) fn exclude(&mut self, error: &anyhow::Error) -> bool {
        let mut exclude = || {
            let damage = error.downcast_ref::<Damage>()?;
            let (dir, name) = damage.name.split_once('/')?;
            let history = self.groups.get_mut(&layout::group_of(dir)?)?;
            Some(history.exclude(Object::parse(name)?, damage.clone()))
        };
        exclude().unwrap_or(false)
    }

    /// Describes each object that is known to be damaged.
    pub(crate) fn damage(&self) -> impl Iterator<Item = String> {
        let objects = self.groups.values().flat_map(|history| &history.damaged);
        self.damaged_heads.iter().cloned().chain(objects.map(|(_, damage)| damage.to_string()))
    }

    /// Describes the holes that prevent restoring the latest state.
    pub(crate) fn holes(&self) -> impl Iterator<Item = String> {
        self.groups.iter().filter_map(|(group, history)| history.describe_hole(*group))
    }

    /// Returns the groups that have any data, starting with the root group.
    pub fn groups(&self) -> Vec<GroupId> {
        self.groups.keys().copied().collect()
    }

    pub fn history(&self, group: GroupId) -> Result<&History> {
        self.groups.get(&group).with_context(|| format!("the backup has no data for group {group}"))
    }

    /// Returns the sorted time ranges to which all groups can be restored.
    pub fn spans(&self) -> Vec<Span> {
        let groups = self.groups.values().map(History::spans);
        // Intersect the groups' ranges. If one covers 0-5 and 8-12, and another 3-10, the result is 3-5 and 8-10.
        let common = groups.reduce(|all, spans| {
            let overlaps = |it: Span| spans.iter().filter_map(move |other| it.intersect(*other));
            all.into_iter().flat_map(overlaps).collect()
        });
        common.unwrap_or_default()
    }

    /// Like `spans`, but starts when the cluster created its groups, and fails if there is no restore point.
    pub(crate) fn restore_points(&self) -> Result<Vec<Span>> {
        let mut spans = self.spans();
        // A span from 0 reaches back to the beginning of the log. Start it at the first group's creation instead.
        if let Some(first) = spans.first_mut().filter(|first| first.from_ms == 0) {
            let root = self.history(ROOT_GROUP)?.starts();
            let end = root.first().map_or(0, |start| start.end);
            for item in self.items(ROOT_GROUP, 0..end)? {
                if let Item::Entry { entry, .. } = item?
                    && creates_group(&entry)
                {
                    first.from_ms = crate::entries::stamp_ms(&entry);
                    break;
                }
            }
        }
        // Drop a span that is now empty, or that still starts at 0 because no group was created.
        spans.retain(|span| (1..=span.until_ms).contains(&span.from_ms));
        if spans.is_empty() {
            bail!(self.holes().next().unwrap_or("the backup has no restore point that covers all groups yet".into()));
        }
        Ok(spans)
    }

    /// Returns the latest time to which all groups can be restored.
    pub fn covered_until_ms(&self) -> Option<u64> {
        self.spans().last().map(|span| span.until_ms)
    }

    /// Returns the state that `entries` follow, or `None` if they start at the beginning of the log.
    #[cfg(test)]
    pub(crate) fn oldest_snapshot(&self, group: GroupId) -> Result<Option<Snapshot>> {
        self.snapshot(group, &self.oldest(group)?)
    }

    /// Returns all entries of a group after `oldest_snapshot`, each once and in order. Fails at a hole.
    pub fn entries(&self, group: GroupId) -> Result<impl Iterator<Item = Result<Committed>> + use<>> {
        let first = self.oldest(group)?.first();
        let items = self.items(group, first..self.history(group)?.end())?;
        Ok(items.filter_map(|item| match item {
            Ok(Item::Entry { entry, .. }) => Some(Ok(entry)),
            Ok(Item::Digest { .. }) => None,
            Err(error) => Some(Err(error)),
        }))
    }

    /// Returns the last cluster map that can be read.
    pub fn last_map(&self) -> Result<Map> {
        let mut backup = self.clone();
        loop {
            match backup.map() {
                // Leave out the damaged object that caused the error, and try again.
                Err(error) if backup.exclude(&error) => {}
                map => return map,
            }
        }
    }

    /// Returns the newest cluster map.
    pub fn map(&self) -> Result<Map> {
        let start = self.history(ROOT_GROUP)?.starts().pop().context("the backup has no cluster map yet")?;
        let root = StandaloneRoot::default();
        let machine = root.machine();
        let not_ready = "internal error: the root group's state machine did not finish immediately";
        if let Some(snapshot) = self.snapshot(ROOT_GROUP, &start)? {
            machine.restore(snapshot.state).now_or_never().context(not_ready)??;
        }
        for item in self.items(ROOT_GROUP, start.first()..start.end)? {
            if let Item::Entry { entry, .. } = item? {
                machine.deliver(entry).now_or_never().context(not_ready)??;
            }
        }
        let (map, _audit_log) = root.state();
        Ok(map)
    }

    /// Returns the state at a start, or `None` at the beginning of the log.
    pub fn snapshot(&self, group: GroupId, start: &ReplayStart) -> Result<Option<Snapshot>> {
        let Some(base) = start.base else { return Ok(None) };
        Ok(Some(Snapshot { index: base.index, state: crate::base::read(&self.store, group, base)? }))
    }

    /// Returns the entries in a range of indexes, with the digests that were recorded among them.
    pub fn items(&self, group: GroupId, range: std::ops::Range<u64>) -> Result<Entries> {
        let history = self.history(group)?;
        let mut chunks = history.outer_chunks();
        chunks.retain(|(chunk, _)| chunk.last >= range.start && chunk.first < range.end);
        let digests = history.heads.iter().filter_map(|head| Some((head.index, head.digest?))).collect_map();
        Ok(Entries::new(&self.store, group, chunks, digests, range))
    }

    fn oldest(&self, group: GroupId) -> Result<ReplayStart> {
        let oldest = self.history(group)?.starts().first().copied();
        oldest.with_context(|| format!("group {group} has no snapshot, and the start of its log is missing"))
    }
}

fn creates_group(entry: &Committed) -> bool {
    let entry = MapEntry::decode(entry.payload.clone()).unwrap_or_default();
    entry.changes.iter().any(|change| matches!(change.change, Some(Change::PutGroup(_))))
}

/// Returns the marks of all intact heads, and the errors of the others.
pub(crate) fn read_heads(store: &Store) -> Result<(Vec<BackupMark>, Vec<String>)> {
    let (mut marks, mut damaged) = (Vec::new(), Vec::new());
    for (node, _) in store.list(layout::HEADS)? {
        let name = format!("{}/{node}", layout::HEADS);
        if node.parse::<u64>().is_ok() {
            match read_head(store, &name) {
                Ok(head) => marks.extend(head.marks),
                Err(error) => damaged.push(error.downcast::<Damage>()?.to_string()),
            }
        }
    }
    Ok((marks, damaged))
}

pub(crate) fn read_head(store: &Store, name: &str) -> Result<BackupHead> {
    Ok(layout::decode(name, &store.read(name)?)?)
}

pub(crate) fn read_history(store: &Store, group: GroupId, heads: &[BackupMark]) -> Result<History> {
    let list = || store.list(&layout::group_dir(group)).map(|listing| History::new(group, &listing, heads));
    let first = list()?;
    if first.describe_hole(group).is_none() {
        return Ok(first);
    }
    // A listing that races with a writer may show a chunk without its predecessor. The next listing has both.
    let (mut second, end) = (list()?, first.end());
    // Ignore chunks beyond the first listing, because they could show the same race again.
    second.chunks.retain(|(chunk, _)| chunk.first < end);
    Ok(second)
}
