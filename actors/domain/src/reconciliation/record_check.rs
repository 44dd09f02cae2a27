//! `RecordCheck`: records that a gate compared an identity document's number with the ticket holder's.
//!
//! The gate learns the result only if this command succeeds, so the log limits guessing across all gates and nodes. The
//! number that was tried never enters the log.

use onsale_core::rejection::Rejection;

use crate::command::service::{SeatsResult, no_seats};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn record_check(&mut self, envelope: u32, is_match: bool) -> SeatsResult {
        let entry = self.vault.get(envelope).ok_or(Rejection::DocumentNeeded)?;
        let until_ms = entry.locked_until_ms();
        if self.now_ms < until_ms {
            return Err(Rejection::TooManyGuesses { until_ms });
        }

        self.changing = true;
        if !is_match {
            self.vault.record_miss(envelope, self.now_ms);
        }
        no_seats()
    }
}
