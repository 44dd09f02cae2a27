//! `ExpireTransactions`: aborts the transactions of this coordinator in which a participant has not voted in time.

use onsale_core::change::Change;
use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, success};
use crate::protocol::Status;
use crate::sale::Sale;

/// The most that one command aborts, so that buyers' commands are not delayed.
const EXPIRE_MAX: usize = 256;

impl Sale {
    pub(crate) fn expire_transactions(&mut self, changes: &mut Vec<Change>) -> CommandResult {
        let overdue = self.protocol().overdue(self.now_ms).take(EXPIRE_MAX);
        for (id, record) in Vec::from_iter(overdue.map(|(id, it)| (*id, it.clone()))) {
            let silent = record.waiting.first().copied().unwrap_or(record.actor);
            let status = Status::aborted(silent, Rejection::SeasonTimedOut);
            self.raise_status(id, record, status, changes);
        }
        success()
    }
}
