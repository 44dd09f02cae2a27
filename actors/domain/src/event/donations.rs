//! The terms of a sale that takes donations. Its price list has the limits of the amount.

use onsale_core::price::AMOUNT_MAX;
use onsale_core::stored;

use crate::sale::Sale;

pub const SUGGESTED_MAX: usize = 6;
pub const DECLARATION_BYTES_MAX: usize = 1_000;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DonationTerms {
    /// The amounts that a donor is offered, in minor units and ascending.
    pub suggested: Vec<i64>,
    /// The wording of the tax declaration that a donor can make, or empty.
    pub declaration: String,
}

stored!(DonationTerms: suggested declaration);

/// The amounts that can be donated now, in minor units.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DonationLimits {
    pub least: i64,
    pub most: i64,
    pub step: i64,
}

impl DonationTerms {
    pub fn is_valid(&self) -> bool {
        self.suggested.len() <= SUGGESTED_MAX
            && self.suggested.is_sorted_by(|a, b| a < b)
            && self.suggested.iter().all(|amount| (1..=AMOUNT_MAX).contains(amount))
            && self.declaration.len() <= DECLARATION_BYTES_MAX
    }

    /// Returns the suggested amounts that are still allowed, because the price list can change after the terms.
    pub fn suggested_within(&self, limits: DonationLimits) -> Vec<i64> {
        Vec::from_iter(self.suggested.iter().copied().filter(|amount| limits.allow(*amount)))
    }
}

impl DonationLimits {
    pub fn allow(self, amount: i64) -> bool {
        amount == self.least || (self.least..=self.most).contains(&amount) && amount.checked_rem(self.step) == Some(0)
    }
}

impl Sale {
    pub fn donation_terms(&self) -> Option<&DonationTerms> {
        self.extensions.donations.as_deref()
    }

    /// Returns `None` unless the price list suits donations.
    pub fn donation_limits(&self) -> Option<DonationLimits> {
        let (_, prices) = self.price_list().filter(|(_, it)| it.list.suits_donations())?;
        let (least, up_to) = (prices.list.list_price(0, 0)?, prices.list.types.first()?.pay_up_to?);
        Some(DonationLimits { least, most: up_to.max(least), step: prices.list.terms.step() })
    }
}
