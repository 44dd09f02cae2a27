//! A tournament tree for range-minimum queries, with one leaf for each stretch of seats.
//!
//! A key is a packed score with the stretch's index in its low bits, so keys are unique and ties go to the lowest
//! stretch.

use crate::collections::prefetch::prefetch_first;

/// The key of a stretch in which the party does not fit.
pub(super) const NO_FIT: u64 = u64::MAX;

/// The number of low key bits that hold the stretch's index, enough for `SEATS_MAX` stretches.
pub(super) const STRETCH_BITS: u32 = 24;

#[derive(Clone, Debug)]
pub struct Tree {
    /// Node 1 is the root, and node `i` is the minimum of nodes `2i` and `2i + 1`. The second half holds the leaves.
    nodes: Vec<u64>,
    /// The offset of the best seats in each stretch.
    starts: Vec<u16>,
}

impl Tree {
    pub fn new(leaves: impl ExactSizeIterator<Item = (u64, u16)>) -> Tree {
        let width = leaves.len().next_power_of_two();
        let mut nodes = vec![NO_FIT; width.saturating_mul(2)];
        let mut starts = Vec::with_capacity(leaves.len());
        for (node, (key, start)) in nodes.iter_mut().skip(width).zip(leaves) {
            *node = key;
            starts.push(start);
        }
        let mut tree = Tree { nodes, starts };
        for node in (1..width).rev() {
            let least = tree.min_child(node);
            tree.put(node, least);
        }
        tree
    }

    #[inline]
    pub fn prefetch(&self) {
        prefetch_first(&self.nodes);
        prefetch_first(&self.starts);
    }

    fn width(&self) -> usize {
        self.nodes.len() >> 1
    }

    fn at(&self, node: usize) -> u64 {
        self.nodes.get(node).copied().unwrap_or(NO_FIT)
    }

    fn put(&mut self, node: usize, key: u64) {
        if let Some(slot) = self.nodes.get_mut(node) {
            *slot = key;
        }
    }

    fn min_child(&self, node: usize) -> u64 {
        self.at(node.wrapping_mul(2)).min(self.at(node.wrapping_mul(2) | 1))
    }

    pub(super) fn leaf(&self, stretch: u32) -> u64 {
        self.at(self.width().wrapping_add(stretch as usize))
    }

    pub fn start(&self, stretch: u32) -> u16 {
        self.starts.get(stretch as usize).copied().unwrap_or(0)
    }

    #[inline]
    pub fn set(&mut self, stretch: u32, key: u64, start: u16) {
        if let Some(slot) = self.starts.get_mut(stretch as usize) {
            *slot = start;
        }
        let mut node = self.width().wrapping_add(stretch as usize);
        if self.at(node) == key {
            return;
        }
        self.put(node, key);
        let mut least = key;
        while node > 1 {
            least = least.min(self.at(node ^ 1));
            node >>= 1;
            // If this node is unchanged, so are its ancestors.
            if self.at(node) == least {
                return;
            }
            self.put(node, least);
        }
    }

    /// Returns the lowest key of the stretches in `first..end`.
    #[inline]
    pub(super) fn range_min(&self, (first, end): (u32, u32)) -> u64 {
        let mut low = self.width().wrapping_add(first as usize);
        let mut high = self.width().wrapping_add(end as usize);
        let mut least = NO_FIT;
        while low < high {
            if low & 1 == 1 {
                least = least.min(self.at(low));
                low = low.wrapping_add(1);
            }
            if high & 1 == 1 {
                high = high.wrapping_sub(1);
                least = least.min(self.at(high));
            }
            low >>= 1;
            high >>= 1;
        }
        least
    }

    pub(super) fn is_consistent(&self) -> bool {
        (1..self.width()).all(|node| self.at(node) == self.min_child(node))
    }
}

pub(super) fn stretch_of(key: u64) -> u32 {
    (key & ((1 << STRETCH_BITS) - 1)) as u32
}
