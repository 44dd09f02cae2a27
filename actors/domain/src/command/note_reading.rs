//! `NoteReading`: audits an access to unmasked personal data. A node reveals the data only after this is in the log.

use super::service::{SeatsResult, at_most, no_seats};
use crate::sale::Sale;
use crate::vault::AT_ONCE_MAX;

impl Sale {
    /// `numbers` lists the vault entries, if specific ones are read.
    pub(super) fn note_reading(&mut self, numbers: &[u32]) -> SeatsResult {
        at_most(numbers.len(), AT_ONCE_MAX)?;

        self.changing = true;
        let header = self.vault.header_mut();
        header.readings = header.readings.saturating_add(1);
        no_seats()
    }
}
