//! `ReopenTransfer`: awaits an expired bank transfer again for a few minutes, because a statement shows that it was paid
//! in time. Its bookings follow, and then pay like any others.
//!
//! The event that takes the payment gets the command first, and then a basket's other events. Each gets it twice: to
//! restore its hold, and to reserve the part that a gift card pays.

use onsale_core::change::Change;
use onsale_core::ids::OrderId;
use onsale_core::orders::{ChargeDisposition, Payment, Stage, WaitStage};
use onsale_core::price::sum;
use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, check_len, success};
use crate::payments::slow::record_booking::BOOKINGS_MAX;
use crate::sale::Sale;

const REOPENED_MS: u64 = 600_000;

impl Sale {
    /// `bookings` are the credits that follow, each with its day, counted from 1970.
    pub(crate) fn reopen_transfer(
        &mut self,
        order: OrderId,
        bookings: &[(u32, i64)],
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        check_len(bookings.len(), BOOKINGS_MAX)?;
        let until_ms = self.now_ms.saturating_add(REOPENED_MS);
        match self.payment(order).filter(|it| it.transfer().is_some()).cloned() {
            None => self.reopen_basket_part(order, until_ms, changes)?,
            Some(payment) if payment.is_processing() => {
                let cards = payment.details.as_ref().map(|it| it.gift_cards.as_slice());
                self.reserve_gift_cards_again(payment.hold, order, cards.unwrap_or_default())?;
            }
            Some(payment) => self.await_again(&payment, bookings, until_ms, changes)?,
        }
        success()
    }

    fn await_again(
        &mut self,
        payment: &Payment,
        bookings: &[(u32, i64)],
        until_ms: u64,
        changes: &mut Vec<Change>,
    ) -> Result<(), Rejection> {
        let earlier = payment.late_instalments();
        let in_time = bookings.iter().filter(|(day, _)| payment.is_in_time(*day)).map(|(_, amount)| *amount);
        let is_paid = sum(in_time.chain(earlier.as_ref().map(|(_, money)| money.amount))) >= payment.money.amount;
        let expired = payment.lapsed.as_ref().filter(|_| is_paid && payment.awaits_statement(self.now_ms));
        let expired = expired.ok_or(Rejection::HoldExpired)?;
        self.await_shared(payment.hold, &expired.price)?;
        let held = self.restore_hold(payment, expired, changes).ok_or(Rejection::HoldExpired)?;

        self.move_deadline(held, until_ms, changes);
        self.edit_orders().change_payment(payment.order, |it| {
            (it.stage, it.is_open, it.lapsed) = (Stage::Awaiting, true, None);
            it.details.get_or_insert_default().wait = WaitStage::Running { remind_at_ms: None };
        });
        if let Some((name, money)) = earlier {
            self.store_unused_charge(payment.order, &name, money, ChargeDisposition::Unmatched);
        }
        Ok(())
    }
}
