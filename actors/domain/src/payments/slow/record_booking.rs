//! `RecordCharge` for a bank transfer, where the buyer chooses the amount.
//!
//! A *booking* is one line of a bank statement. Instalments add up in one unmatched charge, which takes the first
//! booking's reference, and pays for the order once it reaches the price. Any excess becomes a separate charge that is
//! owed back, as does money that arrives after the payment has ended. The exception is the bookings that the bank made
//! in time. Once they reach the price, they buy the seats of the expired hold if those are still available.

use onsale_core::change::Change;
use onsale_core::ids::OrderId;
use onsale_core::orders::{ChargeDisposition, ChargeName, Money, Payment};
use onsale_core::outcome::{Done, SeatRuns};
use onsale_core::payment_reference::PaymentReference;
use onsale_core::rejection::Rejection;

use crate::command::service::check_len;
use crate::money::ledger::Cause;
use crate::orders::outbox::SlowPaymentStage;
use crate::sale::Sale;

pub(crate) const BOOKINGS_MAX: usize = 60;

impl Sale {
    /// `booked_on` is the bank's booking date in days since 1970, if it is known.
    pub(crate) fn record_booking(
        &mut self,
        payment: &Payment,
        name: &ChargeName,
        money: Money,
        booked_on: Option<u32>,
        changes: &mut Vec<Change>,
    ) -> Result<Done, Rejection> {
        let done = self.count_booking(payment, name, money, booked_on, changes)?;
        self.update_slow_payment_wait(payment.order, payment.is_processing(), changes);
        Ok(self.done(0, done.seats))
    }

    fn count_booking(
        &mut self,
        payment: &Payment,
        name: &ChargeName,
        money: Money,
        booked_on: Option<u32>,
        changes: &mut Vec<Change>,
    ) -> Result<Done, Rejection> {
        let order = payment.order;
        let bookings = payment.transfer().map_or(&[][..], |it| &it.bookings);
        let used = payment.charges.iter().map(|charge| &charge.reference);
        let used = Vec::from_iter(used.chain(bookings.iter().map(|(used, _)| used)));
        // Statements overlap, so a booking that is already recorded changes nothing.
        if used.contains(&&name.reference) {
            return Ok(self.done(0, SeatRuns::default()));
        }
        // Such an amount cannot be an instalment, so it is handled like any other provider's charge.
        if money.currency != payment.money.currency || money.amount <= 0 {
            return self.apply_charge(order, name, money, true, changes);
        }
        check_len(bookings.len().max(payment.charges.len()), BOOKINGS_MAX)?;
        // An excess is recorded under the booking's reference with a `+` appended, which must be unused.
        let reference = PaymentReference::new(&[name.reference.as_bytes(), b"+"].concat());
        let reference = reference.filter(|it| !used.contains(&it)).ok_or(Rejection::UnknownPayment)?;
        let excess_name = ChargeName { provider: name.provider, reference };
        let money_of = |amount| Money { amount, ..money };
        let late = payment.late_instalments();
        let (first_name, received) =
            late.clone().or_else(|| payment.instalments()).unwrap_or((name.clone(), money_of(0)));
        let total = received.amount.saturating_add(money.amount);
        let excess = total.saturating_sub(payment.money.amount);

        let mut seats = SeatRuns::default();
        let was_in_time = payment.awaits_statement(self.now_ms) && booked_on.is_some_and(|day| payment.is_in_time(day));
        if !payment.is_processing() && !was_in_time {
            // No seats are waiting for this money any more.
            self.store_unused_charge(order, name, money, ChargeDisposition::Owed);
        } else if excess < 0 && was_in_time {
            // The hold has expired. The sum is owed back, but a further booking can still complete it.
            self.owe_instalments(order, &first_name, money_of(total));
        } else if excess < 0 {
            self.store_unused_charge(order, &first_name, money_of(total), ChargeDisposition::Unmatched);
            self.notify_payer(order, SlowPaymentStage::Underpaid);
        } else {
            // The price is reached. Instalments that were owed back become unmatched again, so that they can pay.
            if let Some(expired) = payment.lapsed.as_ref().filter(|_| late.is_some()) {
                self.await_shared(payment.hold, &expired.price)?;
                self.store_unused_charge(order, &first_name, received, ChargeDisposition::Unmatched);
            }
            seats = self.apply_charge(order, &first_name, payment.money, false, changes)?.seats;
            if excess > 0 {
                self.store_unused_charge(order, &excess_name, money_of(excess), ChargeDisposition::Owed);
            }
        }
        self.edit_orders().change_payment(order, |payment| {
            if let Some(transfer) = payment.details.as_mut().and_then(|it| it.transfer.as_mut()) {
                transfer.bookings.push((name.reference.clone(), money.amount));
            }
        });
        Ok(self.done(0, seats))
    }

    /// Owes back the instalments of a transfer that is no longer awaited.
    pub(crate) fn owe_instalments(&mut self, order: OrderId, name: &ChargeName, money: Money) {
        self.store_unused_charge(order, name, money, ChargeDisposition::Owed);
        self.edit_orders().change_payment(order, |payment| {
            if let Some(details) = payment.details.as_mut().filter(|it| it.counts_booking_day) {
                details.owed_instalments = Some(name.reference.clone());
            }
        });
    }

    /// Adds or replaces a charge that does not pay for its order, and posts the difference.
    pub(crate) fn store_unused_charge(
        &mut self,
        order: OrderId,
        name: &ChargeName,
        money: Money,
        disposition: ChargeDisposition,
    ) {
        self.checks_passed = true;
        let now = self.now_ms;
        let _unplaced =
            self.update_payment_and_draft(order, |it| it.record_charge(order, name, money, disposition, now));
        self.post(Cause::Stray, order);
    }
}
