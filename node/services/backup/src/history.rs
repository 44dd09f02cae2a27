//! Derives from the names of a group's objects where a replay can start, how far it gets, and which restore points that
//! covers. No object is read.
//!
//! A *chunk* is a range of log entries, and a *base* is a snapshot. A *mark* states that everything acknowledged before
//! a time is at or before a log index. A node's *head* is the object with its latest mark for each group.

use std::collections::BTreeMap;

use onsale_log::v1::BackupMark;
use onsale_map::GroupId;

use crate::layout::{BaseSnapshot, Chunk, Damage, Mark, Object};
use crate::store::ObjectInfo;

#[derive(Clone, Debug, Default)]
pub struct History {
    /// Sorted, each with its length in bytes. They may overlap.
    pub(crate) chunks: Vec<(Chunk, u64)>,
    /// Sorted.
    pub(crate) bases: Vec<BaseSnapshot>,
    /// The further parts of snapshots, including those of interrupted uploads.
    pub(crate) parts: Vec<(BaseSnapshot, usize)>,
    /// The marks that are stored as separate objects.
    pub(crate) marks: Vec<Mark>,
    /// The group's marks from the nodes' heads.
    pub(crate) heads: Vec<BackupMark>,
    /// Objects that are left out, because they are empty or were found damaged.
    pub(crate) damaged: Vec<(Object, Damage)>,
}

/// A mark that is further ahead of this machine's clock was made by a wrong clock, and proves nothing.
const CLOCK_SKEW_MAX_MS: u64 = 60_000;

/// A position at which a replay can start, and how far the log continues from there without a hole.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReplayStart {
    /// The snapshot to load, or `None` for the beginning of the log.
    pub(crate) base: Option<BaseSnapshot>,
    /// The first index that is missing.
    pub end: u64,
    /// The restore points that are reachable from here, if any.
    pub span: Option<Span>,
}

/// An inclusive range of times, in Unix milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Span {
    pub from_ms: u64,
    pub until_ms: u64,
}

impl Span {
    pub fn contains(self, at_ms: u64) -> bool {
        (self.from_ms..=self.until_ms).contains(&at_ms)
    }

    pub(crate) fn intersect(self, other: Span) -> Option<Span> {
        let from_ms = self.from_ms.max(other.from_ms);
        let until_ms = self.until_ms.min(other.until_ms);
        (from_ms <= until_ms).then_some(Span { from_ms, until_ms })
    }
}

impl ReplayStart {
    /// Returns the index of the first entry that a replay needs.
    pub fn first(&self) -> u64 {
        self.base.map_or(0, |base| base.index + 1)
    }
}

impl History {
    pub(crate) fn new(group: GroupId, listing: &[ObjectInfo], heads: &[BackupMark]) -> History {
        let heads = heads.iter().filter(|mark| mark.group_id == group);
        let mut history = History { heads: heads.copied().collect(), ..History::default() };
        for (name, bytes) in listing {
            match Object::parse(name) {
                Some(object @ (Object::Chunk(_) | Object::Base(_))) if *bytes == 0 => {
                    let damage = Damage::new(&object.name(group), "it is empty");
                    history.damaged.push((object, damage));
                }
                Some(Object::Chunk(chunk)) => history.chunks.push((chunk, *bytes)),
                Some(Object::Base(base)) => history.bases.push(base),
                Some(Object::Mark(mark)) => history.marks.push(mark),
                None => history.parts.extend(BaseSnapshot::parse_part(name)),
            }
        }
        history.chunks.sort_unstable();
        history.bases.sort_unstable();
        history
    }

