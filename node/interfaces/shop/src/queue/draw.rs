//! Recomputes one visitor's position in the published shuffle of the lobby.
//!
//! The shuffle is a Feistel permutation with cycle walking. `draw.js` does the same in the browser.

use ring::digest::{Digest, SHA256, digest};
use siphasher::sip::SipHasher24;

const ROUNDS: u8 = 10;

/// Returns the shuffled position of the visitor who arrived at index `rank` in a lane whose lobby had `lobby_len`
/// visitors. `beacon` may be empty.
pub fn place(seed: &[u8], beacon: &[u8], lane: u8, lobby_len: u32, rank: u32) -> u32 {
    if rank >= lobby_len {
        return rank;
    }
    let mixed = hash(&[b"onsale lobby beacon", seed, beacon]);
    let seed = if beacon.is_empty() { seed } else { mixed.as_ref() };
    let key = hash(&[b"onsale lobby lane", seed, &[lane], &lobby_len.to_le_bytes()]);
    let hasher = SipHasher24::new_with_key(&std::array::from_fn(|at| key.as_ref()[at]));
    let scramble = |round: u8, half: u32, bits: u32| {
        let [a, b, c, d] = half.to_le_bytes();
        hasher.hash(&[round, a, b, c, d]) as u32 & ((1 << bits) - 1)
    };
    let bits = (32 - (lobby_len - 1).leading_zeros()).max(2);
    let low_bits = bits / 2;
    let mut number = rank;
    loop {
        let (mut low, mut high) = (number & ((1 << low_bits) - 1), number >> low_bits);
        for round in (0..ROUNDS).step_by(2) {
            low ^= scramble(round, high, low_bits);
            high ^= scramble(round + 1, low, bits - low_bits);
        }
        number = low | (high << low_bits);
        if number < lobby_len {
            return number;
        }
    }
}

fn hash(parts: &[&[u8]]) -> Digest {
    digest(&SHA256, &parts.concat())
}

#[cfg(test)]
mod tests {
    use super::place;

    #[test]
    fn draw_permutes_the_lobby_and_keeps_later_arrivals_in_order() {
        for len in [0, 1, 2, 5, 64, 300] {
            let mut places: Vec<u32> = (0..len + 3).map(|rank| place(&[7; 32], &[9; 32], 1, len, rank)).collect();
            places[..len as usize].sort_unstable();
            assert!(places.into_iter().eq(0..len + 3));
        }
    }
}
