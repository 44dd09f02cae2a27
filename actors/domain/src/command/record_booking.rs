//! `RecordCharge` for a bank transfer, where the buyer chooses the amount.
//!
//! Instalments add up in one unmatched charge, which has the name of the first. It pays for the order when it reaches the
//! price. Any excess becomes a charge of its own that is owed back, as does money after the payment has ended.
//!
//! A charge's `lot` says how it is used: it pays for the order, is owed back, was refunded, or is unmatched.
//! `update_payment_and_draft` changes a payment and drafts the matching ledger entries, which `post` then writes. `Cause::Stray` marks
//! postings of money that pays for no order. A *booking* is one line of a bank statement.

use super::service::check_len;
use crate::after_sale::SlowPaymentStage;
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
        // Find the unmatched charge that came from this transfer, and has no refund or dispute (`later`).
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
        check_len(bookings.len().max(payment.charges.len()), BOOKINGS_MAX)?;
        // An excess is recorded under the booking's reference with a `+` appended, which must be unused.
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
            // No seats are waiting for this money any more.
            self.store_unused_charge(order, name, (money, ChargeDisposition::Owed));
        } else if excess < 0 {
            self.store_unused_charge(
                order,
                &first,
                (money_of(total), ChargeDisposition::Unmatched),
            );
            self.notify_payer(order, SlowPaymentStage::Underpaid);
        } else {
            seats = self
                .apply_charge(order, &first, payment.money, false, changes)?
                .seats;
            if excess > 0 {
                self.store_unused_charge(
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
    pub(crate) fn store_unused_charge(
        &mut self,
        order: OrderId,
        name: &ChargeName,
        charge: (Money, ChargeDisposition),
    ) {
        self.changing = true;
        let now = self.now_ms;
        let _unplaced =
            self.update_payment_and_draft(order, |it| it.record_charge(order, name, charge, now));
        self.post(Cause::Stray, order);
    }
}
