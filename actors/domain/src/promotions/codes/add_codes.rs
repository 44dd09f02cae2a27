//! `AddCodes`: adds promo codes to a rule or ticket type. They apply while the price list requires a code for it.

use std::sync::Arc;

use onsale_core::price::ID_MAX;
use onsale_core::promo_codes::{ADDED_MAX, Codes, Target};
use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, check_len, success};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn add_codes(&mut self, target: &Target, codes: &Codes) -> CommandResult {
        let prices = self.orders.prices_mut().ok_or(Rejection::NoPrices)?;
        let added = &mut prices.codes.added;
        for text in codes.keys().chain(codes.values()).chain([&target.id]) {
            check_len(text.len(), ID_MAX)?;
        }
        // `Codes` maps each normalized code to its spelling. An existing code keeps its spelling, under which its uses
        // are counted.
        let mut new = codes.clone();
        if let Some(existing) = added.0.get(target) {
            new.retain(|key, _| !existing.contains_key(key));
        }
        check_len(added.count().saturating_add(new.len()), ADDED_MAX)?;

        self.checks_passed = true;
        if !new.is_empty() {
            Arc::make_mut(added.0.entry(target.clone()).or_default()).extend(new);
        }
        success()
    }
}
