//! `NoteReading`: somebody is about to be shown personal data unmasked. A node shows it only after this is in the log.

use super::service::{Served, at_most, served};
use crate::sale::Sale;
use crate::vault::AT_ONCE_MAX;

impl Sale {
    /// `numbers` are the envelopes, where the reading is about particular ones.
    pub(super) fn note_reading(&mut self, numbers: &[u32]) -> Served {
        at_most(numbers.len(), AT_ONCE_MAX)?;

        self.changing = true;
        let ledger = self.vault.header_mut();
        ledger.readings = ledger.readings.saturating_add(1);
        served()
    }
}
