//! Caps the seats that are held for days while a bank transfer or a debit is awaited.

use std::collections::BTreeSet;

use onsale_core::change::SeatState;
use onsale_core::features::Feature;
use onsale_core::hold::Hold;
use onsale_core::ids::OrderId;
use onsale_core::orders::Payments;
use onsale_core::rejection::Rejection;

use super::claims::Claim;
use crate::event::options::EventOptions;
use crate::orders::till::HOUSE_BOX_OFFICE;
use crate::orders::vault::Tag;
use crate::sale::Sale;
use crate::sale::parts::Commitments;

/// In `VaultEntry::counted`, marks the contact of a checkout whose partner asked for the limits. It is not an address.
pub(crate) const LIMITS_MARKER: Tag = 1;

const DEFAULT_PER_BUYER: u32 = 10;
const DEFAULT_PERCENT: u32 = 20;

impl Sale {
    /// Returns the number of awaited places if they are so close to the cap that buyers are refused, and otherwise 0.
    pub fn awaited_places_at_cap(&self) -> u32 {
        let (awaited, max) = (self.commitments().awaited_places(), self.awaited_places_max());
        let large_order = self.extensions.options.awaited_per_buyer().min(max.div_ceil(2));
        let is_capped = (self.has(Feature::PartnersAwaitedCap)
            || self.vault.order_count_for_address(LIMITS_MARKER) > 0)
            && self.options().limits.awaited_percent != Some(100);
        if is_capped && awaited.saturating_add(large_order) > max { awaited } else { 0 }
    }

    /// Returns whether the caps let a hold start to wait. Concurrent checkouts may all have passed `check_buyer`.
    pub(crate) fn may_wait(&self, order: OrderId, hold: &Hold) -> bool {
        let Some(email) = self.vault.limited_email(order) else {
            // The box office's staff decide for themselves.
            let is_exempt = !self.has(Feature::PartnersAwaitedCap) || hold.partner == HOUSE_BOX_OFFICE;
            return is_exempt || self.has_room_to_wait(hold);
        };
        let new = Claim { is_awaited: true, ..self.hold_claim(order, hold) };
        let mut others = self.other_claims(&new, hold.partner, email);
        others.retain(|it| it.is_awaited);
        !matches!(self.check_claim(&new, &others), Err(Rejection::TransferLimit { .. })) && self.has_room_to_wait(hold)
    }

    pub(super) fn has_room_to_wait(&self, hold: &Hold) -> bool {
        let max = self.awaited_places_max();
        // The cheap first test lets most checkouts skip counting the awaited places.
        self.seating.seats_in(SeatState::Held) <= max
            || self.seating.is_corporate(hold.channel)
            || self.commitments().awaited_places().saturating_add(hold.seats.seats()) <= max
    }

    fn awaited_places_max(&self) -> u32 {
        let places = self.seating.seats_total().saturating_sub(self.seating.seats_in(SeatState::Blocked));
        let share = |percent: u32| places.saturating_mul(percent).div_ceil(100);
        // By default, a family can pay by transfer even in a very small house.
        let default = share(DEFAULT_PERCENT).max(share(50).min(DEFAULT_PER_BUYER));
        self.options().limits.awaited_percent.map_or(default, share)
    }
}

impl EventOptions {
    pub(super) fn awaited_per_buyer(&self) -> u32 {
        self.limits.awaited_per_buyer.unwrap_or(DEFAULT_PER_BUYER)
    }
}

impl Commitments<'_> {
    fn awaited_places(self) -> u32 {
        let payments = self.book.orders.payments().into_iter().flat_map(Payments::in_transit);
        let parts = self.awaited_basket_parts().map(|(_, hold)| hold);
        let ids = BTreeSet::from_iter(payments.map(|it| it.hold).chain(parts));
        let holds = ids.into_iter().filter_map(|id| self.book.seating.hold(id));
        let public = holds.filter(|it| !self.book.seating.is_corporate(it.channel));
        public.map(|it| it.seats.seats()).fold(0, u32::saturating_add)
    }
}
