//! `ChangeWaitlistPlace`: changes the size of a waiting party, which keeps its position. With 0 tickets, the party leaves
//! the list, and any tickets that are reserved for it pass on.
//!
//! With `new_hold`, the reservation moves to that ID instead. A shop does this for each browser that opens the party's
//! link, so that none of them can follow the hold to an order that another has paid for.

use std::sync::Arc;

use onsale_core::bounds::PINNED_MS;
use onsale_core::change::Change;
use onsale_core::hold::Hold;
use onsale_core::ids::{HoldId, PartnerId};
use onsale_core::price::Price;
use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, success};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn move_reservation(
        &mut self,
        partner: PartnerId,
        id: HoldId,
        new: HoldId,
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        let list = &self.extensions.waitlist;
        let party = list.reserved.iter().find(|it| (it.id, it.partner) == (id, partner));
        let held = self.seating.check_hold(party.ok_or(Rejection::UnknownVisitor)?.hold, partner)?;
        let old = held.hold().clone();
        if old.id == new {
            return success();
        }
        if self.seating.hold(new).is_some() || list.parties().any(|it| it.id == new) {
            return Err(Rejection::HoldIdInUse);
        }
        self.orders.check_no_open_payment(old.id)?;
        if old.deadline_ms == PINNED_MS || self.commitments().awaited_basket(old.id).is_some() {
            return Err(Rejection::PaymentOpen);
        }

        let price = self.orders.prices().and_then(|it| Some(Price::clone(it.hold_price(old.id)?)));
        let seats = self.release_held(held, changes).seats;
        // This cannot fail, because the seats have just been released.
        let _moved = self.hold_exact_seats(Hold { id: new, ..old }, &seats, price, changes);
        let reserved = Arc::make_mut(&mut self.extensions.waitlist.reserved);
        if let Some(party) = reserved.iter_mut().find(|it| it.id == id) {
            party.hold = new;
        }
        success()
    }

    pub(crate) fn change_waitlist_place(&mut self, partner: PartnerId, hold: HoldId, tickets: u8) -> CommandResult {
        let place = self.waitlist_places().find(|it| (it.party.id, it.party.partner) == (hold, partner));
        let Some(mut party) = place.map(|it| it.party.clone()) else {
            return if tickets == 0 { success() } else { Err(Rejection::UnknownVisitor) };
        };
        party.wanted.tickets = tickets;
        if tickets == 0 {
            self.orders.check_no_open_payment(party.hold)?;
        } else {
            self.check_may_wait(&party)?;
        }

        self.checks_passed = true;
        if tickets == 0 {
            // `serve_waitlist` follows, and releases the hold of a party without a contact.
            self.vault.remove_visitor(party.visitor);
        } else {
            let waiting = Arc::make_mut(&mut self.extensions.waitlist.waiting);
            if let Some(stored) = waiting.iter_mut().find(|it| it.hold == hold) {
                *stored = party;
            }
        }
        success()
    }
}
