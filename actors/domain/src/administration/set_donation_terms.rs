//! `SetDonationTerms`: makes an unused event a sale of donations, or changes the terms of one.

use std::sync::Arc;

use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, success};
use crate::event::donations::DonationTerms;
use crate::sale::Sale;

impl Sale {
    /// Returns whether the sale takes donations, or can begin to. Tickets that were sold must not become donations.
    pub fn can_take_donations(&self) -> bool {
        self.donation_terms().is_some()
            || self.kind().is_event()
                && self.orders_placed() == 0
                && self.seating.holds().next().is_none()
                && self.donation_limits().is_some()
    }

    pub(crate) fn set_donation_terms(&mut self, terms: &Arc<DonationTerms>) -> CommandResult {
        self.check_no_import()?;
        if !terms.is_valid() || !self.can_take_donations() {
            return Err(Rejection::RulesInvalid);
        }

        self.checks_passed = true;
        self.extensions.donations = Some(Arc::clone(terms));
        success()
    }
}
