//! The history of a charge: full or partial refunds, and a dispute.

mod outside;
mod stops;

pub use outside::{Outside, OutsideKind, OutsideRefund};
pub use stops::RefundStop;

use super::{Charge, ChargeDisposition, ChargeName, Payment, Payments, Stage};
use crate::bugs::{Bug, planted};
use crate::ids::OrderId;
use crate::payment_reference::PaymentReference;
use crate::price::sum;
use crate::rejection::Rejection;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ChargeHistory {
    pub parts: Vec<Refund>,
    pub dispute: Option<Dispute>,
    /// A lost dispute has replaced the refunds below this number that were not done. News that one went through still counts.
    pub replaced: u16,
    pub outside: Option<Box<Outside>>,
    pub stops: Vec<RefundStop>,
    /// The refunds that the provider has reported as failed since log level 3.
    pub failures: u16,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Refund {
    /// The provider knows it by this number. After a failure it gets the charge's next one.
    pub number: u16,
    pub amount: i64,
    pub is_done: bool,
    /// The log time at which a part got its number, for a provider that knows a refund by its time too. 0 for a whole charge.
    pub numbered_ms: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Dispute {
    pub stage: DisputeStage,
    pub amount: i64,
    /// The provider's fee for it, which stays paid however it ends.
    pub fee: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DisputeStage {
    Open,
    Won,
    Lost,
}

stored!(ChargeHistory: parts dispute replaced; added 1: outside stops failures);
stored!(Refund: number amount is_done numbered_ms);
stored!(Dispute: stage amount fee);
stored!(DisputeStage: 1 Open, 2 Won, 3 Lost);

impl Charge {
    pub fn parts(&self) -> &[Refund] {
        self.later.as_ref().map_or(&[], |later| &later.parts)
    }

    /// Returns the refunds that are done or owed.
    pub fn refunds(&self) -> impl Iterator<Item = Refund> {
        let whole = matches!(
            self.lot,
            ChargeDisposition::Owed | ChargeDisposition::Refunded
        )
        .then_some(Refund {
            number: self.failed,
            amount: self.money.amount,
            is_done: self.lot == ChargeDisposition::Refunded,
            numbered_ms: 0,
        });
        let all = self
            .parts()
            .iter()
            .copied()
            .chain(whole.filter(|_| !self.is_itemised()));
        all.filter(|refund| !self.is_replaced(refund))
    }

    /// Returns whether `parts` lists all refunds, even if the whole charge goes back.
    fn is_itemised(&self) -> bool {
        self.is_lost() || !self.outside().withdrawn.is_empty()
    }

    fn is_replaced(&self, refund: &Refund) -> bool {
        !refund.is_done
            && self
                .later
                .as_ref()
                .is_some_and(|later| refund.number < later.replaced)
    }

    /// Replaces all that is owed by one refund of so much, or of what a lost dispute has left if that is less.
    fn owe_instead(&mut self, amount: i64, at_ms: u64) {
        let taken = self.disputed();
        let left = self
            .money
            .amount
            .saturating_sub(taken)
            .saturating_sub(self.settled());
        self.later.get_or_insert_default().replaced = self.failed;
        self.owe_part(amount.min(left), at_ms);
    }

    /// Returns what the buyer has got back in any way except a dispute.
    pub fn refunded(&self) -> i64 {
        self.settled().saturating_add(self.advance())
    }

    /// Returns the refunds that were owed and are paid.
    fn settled(&self) -> i64 {
        sum(self
            .refunds()
            .filter(|refund| refund.is_done)
            .map(|refund| refund.amount))
        .saturating_add(self.settled_otherwise())
    }

    pub fn owed(&self) -> i64 {
        sum(self
            .refunds()
            .filter(|refund| !refund.is_done)
            .map(|refund| refund.amount))
    }

    /// Returns the refunds to make now. They wait for the end of a dispute, or the buyer could get the money twice.
    pub(crate) fn due(&self) -> impl Iterator<Item = Refund> {
        self.refunds()
            .filter(|refund| !refund.is_done && !self.is_disputed() && !self.is_stopped(refund))
    }

    pub fn dispute(&self) -> Option<Dispute> {
        self.later.as_ref()?.dispute
    }

    pub fn is_disputed(&self) -> bool {
        self.dispute()
            .is_some_and(|dispute| dispute.stage == DisputeStage::Open)
    }

    pub fn is_lost(&self) -> bool {
        self.dispute()
            .is_some_and(|dispute| dispute.stage == DisputeStage::Lost)
    }

    fn owe_part(&mut self, amount: i64, at_ms: u64) {
        let later = self.later.get_or_insert_default();
        if amount > 0 {
            later.parts.push(Refund {
                number: self.failed,
                amount,
                is_done: false,
                numbered_ms: at_ms,
            });
            self.failed = self.failed.saturating_add(1);
        }
    }
}

impl Payment {
    /// Returns whether a refund waits for staff.
    pub fn has_stopped_refund(&self) -> bool {
        self.charges
            .iter()
            .any(|charge| charge.stopped().next().is_some())
    }

    /// Returns the charge that paid for the order.
    pub fn paying(&self) -> Option<&Charge> {
        self.charges
            .iter()
            .find(|charge| charge.lot == ChargeDisposition::Pays)
    }

    /// Returns the part of that charge that has not gone back and is not promised.
    pub fn left(&self) -> i64 {
        let paying = self.paying().filter(|charge| !charge.is_lost());
        paying.map_or(0, |charge| {
            charge
                .money
                .amount
                .wrapping_sub(sum(charge.parts().iter().map(|part| part.amount)))
                .wrapping_sub(charge.settled_otherwise())
        })
    }
}

impl Payments {
    /// Promises back so much of what paid for an order. `is_over`: the order has no tickets left.
    pub(crate) fn owe(&mut self, order: OrderId, amount: i64, is_over: bool, at_ms: u64) {
        self.change(order, |payment| {
            let mut charges = payment.charges.iter_mut();
            let Some(charge) =
                charges.find(|charge| charge.lot == ChargeDisposition::Pays && !charge.is_lost())
            else {
                return;
            };
            let amount = charge.offset(amount);
            if is_over && amount == charge.money.amount && charge.parts().is_empty() {
                payment.stage = Stage::Over;
                charge.lot = if planted(Bug::RefundForgotten) {
                    ChargeDisposition::Refunded
                } else {
                    ChargeDisposition::Owed
                };
            } else {
                charge.owe_part(amount, at_ms);
            }
        });
    }

    /// Promises back all that is left of every payment.
    pub(in crate::orders) fn cancel_all(&mut self, at_ms: u64) {
        let left = self.all().map(|payment| (payment.order, payment.left()));
        let mut paid: Vec<(OrderId, i64)> = left.filter(|(_, left)| *left > 0).collect();
        paid.sort_unstable();
        for (order, left) in paid {
            self.owe(order, left, true, at_ms);
        }
    }

    pub(crate) fn set_charge(
        &mut self,
        order: OrderId,
        place: usize,
        set: impl FnOnce(&mut Charge),
    ) {
        self.change(order, |payment| {
            if let Some(charge) = payment.charges.get_mut(place) {
                set(charge);
                let goes_back = matches!(
                    charge.lot,
                    ChargeDisposition::Owed | ChargeDisposition::Refunded
                );
                if goes_back && !charge.outside().withdrawn.is_empty() {
                    charge.lot = if charge.owed() > 0 {
                        ChargeDisposition::Owed
                    } else {
                        ChargeDisposition::Refunded
                    };
                }
            }
        });
    }

    pub(crate) fn charge(
        &self,
        order: OrderId,
        name: &ChargeName,
    ) -> Result<(usize, &Charge), Rejection> {
        let found = self
            .get(order)
            .and_then(|payment| payment.place(name).zip(payment.find(name)));
        found.ok_or(Rejection::UnknownPayment)
    }

    /// Records how refund `number` of a charge went, and returns whether that is news. A refund may fail long after it was
    /// confirmed; then it is owed again.
    pub(crate) fn record_refund(
        &mut self,
        order: OrderId,
        name: &ChargeName,
        number: u16,
        is_done: bool,
        at_ms: u64,
    ) -> Result<bool, Rejection> {
        let (place, charge) = self.charge(order, name)?;
        if let Some(known) = charge
            .outside()
            .withdrawn
            .iter()
            .find(|it| it.number == number)
        {
            let is_news = known.amount > 0 && known.is_done != is_done;
            self.set_charge(order, place, |charge| {
                let mut all = charge.outside_mut().withdrawn.iter_mut();
                if let Some(known) = all.find(|it| it.number == number && it.amount > 0) {
                    // A failure is final, whatever news comes after it.
                    (known.is_done, known.amount) =
                        (is_done, if is_done { known.amount } else { 0 });
                }
            });
            return Ok(is_news);
        }
        let part = charge.parts().iter().find(|part| part.number == number);
        let was_done = match (charge.lot, part) {
            (_, Some(part)) if charge.is_replaced(part) && !is_done => return Ok(false),
            (_, Some(part)) => part.is_done,
            (ChargeDisposition::Owed | ChargeDisposition::Refunded, None)
                if charge.failed == number && !charge.is_itemised() =>
            {
                charge.lot == ChargeDisposition::Refunded
            }
            _ => return Ok(false),
        };
        if was_done && (is_done || planted(Bug::RefundFailureIgnored)) {
            return Ok(false);
        }
        self.set_charge(order, place, |charge| {
            let mut parts = charge.later.iter_mut().flat_map(|later| &mut later.parts);
            match parts.find(|part| part.number == number) {
                Some(part) if is_done => part.is_done = true,
                Some(part) => {
                    (part.is_done, part.number, part.numbered_ms) = (false, charge.failed, at_ms);
                }
                None => {
                    charge.lot = if is_done {
                        ChargeDisposition::Refunded
                    } else {
                        ChargeDisposition::Owed
                    }
                }
            }
            charge.failed = charge.failed.saturating_add((!is_done).into());
            if is_done {
                charge.take_stop(number);
            }
            if charge.is_lost()
                && sum([charge.disputed(), charge.settled(), charge.owed()]) > charge.money.amount
                && charge.owed() > 0
            {
                charge.owe_instead(charge.owed(), at_ms);
            }
        });
        Ok(true)
    }

    /// Keeps how a dispute stands. `funded` is the part of the charge that pays for tickets, which a loss ends.
    pub(crate) fn record_dispute(
        &mut self,
        order: OrderId,
        place: usize,
        dispute: Dispute,
        funded: i64,
        at_ms: u64,
    ) {
        self.set_charge(order, place, |charge| {
            let (parts, owed) = (charge.refunds().collect(), charge.owed());
            charge.set_dispute(dispute);
            if dispute.stage == DisputeStage::Lost {
                charge.later.get_or_insert_default().parts = parts;
                charge.failed = charge.failed.saturating_add(1);
                let claim = if charge.lot == ChargeDisposition::Unmatched {
                    charge.money.amount
                } else {
                    owed.saturating_add(funded)
                };
                charge.owe_instead(claim.saturating_sub(charge.disputed()), at_ms);
            }
        });
    }

    /// Sends money back that was unmatched. Of charges with one name, that which has waited longest.
    pub(crate) fn refund(
        &mut self,
        order: OrderId,
        reference: &PaymentReference,
        at_ms: u64,
    ) -> Result<(), Rejection> {
        let payment = self.get(order).ok_or(Rejection::UnknownPayment)?;
        let named = |charge: &Charge| charge.reference == *reference;
        let is_meant =
            |charge: &Charge| named(charge) && charge.lot == ChargeDisposition::Unmatched;
        match payment.charges.iter().position(is_meant) {
            Some(place) => {
                self.set_charge(order, place, |charge| {
                    charge.lot = ChargeDisposition::Owed;
                    charge.offset_owed(true, at_ms);
                });
                Ok(())
            }
            None => match payment.charges.iter().find(|charge| named(charge)) {
                Some(known) if known.lot == ChargeDisposition::Pays => {
                    Err(Rejection::PaysForAnOrder)
                }
                Some(_) => Ok(()),
                None => Err(Rejection::UnknownPayment),
            },
        }
    }
}
