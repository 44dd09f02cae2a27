//! Splits an amount of money in proportion to weights, without losing a minor unit to rounding.

/// The remainder of a share's division, and the share's index.
pub(super) type Remainder = (i64, u16);

/// Splits `amount` by weight into `shares`. Each share is rounded down, and the leftover units go to the largest
/// remainders, with ties going to the earlier share. If all weights are 0, so are all shares. `remainders` is scratch
/// space.
pub(crate) fn share(amount: i64, weights: &[i64], remainders: &mut Vec<Remainder>, shares: &mut Vec<i64>) {
    shares.clear();
    remainders.clear();
    let total_weight = weights.iter().copied().fold(0, i64::saturating_add);
    let mut left = if total_weight == 0 { 0 } else { amount };
    for (index, weight) in (0_u16..).zip(weights) {
        let (share, remainder) = mul_div_rem(amount, *weight, total_weight);
        left = left.saturating_sub(share);
        shares.push(share);
        remainders.push((remainder, index));
    }
    if left <= 0 {
        return;
    }
    remainders.sort_unstable_by_key(|&(remainder, index)| (core::cmp::Reverse(remainder), index));
    for (_, index) in remainders.iter().take(usize::try_from(left).unwrap_or(0)) {
        if let Some(share) = shares.get_mut(usize::from(*index)) {
            *share = share.saturating_add(1);
        }
    }
}

/// Returns `a * b / divisor`, rounded down, and the remainder. Typical amounts avoid 128-bit division, which is five
/// times slower.
pub(super) fn mul_div_rem(a: i64, b: i64, divisor: i64) -> (i64, i64) {
    // Amounts and weights are not negative, so one division gives both results.
    if let Some(product) = a.checked_mul(b).filter(|product| *product >= 0) {
        let quotient = product.checked_div(divisor).unwrap_or(0);
        let remainder = match divisor {
            0 => 0,
            divisor => product.wrapping_sub(quotient.wrapping_mul(divisor)),
        };
        return (quotient, remainder);
    }
    let (product, divisor) = (i128::from(a).saturating_mul(b.into()), i128::from(divisor));
    let quotient = product.checked_div_euclid(divisor).unwrap_or(0) as i64;
    (quotient, product.checked_rem_euclid(divisor).unwrap_or(0) as i64)
}
