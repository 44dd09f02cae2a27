//! `AddCodes`: adds promo codes to a rule or ticket type. They count while the price list says that it needs a code.

use std::sync::Arc;

use super::service::{Served, at_most, served};
use crate::price::ID_MAX;
use crate::promo_codes::{ADDED_MAX, Codes, Target};
use crate::rejection::Rejection;
use crate::sale::Sale;

impl Sale {
    pub(super) fn add_codes(&mut self, target: &Target, codes: &Codes) -> Served {
        let added = &mut self
            .orders
            .prices_mut()
            .ok_or(Rejection::NoPrices)?
            .codes
            .added;
        for text in codes.keys().chain(codes.values()).chain([&target.id]) {
            at_most(text.len(), ID_MAX)?;
        }
        // A known code keeps its spelling, under which its uses are counted.
        let mut new = codes.clone();
        if let Some(known) = added.0.get(target) {
            new.retain(|key, _| !known.contains_key(key));
        }
        at_most(added.count().saturating_add(new.len()), ADDED_MAX)?;

        self.changing = true;
        if !new.is_empty() {
            Arc::make_mut(added.0.entry(target.clone()).or_default()).extend(new);
        }
        served()
    }
}
