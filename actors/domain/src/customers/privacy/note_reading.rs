//! `NoteReading`: audits an access to unmasked personal data. A node reveals the data only after this is in the log.

use crate::command::service::{CommandResult, check_len, success};
use crate::orders::vault::{ENVELOPES_PER_COMMAND_MAX, Vault};

impl Vault {
    /// `numbers` lists the vault entries, if specific ones are read.
    pub(crate) fn note_reading(&mut self, numbers: &[u32]) -> CommandResult {
        check_len(numbers.len(), ENVELOPES_PER_COMMAND_MAX)?;

        let header = self.header_mut();
        header.readings = header.readings.saturating_add(1);
        success()
    }
}
