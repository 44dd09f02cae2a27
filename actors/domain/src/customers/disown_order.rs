//! `DisownOrder`: records that the owner of an order's email address did not place it, or withdraws that report.
//!
//! The order keeps its tickets. It stops counting towards the owner's limits only if its address was unverified,
//! because touts would otherwise report their own orders.

use onsale_core::ids::OrderId;
use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, success};
use crate::sale::Sale;

impl Sale {
    /// `contact` is the fingerprint of the contact that the calling node has checked.
    pub(crate) fn disown_order(&mut self, order: OrderId, contact: u128, is_disowned: bool) -> CommandResult {
        if self.contact_entry(order).is_none_or(|it| it.envelope.fingerprint() != contact) {
            return Err(Rejection::UnknownOrder);
        }

        self.checks_passed = true;
        if is_disowned {
            self.corrections_mut().disowned.insert(order);
        } else {
            self.corrections_mut().disowned.remove(&order);
        }
        success()
    }
}
