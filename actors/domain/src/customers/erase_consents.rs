//! `EraseConsents`: erases the active and withdrawn consents of some addresses, and makes every node scrub its files.

use std::sync::Arc;

use super::Key;
use crate::command::service::{CommandResult, success};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn erase_consents(&mut self, keys: &[Key]) -> CommandResult {
        let customers = Arc::make_mut(&mut self.organiser_mut()?.customers);
        let envelopes = Vec::from_iter(keys.iter().flat_map(|key| customers.erase_consents(*key)));
        self.organiser_mut()?.drop_erased_recipients();
        self.vault.erase_and_count(&envelopes);
        success()
    }
}
