//! `RecordCheck`: a gate has compared a document number with the holder's. The gate learns the result only if this is
//! carried out, so the log bounds guessing over all gates and nodes. The number that was tried never enters it.

use super::service::{Served, served};
use crate::rejection::Rejection;
use crate::sale::Sale;

impl Sale {
    pub(super) fn record_check(&mut self, envelope: u32, is_match: bool) -> Served {
        let kept = self.vault.get(envelope).ok_or(Rejection::DocumentNeeded)?;
        let until_ms = kept.locked_until_ms();
        if self.now_ms < until_ms {
            return Err(Rejection::TooManyGuesses { until_ms });
        }

        self.changing = true;
        if !is_match {
            self.vault.note_miss(envelope, self.now_ms);
        }
        served()
    }
}
