//! Holds seats during *slow payments* (bank debits and bank transfers), which take days to arrive. Notifies the buyer
//! when the wait starts, nears its deadline and ends.

mod moved;
pub(crate) mod record_booking;
mod record_transfer;
mod reserve_hold;
pub mod transfer;

use std::sync::Arc;

use onsale_core::change::Change;
use onsale_core::features::Feature;
use onsale_core::hold::Hold;
use onsale_core::ids::OrderId;
use onsale_core::orders::payments::BankAccount;
use onsale_core::orders::{BankTransfer, Deal, Payment, PaymentDetails, Stage, WaitStage};
use onsale_core::price::ShortString;
use onsale_core::rejection::Rejection;
use onsale_core::seating::CheckedHold;
pub use record_transfer::Transfer;

use crate::event::policy::BankTransferPolicy;
use crate::orders::outbox::{OutboxEntry, OutboxTopic, SlowPaymentStage};
use crate::orders::vault::{Envelope, Origin, VaultEntry};
use crate::sale::Sale;
use crate::sale::parts::{Calendar, OrderEditor, OrderTerms};

/// A buyer whose debit has failed has at most this long to pay in another way.
const RETRY_MS: u64 = 86_400_000;
/// No country has this code.
const TEST_IBAN: &str = "XX00TEST000000000000";

impl Sale {
    /// Returns the terms of a bank transfer, if one can start now for some of the event's tickets.
    pub fn bank_transfer_offer(&self, now_ms: u64) -> Option<&BankTransferPolicy> {
        let terms = self.policy().bank_transfer.as_ref()?;
        // The offer stands as long as the money could arrive in time for the last time slot.
        let last_ms = self.slots().last().map(|slot| slot.starts_ms);
        let starts_ms = last_ms.unwrap_or_else(|| self.section_starts_ms(0));
        let until_ms = now_ms.saturating_add(terms.keep_ms());
        (until_ms <= self.calendar().latest_wait_ms(starts_ms, now_ms)).then_some(terms)
    }

    /// In every state, and in no particular order.
    pub fn bank_transfers(&self) -> impl Iterator<Item = &Payment> {
        self.order_book().all_payments().filter(|payment| payment.transfer().is_some())
    }

    /// Returns the account that the buyer of a transfer is shown. In test mode, it is one that no bank accepts.
    pub fn account_to_pay(&self, transfer: &BankTransfer) -> Arc<BankAccount> {
        if !self.rules().test_mode {
            return Arc::clone(&transfer.account);
        }
        let holder = transfer.account.holder.clone();
        Arc::new(BankAccount { holder, iban: TEST_IBAN.into(), ..BankAccount::default() })
    }

    /// Returns the contact of an order, or the people in its checkout while it is unpaid.
    pub fn payers(&self, order: OrderId) -> impl Iterator<Item = &Arc<Envelope>> {
        let unpaid = self.vault.checkouts(order..=order);
        unpaid.map(|(_, _, record)| &record.envelope).chain(self.contact(order))
    }

    pub fn slow_payment_of(&self, entry: OutboxEntry) -> Option<&Payment> {
        let OutboxTopic::SlowPayment { order, .. } = entry.topic else {
            return None;
        };
        self.payment(OrderId(u128::from_be_bytes(order)))
    }

