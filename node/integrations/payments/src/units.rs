//! Converts amounts for providers whose minor units differ from ISO 4217. For example, some give the Icelandic króna
//! two decimals, or the Cape Verdean escudo none.

use std::collections::BTreeMap;

/// For each currency, the provider's number of decimals minus that of ISO 4217.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Units(pub BTreeMap<String, i8>);

impl Units {
    fn extra_decimals(&self, currency: &str) -> i8 {
        self.0.iter().find(|(name, _)| name.eq_ignore_ascii_case(currency)).map_or(0, |(_, decimals)| *decimals)
    }

    /// Converts an amount to the provider's units. Returns `None` if they cannot represent it.
    pub fn to_provider(&self, currency: &str, amount: i64) -> Option<i64> {
        scale(amount, self.extra_decimals(currency))
    }

    /// Converts a provider's amount to ISO 4217 minor units. Returns `None` if they cannot represent it.
    pub fn from_provider(&self, currency: &str, amount: i64) -> Option<i64> {
        scale(amount, self.extra_decimals(currency).checked_neg()?)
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
    fn amounts_convert_exactly_or_not_at_all() {
        let units = Units([("ISK".to_owned(), 2), ("CVE".to_owned(), -2)].into());
        for (currency, iso, expected) in [
            ("EUR", 1_999, Some(1_999)),
            ("KWD", 1_250, Some(1_250)),
            ("ISK", 4_500, Some(450_000)),
            ("isk", i64::MAX, None),
            ("CVE", 150_000, Some(1_500)),
            ("CVE", 150_050, None),
        ] {
            let converted = units.to_provider(currency, iso);
            assert_eq!(converted, expected, "{currency} {iso}");
            if let Some(expected) = expected {
                assert_eq!(units.from_provider(currency, expected), Some(iso));
            }
        }
        assert_eq!(units.from_provider("ISK", 450_050), None);
    }
}
