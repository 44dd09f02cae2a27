//! `JoinWithNames`: adds a visitor to the waiting room, with a name and an identity document for each ticket.
//!
//! A document is in the queue at most once, across all partners. The names on a queue position never change, so that a
//! good position cannot be sold after the shuffle.
//!
//! An *envelope* is an encrypted record of personal data in the sale's vault. Its `tags` are keyed hashes of single
//! fields (0 if absent). A visitor's `turn` is their state in the waiting room.

use std::sync::Arc;

use onsale_core::features::Feature;
use onsale_core::hold::Hold;
use onsale_core::ids::VisitorId;
use onsale_core::rejection::Rejection;
use onsale_core::waiting_room::QueueState;

use crate::command::Request;
use crate::command::service::{CommandResult, check_len, success};
use crate::orders::vault::{CHECKOUT_HOLDERS_MAX, Envelope, Origin, Tag, Vault};
use crate::sale::Sale;

/// An identity document's registration in the waiting room.
struct Registration {
    envelope: u32,
    visitor: u32,
    name: Tag,
}

impl Vault {
    fn registration_of(&self, document: Tag) -> Option<Registration> {
        self.tagged(document, 0).find_map(|envelope| {
            let entry = self.get(envelope)?;
            let Origin::Entrant { number } = entry.origin else {
                return None;
            };
            Some(Registration { envelope, visitor: number, name: entry.envelope.tags.name })
        })
    }

    /// Returns whether a holder has the name and the document of someone whom this visitor registered.
    pub(crate) fn is_registered(&self, visitor: u32, holder: &Envelope) -> bool {
        let entry = self.registration_of(holder.tags.document);
        entry.is_some_and(|it| (it.visitor, it.name) == (visitor, holder.tags.name))
    }
}

impl Sale {
    pub(crate) fn join_with_names(
        &mut self,
        request: &Request<'_>,
        visitor: VisitorId,
        class: u8,
        holders: &[Arc<Envelope>],
    ) -> CommandResult {
        check_len(holders.len(), CHECKOUT_HOLDERS_MAX)?;
        self.vault.check_all(holders.iter())?;
        let room = self.room().ok_or(Rejection::NoRoom)?;
        if holders.is_empty() || holders.iter().any(|holder| holder.tags.document == 0) {
            return Err(Rejection::DocumentNeeded);
        }
        let party = holders.len() as u8;
        let status = room.status(visitor, request.partner);
        let status = status.filter(|it| it.turn != QueueState::Left);
        if status.is_some_and(|it| it.partner != request.partner || !room.is_present(it.number)) {
            // The visitor joined through another partner, or their turn is over. Answer as for an ordinary join, which
            // creates no new position until the visitor has left, so there are no names to store.
            return self.add_visitor(request, visitor, class, party).and(success());
        }
        let mut outdated = Vec::new();
        for (at, holder) in (0_u16..).zip(holders) {
            let document = holder.tags.document;
            let mut earlier = holders.iter().take(at.into());
            if earlier.any(|other| other.tags.document == document) {
                return Err(Rejection::DocumentQueued { at });
            }
            match (status, self.vault.registration_of(document)) {
                // A visitor who joins again must repeat the same names.
                (Some(status), Some(entry))
                    if (entry.visitor, entry.name, party) == (status.number, holder.tags.name, status.party) => {}
                (Some(_), _) => return Err(Rejection::NamesDiffer),
                // A new visitor's document must be neither in the queue nor on a ticket.
                (None, Some(entry)) if room.is_present(entry.visitor) => {
                    return Err(Rejection::DocumentQueued { at });
                }
                (None, _) if self.document_has_ticket(document) => {
                    return Err(Rejection::DocumentInUse { place: at.saturating_add(1) });
                }
                // Any earlier registration belongs to a visitor who is no longer there, and is replaced.
                (None, entry) => outdated.extend(entry.map(|entry| entry.envelope)),
            }
        }
        if status.is_some() {
            return success();
        }
        // The number that the new visitor is about to get.
        let number = room.visitor_counts().joined as u32;
        self.add_visitor(request, visitor, class, party)?;

        for envelope in outdated {
            self.vault.remove(envelope);
        }
        for holder in holders {
            let origin = Origin::Entrant { number };
            self.store_envelope(request.partner, origin, holder);
        }
        success()
    }

    /// Returns whether a checkout would refuse this document. With passes or slots, that depends on what is bought.
    fn document_has_ticket(&self, document: Tag) -> bool {
        self.is_high_demand()
            && self.vault.terms().real_names
            && !self.seating.has_inventory()
            && self.tickets_by_holder(document).any(|it| self.ticket(it).is_ok())
    }

    /// With high demand, checks that a hold is for the people whom its visitor registered.
    pub(crate) fn check_registered(&self, hold: &Hold, holders: &[(u16, Arc<Envelope>)]) -> Result<(), Rejection> {
        let room = self.room().filter(|_| self.is_high_demand() && self.has(Feature::NamedVisitors));
        match room.and_then(|room| room.status(VisitorId(hold.buyer.0), hold.partner)) {
            Some(visitor) if holders.iter().any(|(_, it)| !self.vault.is_registered(visitor.number, it)) => {
                Err(Rejection::NamesDiffer)
            }
            _ => Ok(()),
        }
    }

    /// Removes the visitors whose names are about to be erased. Otherwise their documents could join a second time.
    pub(crate) fn withdraw_entrants(&mut self, envelopes: &[u32]) {
        for entry in envelopes.iter().filter_map(|it| self.vault.get(*it)) {
            if let (Origin::Entrant { number }, Some(room)) = (entry.origin, &mut self.room) {
                room.withdraw(number, self.now_ms);
            }
        }
    }
}
