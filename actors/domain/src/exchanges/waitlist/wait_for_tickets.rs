//! `WaitForTickets`: adds a party to the waiting list that reserves. If the event has none, it works like `JoinWaitlist`.

use std::sync::Arc;

use onsale_core::ids::{BuyerId, HoldId};
use onsale_core::rejection::Rejection;

use crate::command::Request;
use crate::command::service::{CommandResult, check_len, success};
use crate::exchanges::waitlist::{PARTIES_MAX, Party, Wanted};
use crate::orders::vault::{Envelope, Origin, Tag};
use crate::sale::Sale;

fn address_of(contact: &Envelope) -> Tag {
    match contact.tags.mailbox {
        0 => contact.tags.phone,
        mailbox => mailbox,
    }
}

impl Sale {
    pub(crate) fn wait_for_tickets(
        &mut self,
        request: &Request<'_>,
        hold: HoldId,
        buyer: BuyerId,
        contact: &Arc<Envelope>,
        is_verified: bool,
        wanted: &Wanted,
    ) -> CommandResult {
        let Some(reserve_ms) = self.options().waitlist_reserve_ms else {
            return self.join_waitlist(request, contact, wanted.tickets);
        };
        self.check_waitlist_open(contact)?;
        if wanted.tickets == 0 {
            return Err(Rejection::EmptyHold);
        }
        let has_same_address = |other: &Envelope| address_of(other) == address_of(contact);
        if let Some(place) = self.waitlist_places().find(|it| [it.party.id, it.party.hold].contains(&hold)) {
            let is_retry = place.party.partner == request.partner && has_same_address(&place.contact.envelope);
            return if is_retry { success() } else { Err(Rejection::HoldIdInUse) };
        }
        let (visitor, partner, channel) = (self.vault.total_stored(), request.partner, request.channel);
        let mut party = Party { id: hold, visitor, hold, buyer, partner, channel, wanted: wanted.clone(), reserve_ms };
        self.check_may_wait(&party)?;
        check_len(self.waitlist_places().count().saturating_add(1), PARTIES_MAX)?;

        self.checks_passed = true;
        let existing = self.waitlist_places().find(|it| has_same_address(&it.contact.envelope));
        if let Some(place) = existing {
            party.visitor = place.party.visitor;
            // Anybody can type an address, so an existing place stays, and its link is sent again. However, a stranger
            // must not lock the verified owner out with an alias that does not reach them.
            if !is_verified || place.reservation.is_some() {
                match place.reservation.map(|hold| hold.deadline_ms) {
                    Some(until_ms) => self.notify_visitor(party.visitor, until_ms),
                    None => self.notify_waitlisted(party.visitor),
                }
                return success();
            }
            self.vault.remove_visitor(party.visitor);
        }
        let visitor = party.visitor;
        let origin = Origin::Visitor { number: visitor, is_waitlisted: true };
        self.store_envelope(partner, origin, contact);
        let waiting = Arc::make_mut(&mut self.extensions.waitlist.waiting);
        waiting.retain(|it| it.visitor != visitor && self.vault.visitor(it.visitor).is_some());
        let position = waiting.partition_point(|it| it.visitor < visitor);
        waiting.insert(position, party);
        self.notify_waitlisted(visitor);
        success()
    }
}
