//! Providers that count a currency otherwise than ISO 4217 does: some give the Icelandic króna two decimals, some the
//! Cape Verdean escudo none.

use std::collections::BTreeMap;

/// By currency, how many decimals more a provider has than ISO 4217; fewer are below 0.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Units(pub BTreeMap<String, i8>);

impl Units {
    fn more(&self, currency: &str) -> i8 {
        let known = self
            .0
            .iter()
            .find(|(name, _)| name.eq_ignore_ascii_case(currency));
        known.map_or(0, |(_, more)| *more)
    }

    /// Returns an amount as the provider counts it; `None`: it cannot be charged there.
    pub fn to_provider(&self, currency: &str, amount: i64) -> Option<i64> {
        scale(amount, self.more(currency))
    }

    /// Returns an amount that the provider names as we count it; `None`: it is no whole number of ours.
    pub fn from_provider(&self, currency: &str, amount: i64) -> Option<i64> {
        scale(amount, self.more(currency).checked_neg()?)
    }
}

fn scale(amount: i64, decimals: i8) -> Option<i64> {
    let factor = 10_i64.checked_pow(decimals.unsigned_abs().into())?;
    match decimals {
        0.. => amount.checked_mul(factor),
        _ => (amount % factor == 0).then_some(amount / factor),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_amount_is_the_same_money_on_both_sides() {
        let units = Units([("ISK".to_owned(), 2), ("CVE".to_owned(), -2)].into());
        for (currency, ours, theirs) in [
            ("EUR", 1_999, Some(1_999)),
            ("KWD", 1_250, Some(1_250)),
            ("ISK", 4_500, Some(450_000)),
            ("isk", i64::MAX, None),
            ("CVE", 150_000, Some(1_500)),
            ("CVE", 150_050, None),
        ] {
            assert_eq!(
                units.to_provider(currency, ours),
                theirs,
                "{currency} {ours}"
            );
            if let Some(theirs) = theirs {
                assert_eq!(units.from_provider(currency, theirs), Some(ours));
            }
        }
        assert_eq!(units.from_provider("ISK", 450_050), None);
    }
}
