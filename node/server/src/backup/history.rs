//! What a backup has of one group, judged by the objects' names alone: where a replay can begin, how far it gets, and
//! which moments that covers. Reads nothing.

use std::collections::BTreeMap;

use cluster::types::GroupId;
use proto::log::v1::BackupMark;

use super::layout::{Base, Chunk, Mark, Object};
use super::store::Listed;

#[derive(Clone, Debug, Default)]
pub struct History {
    /// Sorted, each with its length in bytes. They may overlap.
    pub(super) chunks: Vec<(Chunk, u64)>,
    /// Sorted.
    pub(super) bases: Vec<Base>,
    /// Those that are objects of their own.
    pub(super) marks: Vec<Mark>,
    /// What the nodes' heads say of the group.
    pub(super) heads: Vec<BackupMark>,
}

/// A place where a replay can begin, and how far the log goes from there without a hole.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Start {
    /// `None`: the beginning of the log.
    pub(super) base: Option<Base>,
    /// The first index that is missing.
    pub end: u64,
    /// The moments that can be restored from here; `None`: none yet.
    pub span: Option<Span>,
}

/// Moments from one to another, both included; Unix milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Span {
    pub from_ms: u64,
    pub until_ms: u64,
}

impl Span {
    pub fn contains(self, at_ms: u64) -> bool {
        (self.from_ms..=self.until_ms).contains(&at_ms)
    }

    /// Returns the moments that are in both.
    pub(super) fn common(self, other: Span) -> Option<Span> {
        let from_ms = self.from_ms.max(other.from_ms);
        let until_ms = self.until_ms.min(other.until_ms);
        (from_ms <= until_ms).then_some(Span { from_ms, until_ms })
    }
}

impl Start {
    /// Returns the index of the first entry that a replay needs.
    pub fn first(&self) -> u64 {
        self.base.map_or(0, |base| base.index + 1)
    }
}

impl History {
    pub(super) fn new(group: GroupId, listed: &[Listed], heads: &[BackupMark]) -> History {
        let heads = heads.iter().filter(|mark| mark.group_id == group);
        let mut history = History {
            heads: heads.copied().collect(),
            ..History::default()
        };
        for (name, bytes) in listed {
            match Object::read(name) {
                Some(Object::Chunk(chunk)) => history.chunks.push((chunk, *bytes)),
                Some(Object::Base(base)) => history.bases.push(base),
                Some(Object::Mark(mark)) => history.marks.push(mark),
                None => {}
            }
        }
        history.chunks.sort_unstable();
        history.bases.sort_unstable();
        history
    }

    /// Returns the places where a replay can begin, oldest first.
    pub fn starts(&self) -> Vec<Start> {
        // Runs of entries without a hole: the first index, and the first that is missing.
        let mut runs = BTreeMap::<u64, u64>::new();
        for (chunk, _) in &self.chunks {
            match runs.last_entry() {
                Some(mut run) if chunk.first <= *run.get() => {
                    run.insert((chunk.last + 1).max(*run.get()));
                }
                _ => drop(runs.insert(chunk.first, chunk.last + 1)),
            }
        }
        let mut known = BTreeMap::new();
        let beginning = runs.contains_key(&0).then_some(None);
        let bases = self.bases.iter().copied().map(Some);
        let starts = beginning.into_iter().chain(bases).map(|base| {
            let (first, from_ms) = base.map_or((0, 0), |base| (base.index + 1, base.at_ms));
            let run = runs.range(..=first).next_back();
            let end = run.map_or(first, |(_, end)| first.max(*end));
            let until_ms = *known.entry(end).or_insert_with(|| self.as_of_ms(end));
            let span = (until_ms >= from_ms.max(1)).then_some(Span { from_ms, until_ms });
            Start { base, end, span }
        });
        starts.collect()
    }

    /// Returns the moments that can be restored, sorted. A hole lies between two spans.
    pub fn spans(&self) -> Vec<Span> {
        let mut spans: Vec<Span> = self.starts().iter().filter_map(|at| at.span).collect();
        spans.sort_unstable();
        spans.dedup_by(|later, earlier| {
            let overlaps = later.from_ms <= earlier.until_ms;
            if overlaps {
                earlier.until_ms = earlier.until_ms.max(later.until_ms);
            }
            overlaps
        });
        spans
    }

    /// Returns the first index that the backup never had, as far as it shows.
    pub fn end(&self) -> u64 {
        let bases = self.bases.iter().map(|base| base.index);
        let indexes = self.all_marks().map(|mark| mark.index).chain(bases);
        indexes.max().map_or(0, |last| last + 1)
    }

    /// Says which entries are missing behind the newest start, although the backup has had later ones.
    pub(super) fn missing(&self, group: GroupId) -> Option<String> {
        let first = self.starts().last().map_or(0, |start| start.end);
        (first < self.end()).then(|| {
            format!(
                "group {group} has a hole: objects with its entries from {first} on are missing"
            )
        })
    }

    /// Returns the latest moment before which everything that was acknowledged stands before the index `end`.
    pub(super) fn as_of_ms(&self, end: u64) -> u64 {
        let before = self.all_marks().filter(|mark| mark.index < end);
        before.map(|mark| mark.as_of_ms).max().unwrap_or(0)
    }

    fn all_marks(&self) -> impl Iterator<Item = Mark> {
        let chunks = self.chunks.iter();
        let chunks = chunks.map(|(chunk, _)| (chunk.last, chunk.as_of_ms));
        let heads = self.heads.iter().map(|head| (head.index, head.as_of_ms));
        let others = chunks.chain(heads);
        let others = others.map(|(index, as_of_ms)| Mark { index, as_of_ms });
        others.chain(self.marks.iter().copied())
    }
}
