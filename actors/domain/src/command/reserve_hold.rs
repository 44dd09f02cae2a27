//! `ReserveHold`: a cart gets a contact and a deadline of the clerk's choice, so that its buyer can pay later.
//!
//! A reservation is a hold in every other way. Its contact is stored as the checkout of an order with the hold's ID, so
//! `DropCheckouts` removes it after the hold has ended.

use std::sync::Arc;

use super::service::{Served, at_most};
use crate::bounds::{PINNED_MS, TIME_MAX_MS};
use crate::change::Change;
use crate::hold::Hold;
use crate::ids::{BuyerId, HoldId, OrderId, PartnerId};
use crate::rejection::Rejection;
use crate::sale::Sale;
use crate::seating::Earmark;
use crate::vault::{Envelope, Origin};

const RESERVATIONS_MAX: usize = 2_000;

impl Sale {
    pub(super) fn reserve_hold(
        &mut self,
        partner: PartnerId,
        (id, until_ms): (HoldId, u64),
        contact: &Arc<Envelope>,
        changes: &mut Vec<Change>,
    ) -> Served {
        let held = self.check_cart(id, partner)?;
        self.check_checkout(held.hold())?;
        self.vault.check_new(contact)?;
        if until_ms <= self.now_ms {
            return Err(Rejection::HoldExpired);
        }
        if until_ms > TIME_MAX_MS {
            return Err(Rejection::ExtensionTooLong {
                latest_deadline_ms: TIME_MAX_MS,
            });
        }
        if !self.is_reservation(held.hold()) {
            at_most(
                self.reservations().len().saturating_add(1),
                RESERVATIONS_MAX,
            )?;
        }

        self.changing = true;
        self.take_reservation_contact(id);
        let origin = Origin::Checkout {
            order: OrderId(id.0),
            hold: Some(id),
            place: None,
            group: 0,
        };
        self.keep((partner, true), origin, contact, None, Vec::new());
        Ok(self.move_deadline(held, until_ms, changes))
    }

    /// Returns the reservations, sorted by hold ID.
    pub fn reservations(&self) -> Vec<&Hold> {
        self.seating.holds_where(|hold| self.is_reservation(hold))
    }

    pub fn reservation_contact(&self, hold: HoldId) -> Option<&Arc<Envelope>> {
        let mut entries = self.vault.checkouts(OrderId(hold.0)..=OrderId(hold.0));
        entries.find_map(|(_, _, kept)| kept.by_staff.then_some(&kept.envelope))
    }

    pub(super) fn take_reservation_contact(&mut self, hold: HoldId) -> Option<Arc<Envelope>> {
        let mut taken = self.take_checkout(OrderId(hold.0), |_, kept| kept.by_staff);
        taken.pop().map(|kept| kept.envelope)
    }

    /// After an erasure, only its long life shows that a hold is a reservation. Staff must still find its seats.
    pub(super) fn is_reservation(&self, hold: &Hold) -> bool {
        self.may_be_cart(hold)
            && (self.seating.is_overlong(hold) || self.reservation_contact(hold.id).is_some())
    }

    fn may_be_cart(&self, hold: &Hold) -> bool {
        hold.buyer == BuyerId(0)
            && hold.deadline_ms != PINNED_MS
            && self.orders.check_unawaited(hold.id).is_ok()
    }

    /// Finds the partner's own hold, or anybody's reservation.
    pub(super) fn check_counter_hold(
        &self,
        id: HoldId,
        partner: PartnerId,
    ) -> Result<Earmark, Rejection> {
        let reservation = self
            .seating
            .hold(id)
            .filter(|hold| self.is_reservation(hold));
        self.seating
            .check_hold(id, reservation.map_or(partner, |hold| hold.partner))
    }

    /// Works like `check_counter_hold`, but refuses the holds of shops' buyers, imports and season tickets.
    pub(super) fn check_cart(&self, id: HoldId, partner: PartnerId) -> Result<Earmark, Rejection> {
        let held = self.check_counter_hold(id, partner)?;
        if self.may_be_cart(held.hold()) {
            Ok(held)
        } else {
            Err(Rejection::UnknownHold)
        }
    }
}
