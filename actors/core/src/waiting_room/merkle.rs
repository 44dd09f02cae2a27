//! A Merkle tree over the visitors who joined before the sale opened, so that each can verify being in the shuffle.
//!
//! It follows RFC 6962, section 2.1, with SHA-256. Leaves and nodes have different prefixes, so one cannot pass for the
//! other. Appending takes two hashes on average. Only the roots of complete subtrees are stored, which is about 32
//! bytes per thousand leaves.

use sha2::{Digest as _, Sha256};

pub type Hash = [u8; 32];

/// The root of every `1 << BLOCK_BITS` leaves is stored, which bounds the leaves that a proof has to rehash.
const BLOCK_BITS: u32 = 10;

pub fn leaf_hash(leaf: &[u8]) -> Hash {
    Sha256::new().chain_update([0]).chain_update(leaf).finalize().into()
}

fn node_hash(left: &Hash, right: &Hash) -> Hash {
    Sha256::new().chain_update([1]).chain_update(left).chain_update(right).finalize().into()
}

/// An append-only Merkle tree.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tree {
    len: u64,
    /// Entry `i` is the root of a complete subtree of `1 << i` leaves, if bit `i` of `len` is set.
    peaks: Vec<Option<Hash>>,
    /// The roots of all complete blocks.
    blocks: Vec<Hash>,
}

impl Tree {
    pub fn len(&self) -> u64 {
        self.len
    }

    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    pub fn push(&mut self, leaf: Hash) {
        let mut hash = leaf;
        let mut level = 0_u32;
        self.len = self.len.saturating_add(1);
        // Merge subtrees of equal size, like the carries of a binary increment.
        loop {
            if level == BLOCK_BITS {
                self.blocks.push(hash);
            }
            match self.peaks.get_mut(level as usize) {
                None => {
                    self.peaks.push(Some(hash));
                    return;
                }
                Some(peak) => match peak.take() {
                    None => {
                        *peak = Some(hash);
                        return;
                    }
                    Some(left) => hash = node_hash(&left, &hash),
                },
            }
            level = level.saturating_add(1);
        }
    }

    /// Returns the root hash. For an empty tree, that is the hash of the empty string.
    pub fn root(&self) -> Hash {
        let mut peaks = self.peaks.iter().flatten();
        let Some(first) = peaks.next() else {
            return Sha256::digest([]).into();
        };
        // Smaller subtrees hold later leaves, so they go on the right: 7 leaves combine as (4, (2, 1)).
        peaks.fold(*first, |right, left| node_hash(left, &right))
    }

    /// Returns a leaf's inclusion proof (RFC 6962, 2.1.1). `leaf` must return the hash of the leaf at an index.
    pub fn path(&self, index: u64, leaf: impl Fn(u64) -> Hash) -> Option<Vec<Hash>> {
        if index >= self.len {
            return None;
        }
        let mut path = Vec::new();
        let (mut first, mut end) = (0, self.len);
        while end.saturating_sub(first) > 1 {
            let middle = first.saturating_add(left_len(end.saturating_sub(first)));
            if index < middle {
                path.push(self.subtree(middle, end, &leaf));
                end = middle;
            } else {
                path.push(self.subtree(first, middle, &leaf));
                first = middle;
            }
        }
        path.reverse();
        Some(path)
    }

    fn subtree(&self, first: u64, end: u64, leaf: &impl Fn(u64) -> Hash) -> Hash {
        let len = end.saturating_sub(first);
        if len == 1 {
            return leaf(first);
        }
        if len == 1 << BLOCK_BITS
            && let Some(block) = self.blocks.get((first >> BLOCK_BITS) as usize)
        {
            return *block;
        }
        let middle = first.saturating_add(left_len(len));
        node_hash(&self.subtree(first, middle, leaf), &self.subtree(middle, end, leaf))
    }
}

/// Returns the largest power of two below `len`, which must be at least 2.
fn left_len(len: u64) -> u64 {
    1_u64.wrapping_shl(63_u32.saturating_sub(len.saturating_sub(1).leading_zeros()))
}

/// Verifies an inclusion proof for the leaf at `index` in a tree of `len` leaves (RFC 9162, 2.1.3.2).
pub fn is_included(leaf: Hash, index: u64, len: u64, path: &[Hash], root: &Hash) -> bool {
    if index >= len {
        return false;
    }
    // Climb to the root. `at` is the node's index in its level, and `last` is that level's last index.
    let (mut at, mut last) = (index, len.saturating_sub(1));
    let mut hash = leaf;
    for sibling in path {
        if last == 0 {
            return false;
        }
        if at & 1 == 1 || at == last {
            hash = node_hash(sibling, &hash);
            // A last node with an even index has no sibling in its level. Skip the levels that it rose unchanged.
            while at & 1 == 0 && at != 0 {
                at >>= 1;
                last >>= 1;
            }
        } else {
            hash = node_hash(&hash, sibling);
        }
        at >>= 1;
        last >>= 1;
    }
    last == 0 && hash == *root
}

#[cfg(test)]
// Tests may panic and use plain arithmetic.
#[allow(
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    clippy::integer_division,
    clippy::float_arithmetic,
    clippy::unwrap_used
)]
mod tests {
    use super::*;

    fn leaf(index: u64) -> Hash {
        leaf_hash(&index.to_le_bytes())
    }

    /// Implements the definition in RFC 6962 literally.
    fn rfc_root(leaves: &[Hash]) -> Hash {
        match leaves {
            [] => Sha256::digest([]).into(),
            [only] => *only,
            _ => {
                let split = leaves.len().next_power_of_two() / 2;
                node_hash(&rfc_root(&leaves[..split]), &rfc_root(&leaves[split..]))
            }
        }
    }

    #[test]
    fn root_matches_rfc_definition() {
        let mut tree = Tree::default();
        let mut leaves = Vec::new();
        for index in 0..200 {
            assert_eq!(tree.root(), rfc_root(&leaves), "{index} leaves");
            tree.push(leaf(index));
            leaves.push(leaf(index));
        }
    }

    /// Uses the first Certificate Transparency test vectors.
    #[test]
    fn root_matches_test_vectors() {
        let hex = |hash: Hash| hash.map(|byte| format!("{byte:02x}")).concat();
        let mut tree = Tree::default();
        assert!(hex(tree.root()).starts_with("e3b0c44298fc1c14"));
        tree.push(leaf_hash(b""));
        assert!(hex(tree.root()).starts_with("6e340b9cffb37a98"));
        tree.push(leaf_hash(&[0]));
        assert!(hex(tree.root()).starts_with("fac54203e7cc696c"));
    }

    #[test]
    fn proof_verifies_only_its_own_leaf() {
        for len in [1, 2, 3, 7, 8, 9, 1023, 1024, 1025, 3000] {
            let mut tree = Tree::default();
            (0..len).for_each(|index| tree.push(leaf(index)));
            let root = tree.root();
            for index in (0..len).step_by((len as usize / 40).max(1)) {
                let path = tree.path(index, leaf).unwrap();
                assert!(is_included(leaf(index), index, len, &path, &root));
                assert!(!is_included(leaf(index + 1), index, len, &path, &root));
                assert!(!is_included(leaf(index), index + 1, len, &path, &root));
                for at in 0..path.len() {
                    let mut other = path.clone();
                    other[at][7] ^= 1;
                    assert!(!is_included(leaf(index), index, len, &other, &root));
                }
                let short = path.get(1..).unwrap_or_default();
                assert_eq!(is_included(leaf(index), index, len, short, &root), len == 1);
            }
            assert_eq!(tree.path(len, leaf), None);
        }
    }
}
