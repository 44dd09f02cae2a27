//! `EraseEnvelopes`: personal data goes, with its keys and tags. Orders and tickets stay good.
//!
//! The command names only numbers. Every node answers it with a scrub of its files, even if it names none.

use super::service::{Served, at_most, served};
use crate::sale::Sale;
use crate::vault::AT_ONCE_MAX;

impl Sale {
    pub(super) fn erase_envelopes(&mut self, numbers: &[u32]) -> Served {
        at_most(numbers.len(), AT_ONCE_MAX)?;

        self.changing = true;
        self.withdraw_entrants(numbers);
        self.erase_reversal_notes(numbers);
        let erased = self.vault.erase(numbers);
        let ledger = self.vault.header_mut();
        ledger.erased = ledger.erased.saturating_add(erased);
        served()
    }
}
