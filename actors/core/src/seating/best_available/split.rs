//! Splits a party into pieces when it cannot sit together. Each piece is adjacent seats in one row segment, and
//! includes a wheelchair place if the request is accessible.
//!
//! Plans are ranked by:
//! 1. the fewest pieces;
//! 2. all pieces being in one section;
//! 3. the most even sizes, maximising the smallest piece first, so that nobody sits alone unnecessarily;
//! 4. the lowest section.
//!
//! The `near` module then places the pieces in any section with room for them, and may add a piece.
//!
//! At log level 1, each piece instead takes the best available seats in the chosen section, largest first. That always
//! succeeds: no run of free seats can hold two pieces, or there would be a plan with fewer, and a piece that takes a
//! longer run than planned still leaves long enough runs for the rest.

use super::{LONGEST_RUN_TREE, SeatFilter, long};
use crate::seating::seats::Seats;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SplitPlan {
    /// The section that contains all pieces, or `None` if they span sections.
    pub(crate) section: Option<u16>,
    /// Largest first.
    pub(crate) sizes: Vec<u16>,
}

impl Seats {
    /// Plans the pieces for a party of `size`. Returns `None` if too few matching seats are available.
    pub(crate) fn split(&mut self, filter: &SeatFilter<'_>, size: u16) -> Option<SplitPlan> {
        let mut runs = self.free_runs(filter);
        let mut lengths: Vec<u16> = runs.iter().map(|(_, len)| *len).collect();
        lengths.sort_unstable_by(|a, b| b.cmp(a));
        let fewest = min_pieces(&lengths, size)?;
        // Look for a single section that needs no more pieces. Sort by section, longest run first.
        runs.sort_unstable_by_key(|&(section, len)| (section, core::cmp::Reverse(len)));
        let mut best: Option<SplitPlan> = None;
        for section_runs in runs.chunk_by(|(a, _), (b, _)| a == b) {
            let longest = section_runs.iter().take(fewest);
            let lengths: Vec<u16> = longest.map(|(_, len)| *len).collect();
            if min_pieces(&lengths, size) != Some(fewest) {
                continue;
            }
            let sizes = even_sizes(&lengths, size);
            // Compare from the smallest piece up, so that the most even plan wins.
            let is_better = best.as_ref().is_none_or(|best| sizes.iter().rev().gt(best.sizes.iter().rev()));
            if is_better {
                best = Some(SplitPlan { section: section_runs.first().map(|(section, _)| *section), sizes });
            }
        }
        best.or_else(|| {
            let longest = lengths.get(..fewest)?;
            Some(SplitPlan { section: None, sizes: even_sizes(longest, size) })
        })
    }

    /// Returns the (section, length) of each matching available run.
    fn free_runs(&mut self, filter: &SeatFilter<'_>) -> Vec<(u16, u16)> {
        self.finder.refresh(&self.layout, &self.words, LONGEST_RUN_TREE);
        let mut found = Vec::new();
        let Some(Some(tree)) = self.finder.trees.get(usize::from(LONGEST_RUN_TREE)) else {
            return found;
        };
        // The tree knows each stretch's longest run, so full ones are skipped.
        filter.each_pool(&self.layout, |_, pool| {
            if long::longest_of(tree.range_min((pool.stretches.start, pool.stretches.end))) == 0 {
                return;
            }
            for id in pool.stretches.clone() {
                if long::longest_of(tree.leaf(id)) == 0 {
                    continue;
                }
                let Some(stretch) = self.layout.stretches.get(id as usize) else {
                    continue;
                };
                found.extend(long::runs(&self.layout, &self.words, stretch).map(|(_, len)| (pool.section, len)));
            }
        });
        found
    }
}

/// Returns how many runs are needed to seat `size` people. `lengths` must be in descending order.
fn min_pieces(lengths: &[u16], size: u16) -> Option<usize> {
    let mut left = u32::from(size);
    for (taken, len) in (1_usize..).zip(lengths) {
        left = left.saturating_sub(u32::from(*len));
        if left == 0 {
            return Some(taken);
        }
    }
    None
}

/// Assigns one piece to each run, as evenly as the runs allow. `lengths` and the result are in descending order.
fn even_sizes(lengths: &[u16], size: u16) -> Vec<u16> {
    let mut left = size;
    let mut sizes = Vec::with_capacity(lengths.len());
    let runs_left = (1..=lengths.len() as u16).rev();
    for (runs_left, len) in runs_left.zip(lengths.iter().rev()) {
        // The shortest runs are filled first, each up to an even share of what is left.
        let share = left.checked_div(runs_left).unwrap_or(left).min(*len);
        sizes.push(share);
        left = left.saturating_sub(share);
    }
    sizes.sort_unstable_by(|a, b| b.cmp(a));
    sizes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pieces_are_as_even_as_runs_allow() {
        assert_eq!(even_sizes(&[5, 5], 6), [3, 3]);
        assert_eq!(even_sizes(&[4, 4], 5), [3, 2]);
        assert_eq!(even_sizes(&[6, 1], 7), [6, 1]);
        assert_eq!(even_sizes(&[5, 3, 2], 9), [4, 3, 2]);
    }

    #[test]
    fn min_pieces_uses_longest_runs() {
        assert_eq!(min_pieces(&[5, 2, 2], 6), Some(2));
        assert_eq!(min_pieces(&[5, 2, 2], 9), Some(3));
        assert_eq!(min_pieces(&[5, 2, 2], 10), None);
    }
}
