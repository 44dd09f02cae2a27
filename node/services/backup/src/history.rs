//! What a backup has of one group, judged by the objects' names alone: where a replay can begin, how far it gets, and
//! which moments that covers. Reads nothing.

use std::collections::BTreeMap;

use cluster::types::GroupId;
use proto::log::v1::BackupMark;

use crate::layout::{Base, Chunk, Damage, Mark, Object};
use crate::store::Listed;

#[derive(Clone, Debug, Default)]
pub struct History {
    /// Sorted, each with its length in bytes. They may overlap.
    pub(crate) chunks: Vec<(Chunk, u64)>,
    /// Sorted.
    pub(crate) bases: Vec<Base>,
    /// Those that are objects of their own.
    pub(crate) marks: Vec<Mark>,
    /// What the nodes' heads say of the group.
    pub(crate) heads: Vec<BackupMark>,
    /// Objects that are left out, because they are empty or were found damaged.
    pub(crate) damaged: Vec<(Object, Damage)>,
}

/// A mark that is further ahead of this machine's clock was made by a wrong clock, and proves nothing.
const CLOCKS_DIFFER_MS_MAX: u64 = 60_000;

/// A place where a replay can begin, and how far the log goes from there without a hole.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Start {
    /// `None`: the beginning of the log.
    pub(crate) base: Option<Base>,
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
    pub(crate) fn common(self, other: Span) -> Option<Span> {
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
    pub(crate) fn new(group: GroupId, listed: &[Listed], heads: &[BackupMark]) -> History {
        let heads = heads.iter().filter(|mark| mark.group_id == group);
        let mut history = History {
            heads: heads.copied().collect(),
            ..History::default()
        };
        for (name, bytes) in listed {
            match Object::read(name) {
                Some(object @ (Object::Chunk(_) | Object::Base(_))) if *bytes == 0 => {
                    let damage = Damage::new(&object.name(group), "it is empty");
                    history.damaged.push((object, damage));
                }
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

    /// Leaves a damaged object out. Returns whether it was in use.
    pub(crate) fn set_aside(&mut self, object: Object, damage: Damage) -> bool {
        let before = self.chunks.len() + self.bases.len();
        self.chunks
            .retain(|(chunk, _)| Object::Chunk(*chunk) != object);
        self.bases.retain(|base| Object::Base(*base) != object);
        let was_used = self.chunks.len() + self.bases.len() < before;
        if was_used {
            self.damaged.push((object, damage));
        }
        was_used
    }

    /// Returns the chunks that no other one contains, in order.
    pub(crate) fn outer_chunks(&self) -> Vec<(Chunk, u64)> {
        let mut outer: Vec<(Chunk, u64)> = Vec::new();
        for &(chunk, bytes) in &self.chunks {
            // Of chunks that begin alike, the longest comes last.
            outer.pop_if(|(last, _)| last.first == chunk.first);
            if outer.last().is_none_or(|(last, _)| last.last < chunk.last) {
                outer.push((chunk, bytes));
            }
        }
        outer
    }

    /// Returns whether only a new snapshot lets the latest state be restored, or lets retention go on.
    pub(crate) fn needs_snapshot(&self) -> bool {
        let newest = self.bases.last();
        let mut damaged = self.damaged.iter();
        self.first_missing().is_some()
            || damaged
                .any(|(object, _)| matches!(object, Object::Base(base) if Some(base) > newest))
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
        let damaged = self.damaged.iter().map(|(object, _)| match object {
            Object::Chunk(chunk) => chunk.last,
            Object::Base(Base { index, .. }) | Object::Mark(Mark { index, .. }) => *index,
        });
        let indexes = self
            .all_marks()
            .map(|mark| mark.index)
            .chain(bases)
            .chain(damaged);
        indexes.max().map_or(0, |last| last + 1)
    }

    /// Returns the first index that is missing behind the newest start, although the backup has had it or later ones.
    fn first_missing(&self) -> Option<u64> {
        let first = self.starts().last().map_or(0, |start| start.end);
        (first < self.end()).then_some(first)
    }

    /// Says why the latest state cannot be restored.
    pub(crate) fn missing(&self, group: GroupId) -> Option<String> {
        let first = self.first_missing()?;
        let cause = self
            .damaged
            .last()
            .map_or(String::new(), |(_, damage)| format!(" ({damage})"));
        Some(format!(
            "the backup of group {group} has a hole: objects with log entries from {first} \
             onwards are missing{cause}"
        ))
    }

    /// Returns the latest moment before which everything that was acknowledged stands before the index `end`. The mark
    /// that is furthest in the log counts, not the latest, so a clock that was ahead for a while leaves no trace.
    pub(crate) fn as_of_ms(&self, end: u64) -> u64 {
        let plausible = 1..=crate::now_ms() + CLOCKS_DIFFER_MS_MAX;
        let marks = self
            .all_marks()
            .filter(|mark| mark.index < end && plausible.contains(&mark.as_of_ms));
        marks.max().map_or(0, |mark| mark.as_of_ms)
    }

    /// Lets marks from a wrong clock count as made at `at_ms`. They have replaced the heads that covered the time before.
    pub(crate) fn redate_future_marks(&mut self, at_ms: u64) {
        let (now_ms, mut marks) = (crate::now_ms(), Vec::from_iter(self.all_marks()));
        marks.retain(|mark| mark.as_of_ms > now_ms + CLOCKS_DIFFER_MS_MAX);
        for Mark { index, .. } in marks {
            let as_of_ms = at_ms.min(now_ms);
            self.marks.push(Mark { index, as_of_ms });
        }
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
