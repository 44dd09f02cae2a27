//! The tax in an order, or on top of it.

use std::borrow::Cow;

use super::{List, WHOLE_PPM};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Taxes {
    /// Prices contain them; else they are added.
    pub included: bool,
    pub per: Per,
    pub round: Round,
}

/// Where a tax is rounded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Per {
    Ticket,
    /// Once for all tickets of one rate, as e-invoices want it.
    Rate,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Round {
    HalfUp,
    Down,
}

impl List {
    /// Returns the tax of these amounts, each with its rate in millionths. Tax that is added changes hands, so a
    /// corrected list rounds it to the step.
    pub fn tax(&self, amounts: &[(i64, u32)]) -> i64 {
        let is_in_steps = self.terms.is_corrected && !self.taxes.included;
        self.taxes
            .rounded(amounts, if is_in_steps { self.terms.step } else { 1 })
    }
}

impl Taxes {
    /// Returns the tax of these prices, each with its rate in millionths.
    pub fn of(&self, prices: &[(i64, u32)]) -> i64 {
        self.rounded(prices, 1)
    }

    fn rounded(&self, prices: &[(i64, u32)], step: i64) -> i64 {
        let add = |sum: i64, tax: i64| sum.saturating_add(tax);
        match self.per {
            Per::Ticket => prices
                .iter()
                .map(|(price, rate)| self.tax(*price, *rate, step))
                .fold(0, add),
            Per::Rate => {
                let mut sorted = Cow::from(prices);
                if !prices.is_sorted_by_key(|(_, rate)| *rate) {
                    sorted.to_mut().sort_by_key(|(_, rate)| *rate);
                }
                let rates = sorted.chunk_by(|a, b| a.1 == b.1);
                let taxes = rates.map(|of_rate| {
                    let sum = of_rate.iter().map(|(price, _)| *price).fold(0, add);
                    let rate = of_rate.first().map_or(0, |(_, rate)| *rate);
                    self.tax(sum, rate, step)
                });
                taxes.fold(0, add)
            }
        }
    }

    fn tax(&self, price: i64, rate_ppm: u32, step: i64) -> i64 {
        let rate = i128::from(rate_ppm);
        let whole = match self.included {
            true => i128::from(WHOLE_PPM).saturating_add(rate),
            false => i128::from(WHOLE_PPM),
        };
        let whole = whole.saturating_mul(step.into());
        let exact = i128::from(price).saturating_mul(rate);
        let rounded = match self.round {
            Round::Down => exact.checked_div_euclid(whole),
            Round::HalfUp => exact
                .saturating_mul(2)
                .saturating_add(whole)
                .checked_div_euclid(whole.saturating_mul(2)),
        };
        (rounded.unwrap_or(0) as i64).saturating_mul(step)
    }
}