    /// Returns the vault number and the contact for a `SlowPayment` entry, unless the message is outdated.
    pub(crate) fn slow_payer(&self, entry: OutboxEntry) -> Option<(u32, &VaultEntry)> {
        let OutboxTopic::SlowPayment { order, stage } = entry.topic else {
            return None;
        };
        // Of a basket's events, only the first has the payment.
        let (order, payment) = (OrderId(u128::from_be_bytes(order)), self.slow_payment_of(entry));
        let is_current = match stage {
            SlowPaymentStage::Started | SlowPaymentStage::Reminder | SlowPaymentStage::Underpaid => {
                payment.map_or_else(|| self.basket(order).is_some(), Payment::is_processing)
                    && !self.is_event_cancelled()
            }
            SlowPaymentStage::Failed | SlowPaymentStage::Lapsed | SlowPaymentStage::Cancelled => true,
        };
        // The buyer's contact is the checkout entry that belongs to no particular ticket (`place`).
        let mut entries = self.vault.checkouts(order..=order);
        let (_, number, record) = entries.find(|(_, _, record)| {
            payment.map_or(self.has(Feature::AwaitedBuyers), |it| record.partner == it.partner)
                && matches!(record.origin, Origin::Checkout { place: None, .. })
        })?;
        is_current.then_some((number, record))
    }

    /// Returns whether messages about a cancellation may still need the contacts of ended holds.
    pub(crate) fn is_announcing_cancellation(&self) -> bool {
        self.has(Feature::AwaitedBuyers)
            && (self.is_event_cancelled() || self.has_cancelled_sections)
            && self.pending_destinations().next().is_some()
    }

    /// Returns the end of a wait that starts now, if the hold's tickets would still be usable then.
    fn end_of_wait(&self, hold: &Hold, wait_ms: u64) -> Option<u64> {
        let until_ms = self.now_ms.saturating_add(wait_ms);
        let is_in_time =
            |section| until_ms <= self.calendar().latest_wait_ms(self.section_starts_ms(section), self.now_ms);
        let mut runs = hold.seats.as_slice().iter();
        let can_wait = wait_ms > 0
            // A restore rejects a hold whose lifetime does not fit in 32 bits.
            && u32::try_from(until_ms.saturating_sub(hold.placed_at_ms)).is_ok()
            && runs.all(|run| is_in_time(run.section))
            && self.check_checkout_at(hold, until_ms).is_ok();
        can_wait.then_some(until_ms)
    }

    /// Returns the waiting terms of a new payment, or `None` if it may not be slow. Exchanges, resales and season
    /// tickets may not, because they would lock other tickets or events as well as the hold.
    pub(crate) fn check_slow_payment(
        &self,
        order: OrderId,
        hold: &Hold,
        provider: ShortString,
        deal: Option<&Deal>,
    ) -> Result<Option<Box<PaymentDetails>>, Rejection> {
        let is_plain = matches!(deal, None | Some(Deal::Voucher { .. }));
        let end = |wait_ms| self.end_of_wait(hold, wait_ms).filter(|_| is_plain && self.may_wait(order, hold));
        let details =
            |keep_until_ms, transfer| Box::new(PaymentDetails { keep_until_ms, transfer, ..PaymentDetails::default() });
        if !self.has(Feature::SlowPayments) {
            return Ok(None);
        }
        if !provider.is(Payment::BANK_TRANSFER) {
            // A hold that is already past its normal lifetime gets no further wait. Otherwise repeated failed debits
            // could hold the seats indefinitely.
            let may_wait = !self.seating.is_overlong(hold) || self.is_waitlist_hold(hold);
            let until_ms = end(self.policy().slow_payment_ms).filter(|_| may_wait);
            return Ok(until_ms.map(|until_ms| details(until_ms, None)));
        }
        let terms = self.policy().bank_transfer.as_ref().filter(|_| !self.has_outlasted_transfer(hold));
        let offered = terms.and_then(|terms| Some((terms, end(terms.keep_ms())?)));
        let (terms, until_ms) = offered.ok_or(Rejection::BankTransferNotOffered)?;
        let transfer = BankTransfer {
            account: Arc::clone(&terms.account),
            reference: BankTransfer::new_reference(self.hash_seed, order, self.now_ms),
            due_ms: self.now_ms.saturating_add(terms.within_ms),
            bookings: Vec::new(),
        };
        let mut details = details(until_ms, Some(transfer));
        details.counts_booking_day = self.has(Feature::BookingDays);
        if details.counts_booking_day {
            details.gift_cards = self.stored_value().reserved_gift_cards(hold.id, order);
        }
        Ok(Some(details))
    }

