//! `AbortImport`: undoes the staged rows of an import. Once the event has voted for it, only the transaction can.

use onsale_core::change::Change;

use crate::command::service::{CommandResult, success};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn abort_import(&mut self, id: u128, changes: &mut Vec<Change>) -> CommandResult {
        if self.is_staging(id) {
            let is_committed = false;
            self.settle_import(id, is_committed, changes);
        }
        success()
    }
}
