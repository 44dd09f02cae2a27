//! Add-ons that are bought after their tickets.
//!
//! They are an order of their own, with its own payment. It forms a *party* with the order of the tickets, and the rule
//! of one add-on per qualifying ticket applies to the party as a whole. The new order of an exchange joins the party.
//!
//! A buyer cannot give up a ticket that an add-on needs. If the ticket ends for another reason, such as a refund by
//! staff or a chargeback, the add-on ends in the same command. A ticket that was given away still covers its add-ons,
//! which can be given away too, but allows no new ones.

use std::collections::BTreeSet;
use std::sync::Arc;

use onsale_core::hold::Hold;
use onsale_core::ids::{HoldId, OrderId};
use onsale_core::outcome::SeatRuns;
use onsale_core::rejection::Rejection;
use onsale_core::ticket::{Ticket, TicketNumber};
use onsale_core::violation::InvariantReporter;

use crate::orders::TicketRecord;
use crate::orders::parties::{AddOnLinks, Party};
use crate::sale::Sale;
use crate::sale::parts::{OrderBook, TicketBook};

/// The most orders and holds of a party for which more add-ons can be held.
pub(crate) const PARTY_MAX: usize = 100;

pub(crate) fn sections(tickets: &[Ticket]) -> Vec<u16> {
    tickets.iter().map(|it| it.place.section).collect()
}

impl Sale {
    pub(crate) fn add_on_links(&mut self) -> &mut AddOnLinks {
        Arc::make_mut(self.extensions.add_ons.get_or_insert_default())
    }

    pub(crate) fn check_add_ons(&self, claim: &mut InvariantReporter<'_>) {
        if self.inventory().additions.is_empty() || self.is_event_cancelled() {
            return;
        }
        let holds = self.seating.holds().filter(|it| !self.ticket_book().is_linked_hold(it.id));
        let orders = self.orders.records().map(|(id, _)| id);
        let orders = orders.filter(|id| self.is_paid(*id) && !self.ticket_book().is_linked_order(*id));
        let sold = orders.filter_map(|id| self.order(id)).map(|it| it.seats);
        let mut alone = holds.map(|it| it.seats.clone()).chain(sold);
        let broken = alone.find(|it| self.seating.check_valid_combination(it).is_err());
        claim("every add-on has a ticket", broken.is_none(), format!("{broken:?}"));
        if let Some(links) = &self.extensions.add_ons {
            let mut settled = links.parties.iter().filter(|(key, _)| !links.unsettled.contains(key));
            let broken = settled.find(|(_, party)| !self.ticket_book().surplus_add_ons(party).is_empty());
            claim("every add-on of a party has a ticket", broken.is_none(), format!("{broken:?}"));
        }
    }
}

impl<'a> TicketBook<'a> {
    pub(crate) fn is_linked_order(self, order: OrderId) -> bool {
        self.party_of(order).is_some()
    }

    pub(crate) fn is_linked_hold(self, hold: HoldId) -> bool {
        self.party_of_hold(hold).is_some()
    }

    pub(crate) fn party_of_hold(self, hold: HoldId) -> Option<&'a Party> {
        self.add_ons?.party_of_hold(hold)
    }

    pub(crate) fn tickets_of_all(self, orders: &[OrderId]) -> Vec<Ticket> {
        orders.iter().filter_map(|order| self.tickets(*order).ok()).flatten().collect()
    }

    /// Returns each add-on section with how many more the orders allow. `held` has the section of each held add-on.
    pub(crate) fn spare_add_ons(self, orders: &[OrderId], held: &[u16]) -> Vec<(u16, u32)> {
        let mut tickets = self.tickets_of_all(orders);
        let balances = |tickets: &[Ticket]| self.book.seating.add_on_balances(&[&sections(tickets)[..], held].concat());
        let of_all = balances(&tickets);
        tickets.retain(|ticket| {
            self.book.ticket_records.get(ticket.number).is_none_or(|it| !it.is_given && it.offer.is_none())
        });
        let both = of_all.into_iter().zip(balances(&tickets));
        both.map(|((section, all), (_, own))| (section, u32::try_from(all.min(own)).unwrap_or(0)))
            .filter(|(_, spare)| *spare > 0)
            .collect()
    }

    /// Returns the add-ons that a hold may have without tickets of its own.
    pub(crate) fn spare_for_hold(self, hold: HoldId) -> Vec<(u16, u32)> {
        let Some(party) = self.party_of_hold(hold) else {
            return Vec::new();
        };
        let others = party.holds.iter().filter(|it| **it != hold);
        let others = others.filter_map(|it| self.book.seating.hold(*it));
        let held = others.flat_map(|it| self.book.seats().places_of(&it.seats)).map(|it| it.section);
        let held = Vec::from_iter(held.filter(|it| self.book.seating.is_add_on(*it)));
        self.spare_add_ons(&party.orders, &held)
    }

    /// Checks at checkout that the tickets for a hold's add-ons still exist.
    #[cold]
    pub(crate) fn check_linked_hold(self, hold: &Hold) -> Result<(), Rejection> {
        self.party_of_hold(hold.id).map_or(Ok(()), |party| {
            let spare = self.spare_add_ons(&party.orders, &[]);
            self.book.seating.check_combination(&hold.seats, &spare)
        })
    }

    /// Checks places that an order keeps or gets in an exchange. The add-ons of a party are checked as a whole instead.
    pub(crate) fn check_places_of_order(self, order: OrderId, places: &SeatRuns) -> Result<(), Rejection> {
        if self.is_linked_order(order) {
            self.book.seating.check_whole(places)
        } else {
            self.book.seating.check_valid_combination(places)
        }
    }

    /// Returns the add-ons that a party has too many of, and whether each was used. Unused and newer ones come first.
    pub(crate) fn surplus_add_ons(self, party: &Party) -> Vec<(bool, Ticket)> {
        self.book.surplus_among(&self.tickets_of_all(&party.orders))
    }

    /// Works like `surplus_add_ons` for all parties, as if the `lost` tickets were gone.
    pub(crate) fn surplus_add_ons_without(self, lost: &BTreeSet<TicketNumber>) -> Vec<(bool, Ticket)> {
        let parties = self.add_ons.iter().flat_map(|it| it.parties.values());
        Vec::from_iter(parties.flat_map(|party| {
            let mut tickets = self.tickets_of_all(&party.orders);
            tickets.retain(|it| !lost.contains(&it.number));
            self.book.surplus_among(&tickets)
        }))
    }
}

impl OrderBook<'_> {
    fn surplus_among(self, tickets: &[Ticket]) -> Vec<(bool, Ticket)> {
        let is_used = |it: &Ticket| self.ticket_records.get(it.number).is_some_and(TicketRecord::has_entered);
        let mut candidates = Vec::from_iter(tickets.iter().rev().map(|it| (is_used(it), *it)));
        candidates.sort_by_key(|(is_used, _)| *is_used);
        let mut surplus = Vec::new();
        for (section, balance) in self.seating.add_on_balances(&sections(tickets)) {
            let all = candidates.iter().filter(|(_, it)| it.place.section == section);
            surplus.extend(all.take(balance.min(0).unsigned_abs() as usize).copied());
        }
        surplus
    }
}

impl AddOnLinks {
    /// Adds the new order of an exchange to the party of the old one, if that has a party.
    pub(crate) fn inherit_party(self: &mut Arc<Self>, old: OrderId, new: OrderId) {
        if self.party_of(old).is_some() {
            let links = Arc::make_mut(self);
            let key = links.link_order(old, old);
            links.link_order(new, key);
        }
    }
}
