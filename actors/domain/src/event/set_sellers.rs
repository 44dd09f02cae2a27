//! `SetSellers`: copies from the directory which partners may sell.
//!
//! An older copy is ignored, because a new leader's directory may lag.

use std::sync::Arc;

use crate::command::service::{CommandResult, success};
use crate::event::sellers::Sellers;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn set_sellers(&mut self, sellers: &Arc<Sellers>) -> CommandResult {
        if sellers.supersedes(self.extensions.sellers.as_deref()) {
            self.checks_passed = true;
            self.extensions.sellers = Some(Arc::clone(sellers));
        }
        success()
    }
}
