//! `EraseCustomers`: works like `UpdateCustomers`, and makes every node scrub the removed keys from its files.

use super::Update;
use crate::command::service::{CommandResult, success};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn erase_customers(&mut self, update: &Update) -> CommandResult {
        self.update_customers(update)?;
        self.organiser_mut()?.drop_erased_recipients();
        // An empty erasure triggers the scrub.
        self.vault.erase(&[]);
        success()
    }
}
