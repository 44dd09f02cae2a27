//! `ExpireEnvelopes`: erases the next batch of personal data whose retention period has ended by log time.
//!
//! The leader supplies the event's start time, because a sale without a policy does not know it.

use crate::command::service::{CommandResult, success};
use crate::orders::vault::ENVELOPES_PER_COMMAND_MAX;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn expire_envelopes(&mut self, starts_at_ms: u64) -> CommandResult {
        let overdue = self.retention(starts_at_ms).overdue(self.now_ms);
        let overdue: Vec<u32> = overdue.take(ENVELOPES_PER_COMMAND_MAX).collect();

        self.checks_passed = true;
        if !overdue.is_empty() {
            self.extensions.erased_buyers = None;
        }
        self.erase_devices(&overdue);
        let expired = self.vault.erase(&overdue);
        let header = self.vault.header_mut();
        header.expired = header.expired.saturating_add(expired);
        success()
    }
}
