//! Reads a backup: its groups, their snapshots, their entries in sequence. Checks every object that it reads, and that
//! chunks which overlap say the same. A cluster may go on writing meanwhile.

use std::collections::{BTreeMap, VecDeque};

use anyhow::{Context as _, bail, ensure};
use bytes::Bytes;
use cluster::machine::Committed;
use cluster::map::Map;
use cluster::restore::{LoneRoot, unpack_snapshot};
use cluster::types::{GroupId, ROOT_GROUP};
use futures::FutureExt as _;
use prost::Message as _;
use proto::log::v1::map_change::Change;
use proto::log::v1::{BackupChunk, BackupEntry, BackupHead, BackupMark, MapEntry};

use super::history::{History, Span, Start};
use super::layout::{self, Base, Chunk, Object};
use super::{BackupConfig, Store};

/// A backup as it was when it was opened.
pub struct Backup {
    pub(super) store: Store,
    pub(super) groups: BTreeMap<GroupId, History>,
    /// What is wrong with the heads that were left out. They only make recent moments known.
    pub(super) damaged_heads: Vec<String>,
}

/// A group's state, as `Machine::restore` takes it.
#[derive(Clone, Debug)]
pub struct Snapshot {
    /// The last entry that it includes.
    pub index: u64,
    pub state: Bytes,
}

/// One step through a group's log.
#[derive(Clone, Debug)]
pub enum Item {
    /// `written_ms` is the time at which it went into the backup.
    Entry { entry: Committed, written_ms: u64 },
    /// The digest that the cluster took of the state after all entries so far.
    Digest { index: u64, digest: u64 },
}

impl Backup {
    /// Opens a folder or `s3://BUCKET/PREFIX`; the latter with the usual `AWS_*` variables.
    pub fn open(from: &str) -> anyhow::Result<Backup> {
        Backup::of(Store::open(&BackupConfig {
            to: from.to_owned(),
            ..BackupConfig::default()
        })?)
    }

    pub fn of(store: Store) -> anyhow::Result<Backup> {
        let claim = store.get(layout::CLUSTER)?;
        ensure!(claim.is_some(), "there is no backup at {store}");
        // Heads first: whatever they name is in the listings that follow.
        let (heads, damaged_heads) = read_heads(&store)?;
        let folders = store.folders()?;
        let named = folders.iter().filter_map(|name| layout::group_of(name));
        let named = named.chain(heads.iter().map(|mark| mark.group_id));
        let mut groups = BTreeMap::new();
        for group in named.chain([ROOT_GROUP]) {
            if let std::collections::btree_map::Entry::Vacant(place) = groups.entry(group) {
                place.insert(read_history(&store, group, &heads)?);
            }
        }
        Ok(Backup {
            store,
            groups,
            damaged_heads,
        })
    }

    /// Returns the groups of which it has anything, the root group first.
    pub fn groups(&self) -> Vec<GroupId> {
        self.groups.keys().copied().collect()
    }

    pub fn history(&self, group: GroupId) -> anyhow::Result<&History> {
        let history = self.groups.get(&group);
        history.with_context(|| format!("the backup has nothing of group {group}"))
    }

    /// Returns the moments to which all groups can be restored, sorted.
    pub fn spans(&self) -> Vec<Span> {
        let groups = self.groups.values().map(History::spans);
        let common = groups.reduce(|all, spans| {
            let with = |one: Span| spans.iter().filter_map(move |other| one.common(*other));
            all.into_iter().flat_map(with).collect()
        });
        common.unwrap_or_default()
    }

    /// Works like `spans`, but begins where the cluster had its groups, and fails if there is no such moment.
    pub(super) fn moments(&self) -> anyhow::Result<Vec<Span>> {
        let mut spans = self.spans();
        if let Some(first) = spans.first_mut().filter(|first| first.from_ms == 0) {
            let root = self.history(ROOT_GROUP)?.starts();
            let end = root.first().map_or(0, |start| start.end);
            for item in self.items(ROOT_GROUP, 0..end)? {
                if let Item::Entry { entry, .. } = item?
                    && places_a_group(&entry)
                {
                    first.from_ms = super::playback::stamp_ms(&entry);
                    break;
                }
            }
        }
        spans.retain(|span| (1..=span.until_ms).contains(&span.from_ms));
        if spans.is_empty() {
            let mut groups = self.groups.iter();
            let missing = groups.find_map(|(group, history)| history.missing(*group));
            bail!(missing.unwrap_or("the backup covers no moment of all groups yet".into()));
        }
        Ok(spans)
    }

