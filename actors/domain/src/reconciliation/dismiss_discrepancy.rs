//! `DismissDiscrepancy`: removes a finding of the resolver that an operator has dealt with.

use crate::command::service::{CommandResult, success};
use crate::protocol::{Protocol, Serial};

impl Protocol {
    pub(crate) fn dismiss_discrepancy(&mut self, serial: Serial) -> CommandResult {
        self.discrepancies.retain(|it| it.serial != serial);
        success()
    }
}
