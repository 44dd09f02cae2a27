//! A bit set of queue positions with fast range counts. A lane uses it to subtract the visitors who have left from the
//! number of people ahead.

use crate::collections::bits::{low_bits, set_bits};

/// A block covers `1 << BLOCK_BITS` positions.
const BLOCK_BITS: u32 = 12;
const WORDS_PER_BLOCK: usize = 1 << (BLOCK_BITS - 6);

#[derive(Clone, Debug, Default)]
pub(super) struct PositionSet {
    words: Vec<u64>,
    /// The number of set bits in each block.
    blocks: Vec<u32>,
}

impl PositionSet {
    pub(super) fn insert(&mut self, index: u32) {
        let block = (index >> BLOCK_BITS) as usize;
        if block >= self.blocks.len() {
            let blocks = block.saturating_add(1);
            self.blocks.resize(blocks, 0);
            self.words.resize(blocks.saturating_mul(WORDS_PER_BLOCK), 0);
        }
        // `index >> 6` selects the 64-bit word, and `wrapping_shl` shifts by `index % 64` to select the bit.
        let bit = 1_u64.wrapping_shl(index);
        if let Some(word) = self.words.get_mut((index >> 6) as usize)
            && *word & bit == 0
        {
            *word |= bit;
            if let Some(count) = self.blocks.get_mut(block) {
                *count = count.saturating_add(1);
            }
        }
    }

    pub(super) fn contains(&self, index: u32) -> bool {
        self.words.get((index >> 6) as usize).is_some_and(|word| word & 1_u64.wrapping_shl(index) != 0)
    }

    /// Returns the positions in ascending order.
    pub(super) fn iter(&self) -> impl Iterator<Item = u32> {
        set_bits(&self.words)
    }

    pub(super) fn count_in(&self, first: u32, end: u32) -> u32 {
        self.count_below(end).saturating_sub(self.count_below(first))
    }

    /// Counts the positions below `index` by adding whole blocks, whole words and single bits. For 4,200, these cover
    /// `0..4096`, `4096..4160` and `4160..4200`.
    fn count_below(&self, index: u32) -> u32 {
        let block = (index >> BLOCK_BITS) as usize;
        let word = (index >> 6) as usize;
        let first_word = block.saturating_mul(WORDS_PER_BLOCK);
        let blocks: u32 = self.blocks.iter().take(block).sum();
        let words = self.words.iter().take(word).skip(first_word);
        let words: u32 = words.map(|word| word.count_ones()).sum();
        let bits = self.words.get(word).map_or(0, |word| (word & low_bits(index % 64)).count_ones());
        blocks.saturating_add(words).saturating_add(bits)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_are_counted() {
        let mut set = PositionSet::default();
        let is_set = |index: u32| index.is_multiple_of(7) || (5000..9000).contains(&index);
        for index in (0..20_000).filter(|index| is_set(*index)) {
            set.insert(index);
            set.insert(index);
        }
        for (first, end) in [(0, 0), (0, 1), (1, 7), (63, 65), (4095, 4097), (0, 20_000), (100, 8191)] {
            let expected = (first..end).filter(|index| is_set(*index)).count();
            assert_eq!(set.count_in(first, end), expected as u32, "{first}..{end}");
        }
        assert!(set.contains(7) && !set.contains(8) && !set.contains(1 << 20));
        assert_eq!(set.iter().count(), set.count_in(0, u32::MAX) as usize);
    }
}
