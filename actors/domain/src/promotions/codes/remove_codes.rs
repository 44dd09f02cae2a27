//! `RemoveCodes`: withdraws added promo codes. Holds and orders keep their prices, and their uses stay counted.

use std::sync::Arc;

use onsale_core::promo_codes::Target;
use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, success};
use crate::sale::Sale;

impl Sale {
    /// `keys` are normalized codes. `None` removes all codes of the target.
    pub(crate) fn remove_codes(&mut self, target: &Target, keys: Option<&[String]>) -> CommandResult {
        let prices = self.orders.prices_mut().ok_or(Rejection::NoPrices)?;
        let added = &mut prices.codes.added;

        self.checks_passed = true;
        if let Some((mut codes, keys)) = added.0.remove(target).zip(keys) {
            for key in keys {
                Arc::make_mut(&mut codes).remove(key);
            }
            if !codes.is_empty() {
                added.0.insert(target.clone(), codes);
            }
        }
        success()
    }
}
