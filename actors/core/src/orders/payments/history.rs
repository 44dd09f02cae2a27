//! The history of a charge: full or partial refunds, and a dispute.
//!
//! `planted(..)` enables a deliberate bug for mutation tests, and is always false in production.

pub(crate) mod lost;
pub(crate) mod outside;
pub(crate) mod repayments;
pub(crate) mod stops;

pub use lost::LostRefund;
pub use outside::{OutsideRefund, OutsideRefunds};
pub use repayments::Repayment;
pub use stops::RefundStop;

use super::{Charge, ChargeDisposition, ChargeName, Payment, Payments, Stage};
use crate::bugs::{Bug, planted};
use crate::ids::OrderId;
use crate::payment_reference::PaymentReference;
use crate::price::sum;
use crate::rejection::Rejection;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ChargeHistory {
    /// The partial refunds.
    pub parts: Vec<Refund>,
    pub dispute: Option<Dispute>,
    /// A lost dispute has superseded the pending refunds below this number. A later confirmation of one still counts.
    pub replaced: u16,
    pub outside: Option<Box<OutsideRefunds>>,
    pub stops: Vec<RefundStop>,
    /// The number of refunds that the provider has reported as failed. Retries stop at the third.
    pub failures: u16,
    pub repayments: Vec<Repayment>,
    /// The platform's fee according to the provider, if it was recorded.
    pub platform_fee: Option<i64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Refund {
    /// Identifies the refund to the provider. After a failure, the refund gets the charge's next number.
    pub number: u16,
    pub amount: i64,
    pub is_done: bool,
    /// The log time at which a partial refund got its number, which some providers need to identify it. 0 for a full
    /// refund.
    pub numbered_ms: u64,
    /// The end of its `Span` in the charge's `repayments`, or 0 if there were none.
    pub until: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Dispute {
    pub stage: DisputeStage,
    pub amount: i64,
    /// The provider's dispute fee, which is charged regardless of the outcome.
    pub fee: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DisputeStage {
    Open,
    Won,
    Lost,
}

stored!(ChargeHistory: [860: 1 platform_fee, 2 repayments] parts dispute replaced; added 1: outside stops failures);
stored!(Refund: number amount [631: 1 until] is_done numbered_ms);
stored!(Dispute: stage amount fee);
stored!(DisputeStage: 1 Open, 2 Won, 3 Lost);

impl Charge {
    pub fn partial_refunds(&self) -> &[Refund] {
        self.history.as_ref().map_or(&[], |history| &history.parts)
    }

    /// Returns the refunds that are done or owed.
    pub fn refunds(&self) -> impl Iterator<Item = Refund> {
        use ChargeDisposition::{Owed, Refunded};
        // A full refund is not stored in `parts`. The disposition implies it.
        let whole = matches!(self.disposition, Owed | Refunded).then_some(Refund {
            number: self.next_refund_number,
            amount: self.money.amount,
            is_done: self.disposition == Refunded,
            numbered_ms: 0,
            until: if self.repayments().is_empty() { 0 } else { self.money.amount },
        });
        let whole = whole.filter(|_| !self.is_itemised());
        self.partial_refunds().iter().copied().chain(whole).filter(|refund| !self.is_replaced(refund))
    }

    /// Returns whether `parts` lists even a full refund. It does once a dispute is lost or a refund is withdrawn (no
    /// longer requested from the provider).
    fn is_itemised(&self) -> bool {
        self.is_lost() || !self.outside_refunds().withdrawn.is_empty()
    }

    fn is_replaced(&self, refund: &Refund) -> bool {
        let history = self.history.as_ref();
        !refund.is_done && history.is_some_and(|it| refund.number < it.replaced)
    }

    /// Replaces all pending refunds by one of `amount`, capped at what a lost dispute has left of the charge.
    fn owe_instead(&mut self, amount: i64, at_ms: u64) {
        let undisputed = self.money.amount.saturating_sub(self.disputed());
        let left = undisputed.saturating_sub(self.settled());
        self.history.get_or_insert_default().replaced = self.next_refund_number;
        self.schedule_partial_refund(amount.min(left), 0, at_ms);
    }

    /// Returns the amount that the buyer has received back in any way except a dispute.
    pub fn refunded(&self) -> i64 {
        // An advance was refunded outside the sale, and has not yet been offset against an owed refund.
        self.settled().saturating_add(self.advance())
    }

    /// Returns the sum of the refunds that were owed and have been paid.
    fn settled(&self) -> i64 {
        let done = self.refunds().filter(|refund| refund.is_done);
        sum(done.map(|refund| refund.amount)).saturating_add(self.settled_otherwise())
    }

    pub fn owed(&self) -> i64 {
        let pending = self.refunds().filter(|refund| !refund.is_done);
        sum(pending.map(|refund| refund.amount))
    }

    /// Returns the refunds to make now. They wait for the end of a dispute, or the buyer could get the money twice.
    pub fn due_refunds(&self) -> impl Iterator<Item = Refund> {
        self.refunds().filter(|refund| !refund.is_done && !self.is_disputed() && !self.is_stopped(refund))
    }

    pub fn platform_fee(&self) -> Option<i64> {
        self.history.as_ref()?.platform_fee
    }

    pub fn dispute(&self) -> Option<Dispute> {
        self.history.as_ref()?.dispute
    }

    pub fn is_disputed(&self) -> bool {
        self.dispute().is_some_and(|dispute| dispute.stage == DisputeStage::Open)
    }

    /// Returns whether a lost dispute has ended the charge, so that it pays for nothing.
    pub fn is_lost(&self) -> bool {
        self.dispute().is_some_and(|dispute| dispute.stage == DisputeStage::Lost) && !self.is_lost_in_part()
    }

    /// Stores a dispute's state. `funded` is the part of the charge that pays for tickets, which a lost dispute
    /// cancels.
    pub fn record_dispute(&mut self, dispute: Dispute, funded: i64, at_ms: u64) {
        let (parts, owed) = (self.refunds().collect(), self.owed());
        self.set_dispute(dispute);
        if dispute.stage == DisputeStage::Lost {
            // Replace the pending refunds with one for what the buyer is entitled to beyond the disputed amount.
            self.history.get_or_insert_default().parts = parts;
            // Skip the number that a full refund would have used, so that it is replaced too.
            self.next_refund_number = self.next_refund_number.saturating_add(1);
            // Example: with 30 owed, tickets of 70 and a dispute over 80, the buyer is still owed 20.
            let claim = if self.disposition == ChargeDisposition::Unmatched {
                self.money.amount
            } else {
                owed.saturating_add(funded)
            };
            self.owe_instead(claim.saturating_sub(self.disputed()), at_ms);
        }
    }

    fn schedule_partial_refund(&mut self, amount: i64, until: i64, at_ms: u64) {
        let history = self.history.get_or_insert_default();
        if amount > 0 {
            history.parts.push(Refund {
                number: self.next_refund_number,
                amount,
                is_done: false,
                numbered_ms: at_ms,
                until,
            });
            self.next_refund_number = self.next_refund_number.saturating_add(1);
        }
    }

    /// Returns the part that was neither refunded nor taken back.
    pub fn on_account(&self) -> i64 {
        let lost = if self.is_lost() { self.disputed() } else { 0 };
        self.money.amount.saturating_sub(sum([self.refunded(), lost])).max(0)
    }
}

impl Payment {
    pub fn has_stopped_refund(&self) -> bool {
        self.charges.iter().any(|it| it.stopped_refunds().next().is_some())
    }

    pub fn paying_charge(&self) -> Option<&Charge> {
        self.charges.iter().find(|charge| charge.disposition == ChargeDisposition::Pays)
    }

    /// Returns the part of the paying charge that is neither refunded nor owed.
    pub fn refundable(&self) -> i64 {
        let paying = self.paying_charge().filter(|charge| !charge.is_lost());
        paying.map_or(0, |charge| {
            let refunds = sum(charge.partial_refunds().iter().map(|part| part.amount));
            let left = charge.money.amount.wrapping_sub(refunds);
            left.wrapping_sub(charge.settled_otherwise())
        })
    }
}

impl Payments {
    /// Schedules a refund from the charge that paid for an order. `is_over` means that the order has no tickets left.
    pub fn schedule_refund(&mut self, order: OrderId, amount: i64, is_over: bool, at_ms: u64) {
        self.update(order, |payment| {
            let mut charges = payment.charges.iter_mut();
            let Some(charge) =
                charges.find(|charge| charge.disposition == ChargeDisposition::Pays && !charge.is_lost())
            else {
                return;
            };
            let until = if charge.repayments().is_empty() { 0 } else { charge.position().saturating_add(amount) };
            // Deduct any advance. If the whole charge is then due, its disposition records that instead of `parts`.
            let amount = charge.offset(amount);
            if is_over && amount == charge.money.amount && charge.partial_refunds().is_empty() {
                payment.stage = Stage::Over;
                charge.disposition =
                    if planted(Bug::RefundForgotten) { ChargeDisposition::Refunded } else { ChargeDisposition::Owed };
            } else {
                charge.schedule_partial_refund(amount, until, at_ms);
            }
        });
    }

    /// Schedules a refund of the remainder of every payment.
    pub(in crate::orders) fn cancel_all(&mut self, at_ms: u64) {
        let left = self.all().map(|payment| (payment.order, payment.refundable()));
        let mut paid: Vec<(OrderId, i64)> = left.filter(|(_, left)| *left > 0).collect();
        paid.sort_unstable();
        for (order, left) in paid {
            self.schedule_refund(order, left, true, at_ms);
        }
    }

    pub fn update_charge(&mut self, order: OrderId, index: usize, update: impl FnOnce(&mut Charge)) {
        self.update(order, |payment| {
            if let Some(charge) = payment.charges.get_mut(index) {
                update(charge);
                // After a full refund was withdrawn, `parts` tracks the rest, so derive the disposition from that.
                let is_full_refund =
                    matches!(charge.disposition, ChargeDisposition::Owed | ChargeDisposition::Refunded);
                if is_full_refund && !charge.outside_refunds().withdrawn.is_empty() {
                    charge.disposition =
                        if charge.owed() > 0 { ChargeDisposition::Owed } else { ChargeDisposition::Refunded };
                }
            }
        });
    }

    pub fn charge(&self, order: OrderId, name: &ChargeName) -> Result<(usize, &Charge), Rejection> {
        let found = self.get(order).and_then(|payment| payment.index_of(name).zip(payment.find(name)));
        found.ok_or(Rejection::UnknownPayment)
    }

    /// Records the result of a charge's refund `number`, and returns whether anything changed. A refund may fail long
    /// after it was confirmed, and is then owed again.
    pub fn record_refund(
        &mut self,
        order: OrderId,
        name: &ChargeName,
        number: u16,
        is_done: bool,
        at_ms: u64,
    ) -> Result<bool, Rejection> {
        let (index, charge) = self.charge(order, name)?;
        // The provider may have executed a refund although its request was withdrawn.
        let withdrawn = &charge.outside_refunds().withdrawn;
        if let Some(refund) = withdrawn.iter().find(|it| it.number == number) {
            let is_new = refund.amount > 0 && refund.is_done != is_done;
            self.update_charge(order, index, |charge| {
                let mut all = charge.outside_refunds_mut().withdrawn.iter_mut();
                if let Some(refund) = all.find(|it| it.number == number && it.amount > 0) {
                    // A failure is final: the zero amount makes later updates miss this refund.
                    (refund.is_done, refund.amount) = (is_done, if is_done { refund.amount } else { 0 });
                }
            });
            return Ok(is_new);
        }
        // Find the partial or full refund with this number. Ignore stale numbers and repeated confirmations.
        let parts = charge.partial_refunds();
        let part = parts.iter().find(|part| part.number == number);
        let was_done = match (charge.disposition, part) {
            (_, Some(part)) if charge.is_replaced(part) && !is_done => return Ok(false),
            (_, Some(part)) => part.is_done,
            (ChargeDisposition::Owed | ChargeDisposition::Refunded, None)
                if charge.next_refund_number == number && !charge.is_itemised() =>
            {
                charge.disposition == ChargeDisposition::Refunded
            }
            _ => return Ok(false),
        };
        if was_done && (is_done || planted(Bug::RefundFailureIgnored)) {
            return Ok(false);
        }
        // Mark the refund as done, or owe it again under the next number.
        self.update_charge(order, index, |charge| {
            let mut parts = charge.history.iter_mut().flat_map(|it| &mut it.parts);
            match parts.find(|part| part.number == number) {
                Some(part) if is_done => part.is_done = true,
                Some(part) => {
                    (part.is_done, part.number, part.numbered_ms) = (false, charge.next_refund_number, at_ms);
                }
                None => {
                    charge.disposition = if is_done { ChargeDisposition::Refunded } else { ChargeDisposition::Owed }
                }
            }
            charge.next_refund_number = charge.next_refund_number.saturating_add((!is_done).into());
            if is_done {
                charge.take_stop(number);
            }
            // A lost dispute and the refunds together must not return more than was charged.
            if charge.is_lost()
                && sum([charge.disputed(), charge.settled(), charge.owed()]) > charge.money.amount
                && charge.owed() > 0
            {
                charge.owe_instead(charge.owed(), at_ms);
            }
        });
        Ok(true)
    }

    /// Schedules the refund of an unmatched charge. If several have this reference, the oldest is refunded.
    pub fn refund(&mut self, order: OrderId, reference: &PaymentReference, at_ms: u64) -> Result<(), Rejection> {
        let payment = self.get(order).ok_or(Rejection::UnknownPayment)?;
        let named = |charge: &Charge| charge.reference == *reference;
        let is_match = |charge: &Charge| named(charge) && charge.disposition == ChargeDisposition::Unmatched;
        match payment.charges.iter().position(is_match) {
            Some(index) => {
                self.update_charge(order, index, |charge| {
                    charge.disposition = ChargeDisposition::Owed;
                    charge.offset_any_owed(at_ms);
                });
                Ok(())
            }
            None => match payment.charges.iter().find(|charge| named(charge)) {
                Some(it) if it.disposition == ChargeDisposition::Pays => Err(Rejection::PaysForAnOrder),
                Some(_) => Ok(()),
                None => Err(Rejection::UnknownPayment),
            },
        }
    }
}
