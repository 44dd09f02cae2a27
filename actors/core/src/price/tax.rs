//! Calculates an order's tax, which is either included in its prices or added to them.

use std::borrow::Cow;

use super::{List, WHOLE_PPM};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Taxes {
    /// Whether prices include tax. Otherwise tax is added to them.
    pub included: bool,
    pub per: TaxRoundingLevel,
    pub round: TaxRounding,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TaxRoundingLevel {
    Ticket,
    /// Once for all tickets with the same rate, as e-invoices require.
    Rate,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TaxRounding {
    HalfUp,
    Down,
}

impl List {
    /// Returns the tax on these amounts, each paired with its rate in millionths. Added tax is part of the amount to
    /// pay, so it is rounded to the list's price step. Older lists, which lack `is_corrected`, round to the minor unit.
    pub fn tax(&self, amounts: &[(i64, u32)]) -> i64 {
        let uses_step = self.terms.is_corrected && !self.taxes.included;
        self.taxes.total_tax(amounts, if uses_step { self.terms.step } else { 1 })
    }
}

impl Taxes {
    /// Returns the tax on these prices, each paired with its rate in millionths.
    pub fn of(&self, prices: &[(i64, u32)]) -> i64 {
        self.total_tax(prices, 1)
    }

    fn total_tax(&self, prices: &[(i64, u32)], step: i64) -> i64 {
        let add = i64::saturating_add;
        match self.per {
            TaxRoundingLevel::Ticket => prices.iter().map(|(price, rate)| self.tax(*price, *rate, step)).fold(0, add),
            TaxRoundingLevel::Rate => {
                let mut sorted = Cow::from(prices);
                if !prices.is_sorted_by_key(|(_, rate)| *rate) {
                    sorted.to_mut().sort_by_key(|(_, rate)| *rate);
                }
                let rates = sorted.chunk_by(|(_, a), (_, b)| a == b);
                let taxes = rates.map(|group| {
                    let sum = group.iter().map(|(price, _)| *price).fold(0, add);
                    let rate = group.first().map_or(0, |(_, rate)| *rate);
                    self.tax(sum, rate, step)
                });
                taxes.fold(0, add)
            }
        }
    }

    /// Returns the tax on one price, rounded to a multiple of `step`.
    fn tax(&self, price: i64, rate_ppm: u32, step: i64) -> i64 {
        let rate = i128::from(rate_ppm);
        let divisor = if self.included { i128::from(WHOLE_PPM).saturating_add(rate) } else { i128::from(WHOLE_PPM) };
        let divisor = divisor.saturating_mul(step.into());
        let product = i128::from(price).saturating_mul(rate);
        let rounded = match self.round {
            TaxRounding::Down => product.checked_div_euclid(divisor),
            TaxRounding::HalfUp => {
                product.saturating_mul(2).saturating_add(divisor).checked_div_euclid(divisor.saturating_mul(2))
            }
        };
        (rounded.unwrap_or(0) as i64).saturating_mul(step)
    }
}
