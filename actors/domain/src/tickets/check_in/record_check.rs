//! `RecordCheck`: records that a gate compared an identity document's number with the ticket holder's.
//!
//! The gate learns the result only if this command succeeds, so the log limits guessing across all gates and nodes. The
//! number that was tried never enters the log.

use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, success};
use crate::orders::vault::Vault;

impl Vault {
    pub(crate) fn record_check(&mut self, envelope: u32, is_match: bool, now_ms: u64) -> CommandResult {
        let entry = self.get(envelope).ok_or(Rejection::DocumentNeeded)?;
        let until_ms = entry.locked_until_ms();
        if now_ms < until_ms {
            return Err(Rejection::TooManyGuesses { until_ms });
        }

        if !is_match {
            self.record_miss(envelope, now_ms);
        }
        success()
    }
}
