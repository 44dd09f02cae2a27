//! Finds seats for parties of more than 8 by trying every position in every available run of a row segment (*stretch*).
//! This is slower than `window`, but rare.
//!
//! Also computes each stretch's longest available run, which rejections report.
//!
//! `prefixes` holds prefix sums of the seats' *weights*, which are their distances to the stage.

use super::tree::{NO_FIT, STRETCH_BITS};
use crate::seating::seats::{Layout, Stretch, Word};

/// The number of single seats stranded, the total weight, and the number of runs left over. Lower is better.
pub(super) type Score = (u8, u64, u8);

/// Returns a stretch's key in the tree of longest runs. A longer run has a lower key.
pub(super) fn longest_key(layout: &Layout, words: &[Word], id: u32, stretch: &Stretch) -> u64 {
    let lengths = runs(layout, words, stretch).map(|(_, len)| len);
    match lengths.max().unwrap_or(0) {
        0 => NO_FIT,
        longest => u64::from(u16::MAX.wrapping_sub(longest)) << STRETCH_BITS | u64::from(id),
    }
}

pub(super) fn longest_of(key: u64) -> u16 {
    match key {
        NO_FIT => 0,
        key => u16::MAX.wrapping_sub((key >> STRETCH_BITS) as u16),
    }
}

/// Returns the score and start of the best `size` adjacent seats in the stretch.
pub(super) fn best(layout: &Layout, words: &[Word], stretch: &Stretch, size: u16) -> Option<(Score, u16)> {
    let prefixes = layout.prefixes.get(stretch.prefix as usize..)?;
    let mut best: Option<(Score, u16)> = None;
    for (first, len) in runs(layout, words, stretch) {
        let Some(slack) = len.checked_sub(size) else {
            continue;
        };
        for before in 0..=slack {
            let start = first.saturating_add(before);
            let end = start.saturating_add(size);
            if !has_wheelchair(layout, stretch, start, end) {
                continue;
            }
            let after = slack.saturating_sub(before);
            let orphans = u8::from(before == 1).saturating_add(u8::from(after == 1));
            let runs_left = u8::from(before > 0).saturating_add(u8::from(after > 0));
            let (Some(low), Some(high)) = (prefixes.get(usize::from(start)), prefixes.get(usize::from(end))) else {
                continue;
            };
            let score = (orphans, high.saturating_sub(*low), runs_left);
            if best.as_ref().is_none_or(|(least, _)| score < *least) {
                best = Some((score, start));
            }
        }
    }
    best
}

/// Returns the (offset, length) of each available run. In an accessible stretch, a run must include a wheelchair place.
pub(super) fn runs(layout: &Layout, words: &[Word], stretch: &Stretch) -> impl Iterator<Item = (u16, u16)> {
    let count = usize::from(stretch.len).div_ceil(64);
    // Returns the availability bits of the stretch's word number `at`, which covers 64 seats.
    let free =
        move |at: u32| words.get((stretch.word as usize).wrapping_add(at as usize)).map_or(0, |[free, ..]| *free);
    let len = (count as u32).wrapping_mul(64);
    let mut from = 0_u32;
    core::iter::from_fn(move || {
        loop {
            let first = next_bit(from, len, free)?;
            let end = next_bit(first, len, |at| !free(at)).unwrap_or(len);
            from = end;
            let (first, end) = (first as u16, end.min(u32::from(stretch.len)) as u16);
            if has_wheelchair(layout, stretch, first, end) {
                return Some((first, end.saturating_sub(first)));
            }
        }
    })
}

/// Returns the first set bit at or after `from`, in a bitmap of `len` bits that is read through `word`.
fn next_bit(from: u32, len: u32, word: impl Fn(u32) -> u64) -> Option<u32> {
    let mut at = from >> 6;
    let mut bits = word(at) & u64::MAX.wrapping_shl(from);
    while at.wrapping_mul(64) < len {
        if bits != 0 {
            return Some(at.wrapping_mul(64).wrapping_add(bits.trailing_zeros()));
        }
        at = at.wrapping_add(1);
        bits = word(at);
    }
    None
}

/// Returns whether `start..end` includes a wheelchair place. Always true for ordinary stretches, which need none.
pub(super) fn has_wheelchair(layout: &Layout, stretch: &Stretch, start: u16, end: u16) -> bool {
    !layout.is_accessible(stretch) || (start..end).any(|offset| layout.is_wheelchair(stretch, offset.into()))
}
