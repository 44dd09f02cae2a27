//! Finds the stretch of a seat, in some three bits a seat: a stadium's map stays in the processor's cache.

use crate::warm::warm_first;

/// 32 seats that follow one another.
#[derive(Clone, Copy, Debug, Default)]
struct Block {
    /// The seats that begin a stretch, as bits.
    begins: u32,
    /// The stretches that begin before the block.
    before: u32,
}

#[derive(Clone, Debug, Default)]
pub(super) struct StretchMap {
    blocks: Vec<Block>,
    /// The numbers of the stretches, in the sequence of their seats.
    stretches: Vec<u32>,
}

impl StretchMap {
    /// Takes the first seat and the number of each stretch. Seats are numbered over the whole venue.
    pub(super) fn new(seats: u32, mut firsts: Vec<(u32, u32)>) -> StretchMap {
        firsts.sort_unstable();
        let mut blocks = vec![Block::default(); seats.div_ceil(32) as usize];
        for (seat, _) in &firsts {
            if let Some(block) = blocks.get_mut((seat >> 5) as usize) {
                block.begins |= 1_u32.wrapping_shl(*seat);
            }
        }
        let mut before = 0;
        for block in &mut blocks {
            block.before = before;
            before = before.saturating_add(block.begins.count_ones());
        }
        let stretches = firsts.iter().map(|(_, stretch)| *stretch).collect();
        StretchMap { blocks, stretches }
    }

    /// See `Sale::warm`.
    #[inline]
    pub(super) fn warm(&self) {
        warm_first(&self.blocks);
        warm_first(&self.stretches);
    }

    /// Returns the stretch of a seat that the venue has.
    #[inline]
    pub(super) fn get(&self, seat: u32) -> Option<u32> {
        let block = self.blocks.get((seat >> 5) as usize)?;
        let begun = block.begins.wrapping_shl(!seat).count_ones();
        let place = block.before.wrapping_add(begun).wrapping_sub(1);
        self.stretches.get(place as usize).copied()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_seat_is_in_the_last_stretch_that_begins_up_to_it() {
        let firsts = [(0, 4), (1, 2), (31, 0), (32, 5), (33, 1), (159, 3)];
        let map = StretchMap::new(161, firsts.into_iter().rev().collect());
        for seat in 0..161 {
            let last = firsts.iter().rfind(|(first, _)| *first <= seat);
            assert_eq!(map.get(seat), last.map(|(_, stretch)| *stretch), "{seat}");
        }
    }
}
