//! Helpers for bitmaps of 64-bit words.

/// Returns the indexes of the set bits, in ascending order.
pub(crate) fn set_bits(words: &[u64]) -> impl Iterator<Item = u32> {
    (0_u32..).step_by(64).zip(words).flat_map(|(base, word)| {
        let mut remaining = *word;
        core::iter::from_fn(move || {
            if remaining == 0 {
                return None;
            }
            let bit = remaining.trailing_zeros();
            remaining &= remaining.wrapping_sub(1);
            Some(base.wrapping_add(bit))
        })
    })
}

/// Returns a mask of the lowest `count` bits. All bits are set if `count` is 64 or more.
pub(crate) fn low_bits(count: u32) -> u64 {
    u64::MAX.checked_shr(64_u32.saturating_sub(count)).unwrap_or(0)
}
