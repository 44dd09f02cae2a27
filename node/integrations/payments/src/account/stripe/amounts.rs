//! Converts amounts to and from Stripe's units, checks Stripe's minimums, and computes a platform's fee.

use serde::{Deserialize, Serialize};

use crate::account::text::{format_hundredths, missing};
use crate::account::{Failure, PaymentTerms};

/// A connected account of a Stripe Connect platform. Charges are made directly on that account, with the platform's key.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Connect {
    /// The account's ID, `acct_…`.
    pub account: String,
    /// The platform's share of each payment, in hundredths of a percent.
    #[serde(default)]
    pub fee_basis_points: u32,
    /// The platform's fee for each payment, in minor units of that payment's currency.
    #[serde(default)]
    pub fee_fixed: i64,
}

impl Connect {
    /// Returns the minor units of which a fee, like any amount, must be a multiple.
    pub fn fee_step(currency: &str) -> i64 {
        match currency {
            "BHD" | "JOD" | "KWD" | "OMR" | "TND" => 10,
            "MGA" => 100,
            _ => 1,
        }
    }

    /// Returns the platform's fee, rounded down to an amount that Stripe accepts. It never exceeds the payment.
    pub fn fee(&self, terms: &PaymentTerms) -> i64 {
        let share = terms.amount.saturating_mul(self.fee_basis_points.into()) / 10_000;
        let fee = share.saturating_add(self.fee_fixed).min(terms.amount).max(0);
        fee - fee % Self::fee_step(&terms.currency)
    }
}

/// Converts the amount of a new payment, unless it is below the minimum at docs.stripe.com/currencies. For other
/// currencies the minimum depends on the exchange rate, and Stripe checks it.
pub(crate) fn chargeable(amount: i64, currency: &str) -> Result<i64, Failure> {
    let minimum = match currency {
        "GBP" => 30,
        "AUD" | "BRL" | "CAD" | "CHF" | "EUR" | "INR" | "JPY" | "NZD" | "SGD" | "USD" => 50,
        "AED" | "MYR" | "PLN" | "RON" => 200,
        "DKK" => 250,
        "NOK" | "SEK" => 300,
        "HKD" => 400,
        "MXN" | "THB" => 1_000,
        "CZK" => 1_500,
        "HUF" => 17_500,
        _ => 1,
    };
    if amount < minimum {
        let minimum = if currency == "JPY" { minimum.to_string() } else { format_hundredths(minimum) };
        return Err(Failure::Refused(format!("amount_too_small: Stripe's minimum is {minimum} {currency}")));
    }
    to_stripe(amount, currency)
}

/// Returns the same value as a number of Stripe's units and as a number of ISO 4217 minor units.
fn ratio(currency: &str) -> (i64, i64) {
    match currency {
        "ISK" | "UGX" => (100, 1),
        "MGA" => (1, 100),
        _ => (1, 1),
    }
}

pub(crate) fn to_stripe(amount: i64, currency: &str) -> Result<i64, Failure> {
    let (stripe_units, iso_units) = ratio(currency);
    let step = Connect::fee_step(currency);
    let converted = (amount / iso_units).checked_mul(stripe_units).filter(|_| amount % step == 0);
    converted.ok_or_else(|| Failure::Refused(format!("{currency} amounts must be multiples of {step} minor units")))
}

pub(crate) fn from_stripe(amount: i64, currency: &str) -> Result<i64, Failure> {
    let (stripe_units, iso_units) = ratio(currency);
    let converted = (amount / stripe_units).checked_mul(iso_units).filter(|_| amount % stripe_units == 0);
    converted.ok_or_else(|| missing("an amount"))
}
