//! Finds *instalments*: bank transfers that pay only a part of an order's price, while the rest is still awaited.

use crate::orders::payments::{ChargeDisposition, ChargeName, Money, Payment};
use crate::price::ShortString;

impl Payment {
    /// Returns whether money from this provider is a booking for this payment's bank transfer.
    #[inline]
    pub fn is_transfer_at(&self, provider: ShortString) -> bool {
        self.transfer().is_some() && self.provider == provider
    }

    /// Returns the part of a bank transfer that has arrived and waits for the rest.
    pub fn instalments(&self) -> Option<(ChargeName, Money)> {
        let bookings = &self.transfer()?.bookings;
        // Find this transfer's unmatched charge. It has no refund or dispute, and no other provider (`elsewhere`).
        let charge = self.charges.iter().find(|it| {
            it.disposition == ChargeDisposition::Unmatched
                && it.history.is_none()
                && it.elsewhere.is_none()
                && bookings.iter().any(|(name, _)| *name == it.reference)
        })?;
        let name = ChargeName { provider: self.provider, reference: charge.reference.clone() };
        Some((name, charge.money))
    }

    /// Works like `instalments` for an expired hold. They are owed back, but still count until their refund begins.
    pub fn late_instalments(&self) -> Option<(ChargeName, Money)> {
        self.lapsed.as_ref()?;
        let owed = || {
            let reference = self.details.as_ref()?.owed_instalments.clone()?;
            let charge = self.charges.iter().find(|it| it.reference == reference && it.elsewhere.is_none())?;
            let is_untouched = charge.owed() == charge.money.amount && charge.dispute().is_none();
            let name = ChargeName { provider: self.provider, reference };
            (is_untouched && charge.money.amount < self.money.amount).then_some((name, charge.money))
        };
        self.instalments().or_else(owed)
    }
}