    /// Leaves a damaged object out. Returns whether it was in use.
    pub(crate) fn exclude(&mut self, object: Object, damage: Damage) -> bool {
        let before = self.chunks.len() + self.bases.len();
        self.chunks.retain(|(chunk, _)| Object::Chunk(*chunk) != object);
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
            // Among chunks with the same first index, the longest sorts last.
            outer.pop_if(|(last, _)| last.first == chunk.first);
            if outer.last().is_none_or(|(last, _)| last.last < chunk.last) {
                outer.push((chunk, bytes));
            }
        }
        outer
    }

    /// Returns whether a new snapshot is needed to restore the latest state, or for retention to continue.
    pub(crate) fn needs_snapshot(&self) -> bool {
        let newest = self.bases.last();
        // A damaged snapshot matters only if no intact one is newer.
        self.first_missing().is_some()
            || self.damaged.iter().any(|(object, _)| matches!(object, Object::Base(base) if Some(base) > newest))
    }

    /// Returns the positions at which a replay can start, oldest first.
    pub fn starts(&self) -> Vec<ReplayStart> {
        // Join the chunks into runs without a hole, each with its first index and the first that is missing. Chunks
        // 0-4, 3-7 and 10-12 give the runs 0..8 and 10..13.
        let mut runs = BTreeMap::<u64, u64>::new();
        for (chunk, _) in &self.chunks {
            match runs.last_entry() {
                Some(mut run) if chunk.first <= *run.get() => {
                    run.insert((chunk.last + 1).max(*run.get()));
                }
                _ => drop(runs.insert(chunk.first, chunk.last + 1)),
            }
        }
        // A replay starts at index 0 or after a snapshot, and reaches the end of the run that it starts in.
        let mut cache = BTreeMap::new();
        let beginning = runs.contains_key(&0).then_some(None);
        let bases = self.bases.iter().copied().map(Some);
        let starts = beginning.into_iter().chain(bases).map(|base| {
            let (first, from_ms) = base.map_or((0, 0), |base| (base.index + 1, base.at_ms));
            let run = runs.range(..=first).next_back();
            let end = run.map_or(first, |(_, end)| first.max(*end));
            let until_ms = *cache.entry(end).or_insert_with(|| self.as_of_ms(end));
            // An `until_ms` of 0 means that no mark dates these entries.
            let span = (until_ms >= from_ms.max(1)).then_some(Span { from_ms, until_ms });
            ReplayStart { base, end, span }
        });
        starts.collect()
    }

    /// Returns the sorted ranges of restore points. They are separated by holes in the log.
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

    /// Returns the index after the last one that any object or mark mentions.
    pub fn end(&self) -> u64 {
        let bases = self.bases.iter().map(|base| base.index);
        let damaged = self.damaged.iter().map(|(object, _)| match object {
            Object::Chunk(chunk) => chunk.last,
            Object::Base(BaseSnapshot { index, .. }) | Object::Mark(Mark { index, .. }) => *index,
        });
        let marks = self.all_marks().map(|mark| mark.index);
        marks.chain(bases).chain(damaged).max().map_or(0, |last| last + 1)
    }

    /// Returns the first index of a hole after the newest start.
    fn first_missing(&self) -> Option<u64> {
        let first = self.starts().last().map_or(0, |start| start.end);
        (first < self.end()).then_some(first)
    }

    /// Describes the hole that prevents restoring the latest state, if there is one.
    pub(crate) fn describe_hole(&self, group: GroupId) -> Option<String> {
        let first = self.first_missing()?;
        let cause = self.damaged.last().map_or(String::new(), |(_, damage)| format!(" ({damage})"));
        Some(format!(
            "the backup of group {group} has a hole: objects with log entries from {first} onwards are missing{cause}"
        ))
    }

    /// Returns the time up to which the entries before `end` are complete. It uses the mark with the highest index, not
    /// the latest time, so that a clock that was briefly ahead has no lasting effect.
    pub(crate) fn as_of_ms(&self, end: u64) -> u64 {
        let plausible = 1..=crate::now_ms() + CLOCK_SKEW_MAX_MS;
        let marks = self.all_marks().filter(|mark| mark.index < end && plausible.contains(&mark.as_of_ms));
        marks.max().map_or(0, |mark| mark.as_of_ms)
    }

    /// Adds a copy, dated `at_ms` at the latest, of each mark from a clock that was ahead. Such marks are ignored, but
    /// have overwritten the nodes' earlier, valid heads, so their entries would otherwise have no date.
    pub(crate) fn redate_future_marks(&mut self, at_ms: u64) {
        let (now_ms, mut marks) = (crate::now_ms(), Vec::from_iter(self.all_marks()));
        marks.retain(|mark| mark.as_of_ms > now_ms + CLOCK_SKEW_MAX_MS);
        for Mark { index, .. } in marks {
            self.marks.push(Mark { index, as_of_ms: at_ms.min(now_ms) });
        }
    }

    fn all_marks(&self) -> impl Iterator<Item = Mark> {
        let chunks = self.chunks.iter().map(|(chunk, _)| (chunk.last, chunk.as_of_ms));
        let heads = self.heads.iter().map(|head| (head.index, head.as_of_ms));
        let others = chunks.chain(heads).map(|(index, as_of_ms)| Mark { index, as_of_ms });
        others.chain(self.marks.iter().copied())
    }
}
