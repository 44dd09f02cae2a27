//! `ExpireEnvelopes`: erases the next piece of personal data whose retention has ended by log time.
//!
//! The leader brings the event's start, because a sale without a policy does not know it.

use super::service::{Served, served};
use crate::sale::Sale;
use crate::vault::AT_ONCE_MAX;

impl Sale {
    pub(super) fn expire_envelopes(&mut self, starts_at_ms: u64) -> Served {
        let overdue = self.vault.overdue(self.ends_ms(starts_at_ms), self.now_ms);
        let overdue: Vec<u32> = overdue.take(AT_ONCE_MAX).collect();

        self.changing = true;
        let expired = self.vault.erase(&overdue);
        let ledger = self.vault.header_mut();
        ledger.expired = ledger.expired.saturating_add(expired);
        served()
    }
}
