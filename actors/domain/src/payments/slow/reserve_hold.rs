//! `ReserveHold`: turns a box-office cart into a reservation, with a contact and a deadline, so that it can be paid
//! later.
//!
//! A reservation is a hold in every other way. Its contact is stored as the checkout of an order with the hold's ID, so
//! `DropCheckouts` removes it after the hold has ended.

use std::sync::Arc;

use onsale_core::bounds::{PINNED_MS, TIME_MAX_MS};
use onsale_core::change::Change;
use onsale_core::features::Feature;
use onsale_core::hold::Hold;
use onsale_core::ids::{BuyerId, HoldId, OrderId, PartnerId};
use onsale_core::rejection::Rejection;
use onsale_core::seating::CheckedHold;

use crate::command::service::{CommandResult, check_len};
use crate::event::schedule::DAY_MS;
use crate::orders::outbox::SlowPaymentStage;
use crate::orders::vault::{Envelope, Origin, Vault};
use crate::sale::Sale;
use crate::sale::parts::{Contacts, OrderBook};

const RESERVATIONS_MAX: usize = 2_000;
/// Rescheduling leaves at least this long to collect, so that a mistyped date ends no reservation.
const NOTICE_MS: u64 = 3_600_000;

impl Sale {
    pub(crate) fn reserve_hold(
        &mut self,
        partner: PartnerId,
        id: HoldId,
        until_ms: u64,
        contact: &Arc<Envelope>,
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        let held = self.contacts().check_cart(id, partner)?;
        self.check_checkout(held.hold())?;
        self.vault.check_new(contact)?;
        if until_ms <= self.now_ms {
            return Err(Rejection::HoldExpired);
        }
        if until_ms > TIME_MAX_MS {
            return Err(Rejection::ExtensionTooLong { latest_deadline_ms: TIME_MAX_MS });
        }
        if !self.contacts().is_reservation(held.hold()) {
            let count = self.reservations().len().saturating_add(1);
            check_len(count, RESERVATIONS_MAX)?;
        }

        self.checks_passed = true;
        self.take_reservation_contact(id);
        let origin = Origin::Checkout { order: OrderId(id.0), hold: Some(id), place: None, group: 0 };
        self.store_staff_envelope(partner, origin, contact);
        Ok(self.move_deadline(held, until_ms, changes))
    }

    /// Moves the deadlines of reservations as far as the event's start has moved. A deadline more than a day before
    /// the start was chosen for another reason, and time slots keep their own times.
    pub(crate) fn reschedule_reservations(&mut self, old_start_ms: Option<u64>, changes: &mut Vec<Change>) {
        let Some((old_ms, new_ms)) = old_start_ms.zip(self.event_starts_ms()) else {
            return;
        };
        if old_ms == new_ms || old_ms <= self.now_ms || !self.has(Feature::MovedReservations) {
            return;
        }
        let due_from_ms = old_ms.saturating_sub(DAY_MS).max(self.now_ms.saturating_add(1));
        let latest_ms = self.event_ends_ms().map_or(TIME_MAX_MS, |it| it.min(TIME_MAX_MS));
        let moved = self.reservations().into_iter().filter_map(|hold| {
            let has_slot = hold.seats.as_slice().iter().any(|run| self.slot(run.section).is_some());
            let follows = hold.deadline_ms >= due_from_ms && !has_slot && self.reservation_contact(hold.id).is_some();
            let until_ms = hold.deadline_ms.saturating_add(new_ms).saturating_sub(old_ms).min(latest_ms);
            let earliest_ms = hold.deadline_ms.min(self.now_ms.saturating_add(NOTICE_MS));
            (follows && until_ms > earliest_ms).then_some((hold.id, hold.partner, until_ms))
        });
        for (id, partner, until_ms) in Vec::from_iter(moved) {
            if let Ok(held) = self.seating.check_hold(id, partner) {
                self.move_deadline(held, until_ms, changes);
            }
        }
    }

    /// Tells the person for whom a hold is reserved, if there is one, that its event or section is cancelled.
    pub(crate) fn notify_cancelled_reservation(&mut self, hold: HoldId) {
        if self.has(Feature::ChangedTickets) && self.reservation_contact(hold).is_some() {
            self.notify_payer(OrderId(hold.0), SlowPaymentStage::Cancelled);
        }
    }

    pub fn reservations(&self) -> Vec<&Hold> {
        self.seating.holds_where(|hold| self.contacts().is_reservation(hold))
    }

    pub fn reservation_contact(&self, hold: HoldId) -> Option<&Arc<Envelope>> {
        self.vault.reservation_contact(hold)
    }

    pub(crate) fn take_reservation_contact(&mut self, hold: HoldId) -> Option<Arc<Envelope>> {
        let mut taken = self.take_checkout(OrderId(hold.0), |_, entry| entry.by_staff);
        taken.pop().map(|entry| entry.envelope)
    }
}

impl Vault {
    pub(crate) fn reservation_contact(&self, hold: HoldId) -> Option<&Arc<Envelope>> {
        let mut entries = self.checkouts(OrderId(hold.0)..=OrderId(hold.0));
        entries.find_map(|(_, _, entry)| entry.by_staff.then_some(&entry.envelope))
    }
}

impl Contacts<'_> {
    /// After its contact is erased, only its long lifetime identifies a reservation. Staff must still find its seats.
    pub(crate) fn is_reservation(self, hold: &Hold) -> bool {
        self.book.may_be_cart(hold)
            && (self.book.seating.is_overlong(hold) || self.vault.reservation_contact(hold.id).is_some())
    }

    /// Finds the partner's own hold, or any partner's reservation.
    pub(crate) fn check_counter_hold(self, id: HoldId, partner: PartnerId) -> Result<CheckedHold, Rejection> {
        let reservation = self.book.seating.hold(id).filter(|it| self.is_reservation(it));
        let partner = reservation.map_or(partner, |hold| hold.partner);
        self.book.seating.check_hold(id, partner)
    }

    /// Works like `check_counter_hold`, but refuses the holds of shops' buyers, imports and season tickets.
    pub(crate) fn check_cart(self, id: HoldId, partner: PartnerId) -> Result<CheckedHold, Rejection> {
        let held = self.check_counter_hold(id, partner)?;
        if self.book.may_be_cart(held.hold()) { Ok(held) } else { Err(Rejection::UnknownHold) }
    }
}

impl OrderBook<'_> {
    /// Returns whether a hold could come from a counter: it is anonymous, is not locked by an import or a season
    /// ticket, and has no open payment.
    fn may_be_cart(self, hold: &Hold) -> bool {
        hold.buyer == BuyerId(0) && hold.deadline_ms != PINNED_MS && self.orders.check_no_open_payment(hold.id).is_ok()
    }
}
