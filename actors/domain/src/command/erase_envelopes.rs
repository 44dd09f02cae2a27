//! `EraseEnvelopes`: erases encrypted personal data with its keys and search tags. Orders and tickets stay valid.
//!
//! The command contains only entry numbers. It makes every node scrub its files, even if the list is empty.

use super::service::{SeatsResult, at_most, no_seats};
use crate::sale::Sale;
use crate::vault::AT_ONCE_MAX;

impl Sale {
    pub(super) fn erase_envelopes(&mut self, numbers: &[u32]) -> SeatsResult {
        at_most(numbers.len(), AT_ONCE_MAX)?;

        self.changing = true;
        self.withdraw_entrants(numbers);
        self.erase_reversal_notes(numbers);
        let erased = self.vault.erase(numbers);
        let header = self.vault.header_mut();
        header.erased = header.erased.saturating_add(erased);
        no_seats()
    }
}
