//! Keeps an order that a stranger may have placed from locking out the verified owner of its inbox.
//!
//! Such an order still counts against every unverified checkout, and a verified one counts against all. One inbox can
//! therefore get its limit at most twice.

use onsale_core::features::Feature;
use onsale_core::ids::OrderId;

use super::Inbox;
use super::claims::{Claim, Standing};
use crate::sale::Sale;

impl Sale {
    /// Records whether the buyer has proved an order's address, if a limit counts the order.
    pub(crate) fn note_verification(&mut self, order: OrderId, is_verified: bool) {
        let purchase = self.first_order(order);
        if !is_verified && self.has(Feature::UnverifiedOrders) && self.limits_inboxes() {
            self.corrections_mut().unverified.insert(purchase);
        } else if is_verified && self.extensions.corrections.unverified.contains(&purchase) {
            self.corrections_mut().unverified.remove(&purchase);
        }
    }

    /// Returns whether an unverified order is under another spelling than its owner's, or was reported by them. An
    /// unpaid one is not, because the owner can cancel it.
    pub(super) fn may_be_strangers(&self, claim: &Claim<'_>, owner: Inbox) -> bool {
        let is_alias = || self.contact_entry(claim.order).is_some_and(|it| it.envelope.tags.mail != owner.mail);
        claim.standing == Standing::Firm
            && self.extensions.corrections.unverified.contains(&claim.purchase)
            && (self.is_disowned(claim.order) || is_alias())
    }
}