    /// Gives a new payment the result of `check_slow_payment`. A bank transfer is processing from the start.
    pub(crate) fn enable_slow_payment(
        &mut self,
        order: OrderId,
        details: Option<Box<PaymentDetails>>,
        changes: &mut Vec<Change>,
    ) {
        let Some(details) = details else {
            return;
        };
        let due_ms = details.transfer.as_ref().map(|it| it.due_ms);
        self.edit_orders().change_payment(order, |payment| payment.details = Some(details));
        if let Some((due_ms, terms)) = due_ms.zip(self.policy().bank_transfer.as_ref()) {
            let before_ms = terms.remind_before_ms;
            let remind_at_ms = (before_ms > 0).then_some(due_ms.saturating_sub(before_ms));
            self.start_wait(order, remind_at_ms, changes);
        }
    }

    pub(crate) fn start_wait(&mut self, order: OrderId, remind_at_ms: Option<u64>, changes: &mut Vec<Change>) {
        let Some(payment) = self.payment(order) else {
            return;
        };
        let until_ms = payment.keep_until_ms();
        if let Ok(held) = self.seating.check_hold(payment.hold, payment.partner) {
            self.move_deadline(held, until_ms, changes);
            self.edit_orders().set_wait(order, WaitStage::Running { remind_at_ms });
            self.notify_payer(order, SlowPaymentStage::Started);
        }
    }

    /// Updates the wait after a provider reports a payment's status. `was_processing` is the state before the report.
    pub(crate) fn update_slow_payment_wait(&mut self, order: OrderId, was_processing: bool, changes: &mut Vec<Change>) {
        let Some(payment) = self.payment(order).filter(|_| self.has(Feature::SlowPayments)) else {
            return;
        };
        if payment.stage == Stage::Paid {
            return self.end_wait(order, None);
        }
        // No more money can arrive, so the expired hold's seats and price need not be remembered.
        if !payment.is_open && payment.lapsed.is_some() && !payment.awaits_instalment(self.now_ms) {
            return self.edit_orders().change_payment(order, |payment| payment.lapsed = None);
        }
        // The rest applies only if this report ended the processing without paying the order.
        if !was_processing || payment.is_processing() {
            return;
        }
        let Ok(held) = self.seating.check_hold(payment.hold, payment.partner) else {
            return;
        };
        if payment.charges.is_empty() && payment.transfer().is_none() {
            // The debit failed. Keep the seats briefly, so that the buyer can pay in another way.
            let until_ms = self.now_ms.saturating_add(RETRY_MS).min(held.hold().deadline_ms);
            self.move_deadline(held, until_ms, changes);
            self.end_wait(order, Some(SlowPaymentStage::Failed));
        } else {
            // Money arrived but did not complete the purchase. A provider's report never releases seats directly, so
            // let the hold expire.
            self.move_deadline(held, self.now_ms.saturating_add(1), changes);
        }
    }

    /// Ends a bank transfer for which nothing has arrived, and keeps its hold for another way to pay.
    pub(crate) fn abandon_transfer(&mut self, order: OrderId, changes: &mut Vec<Change>) {
        let may_end =
            |it: &&Payment| self.has(Feature::AbandonedTransfers) && it.is_processing() && it.instalments().is_none();
        let payment = self.payment(order).filter(may_end);
        let Some(held) = payment.and_then(|it| self.seating.check_hold(it.hold, it.partner).ok()) else {
            return;
        };
        self.end_long_hold(held, changes);
        self.edit_orders().change_payment(order, |it| it.stage = Stage::Over);
        self.end_wait(order, None);
    }

