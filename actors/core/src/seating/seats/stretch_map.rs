//! Maps a seat to its row segment (*stretch*) with a rank bitmap. At about three bits per seat, a whole stadium fits in
//! the CPU cache.

use crate::collections::prefetch::prefetch_first;

/// Covers 32 consecutive seats.
#[derive(Clone, Copy, Debug, Default)]
struct Block {
    /// A bit for each seat that begins a stretch.
    begins: u32,
    /// The number of stretches that begin before this block.
    before: u32,
}

#[derive(Clone, Debug, Default)]
pub(super) struct StretchMap {
    blocks: Vec<Block>,
    /// The stretches' indexes, in seat order.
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

    #[inline]
    pub(super) fn prefetch(&self) {
        prefetch_first(&self.blocks);
        prefetch_first(&self.stretches);
    }

    /// Returns the stretch of a seat, which must exist.
    #[inline]
    pub(super) fn get(&self, seat: u32) -> Option<u32> {
        let block = self.blocks.get((seat >> 5) as usize)?;
        // The shift is `31 - seat % 32`, which drops the bits of later seats.
        let begun = block.begins.wrapping_shl(!seat).count_ones();
        let rank = block.before.wrapping_add(begun).wrapping_sub(1);
        self.stretches.get(rank as usize).copied()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_seat_maps_to_its_stretch() {
        let firsts = [(0, 4), (1, 2), (31, 0), (32, 5), (33, 1), (159, 3)];
        let map = StretchMap::new(161, firsts.into_iter().rev().collect());
        for seat in 0..161 {
            let last = firsts.iter().rfind(|(first, _)| *first <= seat);
            assert_eq!(map.get(seat), last.map(|(_, stretch)| *stretch), "{seat}");
        }
    }
}
