//! `EraseEnvelopes`: erases encrypted personal data with its keys and search tags. Orders and tickets stay valid.
//!
//! The command contains only entry numbers. It makes every node scrub its files, even if the list is empty.
//!
//! To *scrub* files is to rewrite or delete the logs and snapshots that still contain erased data.

use super::service::{SeatsResult, check_len, no_seats};
use crate::sale::Sale;
use crate::vault::ENVELOPES_PER_COMMAND_MAX;

impl Sale {
    pub(super) fn erase_envelopes(&mut self, numbers: &[u32]) -> SeatsResult {
        check_len(numbers.len(), ENVELOPES_PER_COMMAND_MAX)?;

        self.changing = true;
        self.keep_counting(numbers);
        // Also remove the waiting-room visitors who joined under these names, and staff notes about these orders.
        self.withdraw_entrants(numbers);
        self.erase_reversal_notes(numbers);
        let erased = self.vault.erase(numbers);
        let header = self.vault.header_mut();
        header.erased = header.erased.saturating_add(erased);
        no_seats()
    }
}
