//! Tracks refunds that a provider has refused. A *stopped* refund is no longer retried: it stays owed and waits for
//! staff.

use super::{OutsideRefund, Refund};
use crate::orders::payments::{Charge, ChargeDisposition};

/// The number of failed refunds of one charge after which retrying stops.
const FAILURES_MAX: u16 = 3;
/// A temporary refusal stops a refund once it has lasted this long.
const DELAY_MS_MAX: u64 = 7 * 24 * 60 * 60 * 1_000;

/// The reason why a refund was not made.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RefundStop {
    pub number: u16,
    pub reason: String,
    /// The provider's ID for the refused request, if it gave one.
    pub request_id: String,
    /// The log time of the first refusal.
    pub at_ms: u64,
    /// The refund is still being tried.
    pub is_temporary: bool,
    /// It stopped without a final refusal, so the provider may still have received it.
    pub has_timed_out: bool,
}

stored!(RefundStop: number reason request_id at_ms is_temporary has_timed_out);

impl Charge {
    fn stop_of(&self, refund: &Refund) -> Option<&RefundStop> {
        self.history.as_ref()?.stops.iter().find(|it| it.number == refund.number && !refund.is_done)
    }

    pub(super) fn is_stopped(&self, refund: &Refund) -> bool {
        self.stop_of(refund).is_some_and(|it| !it.is_temporary)
    }

    /// Returns the owed refunds that the provider has refused, temporarily or permanently.
    pub fn refused(&self) -> impl Iterator<Item = (Refund, &RefundStop)> {
        self.refunds().filter_map(|it| Some((it, self.stop_of(&it)?)))
    }

    /// Returns the owed refunds that are no longer tried.
    pub fn stopped_refunds(&self) -> impl Iterator<Item = (Refund, &RefundStop)> {
        self.refused().filter(|(_, stop)| !stop.is_temporary)
    }

    pub(super) fn take_stop(&mut self, number: u16) -> Option<RefundStop> {
        let stops = &mut self.history.as_mut()?.stops;
        let at = stops.iter().position(|it| it.number == number)?;
        Some(stops.remove(at))
    }

    /// Records a refusal, unless the refund has already stopped. A completed refund accepts a temporary reason, which
    /// explains the failure that is reported next.
    pub fn stop(&mut self, mut stop: RefundStop) {
        if !self
            .refunds()
            .any(|it| it.number == stop.number && (!it.is_done || stop.is_temporary) && !self.is_stopped(&it))
        {
            return;
        }
        // Keep the time of the first refusal, so that repeated temporary ones stop the refund after seven days.
        if let Some(earlier) = self.take_stop(stop.number) {
            stop.has_timed_out = stop.is_temporary && stop.at_ms.saturating_sub(earlier.at_ms) >= DELAY_MS_MAX;
            stop.is_temporary &= !stop.has_timed_out;
            stop.at_ms = earlier.at_ms;
        }
        self.history.get_or_insert_default().stops.push(stop);
    }

    /// Counts the failure of refund `number`. The caller has already rescheduled that refund under a new number, which
    /// is now the charge's highest.
    pub fn count_failure(&mut self, number: u16, at_ms: u64) {
        let stop = self.take_stop(number);
        let history = self.history.get_or_insert_default();
        history.failures = history.failures.saturating_add(1);
        let is_temporary = history.failures < FAILURES_MAX;
        // Move the reason to the refund's new number. A failure without a reason is recorded only if it stops the
        // refund.
        let new_number = self.refunds().map(|it| it.number).max();
        if let Some(number) = new_number.filter(|_| !is_temporary || stop.is_some()) {
            let stop = stop.unwrap_or_else(|| RefundStop {
                reason: "the provider reported that the refund failed".into(),
                is_temporary: true,
                ..RefundStop::default()
            });
            self.stop(RefundStop { number, at_ms, is_temporary: is_temporary && stop.is_temporary, ..stop });
        }
    }

    pub(super) fn add_stopped_refund(&mut self, amount: i64, reason: &str, at_ms: u64) {
        let number = self.next_refund_number;
        self.schedule_partial_refund(amount, 0, at_ms);
        self.stop(RefundStop { number, reason: reason.into(), at_ms, ..RefundStop::default() });
    }

    /// Withdraws a refund, and owes `amount` under a new number instead.
    pub fn replace(&mut self, refund: Refund, amount: i64, stop: Option<RefundStop>, at_ms: u64) {
        self.withdraw(refund);
        let number = self.next_refund_number;
        self.schedule_partial_refund(amount, refund.until, at_ms);
        if let Some(stop) = stop {
            self.stop(RefundStop { number, ..stop });
        }
    }

    /// Retries the stopped refunds. After a final refusal this needs a new number, or the provider would replay the
    /// refusal.
    pub fn retry(&mut self, at_ms: u64) {
        for refund in Vec::from_iter(self.stopped_refunds().map(|(refund, _)| refund)) {
            let stop = self.take_stop(refund.number);
            if !stop.is_some_and(|stop| stop.has_timed_out) {
                self.replace(refund, refund.amount, None, at_ms);
            }
        }
    }

    /// Deducts a manual payment from the owed refunds, stopped ones first. The rest of a partly paid refund is stopped
    /// too. With `unconfirmed_last`, those that were refused for good come before the other stopped ones.
    pub fn pay_manually(&mut self, paid: OutsideRefund, unconfirmed_last: bool, at_ms: u64) {
        // Money that pays for no order first becomes an owed refund, from which the payment can be deducted.
        if self.unmatched() > 0 {
            self.disposition = ChargeDisposition::Owed;
            self.offset_any_owed(at_ms);
        }
        let mut left = paid.amount;
        let mut owed = Vec::from_iter(self.refunds().filter(|it| !it.is_done));
        // Stopped refunds sort first, and among equals, one of exactly the paid amount.
        let is_unconfirmed = |it: &Refund| unconfirmed_last && self.stop_of(it).is_some_and(|stop| stop.has_timed_out);
        owed.sort_by_key(|it| (!self.is_stopped(it), is_unconfirmed(it), it.amount != left));
        for refund in owed {
            if left > 0 {
                let stop = self.take_stop(refund.number).filter(|it| !it.is_temporary).unwrap_or_else(|| RefundStop {
                    reason: "a part of this refund was paid another way".into(),
                    at_ms,
                    ..RefundStop::default()
                });
                // Paying 30 of 50 leaves a stopped refund of 20. A rest of 0 or less schedules nothing.
                let rest = refund.amount.saturating_sub(left);
                self.replace(refund, rest, Some(stop), at_ms);
                left = left.saturating_sub(refund.amount);
            }
        }
        self.outside_refunds_mut().manual.push((at_ms, paid));
    }
}
