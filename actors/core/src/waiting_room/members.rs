//! The visitor numbers in one lane, stored as a bitmap with rank and select. A member's *rank* is their arrival order
//! within the lane. Numbers must be added in ascending order.
//!
//! Each lane has one bit for every visitor in the room, so even 64 lanes cost only nine bytes per visitor.

use crate::collections::bits::low_bits;

const WORDS_PER_BLOCK: usize = 4;
/// A block covers `1 << BLOCK_BITS` visitor numbers.
const BLOCK_BITS: u32 = 8;

#[derive(Clone, Debug, Default)]
pub(super) struct Members {
    words: Vec<u64>,
    /// The number of members before each block.
    before: Vec<u32>,
    len: u32,
}

impl Members {
    pub(super) fn len(&self) -> u32 {
        self.len
    }

    /// Adds a number that is higher than all existing ones.
    pub(super) fn add(&mut self, number: u32) {
        let blocks = block_of(number).saturating_add(1);
        if blocks > self.before.len() {
            self.before.resize(blocks, self.len);
            self.words.resize(blocks.saturating_mul(WORDS_PER_BLOCK), 0);
        }
        if let Some(word) = self.words.get_mut(word_of(number)) {
            // `wrapping_shl` shifts by `number % 64`, which is the bit's position in its word.
            *word |= 1_u64.wrapping_shl(number);
        }
        self.len = self.len.saturating_add(1);
    }

    /// Counts the members with a lower number.
    pub(super) fn rank(&self, number: u32) -> u32 {
        let block = block_of(number);
        let Some(before) = self.before.get(block) else {
            return self.len;
        };
        let word = word_of(number);
        let first = block.saturating_mul(WORDS_PER_BLOCK);
        let full_words = self.words.get(first..word).unwrap_or_default();
        let full_words: u32 = full_words.iter().map(|word| word.count_ones()).sum();
        let bits = self.words.get(word).map_or(0, |word| (word & low_bits(number % 64)).count_ones());
        before.saturating_add(full_words).saturating_add(bits)
    }

    /// Returns the member with this rank.
    pub(super) fn number(&self, rank: u32) -> Option<u32> {
        if rank >= self.len {
            return None;
        }
        let block = self.before.partition_point(|before| *before <= rank).checked_sub(1)?;
        let mut left = rank.checked_sub(*self.before.get(block)?)?;
        let first = block.saturating_mul(WORDS_PER_BLOCK);
        for (at, word) in self.words.iter().enumerate().skip(first) {
            let ones = word.count_ones();
            if left < ones {
                let base = (at as u32).wrapping_shl(6);
                return Some(base.saturating_add(nth_set_bit(*word, left)));
            }
            left = left.saturating_sub(ones);
        }
        None
    }

    pub(super) fn remove_last(&mut self, count: u32) {
        for _ in 0..count.min(self.len) {
            self.len = self.len.saturating_sub(1);
            if let Some(word) = self.words.iter_mut().rev().find(|word| **word != 0) {
                *word &= !1_u64.wrapping_shl(word.ilog2());
            }
        }
        for before in &mut self.before {
            *before = (*before).min(self.len);
        }
    }
}

fn block_of(number: u32) -> usize {
    (number >> BLOCK_BITS) as usize
}

fn word_of(number: u32) -> usize {
    (number >> 6) as usize
}

/// Returns the position of the `n`th set bit, counting from 0. It must exist.
fn nth_set_bit(mut word: u64, n: u32) -> u32 {
    for _ in 0..n {
        word &= word.wrapping_sub(1);
    }
    word.trailing_zeros()
}

#[cfg(test)]
// Tests may use plain arithmetic.
#[allow(clippy::arithmetic_side_effects)]
mod tests {
    use super::*;

    #[test]
    fn rank_and_select_match_a_plain_list() {
        let mut members = Members::default();
        let mut list: Vec<u32> = Vec::new();
        let mut number = 3_u32;
        for step in 0..5_000_u32 {
            members.add(number);
            list.push(number);
            number += match step % 97 {
                0 => 700,
                1..=20 => 64,
                21..=40 => 1 + step % 5,
                _ => 1,
            };
        }
        assert_eq!(members.len(), 5_000);
        for (rank, number) in (0..).zip(&list) {
            assert_eq!(members.rank(*number), rank);
            assert_eq!(members.number(rank), Some(*number));
            assert_eq!(members.rank(number + 1), rank + 1);
        }
        assert_eq!(members.number(5_000), None);
        assert_eq!(members.rank(u32::MAX), 5_000);
        members.remove_last(600);
        list.truncate(4_400);
        members.add(number);
        list.push(number);
        assert_eq!(members.len(), 4_401);
        for (rank, number) in (0..).zip(&list) {
            assert_eq!(members.rank(*number), rank);
            assert_eq!(members.number(rank), Some(*number));
        }
    }
}
