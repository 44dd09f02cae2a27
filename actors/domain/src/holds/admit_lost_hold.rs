//! `AdmitLostHold`: lets the `PlaceHold` with one idempotency key through, although its partner may no longer sell or
//! only the counter still sells. It precedes the hold of an order that is reinstated after a loss of data, because that
//! order may have been sold before either restriction applied.

use std::sync::Arc;

use onsale_core::ids::IdempotencyKey;

use crate::command::service::{CommandResult, success};
use crate::event::on_sale::SaleAction;
use crate::event::sellers::Sellers;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn admit_lost_hold(&mut self, hold_key: u128) -> CommandResult {
        if self.extensions.sellers.is_some() || self.calendar().counter_only_ms().is_some() {
            self.checks_passed = true;
            // The default admits every partner.
            Arc::make_mut(self.extensions.sellers.get_or_insert_default()).lost_hold_key = Some(hold_key);
        }
        success()
    }

    /// Returns the action as which the sales guard checks the `PlaceHold` with this key.
    #[inline]
    pub(crate) fn hold_action(&self, key: IdempotencyKey) -> SaleAction {
        self.extensions.sellers.as_ref().map_or(SaleAction::Purchase, |it| it.hold_action(key))
    }
}

impl Sellers {
    fn hold_action(&self, key: IdempotencyKey) -> SaleAction {
        if self.lost_hold_key == Some(key.0) { SaleAction::Counter } else { SaleAction::Purchase }
    }
}
