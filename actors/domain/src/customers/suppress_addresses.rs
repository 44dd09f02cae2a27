//! `SuppressAddresses`: ends the campaigns to addresses that a mail server has refused for good. Their consents stay.

use std::sync::Arc;

use super::Key;
use super::mailings::WINDOW;
use crate::command::service::{CommandResult, check_len, success};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn suppress_addresses(&mut self, keys: &[Key]) -> CommandResult {
        check_len(keys.len(), WINDOW)?;
        let now_ms = self.now_ms;
        let customers = Arc::make_mut(&mut self.organiser_mut()?.customers);
        for key in keys {
            customers.suppress(*key, now_ms);
        }
        success()
    }
}
