//! Looks up currencies by code, and formats amounts.

use onsale_units::Message;
use serde::Serialize;

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Currency {
    /// The ISO 4217 code.
    pub code: String,
    /// The number of decimals in ISO 4217. A payment provider may use a different number.
    pub exponent: u32,
    /// The smallest amount that can be charged, in minor units.
    pub step: i64,
}

impl Currency {
    /// Finds a currency by its code, ignoring case.
    pub fn from_code(code: &str) -> Option<Currency> {
        let code = code.trim().to_ascii_uppercase();
        let exponent = onsale_units::currency::exponent(&code)?;
        Some(Currency { code, exponent, step: 1 })
    }

    /// Writes minor units as `-12.50`.
    pub fn format_amount(&self, amount: i64) -> String {
        let sign = if amount < 0 { "-" } else { "" };
        let unit = 10_u64.pow(self.exponent);
        let (whole, part) = (amount.unsigned_abs() / unit, amount.unsigned_abs() % unit);
        match self.exponent {
            0 => format!("{sign}{whole}"),
            digits => format!("{sign}{whole}.{part:0width$}", width = digits as usize),
        }
    }

    pub(crate) fn step_error(&self, amount: i64) -> Option<Message> {
        (amount % self.step != 0)
            .then(|| onsale_units::message!("terms.step", self.format_amount(amount), self.format_amount(self.step)))
    }
}

#[cfg(test)]
mod tests {
    use crate::PriceList;

    #[test]
    fn only_a_stored_list_may_have_a_withdrawn_currency() {
        let text = "currency = 'BGN'\ntype = { id = 'adult' }\nprices = { Any = 50 }";
        assert_eq!(PriceList::read_stored(text, |_| None).unwrap().list.decimals, 2);
        assert!(PriceList::read(text, |_| None).is_err_and(|errors| errors.join("; ").into_text().contains("use EUR")));
    }
}