    /// Returns the latest moment to which all groups can be restored.
    pub fn covered_until_ms(&self) -> Option<u64> {
        self.spans().last().map(|span| span.until_ms)
    }

    /// Returns the state that `entries` follow; `None`: they begin with the group's log.
    pub fn oldest_snapshot(&self, group: GroupId) -> anyhow::Result<Option<Snapshot>> {
        self.snapshot(group, &self.oldest(group)?)
    }

    /// Returns all entries of a group behind `oldest_snapshot`, each once and in sequence. Fails at a hole.
    pub fn entries(
        &self,
        group: GroupId,
    ) -> anyhow::Result<impl Iterator<Item = anyhow::Result<Committed>> + use<>> {
        let first = self.oldest(group)?.first();
        let items = self.items(group, first..self.history(group)?.end())?;
        Ok(items.filter_map(|item| match item {
            Ok(Item::Entry { entry, .. }) => Some(Ok(entry)),
            Ok(Item::Digest { .. }) => None,
            Err(error) => Some(Err(error)),
        }))
    }

    /// Returns the newest cluster map.
    pub fn map(&self) -> anyhow::Result<Map> {
        let start = self.history(ROOT_GROUP)?.starts().pop();
        let start = start.context("the backup has no cluster map yet")?;
        let root = LoneRoot::default();
        let machine = root.machine();
        let waits = "the root group's machine waits for nothing";
        if let Some(snapshot) = self.snapshot(ROOT_GROUP, &start)? {
            let restored = machine.restore(snapshot.state).now_or_never();
            restored.context(waits)??;
        }
        for item in self.items(ROOT_GROUP, start.first()..start.end)? {
            if let Item::Entry { entry, .. } = item? {
                machine.deliver(entry).now_or_never().context(waits)??;
            }
        }
        Ok(root.state().0)
    }

    /// Returns the state at a start; `None` at the beginning of the log.
    pub fn snapshot(&self, group: GroupId, start: &Start) -> anyhow::Result<Option<Snapshot>> {
        let read = |base| read_base(&self.store, group, base);
        start.base.map(read).transpose()
    }

    /// Returns the entries in a range of indexes, with the digests that were recorded among them.
    pub fn items(&self, group: GroupId, range: std::ops::Range<u64>) -> anyhow::Result<Entries> {
        let history = self.history(group)?;
        let chunks = history.chunks.iter().map(|(chunk, _)| *chunk);
        let chunks = chunks.filter(|chunk| chunk.last >= range.start && chunk.first < range.end);
        let heads = history.heads.iter();
        let heads = heads.filter_map(|head| Some((head.index, head.digest?)));
        Ok(Entries {
            store: self.store.clone(),
            group,
            chunks: chunks.collect(),
            digests: heads.collect(),
            first: range.start,
            next: range.start,
            end: range.end,
            recent: VecDeque::new(),
            ready: VecDeque::new(),
        })
    }

    fn oldest(&self, group: GroupId) -> anyhow::Result<Start> {
        let oldest = self.history(group)?.starts().first().copied();
        oldest.with_context(|| format!("group {group} has no snapshot, and its log no beginning"))
    }
}

/// A group's log, read one chunk at a time. It ends after its first error.
pub struct Entries {
    store: Store,
    group: GroupId,
    chunks: VecDeque<Chunk>,
    /// Digests of indexes that are not reached yet.
    digests: BTreeMap<u64, u64>,
    first: u64,
    next: u64,
    end: u64,
    /// The entries that a later chunk may repeat.
    recent: VecDeque<BackupEntry>,
    ready: VecDeque<Item>,
}

impl Iterator for Entries {
    type Item = anyhow::Result<Item>;

    fn next(&mut self) -> Option<Self::Item> {
        while self.ready.is_empty() && (self.next < self.end || !self.chunks.is_empty()) {
            if let Err(error) = self.read_chunk() {
                self.chunks.clear();
                self.ready.clear();
                self.next = self.end;
                return Some(Err(error));
            }
        }
        if self.ready.is_empty() {
            self.tell_digests(self.next);
        }
        self.ready.pop_front().map(Ok)
    }
}

