//! Best available: chooses the `n` seats to offer a party.
//!
//! A *stretch* is a row segment with no aisle, one price category and one class (ordinary or accessible). A *window* is
//! `n` adjacent available seats in one stretch. Among the stretches that match the request, windows are ranked by:
//! 1. the fewest new *orphans*, which are single available seats with no available neighbour;
//! 2. the lowest total weight. A seat's weight is its distance to the section's focal point, in tenths of the plan's
//!    unit, rounded down and capped at `DISTANCE_MAX`. A restricted view adds `RESTRICTED_VIEW_PENALTY`, which
//!    outweighs any distance for parties of up to 15;
//! 3. the fewest runs of available seats left over;
//! 4. the lowest (category, section, seat), which makes the result unique.
//!
//! Ordinary requests get only ordinary seats. Accessible requests get wheelchair and companion places, including at
//! least one wheelchair place. If no window fits, see `companions`, `split` and `near`.
//!
//! Each party size up to `TREE_SIZE_MAX` has a tournament tree over all stretches, built on first use. A leaf is the
//! packed score of its stretch's best window, so a request is a few range-minimum queries. A stretch is marked dirty
//! when its seats change, and each tree refreshes its dirty leaves before the next query. Larger parties scan the
//! stretches whose longest available run is long enough, which a further tree tracks.
//!
//! The trees are caches, and are not part of the state, digest or snapshot. This module neither checks limits nor
//! changes seats.

mod companions;
mod filter;
mod long;
mod near;
mod split;
mod tree;
mod window;

pub(crate) use filter::SeatFilter;
pub(crate) use split::SplitPlan;
use tree::Tree;

use crate::collections::prefetch::prefetch_first;
use crate::outcome::SeatRun;
use crate::seating::seats::{Layout, Seats, Stretch, Word};

/// The largest party with a tree of its own.
pub(crate) const TREE_SIZE_MAX: u16 = 8;

/// Tree 0 keeps the longest free runs, tree `n` the best windows of `n` seats.
const TREES: usize = TREE_SIZE_MAX as usize + 1;

const LONGEST_RUN_TREE: u16 = 0;

#[derive(Clone, Debug)]
pub(crate) struct Finder {
    trees: [Option<Box<Tree>>; TREES],
    /// For each stretch, a bit for each tree in which its leaf is out of date.
    dirty_bits: Vec<u16>,
    /// For each tree, the stretches whose leaves are out of date.
    dirty: [Vec<u32>; TREES],
    /// A bit for each tree that has been built.
    built: u16,
    /// A reused buffer for the ranges of stretch IDs that match the current request.
    ranges: Vec<(u32, u32)>,
}

impl Finder {
    pub(crate) fn new(stretches: usize) -> Finder {
        Finder {
            trees: [const { None }; TREES],
            dirty_bits: vec![0; stretches],
            dirty: [const { Vec::new() }; TREES],
            built: 0,
            ranges: Vec::new(),
        }
    }

    #[inline]
    pub(crate) fn prefetch(&self) {
        prefetch_first(&self.dirty_bits);
        prefetch_first(&self.ranges);
        for dirty in &self.dirty {
            prefetch_first(dirty);
        }
        for tree in self.trees.iter().flatten() {
            tree.prefetch();
        }
    }

    /// Records that the stretch's available seats have changed.
    #[inline]
    pub(crate) fn mark_dirty(&mut self, stretch: u32) {
        let Some(dirty_bits) = self.dirty_bits.get_mut(stretch as usize) else {
            return;
        };
        let mut newly_dirty = self.built & !*dirty_bits;
        *dirty_bits |= newly_dirty;
        while newly_dirty != 0 {
            if let Some(dirty) = self.dirty.get_mut(newly_dirty.trailing_zeros() as usize) {
                dirty.push(stretch);
            }
            newly_dirty &= newly_dirty.wrapping_sub(1);
        }
    }

    /// Prefetches what `mark_dirty` reads.
    #[inline]
    pub(crate) fn prefetch_stretch(&self, stretch: u32) {
        core::hint::black_box(self.dirty_bits.get(stretch as usize).copied());
    }

    /// Brings tree `size` up to date.
    fn refresh(&mut self, layout: &Layout, words: &[Word], size: u16) {
        let bit = 1_u16.wrapping_shl(u32::from(size));
        let Some(slot) = self.trees.get_mut(usize::from(size)) else {
            return;
        };
        let Some(dirty) = self.dirty.get_mut(usize::from(size)) else {
            return;
        };
        match slot {
            Some(tree) => {
                for id in dirty.iter() {
                    if let Some(dirty_bits) = self.dirty_bits.get_mut(*id as usize) {
                        *dirty_bits &= !bit;
                    }
                    let (key, start) = leaf(layout, words, *id, size);
                    tree.set(*id, key, start);
                }
                dirty.clear();
            }
            None => {
                let leaves = (0..layout.stretches.len() as u32).map(|id| leaf(layout, words, id, size));
                *slot = Some(Box::new(Tree::new(leaves)));
                self.built |= bit;
            }
        }
    }
}

