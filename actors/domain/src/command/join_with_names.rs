//! `JoinWithNames`: a visitor joins the waiting room with a name and a document for each ticket.
//!
//! A document is in the queue at most once, across all partners. The names of a place never change, so that a good
//! place cannot be sold after the draw.

use std::sync::Arc;

use super::service::{Served, at_most, served};
use crate::command::Request;
use crate::ids::VisitorId;
use crate::rejection::Rejection;
use crate::sale::Sale;
use crate::vault::{CHECKOUT_HOLDERS_MAX, Envelope, Origin, Tag};
use crate::waiting_room::Turn;

/// The entry of a document in the waiting room.
struct Entry {
    envelope: u32,
    visitor: u32,
    name: Tag,
}

impl Sale {
    pub(super) fn join_with_names(
        &mut self,
        request: &Request<'_>,
        (visitor, class): (VisitorId, u8),
        holders: &[Arc<Envelope>],
    ) -> Served {
        at_most(holders.len(), CHECKOUT_HOLDERS_MAX)?;
        self.vault.check_all(holders.iter())?;
        let room = self.room().ok_or(Rejection::NoRoom)?;
        if holders.is_empty() || holders.iter().any(|holder| holder.tags.document == 0) {
            return Err(Rejection::DocumentNeeded);
        }
        let party = holders.len() as u8;
        let known = room
            .status(visitor, request.partner)
            .filter(|known| known.turn != Turn::Left);
        if known
            .is_some_and(|known| known.partner != request.partner || !room.is_present(known.number))
        {
            // This gives no new place: it is refused, or the visitor has to leave first.
            return self.join_room(request, visitor, class, party).and(served());
        }
        let mut outdated = Vec::new();
        for (at, holder) in (0_u16..).zip(holders) {
            let document = holder.tags.document;
            let mut earlier = holders.iter().take(at.into());
            if earlier.any(|other| other.tags.document == document) {
                return Err(Rejection::DocumentQueued { at });
            }
            match (known, self.entry_of_document(document)) {
                (Some(known), Some(entry))
                    if (entry.visitor, entry.name, party)
                        == (known.number, holder.tags.name, known.party) => {}
                (Some(_), _) => return Err(Rejection::NamesDiffer),
                (None, Some(entry)) if room.is_present(entry.visitor) => {
                    return Err(Rejection::DocumentQueued { at });
                }
                (None, _) if self.has_its_ticket(document) => {
                    return Err(Rejection::DocumentInUse {
                        place: at.saturating_add(1),
                    });
                }
                (None, entry) => outdated.extend(entry.map(|entry| entry.envelope)),
            }
        }
        if known.is_some() {
            return served();
        }
        let number = room.census().joined as u32;
        self.join_room(request, visitor, class, party)?;

        for envelope in outdated {
            self.vault.remove(envelope);
        }
        for holder in holders {
            self.keep(
                (request.partner, false),
                Origin::Entrant { number },
                holder,
                None,
                Vec::new(),
            );
        }
        served()
    }

    /// Returns whether a checkout would refuse this document. With passes or slots, that depends on what is bought.
    fn has_its_ticket(&self, document: Tag) -> bool {
        self.is_high_demand()
            && self.vault.terms().real_names
            && !self.seating.has_roles()
            && self
                .held_by(document)
                .any(|number| self.ticket(number).is_ok())
    }

    fn entry_of_document(&self, document: Tag) -> Option<Entry> {
        self.vault.tagged(document, 0).find_map(|envelope| {
            let kept = self.vault.get(envelope)?;
            let Origin::Entrant { number } = kept.origin else {
                return None;
            };
            Some(Entry {
                envelope,
                visitor: number,
                name: kept.envelope.tags.name,
            })
        })
    }

    /// Ends the places whose names are about to be erased. Otherwise their documents could enter a second time.
    pub(super) fn withdraw_entrants(&mut self, envelopes: &[u32]) {
        for kept in envelopes
            .iter()
            .filter_map(|number| self.vault.get(*number))
        {
            if let (Origin::Entrant { number }, Some(room)) = (kept.origin, &mut self.room) {
                room.withdraw(number, self.now_ms);
            }
        }
    }
}
