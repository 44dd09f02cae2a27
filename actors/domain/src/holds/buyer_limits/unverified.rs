//! Keeps an order that a stranger may have placed from locking out the verified owner of its email address.
//!
//! Such an order still counts against every unverified checkout, and a verified one counts against all. One person can
//! therefore get their limit at most twice.

use onsale_core::features::Feature;
use onsale_core::ids::OrderId;

use super::EmailTags;
use super::claims::{Claim, Standing};
use crate::sale::Sale;

impl Sale {
    /// Records whether the buyer has proved an order's address, if a limit counts the order.
    pub(crate) fn note_verification(&mut self, order: OrderId, is_verified: bool) {
        let purchase = self.order_book().first_order(order);
        if !is_verified && self.has(Feature::UnverifiedOrders) && self.has_person_limits() {
            self.corrections_mut().unverified.insert(purchase);
        } else if is_verified && self.extensions.corrections.unverified.contains(&purchase) {
            self.corrections_mut().unverified.remove(&purchase);
        }
    }

    /// Returns whether an order is unverified, and either uses an alias of the owner's address or was disowned by them.
    /// An unpaid order never qualifies, because the owner can cancel it.
    pub(super) fn may_be_from_stranger(&self, claim: &Claim<'_>, owner: EmailTags) -> bool {
        let is_alias = || self.contact_entry(claim.order).is_some_and(|it| it.envelope.tags.mail != owner.mail);
        claim.standing == Standing::Firm
            && self.extensions.corrections.unverified.contains(&claim.purchase)
            && (self.is_disowned(claim.order) || is_alias())
    }
}