/// Computes a stretch's leaf in tree `size`: its key, and the start of its best window.
fn leaf(layout: &Layout, words: &[Word], id: u32, size: u16) -> (u64, u16) {
    let Some(stretch) = layout.stretches.get(id as usize) else {
        return (tree::NO_FIT, 0);
    };
    match size {
        LONGEST_RUN_TREE => (long::longest_key(layout, words, id, stretch), 0),
        _ => window::best(layout, words, id, stretch, size),
    }
}

impl Seats {
    /// Returns the best `size` adjacent seats that match `filter`.
    #[inline]
    pub(crate) fn best(&mut self, filter: &SeatFilter<'_>, size: u16) -> Option<SeatRun> {
        if size > TREE_SIZE_MAX {
            return self.best_long(filter, size);
        }
        self.finder.refresh(&self.layout, &self.words, size);
        filter.ranges(&self.layout, &mut self.finder.ranges);
        let tree = self.finder.trees.get(usize::from(size))?.as_ref()?;
        let key = self.finder.ranges.iter().map(|range| tree.range_min(*range)).min()?;
        if key == tree::NO_FIT {
            return None;
        }
        let id = tree::stretch_of(key);
        let stretch = self.layout.stretches.get(id as usize)?;
        Some(run_at(stretch, tree.start(id), size))
    }

    fn best_long(&mut self, filter: &SeatFilter<'_>, size: u16) -> Option<SeatRun> {
        self.finder.refresh(&self.layout, &self.words, LONGEST_RUN_TREE);
        filter.ranges(&self.layout, &mut self.finder.ranges);
        let tree = self.finder.trees.get(usize::from(LONGEST_RUN_TREE))?.as_ref()?;
        let mut best: Option<(long::Score, u32, u16)> = None;
        for (first, end) in &self.finder.ranges {
            for id in *first..*end {
                if long::longest_of(tree.leaf(id)) < size {
                    continue;
                }
                let Some(stretch) = self.layout.stretches.get(id as usize) else {
                    continue;
                };
                if let Some((score, start)) = long::best(&self.layout, &self.words, stretch, size)
                    && best.as_ref().is_none_or(|(least, _, _)| score < *least)
                {
                    best = Some((score, id, start));
                }
            }
        }
        let (_, id, start) = best?;
        Some(run_at(self.layout.stretches.get(id as usize)?, start, size))
    }

    /// Returns the length of the longest available run that matches. Accessible runs must include a wheelchair place.
    pub(crate) fn longest(&mut self, filter: &SeatFilter<'_>) -> u16 {
        self.finder.refresh(&self.layout, &self.words, LONGEST_RUN_TREE);
        filter.ranges(&self.layout, &mut self.finder.ranges);
        let Some(Some(tree)) = self.finder.trees.get(usize::from(LONGEST_RUN_TREE)) else {
            return 0;
        };
        let key = self.finder.ranges.iter().map(|range| tree.range_min(*range)).min();
        long::longest_of(key.unwrap_or(tree::NO_FIT))
    }

    /// Recomputes every leaf that is not marked dirty, and returns the (tree, stretch) of each mismatch. The stretch
    /// `u32::MAX` means that the tree itself is inconsistent.
    pub(crate) fn stale_leaves(&self) -> Vec<(usize, u32)> {
        let mut stale = Vec::new();
        for (size, tree) in (0_u16..).zip(&self.finder.trees) {
            let Some(tree) = tree else { continue };
            for id in 0..self.layout.stretches.len() as u32 {
                let dirty_bits = self.finder.dirty_bits.get(id as usize).map_or(0, |it| *it);
                if dirty_bits.wrapping_shr(u32::from(size)) & 1 != 0 {
                    continue;
                }
                let (key, start) = leaf(&self.layout, &self.words, id, size);
                if tree.leaf(id) != key || (key != tree::NO_FIT && tree.start(id) != start) {
                    stale.push((usize::from(size), id));
                }
            }
            if !tree.is_consistent() {
                stale.push((usize::from(size), u32::MAX));
            }
        }
        stale
    }
}

fn run_at(stretch: &Stretch, start: u16, count: u16) -> SeatRun {
    let first = stretch.first_seat.saturating_add(u32::from(start));
    SeatRun { section: stretch.section, count, first }
}
