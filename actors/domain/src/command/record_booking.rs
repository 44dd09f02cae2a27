//! `RecordCharge` for a bank transfer, where the buyer chooses the amount.
//!
//! Instalments add up in one unmatched charge, which has the name of the first. It pays for the order when it reaches the
//! price. Any excess becomes a charge of its own that is owed back, as does money after the payment has ended.

use super::service::at_most;
use crate::after_sale::SlowStage;
use crate::change::Change;
use crate::ids::OrderId;
use crate::ledger::Cause;
use crate::orders::{ChargeDisposition, ChargeName, Money, Payment};
use crate::outcome::{Done, SeatRuns};
use crate::payment_reference::PaymentReference;
use crate::rejection::Rejection;
use crate::sale::Sale;

const BOOKINGS_MAX: usize = 60;

impl Payment {
    /// Returns the part of a bank transfer that has arrived and waits for the rest.
    pub fn instalments(&self) -> Option<(ChargeName, Money)> {
        let bookings = &self.transfer()?.bookings;
        let charge = self.charges.iter().find(|it| {
            it.lot == ChargeDisposition::Unmatched
                && it.later.is_none()
                && it.elsewhere.is_none()
                && bookings.iter().any(|(name, _)| *name == it.reference)
        })?;
        let name = ChargeName {
            provider: self.provider,
            reference: charge.reference.clone(),
        };
        Some((name, charge.money))
    }
}

impl Sale {
    pub(super) fn record_booking(
        &mut self,
        payment: &Payment,
        name: &ChargeName,
        money: Money,
        changes: &mut Vec<Change>,
    ) -> Result<Done, Rejection> {
        let order = payment.order;
        let bookings = payment.transfer().map_or(&[][..], |it| &it.bookings);
        let used = payment.charges.iter().map(|charge| &charge.reference);
        let used = Vec::from_iter(used.chain(bookings.iter().map(|(used, _)| used)));
        if used.contains(&&name.reference) {
            return Ok(self.done(0, SeatRuns::default()));
        }
        if money.currency != payment.money.currency || money.amount <= 0 {
            return self.apply_charge(order, name, money, true, changes);
        }
        at_most(bookings.len().max(payment.charges.len()), BOOKINGS_MAX)?;
        let excess_name = PaymentReference::new(&[name.reference.as_bytes(), b"+"].concat());
        let excess_name = ChargeName {
            provider: name.provider,
            reference: excess_name
                .filter(|it| !used.contains(&it))
                .ok_or(Rejection::UnknownPayment)?,
        };
        let money_of = |amount| Money { amount, ..money };
        let (first, before) = payment.instalments().unwrap_or((name.clone(), money_of(0)));
        let total = before.amount.saturating_add(money.amount);
        let excess = total.saturating_sub(payment.money.amount);

        let mut seats = SeatRuns::default();
        if !payment.is_processing() {
            self.keep_booking(order, name, (money, ChargeDisposition::Owed));
        } else if excess < 0 {
            self.keep_booking(
                order,
                &first,
                (money_of(total), ChargeDisposition::Unmatched),
            );
            self.notify_payer(order, SlowStage::Underpaid);
        } else {
            seats = self
                .apply_charge(order, &first, payment.money, false, changes)?
                .seats;
            if excess > 0 {
                self.keep_booking(
                    order,
                    &excess_name,
                    (money_of(excess), ChargeDisposition::Owed),
                );
            }
        }
        self.change_payment(order, |payment| {
            if let Some(transfer) = payment.details.as_mut().and_then(|it| it.transfer.as_mut()) {
                transfer
                    .bookings
                    .push((name.reference.clone(), money.amount));
            }
        });
        Ok(self.done(0, seats))
    }

    /// Adds or replaces a charge that does not pay for its order, and posts the difference.
    pub(crate) fn keep_booking(
        &mut self,
        order: OrderId,
        name: &ChargeName,
        charge: (Money, ChargeDisposition),
    ) {
        self.changing = true;
        let now = self.now_ms;
        let _unplaced = self.with_cash(order, |it| it.record_charge(order, name, charge, now));
        self.post(Cause::Stray, order);
    }
}
