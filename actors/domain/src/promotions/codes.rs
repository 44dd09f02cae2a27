//! Reads the promo codes that were added to an event, and their uses.

mod add_codes;
mod remove_codes;

use std::sync::Arc;

use onsale_core::promo_codes::{AddedCodes, Codes, Target};

use crate::sale::Sale;

impl Sale {
    /// Returns the added codes without copying them.
    pub fn added_codes(&self) -> AddedCodes {
        self.orders.prices().map(|it| it.codes.added.clone()).unwrap_or_default()
    }

    pub fn added_and_shared_codes(&self) -> AddedCodes {
        let mut all = self.added_codes();
        for (target, shared) in self.orders.prices().into_iter().flat_map(|it| &it.codes.shared.0) {
            let merge = |own: &mut Arc<Codes>| Arc::make_mut(own).extend(Codes::clone(shared));
            all.0.entry(target.clone()).and_modify(merge).or_insert_with(|| Arc::clone(shared));
        }
        all
    }

    /// Returns how many holds and purchases count against the code with this stored spelling.
    pub fn code_uses(&self, target: &Target, code: &str) -> u32 {
        self.orders.prices().map_or(0, |it| it.codes.uses(target, code))
    }
}
