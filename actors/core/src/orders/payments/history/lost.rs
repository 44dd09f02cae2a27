//! Records *lost* refunds: the provider has paid them, but the sale's request was in a part of the log that is lost.
//! Their number is unknown to the sale, or has since been given to another amount.
//!
//! A lost refund is stored as a withdrawn request that the provider has executed. Its money is therefore an *advance*,
//! which `outside` deducts from the refunds that are owed.

use super::Refund;
use crate::orders::payments::{Charge, ChargeDisposition};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LostRefund {
    pub number: u16,
    pub tickets: TicketMatch,
}

/// How well the sale knows which tickets a lost refund was for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TicketMatch {
    /// It fits one choice of tickets, repays all of them, or was owed anyway.
    Certain,
    /// Tickets of its value have ended, but the buyer may have returned others.
    Guessed,
    /// No ticket has ended, so it counts as goodwill.
    None,
}

stored!(LostRefund: number tickets);
stored!(TicketMatch: 1 Certain, 2 Guessed, 3 None);

impl Charge {
    pub fn lost_refund(&self, number: u16) -> Option<LostRefund> {
        self.outside_refunds().lost.iter().copied().find(|it| it.number == number)
    }

    pub fn note_lost_refund(&mut self, refund: LostRefund) {
        let lost = &mut self.outside_refunds_mut().lost;
        lost.retain(|it| it.number != refund.number);
        lost.push(refund);
    }

    /// Requests again what a lost refund had settled before it failed. It was the sale's own request, so unlike an
    /// outside refund it does not wait for staff.
    pub fn retry_lost_refund(&mut self, number: u16, at_ms: u64) {
        let amount = if self.advance() < 0 { self.undo_offset() } else { 0 };
        if amount > 0 {
            self.schedule_partial_refund(amount, 0, at_ms);
            self.count_failure(number, at_ms);
        }
    }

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
            Some(refund) if refund.amount == 0 => return false,
            Some(refund) if refund.is_done => refund.amount,
            Some(_) | None => 0,
        };
        let total = self.refunded().saturating_add(amount).saturating_sub(recorded);
        amount > recorded && total <= self.money.amount
    }

    /// Stores a lost refund. If its number was reused, only the rest of that refund stays due, under the next number.
    pub fn adopt_refund(&mut self, number: u16, amount: i64, at_ms: u64) {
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
            let still_due = self.offset(reused.amount);
            self.schedule_partial_refund(still_due, reused.until, at_ms);
        }
    }
}