    /// Shortens a hold that waited for a transfer to one checkout, or the rest of its turn on the waiting list.
    pub(crate) fn end_long_hold(&mut self, held: CheckedHold, changes: &mut Vec<Change>) {
        let hold = held.hold();
        let checkout_ms = self.now_ms.saturating_add(self.seating.default_ttl_ms(hold.channel).into());
        let until_ms = self.end_of_turn_ms(hold).unwrap_or(0).max(checkout_ms.min(hold.deadline_ms));
        self.move_deadline(held, until_ms, changes);
    }

    /// Returns whether another transfer would prolong a hold that has outlived its lifetime waiting for one.
    fn has_outlasted_transfer(&self, hold: &Hold) -> bool {
        self.has(Feature::AbandonedTransfers)
            && self.seating.is_overlong(hold)
            && !self.is_waitlist_hold(hold)
            && self.bank_transfers().any(|it| it.hold == hold.id && it.asked_at_ms >= hold.placed_at_ms)
    }

    /// Sends the reminder or ends the wait for up to `max` slow payments that are due.
    pub(crate) fn sweep_slow_payments(&mut self, max: u32, changes: &mut Vec<Change>) {
        for _ in 0..max {
            let Some(payment) = self.order_terms().slow_payment_due(self.now_ms) else {
                return;
            };
            let (order, is_processing) = (payment.order, payment.is_processing());
            if self.is_event_cancelled() {
                if is_processing && let Ok(held) = self.seating.check_hold(payment.hold, payment.partner) {
                    self.release_held(held, changes);
                }
                self.end_wait(order, Some(SlowPaymentStage::Cancelled));
            } else if is_processing {
                self.edit_orders().set_wait(order, WaitStage::Running { remind_at_ms: None });
                self.notify_payer(order, SlowPaymentStage::Reminder);
            } else {
                self.end_wait(order, Some(SlowPaymentStage::Lapsed));
            }
        }
    }

    /// Ends a running wait. Instalments that did not reach the price are owed back.
    pub(crate) fn end_wait(&mut self, order: OrderId, notice: Option<SlowPaymentStage>) {
        let Some(payment) = self.payment(order).filter(|it| matches!(it.wait(), WaitStage::Running { .. })) else {
            return;
        };
        if let Some((name, money)) = payment.instalments() {
            self.owe_instalments(order, &name, money);
        }
        let at_ms = self.now_ms;
        self.edit_orders().set_wait(order, WaitStage::Ended { at_ms });
        self.on_payment_wait_changed(order);
        if let Some(stage) = notice {
            self.notify_payer(order, stage);
        }
    }

    pub(crate) fn notify_payer(&mut self, order: OrderId, stage: SlowPaymentStage) {
        if self.vault.checkouts(order..=order).next().is_some() {
            let topic = OutboxTopic::SlowPayment { order: order.0.to_be_bytes(), stage };
            // The order has no number until it is paid, so `u32::MAX` is a placeholder.
            self.after_sale.notify(self.level, self.now_ms, u32::MAX, topic);
        }
    }
}

impl Calendar<'_> {
    /// Returns when the money must have arrived: by the start or, for an event that is running, by its end.
    fn latest_wait_ms(self, starts_ms: u64, now_ms: u64) -> u64 {
        if starts_ms > now_ms { starts_ms } else { self.event_ends_ms().unwrap_or(u64::MAX) }
    }
}

impl<'a> OrderTerms<'a> {
    /// Returns a slow payment that needs `SweepOrders` at this time. All do once the event is cancelled.
    pub(crate) fn slow_payment_due(self, now_ms: u64) -> Option<&'a Payment> {
        let now_ms = if self.calendar.header.is_event_cancelled() { u64::MAX } else { now_ms };
        self.book.orders.payments()?.slow_due(now_ms)
    }
}

impl OrderEditor<'_> {
    fn set_wait(&mut self, order: OrderId, wait: WaitStage) {
        self.change_payment(order, |it| it.details.get_or_insert_default().wait = wait);
    }
}
