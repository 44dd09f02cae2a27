//! Adopts *lost* refunds: those that a provider has paid under a number which the sale does not know, or has since
//! given to another amount.
//!
//! A lost refund is stored as a withdrawn request that the provider has executed, so its money is an advance.

use super::{Charge, ChargeDisposition, Refund};

impl Charge {
    /// Returns what the sale has requested under a number, even if it has withdrawn the request.
    pub fn requested_under(&self, number: u16) -> Option<Refund> {
        let stored = self.outside_refunds().withdrawn.iter().chain(self.partial_refunds());
        stored.copied().chain(self.refunds()).find(|it| it.number == number)
    }

    /// Returns whether a paid refund is missing from the records, and the charge has room for it.
    pub fn can_adopt_refund(&self, number: u16, amount: i64) -> bool {
        // A lost dispute skips a number, which the lost part of the log may have used.
        let is_skipped = self.history.as_ref().is_some_and(|it| it.replaced.checked_sub(1) == Some(number));
        let recorded = match self.requested_under(number) {
            // The refund has failed, so the report of its success is stale.
            None if number < self.next_refund_number && !is_skipped => return false,
            Some(it) if it.amount == 0 => return false,
            Some(it) if it.is_done => it.amount,
            Some(_) | None => 0,
        };
        let total = self.refunded().saturating_add(amount).saturating_sub(recorded);
        amount > recorded && total <= self.money.amount
    }

    /// Stores a lost refund. If its number was reused, only the rest of that refund stays due, under the next number.
    pub(crate) fn adopt_refund(&mut self, number: u16, amount: i64, at_ms: u64) {
        // The lost part of the log had already begun to give this money back.
        if self.disposition == ChargeDisposition::Unmatched {
            self.disposition = ChargeDisposition::Owed;
        }
        // The disposition implies a full refund only while no request is withdrawn.
        let implied = self.refunds().find(|it| !self.partial_refunds().contains(it));
        if let Some(whole) = implied {
            self.schedule_partial_refund(whole.amount, whole.until, at_ms);
        }
        let recorded = self.requested_under(number).filter(|it| it.is_done).map_or(0, |it| it.amount);
        let reused = self.partial_refunds().iter().copied().find(|it| it.number == number && !self.is_replaced(it));
        let outside = self.outside_refunds_mut();
        outside.withdrawn.retain(|it| it.number != number);
        outside.replace_recorded(amount.saturating_sub(recorded));
        self.withdraw(Refund { number, amount, is_done: true, numbered_ms: at_ms, until: 0 });
        if let Some(reused) = reused {
            let rest = self.offset(reused.amount);
            self.schedule_partial_refund(rest, reused.until, at_ms);
        }
    }
}
