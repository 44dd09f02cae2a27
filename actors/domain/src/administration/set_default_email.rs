//! `SetDefaultEmail`: names the destination that gets the event's messages while its policy lists none.
//!
//! A new name takes over the old one's position in the outbox, so no message is repeated or lost.

use crate::command::service::{CommandResult, check_texts, success};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn set_default_email(&mut self, destination: &String) -> CommandResult {
        check_texts([destination])?;

        self.checks_passed = true;
        let header = &mut self.after_sale.header;
        if header.uses_default_email()
            && let Some(position) = header.positions.first_mut()
        {
            position.destination.clone_from(destination);
        }
        header.default_email.clone_from(destination);
        self.sync_positions();
        success()
    }
}
