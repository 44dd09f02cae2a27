//! A fast, non-cryptographic mixing function (a folded multiply), used by the rolling state digest and the hash tables.

use sha2::{Digest as _, Sha256};

const A: u64 = 0x9E37_79B9_7F4A_7C15;
const B: u64 = 0xD6E8_FEB8_6659_FD93;

/// Mixes two words; every bit of both reaches every bit of the result.
#[inline]
pub fn mix(a: u64, b: u64) -> u64 {
    let product = u128::from(a ^ A).wrapping_mul(u128::from(b ^ B));
    (product as u64) ^ ((product >> 64) as u64)
}

pub(crate) fn hash_id(seed: u64, id: u128) -> u64 {
    // The second round spreads the high bits, which select the slot in a table.
    mix(mix(id as u64 ^ seed, (id >> 64) as u64), seed)
}

pub fn hash_key(text: impl AsRef<[u8]>) -> u128 {
    let hash: [u8; 32] = Sha256::digest(text).into();
    u128::from_le_bytes(hash.first_chunk().copied().unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn adjacent_ids_hash_far_apart() {
        let distance = (hash_id(7, 1) ^ hash_id(7, 2)).count_ones();
        assert!(distance > 12, "only {distance} bits differ");
    }
}
