//! Limits each identity document to one ticket of a high-demand event.
//!
//! Add-ons do not count. If sections stand for days, time slots or legs, the limit applies to each section. A document
//! that was entered for a payment is reserved while that payment can be made.
//!
//! Documents are compared by `Tag`, a keyed hash of their number. An *envelope* is an encrypted vault record.

use std::sync::Arc;

use onsale_core::ids::{HoldId, OrderId};
use onsale_core::orders::Stage;
use onsale_core::rejection::Rejection;
use onsale_core::ticket::Ticket;

use crate::event::policy::Policy;
use crate::orders::vault::{Envelope, Origin, Tag};
use crate::sale::Sale;
use crate::sale::parts::{Contacts, Seats};

/// A ticket, paid or not, for which a document is given.
#[derive(Clone, Copy)]
struct Claim {
    order: OrderId,
    /// Set until the order is paid, except for an exchange or resale without a hold.
    hold: Option<HoldId>,
    /// The ticket's index in its order.
    place: u16,
    section: Option<u16>,
}

impl Claim {
    fn from_ticket(ticket: &Ticket) -> Claim {
        Claim { order: ticket.order, hold: None, place: ticket.number.place, section: Some(ticket.place.section) }
    }
}

impl Sale {
    pub(crate) fn check_document(&self, ticket: &Ticket, holder: &Envelope) -> Result<(), Rejection> {
        self.check_claims(&[(Claim::from_ticket(ticket), holder.tags.document)])
    }

    /// Checks the documents of an order that is not paid yet.
    pub(crate) fn check_documents(
        &self,
        order: OrderId,
        hold: Option<HoldId>,
        holders: &[(u16, Arc<Envelope>)],
    ) -> Result<(), Rejection> {
        let claims = holders
            .iter()
            .map(|(place, holder)| (self.seats().unpaid_claim(order, hold, *place), holder.tags.document));
        self.check_claims(&claims.collect::<Vec<_>>())
    }

    fn check_claims(&self, claims: &[(Claim, Tag)]) -> Result<(), Rejection> {
        if !self.is_high_demand() || !self.vault.terms().real_names {
            return Ok(());
        }
        for (at, (new, document)) in claims.iter().enumerate() {
            // The document may already be used earlier in this request, by another paid ticket, or in a checkout.
            let earlier = claims.iter().take(at).filter(|(_, tag)| tag == document);
            let paid = self
                .tickets_by_holder(*document)
                .filter_map(|number| Some(Claim::from_ticket(&self.ticket(number).ok()?)));
            let paid = paid.filter(|old| (old.order, old.place) != (new.order, new.place));
            // Another attempt to pay for the same hold replaces the earlier ones.
            let unpaid = self
                .contacts()
                .unpaid_claims(*document)
                .filter(|old| old.order != new.order && (old.hold.is_none() || old.hold != new.hold));
            let mut others = earlier.map(|(claim, _)| *claim).chain(paid).chain(unpaid);
            if others.any(|old| self.policy().claims_conflict(old, *new)) {
                return Err(Rejection::DocumentInUse { place: new.place.saturating_add(1) });
            }
        }
        Ok(())
    }
}

impl Seats<'_> {
    fn unpaid_claim(self, order: OrderId, hold: Option<HoldId>, place: u16) -> Claim {
        let runs = hold.and_then(|id| Some(self.seating.primary_places(&self.seating.hold(id)?.seats)));
        let seat = runs.as_deref().and_then(|runs| self.places_of(runs).nth(place.into()));
        Claim { order, hold, place, section: seat.map(|seat| seat.section) }
    }
}

impl Contacts<'_> {
    /// Returns the document's claims from checkouts that can still be paid.
    fn unpaid_claims(self, document: Tag) -> impl Iterator<Item = Claim> {
        self.vault.tagged(document, 0).filter_map(move |number| {
            let Origin::Checkout { order, hold, place, .. } = self.vault.get(number)?.origin else {
                return None;
            };
            let can_be_paid = match self.book.payment(order) {
                Some(payment) => payment.stage == Stage::Awaiting,
                None => self.book.seating.hold(hold?).is_some(),
            };
            place.filter(|_| can_be_paid).map(|place| self.book.seats().unpaid_claim(order, hold, place))
        })
    }
}

impl Policy {
    /// Returns whether one document cannot have both tickets, according to the rule at the top of this file.
    fn claims_conflict(&self, old: Claim, new: Claim) -> bool {
        let inventory = self.inventory();
        // The event has no multi-day passes, time slots or transport line, so all sections are for the same visit.
        let is_one_visit = inventory.passes.is_empty() && inventory.slots.is_empty() && inventory.line.is_none();
        let mut sections = old.section.into_iter().chain(new.section);
        (is_one_visit || old.section == new.section) && !sections.any(|section| self.sells_add_ons_in(section))
    }
}
