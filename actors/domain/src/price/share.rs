//! Shares an amount without losing a unit.

/// A share to be: what is left over of it, and whose it is.
pub(super) type Rest = (i64, u16);

/// Shares `amount` by weight: whole units, and what is left over to the largest remainders, of equal ones to the
/// earlier. Nobody gets anything where no weight is above 0.
pub(crate) fn share(amount: i64, weights: &[i64], rests: &mut Vec<Rest>, shares: &mut Vec<i64>) {
    shares.clear();
    rests.clear();
    let whole = weights
        .iter()
        .fold(0_i64, |sum, weight| sum.saturating_add(*weight));
    let mut left = if whole == 0 { 0 } else { amount };
    for (at, weight) in (0_u16..).zip(weights) {
        let (share, rest) = divided(amount, *weight, whole);
        left = left.saturating_sub(share);
        shares.push(share);
        rests.push((rest, at));
    }
    if left <= 0 {
        return;
    }
    rests.sort_unstable_by(|(rest, at), (other, after)| other.cmp(rest).then(at.cmp(after)));
    for (_, at) in rests.iter().take(usize::try_from(left).unwrap_or(0)) {
        if let Some(share) = shares.get_mut(usize::from(*at)) {
            *share = share.saturating_add(1);
        }
    }
}

/// `a * b / by`, rounded down, and the remainder. Usual amounts need no wide division, which takes five times as long.
pub(super) fn divided(a: i64, b: i64, by: i64) -> (i64, i64) {
    // Amounts and weights are not negative, so one division tells both.
    if let Some(exact) = a.checked_mul(b).filter(|exact| *exact >= 0) {
        let quotient = exact.checked_div(by).unwrap_or(0);
        let rest = match by {
            0 => 0,
            by => exact.wrapping_sub(quotient.wrapping_mul(by)),
        };
        return (quotient, rest);
    }
    let (exact, by) = (i128::from(a).saturating_mul(b.into()), i128::from(by));
    let quotient = exact.checked_div_euclid(by).unwrap_or(0) as i64;
    (quotient, exact.checked_rem_euclid(by).unwrap_or(0) as i64)
}
