//! `SetSellers`: copies from the directory which partners may sell.
//!
//! An older copy is ignored, because a new leader's directory may lag.

use std::sync::Arc;

use crate::command::service::{SeatsResult, no_seats};
use crate::event::sellers::Sellers;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn set_sellers(&mut self, sellers: &Arc<Sellers>) -> SeatsResult {
        if sellers.supersedes(self.extensions.sellers.as_deref()) {
            self.changing = true;
            self.extensions.sellers = Some(Arc::clone(sellers));
        }
        no_seats()
    }
}
