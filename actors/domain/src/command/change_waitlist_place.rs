//! `ChangeWaitlistPlace`: changes the size of a waiting party, which keeps its position. With 0 tickets, the party leaves
//! the list, and any tickets that are reserved for it pass on.

use std::sync::Arc;

use super::service::{SeatsResult, no_seats};
use crate::ids::{HoldId, PartnerId};
use crate::rejection::Rejection;
use crate::sale::Sale;

impl Sale {
    pub(super) fn change_waitlist_place(
        &mut self,
        partner: PartnerId,
        hold: HoldId,
        tickets: u8,
    ) -> SeatsResult {
        let place = self
            .waitlist_places()
            .find(|it| (it.party.hold, it.party.partner) == (hold, partner));
        let Some(mut party) = place.map(|it| it.party.clone()) else {
            return if tickets == 0 {
                no_seats()
            } else {
                Err(Rejection::UnknownVisitor)
            };
        };
        party.wanted.tickets = tickets;
        if tickets == 0 {
            self.orders.check_no_open_payment(hold)?;
        } else {
            self.check_may_wait(&party)?;
        }

        self.changing = true;
        if tickets == 0 {
            // `serve_waitlist` follows, and releases the hold of a party without a contact.
            self.vault.remove_visitor(party.visitor);
        } else {
            let waiting = Arc::make_mut(&mut self.extensions.waitlist.waiting);
            if let Some(stored) = waiting.iter_mut().find(|it| it.hold == hold) {
                *stored = party;
            }
        }
        no_seats()
    }
}
