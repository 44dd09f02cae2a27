//! `WriteBookings`: adds or replaces bookings in an organiser's bank book, and has the events count their shares.
//! The event's side is here too: it records a credit as a payment, and a debit as a refund or a lost dispute.

use std::sync::Arc;

use onsale_core::change::Change;
use onsale_core::ids::{OrderId, SaleId};
use onsale_core::orders::{ChargeName, Dispute, DisputeStage, Money, OutsideKind, OutsideRefund, Payment};
use onsale_core::payment_reference::PaymentReference;
use onsale_core::rejection::Rejection;

use super::{Booking, CHANGED, Share, Texts};
use crate::command::Message;
use crate::command::service::{CommandResult, check_len, success};
use crate::payments::slow::transfer::Transfer;
use crate::returns::ManualRefund;
use crate::sale::Sale;

const BOOKINGS_MAX: usize = 1_000;

impl Sale {
    pub(crate) fn write_bookings(&mut self, version: u64, bookings: &[Arc<Booking>], texts: &Texts) -> CommandResult {
        let book = &self.organiser().ok_or(Rejection::PhaseForbids { phase: self.phase })?.bank;
        check_len(bookings.len().max(texts.len()), BOOKINGS_MAX)?;
        if book.version() != version {
            let is_retry = bookings.iter().all(|it| book.get(it.number) == Some(it));
            return if is_retry { success() } else { Err(CHANGED) };
        }
        let mut count = book.count();
        for booking in bookings {
            if booking.number > count || !booking.is_valid() {
                return Err(Rejection::AmountNotAllowed { most: 0 });
            }
            count = count.max(booking.number.saturating_add(1));
        }
        self.extensions.protocol.check_capacity()?;

        let (now_ms, level) = (self.now_ms, self.level);
        // An order that a debit no longer names needs an update too.
        let mut debited = book.debited_orders(bookings.iter(), level);
        let book = Arc::make_mut(&mut self.organiser_mut()?.bank);
        book.write(bookings, now_ms);
        debited.extend(book.debited_orders(bookings.iter(), level));
        self.store_booking_texts(texts);
        for booking in bookings {
            self.send_booking(booking);
        }
        // These can lift a suspension, so they follow the shares that cancel the tickets of a reversed payment.
        for order in debited {
            self.send_open_debits(order);
        }
        success()
    }

    pub(crate) fn receive_bank_share(
        &mut self,
        from: SaleId,
        id: u128,
        currency: [u8; 3],
        share: Share,
        booked_on: Option<u32>,
        changes: &mut Vec<Change>,
    ) {
        let money = Money { currency, amount: share.amount };
        if self.count_share(share.order.1, &share.name, money, booked_on, changes).is_none() {
            self.send(from, Message::BankShareRefused { id, share });
        }
    }

    /// Records a share once for each `name`. Returns `None` if the order cannot take it.
    fn count_share(
        &mut self,
        order: OrderId,
        name: &str,
        money: Money,
        booked_on: Option<u32>,
        changes: &mut Vec<Change>,
    ) -> Option<()> {
        let payment = self.payment(order)?.clone();
        let transfer = Transfer::of(&payment)?;
        let reference = PaymentReference::new(name.as_bytes()).filter(|_| (1..=64).contains(&name.len()))?;
        if transfer.has(name) {
            return Some(());
        }
        if money.amount > 0 {
            let charge = ChargeName { provider: payment.provider, reference };
            return self.record_booking(&payment, &charge, money, booked_on, changes).ok().map(drop);
        }
        let money = Money { amount: money.amount.saturating_neg(), ..money };
        if money.amount > transfer.held_in(money.currency) {
            return None;
        }
        let is_reversal = transfer.entries.iter().any(|(_, credit)| *credit == money);
        self.count_debit(&payment, name.to_owned(), money, is_reversal, changes).ok().map(drop)
    }

    /// Takes a debit first from the money that is owed back, and then from the money that pays for tickets. There, the
    /// reversal of a credit is a lost dispute, which cancels them. Any other amount is a refund.
    fn count_debit(
        &mut self,
        payment: &Payment,
        reference: String,
        money: Money,
        is_reversal: bool,
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        let (order, mut left) = (payment.order, money.amount);
        for is_owed in [true, false] {
            for index in 0..payment.charges.len() {
                let charge = self.order_book().charge_at(order, index);
                let Some(charge) = charge.filter(|it| it.money.currency == money.currency && it.elsewhere.is_none())
                else {
                    continue;
                };
                let amount = left.min(if is_owed {
                    charge.owed().saturating_add(charge.unmatched())
                } else {
                    charge.on_account()
                });
                if amount <= 0 {
                    continue;
                }
                left = left.saturating_sub(amount);
                let name = ChargeName { provider: payment.provider, reference: charge.reference.clone() };
                if is_owed {
                    let refund = ManualRefund { amount, reference: &reference, at_provider: false, force: true };
                    self.record_manual_refund(order, &name, refund, changes)?;
                    continue;
                }
                let kind = if is_reversal {
                    let dispute = Dispute { stage: DisputeStage::Lost, amount, fee: 0 };
                    self.record_dispute(order, &name, dispute, changes)?;
                    OutsideKind::Reversal
                } else {
                    OutsideKind::Refund
                };
                let refund = OutsideRefund { reference: reference.clone(), amount, kind, has_failed: false };
                self.record_outside_refund(order, &name, &refund, changes)?;
            }
        }
        success()
    }
}