impl Entries {
    fn read_chunk(&mut self) -> anyhow::Result<()> {
        let (group, next) = (self.group, self.next);
        let name = match self.chunks.pop_front() {
            Some(chunk) if chunk.first <= next => chunk,
            later => {
                let last = later.map_or(self.end, |chunk| chunk.first) - 1;
                bail!("group {group} has a hole: its entries {next} to {last} are missing");
            }
        };
        let chunk = read_chunk(&self.store, group, name)?;
        self.recent.retain(|entry| entry.index >= name.first);
        let is_repeated = |entry: &&BackupEntry| {
            (self.first..next).contains(&entry.index) && entry.index <= name.last
        };
        let known = self.recent.iter().filter(is_repeated);
        ensure!(
            known.eq(chunk.entries.iter().filter(is_repeated)),
            "{} contradicts the chunk before it: two clusters have written here",
            Object::Chunk(name).name(group)
        );
        let digests = chunk.digests.iter().map(|one| (one.index, one.digest));
        self.digests.extend(digests);
        // The state has passed earlier ones.
        self.digests = self.digests.split_off(&next.saturating_sub(1));
        let is_new = next..self.end;
        for entry in chunk.entries {
            if is_new.contains(&entry.index) {
                self.tell_digests(entry.index);
                self.ready.push_back(Item::Entry {
                    entry: Committed {
                        group,
                        term: entry.term,
                        index: entry.index,
                        payload: entry.payload.clone(),
                    },
                    written_ms: chunk.written_ms,
                });
                self.recent.push_back(entry);
            }
        }
        self.next = next.max(name.last + 1).min(self.end);
        self.tell_digests(self.next);
        Ok(())
    }

    fn tell_digests(&mut self, before: u64) {
        let later = self.digests.split_off(&before);
        let due = std::mem::replace(&mut self.digests, later).into_iter();
        let due = due.filter(|(index, _)| index + 1 >= self.first);
        let due = due.map(|(index, digest)| Item::Digest { index, digest });
        self.ready.extend(due);
    }
}

fn places_a_group(entry: &Committed) -> bool {
    let changes = MapEntry::decode(entry.payload.clone())
        .unwrap_or_default()
        .changes;
    let mut changes = changes.iter();
    changes.any(|change| matches!(change.change, Some(Change::PutGroup(_))))
}

pub(super) fn read_chunk(
    store: &Store,
    group: GroupId,
    chunk: Chunk,
) -> anyhow::Result<BackupChunk> {
    let name = Object::Chunk(chunk).name(group);
    layout::unseal(&name, &store.read(&name)?)
}

pub(super) fn read_base(store: &Store, group: GroupId, base: Base) -> anyhow::Result<Snapshot> {
    let name = Object::Base(base).name(group);
    let unpacked = unpack_snapshot(group, &store.read(&name)?);
    let (index, state) = unpacked.with_context(|| format!("{name} is damaged"))?;
    ensure!(index == base.index, "{name} holds the state at {index}");
    Ok(Snapshot { index, state })
}

/// Returns the marks of all sound heads, and what is wrong with the others.
pub(super) fn read_heads(store: &Store) -> anyhow::Result<(Vec<BackupMark>, Vec<String>)> {
    let (mut marks, mut damaged) = (Vec::new(), Vec::new());
    for (node, _) in store.list(layout::HEADS)? {
        let name = format!("{}/{node}", layout::HEADS);
        if node.parse::<u64>().is_ok() {
            match layout::unseal::<BackupHead>(&name, &store.read(&name)?) {
                Ok(head) => marks.extend(head.marks),
                Err(damage) => damaged.push(damage.to_string()),
            }
        }
    }
    Ok((marks, damaged))
}

fn read_history(store: &Store, group: GroupId, heads: &[BackupMark]) -> anyhow::Result<History> {
    let list = || {
        anyhow::Ok(History::new(
            group,
            &store.list(&layout::folder(group))?,
            heads,
        ))
    };
    let first = list()?;
    if first.missing(group).is_none() {
        return Ok(first);
    }
    // A listing beside a writer may show a chunk without the one before it. The next listing has that one.
    let (mut again, end) = (list()?, first.end());
    again.chunks.retain(|(chunk, _)| chunk.first < end);
    Ok(again)
}
