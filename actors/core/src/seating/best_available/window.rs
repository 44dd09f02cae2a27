//! Uses bit arithmetic to find the best *window* of up to 8 adjacent seats in one row segment (*stretch*).
//!
//! All windows in a 64-seat word are tested at once, with each bit representing the window that starts there. Only
//! those that leave the fewest *orphans* (stranded single seats) are scored. If seat weights fall to a single minimum
//! (the *valley*) and rise again, only the windows nearest to it are scored. `long` handles larger windows.
//!
//! A seat's *weight* is its distance to the stage, and a window's *cost* is the sum of its weights.

use super::tree::{NO_FIT, STRETCH_BITS};
use crate::seating::seats::{Layout, Stretch, Word};

/// Bits of the weight in a key: 8 seats of `RESTRICTED_VIEW_PENALTY + DISTANCE_MAX` fit.
const COST_BITS: u32 = 36;

/// Bit masks over the windows that start in one word.
struct Windows {
    /// All seats are available and, if required, one is a wheelchair place.
    fits: u64,
    /// The seat just before (or after) the window is available.
    before: u64,
    after: u64,
    /// The seat just before (or after) the window would become an orphan.
    orphan_before: u64,
    orphan_after: u64,
}

/// Returns the key and start of the stretch's best window. A lower key is better. From the highest bits down, it packs
/// the number of orphans, the cost, the number of sides on which free seats remain, and the stretch's `id`.
pub(super) fn best(layout: &Layout, words: &[Word], id: u32, stretch: &Stretch, size: u16) -> (u64, u16) {
    let first = stretch.word as usize;
    let Some(prefixes) = layout.prefixes.get(stretch.prefix as usize..) else {
        return (NO_FIT, 0);
    };
    let scorer =
        Scorer { prefixes, size, valley_offset: i32::from(stretch.lightest), has_one_valley: stretch.is_unimodal };
    let free = |at: usize| words.get(first.wrapping_add(at)).map_or(0, |[free, ..]| *free);
    let wheelchairs = |at: usize| layout.wheelchair_word(stretch.word.wrapping_add(at as u32));
    let (mut best_key, mut best_start) = (NO_FIT, 0);
    if stretch.len <= 64 {
        let windows = windows_of_word(free(0), wheelchairs(0), size);
        return scorer.best(&windows, 0, id);
    }
    let count = usize::from(stretch.len).div_ceil(64);
    for at in 0..count {
        let next = at.wrapping_add(1);
        let (next_free, next_wheelchairs) = if next < count { (free(next), wheelchairs(next)) } else { (0, 0) };
        let previous_free = at.checked_sub(1).map_or(0, free);
        let windows = windows_across([previous_free, free(at), next_free], [wheelchairs(at), next_wheelchairs], size);
        let (key, start) = scorer.best(&windows, (at as u32).wrapping_mul(64), id);
        // On a tie, the earlier window wins.
        if key < best_key {
            (best_key, best_start) = (key, start);
        }
    }
    (best_key, best_start)
}

fn windows_of_word(free: u64, wheelchairs: u64, size: u16) -> Windows {
    // Shifting right by n moves each window's nth seat onto the window's bit. For a pair in `free = 0b0111`, `fits` is
    // `0b0011`: it can start at seat 0 or 1. Ordinary rows have all wheelchair bits set, so they pass that test.
    let mut fits = free;
    let mut wheelchair = wheelchairs;
    for shift in 1..u32::from(size) {
        fits &= free.wrapping_shr(shift);
        wheelchair |= wheelchairs.wrapping_shr(shift);
    }
    let size = u32::from(size);
    let before = free << 1;
    let after = free.wrapping_shr(size);
    Windows {
        fits: fits & wheelchair,
        before,
        after,
        // A neighbour is orphaned if it is free and the seat beyond it is not.
        orphan_before: before & !(free << 2),
        orphan_after: after & !free.wrapping_shr(size.wrapping_add(1)),
    }
}

/// Works like `windows_of_word` in a stretch of several words. `free` has the previous word, this one and the next, and
/// `wheelchairs` this one and the next.
fn windows_across(free: [u64; 3], wheelchairs: [u64; 2], size: u16) -> Windows {
    // Bit 2 is this word's first seat. That leaves 62 bits for the next word, of which at most 9 are needed.
    let join = |[word, next]: [u64; 2]| u128::from(word) << 2 | u128::from(next) << 66;
    let [previous, word, next] = free;
    let free = u128::from(previous >> 62) | join([word, next]);
    let wheelchairs = join(wheelchairs);
    let mut fits = free;
    let mut wheelchair = wheelchairs;
    for shift in 1..u32::from(size) {
        fits &= free.wrapping_shr(shift);
        wheelchair |= wheelchairs.wrapping_shr(shift);
    }
    let size = u32::from(size);
    let cut = |bits: u128| (bits >> 2) as u64;
    let (one_before, one_after) = (free << 1, free.wrapping_shr(size));
    Windows {
        fits: cut(fits & wheelchair),
        before: cut(one_before),
        after: cut(one_after),
        orphan_before: cut(one_before & !(free << 2)),
        orphan_after: cut(one_after & !free.wrapping_shr(size.wrapping_add(1))),
    }
}

