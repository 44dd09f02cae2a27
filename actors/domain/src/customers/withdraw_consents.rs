//! `WithdrawConsents`: ends the active consents of some addresses. It is frequent, so it makes no node scrub its files.

use std::sync::Arc;

use super::Key;
use crate::command::service::{CommandResult, success};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn withdraw_consents(&mut self, keys: &[Key], by_staff: bool) -> CommandResult {
        let now_ms = self.now_ms;
        let customers = Arc::make_mut(&mut self.organiser_mut()?.customers);
        let envelopes = Vec::from_iter(keys.iter().flat_map(|key| customers.withdraw(*key, by_staff, now_ms)));
        for number in envelopes {
            self.vault.remove(number);
        }
        success()
    }
}
