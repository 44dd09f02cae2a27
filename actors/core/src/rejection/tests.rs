//! Checks that rejections survive packing, and that their encoding in state digests is stable.

use super::*;
use crate::digest_words::rejection_words;

fn every_rejection() -> impl Iterator<Item = Rejection> {
    Rejection::NUMBERS.iter().filter_map(|reason| {
        let unpack = |a| Rejection::unpack(Packed { reason: *reason, section: 7, seat: 99, a, b: 3 });
        // Fall back to a small value for rejections that store a `Phase` in `a`.
        unpack(5 << 32 | 2).or_else(|| unpack(2))
    })
}

#[test]
fn every_rejection_round_trips() {
    for rejection in every_rejection() {
        assert_eq!(Rejection::unpack(rejection.pack()), Some(rejection));
    }
    assert_eq!(every_rejection().count(), Rejection::NUMBERS.len());
    assert_eq!(Rejection::unpack(Packed::default()), None);
}

#[test]
fn numbers_have_no_gap() {
    let from_one = 1..=Rejection::NUMBERS.len() as u16;
    assert!(Rejection::NUMBERS.iter().copied().eq(from_one));
}

#[test]
fn digest_encoding_is_stable() {
    // The first release had 49 rejections. Later ones were appended.
    let words = every_rejection().take(49).flat_map(rejection_words);
    let hash = words.fold(0_u64, |hash, word| (hash.rotate_left(7) ^ word).wrapping_mul(0x9E37_79B9_7F4A_7C15));
    assert_eq!(hash, 16_609_068_567_955_998_205);
}