struct Scorer<'a> {
    /// Prefix sums of the seats' weights.
    prefixes: &'a [u64],
    size: u16,
    valley_offset: i32,
    has_one_valley: bool,
}

impl Scorer<'_> {
    fn cost(&self, start: u32) -> u64 {
        let end = (start as usize).wrapping_add(usize::from(self.size));
        match (self.prefixes.get(end), self.prefixes.get(start as usize)) {
            (Some(end), Some(start)) => end.saturating_sub(*start),
            _ => u64::MAX,
        }
    }

    /// Returns the key and start of the best window in the word whose first seat is `base`.
    fn best(&self, windows: &Windows, base: u32, id: u32) -> (u64, u16) {
        let fits = windows.fits;
        if fits == 0 {
            return (NO_FIT, 0);
        }
        let no_orphan = fits & !(windows.orphan_before | windows.orphan_after);
        let one_orphan = fits & (windows.orphan_before ^ windows.orphan_after);
        let (orphans, candidates) = match (no_orphan, one_orphan) {
            (0, 0) => (2_u64, fits),
            (0, one_orphan) => (1, one_orphan),
            (no_orphan, _) => (0, no_orphan),
        };
        let (score, bit) = if self.has_one_valley {
            self.least_around_valley(windows, candidates, base)
        } else {
            self.least_of_all(windows, candidates, base)
        };
        let key = orphans << 62 | score << STRETCH_BITS | u64::from(id);
        (key, base.wrapping_add(bit) as u16)
    }

    /// Packs the cost and leftover runs of the window that starts at `bit`.
    fn score(&self, windows: &Windows, base: u32, bit: u32) -> u64 {
        let runs_left = (windows.before.wrapping_shr(bit) & 1).wrapping_add(windows.after.wrapping_shr(bit) & 1);
        let cost = self.cost(base.wrapping_add(bit)).min((1 << COST_BITS) - 1);
        cost << 2 | runs_left
    }

    fn least_of_all(&self, windows: &Windows, mut candidates: u64, base: u32) -> (u64, u32) {
        let mut best = (u64::MAX, 0);
        while candidates != 0 {
            let bit = candidates.trailing_zeros();
            best = best.min((self.score(windows, base, bit), bit));
            candidates &= candidates.wrapping_sub(1);
        }
        best
    }

    /// Scores the windows that cover the valley. Cost only rises away from it, so on each side only the nearest
    /// candidate and those of equal cost need scoring.
    fn least_around_valley(&self, windows: &Windows, candidates: u64, base: u32) -> (u64, u32) {
        // The windows that start in `first..=last` cover the valley. `score >> 2` is a window's cost.
        let last = self.valley_offset.wrapping_sub(base as i32);
        let first = last.wrapping_sub(i32::from(self.size)).wrapping_add(1);
        let below = bits_below(first);
        let above = !bits_below(last.wrapping_add(1));
        let mut best = self.least_of_all(windows, candidates & !below & !above, base);
        let mut backward = candidates & below;
        let mut nearest_cost = u64::MAX;
        while backward != 0 {
            let bit = 63_u32.wrapping_sub(backward.leading_zeros());
            let score = self.score(windows, base, bit);
            if score >> 2 > nearest_cost {
                break;
            }
            nearest_cost = score >> 2;
            best = best.min((score, bit));
            backward &= !1_u64.wrapping_shl(bit);
        }
        let mut forward = candidates & above;
        nearest_cost = u64::MAX;
        while forward != 0 {
            let bit = forward.trailing_zeros();
            let score = self.score(windows, base, bit);
            if score >> 2 > nearest_cost {
                break;
            }
            nearest_cost = score >> 2;
            best = best.min((score, bit));
            forward &= forward.wrapping_sub(1);
        }
        best
    }
}

/// Returns a mask of the bits below `position`, which may be outside the word.
fn bits_below(position: i32) -> u64 {
    match position {
        ..=0 => 0,
        1..=63 => 1_u64.wrapping_shl(position as u32).wrapping_sub(1),
        64.. => u64::MAX,
    }
}
