//! Shuffles the waiting room's lobby with a keyed permutation of `[0, n)`. It maps an arrival *rank* to a queue *place*
//! and back with a few hashes, without storing a list.
//!
//! It is a near-balanced Feistel network over the fewest bits that hold `n` values, with ten rounds as in FF1 (NIST SP
//! 800-38G) and SipHash-2-4 as the round function. An out-of-range result is permuted again, for fewer than two passes
//! on average ("cycle walking": Black and Rogaway, *Ciphers with Arbitrary Finite Domains*, 2002). Anyone who knows the
//! seed can compute it: see `Seed::key`.

use core::hash::Hasher as _;

use siphasher::sip::SipHasher24;

const ROUNDS: u8 = 10;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Key(pub u64, pub u64);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Permutation {
    key: Key,
    len: u32,
    /// The widths of the two Feistel halves.
    low_bits: u32,
    high_bits: u32,
}

impl Permutation {
    pub fn new(key: Key, len: u32) -> Permutation {
        let last = len.saturating_sub(1);
        let bits = 32_u32.saturating_sub(last.leading_zeros()).max(2);
        let low_bits = bits >> 1;
        Permutation { key, len, low_bits, high_bits: bits.saturating_sub(low_bits) }
    }

    /// Returns the shuffled place of `rank`. Values outside the range map to themselves.
    pub fn place(&self, rank: u32) -> u32 {
        self.walk(rank, |number| (0..ROUNDS).fold(self.split(number), |halves, round| self.round(halves, round)))
    }

    /// The inverse of `place`.
    pub fn rank(&self, place: u32) -> u32 {
        self.walk(place, |number| (0..ROUNDS).rev().fold(self.split(number), |halves, round| self.round(halves, round)))
    }

    /// Repeats `permute` until the result is in range. This terminates because the cycle leads back to `from`.
    fn walk(&self, from: u32, permute: impl Fn(u32) -> (u32, u32)) -> u32 {
        if from >= self.len {
            return from;
        }
        let mut number = from;
        loop {
            let (low, high) = permute(number);
            number = low | high.wrapping_shl(self.low_bits);
            if number < self.len {
                return number;
            }
        }
    }

    fn split(&self, number: u32) -> (u32, u32) {
        (number & mask(self.low_bits), number.wrapping_shr(self.low_bits))
    }

    /// XORs one half with a hash of the other. Each round is its own inverse.
    fn round(&self, (low, high): (u32, u32), round: u8) -> (u32, u32) {
        match round & 1 {
            0 => (low ^ self.hash(round, high) & mask(self.low_bits), high),
            _ => (low, high ^ self.hash(round, low) & mask(self.high_bits)),
        }
    }

    /// SipHash-2-4 of five bytes: the round, and the half as a little-endian u32.
    fn hash(&self, round: u8, half: u32) -> u32 {
        let [b0, b1, b2, b3] = half.to_le_bytes();
        let mut hasher = SipHasher24::new_with_keys(self.key.0, self.key.1);
        hasher.write(&[round, b0, b1, b2, b3]);
        hasher.finish() as u32
    }
}

fn mask(bits: u32) -> u32 {
    u32::MAX.checked_shr(32_u32.saturating_sub(bits)).unwrap_or(0)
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

    #[test]
    fn mapping_is_a_bijection() {
        for len in (0..600).chain([4095, 4096, 4097, 65_537]) {
            let permutation = Permutation::new(Key(1, u64::from(len)), len);
            let mut taken = vec![false; len as usize];
            for rank in 0..len {
                let place = permutation.place(rank);
                assert!(place < len, "{rank} of {len} leads to {place}");
                assert!(!core::mem::replace(&mut taken[place as usize], true));
                assert_eq!(permutation.rank(place), rank);
            }
        }
    }

    #[test]
    fn largest_size_round_trips() {
        let permutation = Permutation::new(Key(3, 4), u32::MAX);
        for rank in (0..u32::MAX).step_by(98_765_432) {
            assert_eq!(permutation.rank(permutation.place(rank)), rank);
        }
    }

    /// Runs a chi-squared test on the places of 24 visitors over 48,000 seeds.
    #[test]
    fn every_place_is_equally_likely() {
        const LEN: u32 = 24;
        const SEEDS: u64 = 48_000;
        let mut counts = vec![[0_u32; LEN as usize]; LEN as usize];
        for seed in 0..SEEDS {
            let permutation = Permutation::new(Key(seed, 77), LEN);
            for rank in 0..LEN {
                counts[rank as usize][permutation.place(rank) as usize] += 1;
            }
        }
        let expected = SEEDS as f64 / f64::from(LEN);
        for (rank, counts) in counts.iter().enumerate() {
            let chi_squared: f64 = counts.iter().map(|count| (f64::from(*count) - expected).powi(2) / expected).sum();
            // With 23 degrees of freedom, each rank exceeds 55 with a probability of 2 in 10,000.
            assert!(chi_squared < 55.0, "rank {rank}: {chi_squared}");
        }
    }

    #[test]
    fn neighbours_are_separated() {
        let permutation = Permutation::new(Key(5, 6), 100_000);
        let gap = |a: u32, b: u32| permutation.place(a).abs_diff(permutation.place(b));
        let adjacent = (1..100_000_u32).filter(|&n| gap(n, n - 1) == 1).count();
        // About two pairs are expected to stay adjacent by chance.
        assert!(adjacent < 12, "{adjacent} pairs");
    }
}
