//! Add-ons that are bought after their tickets.
//!
//! They are an order of their own, with its own payment. It forms a *party* with the order of the tickets, and the rule
//! of one add-on per qualifying ticket applies to the party as a whole. The new order of an exchange joins the party.
//!
//! A buyer cannot give up a ticket that an add-on needs. If the ticket ends for another reason, such as a refund by
//! staff or a chargeback, the add-on ends in the same command. A ticket that was given away still covers its add-ons,
//! which can be given away too, but allows no new ones.

mod links;

pub use links::AddOnLinks;

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::after_sale::{EventStatus, TicketRecord};
use crate::change::{Change, Fact};
use crate::command::CommandKind;
use crate::hold::Hold;
use crate::ids::{HoldId, OrderId};
use crate::outcome::SeatRuns;
use crate::rejection::Rejection;
use crate::sale::{Removal, Sale};
use crate::ticket::{Ticket, TicketNumber};
use crate::violation::InvariantReporter;
use links::Party;

/// The most orders and holds of a party for which more add-ons can be held.
const PARTY_MAX: usize = 100;

fn sections(tickets: &[Ticket]) -> Vec<u16> {
    tickets.iter().map(|it| it.place.section).collect()
}

impl Sale {
    /// Returns each add-on's section, and how many more the tickets of an order allow, whether or not any are left.
    /// Holds are not counted.
    pub fn add_ons_allowed(&self, order: OrderId) -> Vec<(u16, u32)> {
        if self.inventory().additions.is_empty()
            || self.level < CommandKind::HoldAddOns.about().level
            || self.check_takes_add_ons(order).is_err()
        {
            return Vec::new();
        }
        let alone = [order];
        let orders = self.party_of(order).map_or(&alone[..], |it| &it.orders);
        self.spare_add_ons(orders, &[])
    }

    /// Returns the other paid orders of an order's party, oldest first.
    pub fn party_orders(&self, order: OrderId) -> Vec<OrderId> {
        let all = self.party_of(order).into_iter().flat_map(|it| &it.orders);
        all.copied().filter(|it| *it != order).collect()
    }

    pub(crate) fn is_linked_order(&self, order: OrderId) -> bool {
        self.party_of(order).is_some()
    }

    pub(crate) fn is_linked_hold(&self, hold: HoldId) -> bool {
        self.party_of_hold(hold).is_some()
    }

    fn party_of(&self, order: OrderId) -> Option<&Party> {
        let links = self.extensions.add_ons.as_ref()?;
        links.parties.get(links.orders.get(&order)?)
    }

    fn party_of_hold(&self, hold: HoldId) -> Option<&Party> {
        let links = self.extensions.add_ons.as_ref()?;
        links.parties.get(links.holds.get(&hold)?)
    }

    fn add_on_links(&mut self) -> &mut AddOnLinks {
        Arc::make_mut(self.extensions.add_ons.get_or_insert_default())
    }

    fn tickets_of_all(&self, orders: &[OrderId]) -> Vec<Ticket> {
        let tickets = orders.iter().filter_map(|order| self.tickets(*order).ok());
        tickets.flatten().collect()
    }

    /// Returns how many more of each add-on the orders allow. `held` has the section of each add-on that is on hold.
    fn spare_add_ons(&self, orders: &[OrderId], held: &[u16]) -> Vec<(u16, u32)> {
        let mut tickets = self.tickets_of_all(orders);
        let balances = |tickets: &[Ticket]| self.seating.add_on_balances(&[&sections(tickets)[..], held].concat());
        let of_all = balances(&tickets);
        tickets.retain(|ticket| self.ticket_record(ticket.number).is_none_or(|it| !it.is_given && it.offer.is_none()));
        let both = of_all.into_iter().zip(balances(&tickets));
        both.map(|((section, all), (_, own))| (section, u32::try_from(all.min(own)).unwrap_or(0)))
            .filter(|(_, spare)| *spare > 0)
            .collect()
    }

    /// Returns the add-ons that a hold may have without tickets of its own.
    pub(crate) fn spare_for_hold(&self, hold: HoldId) -> Vec<(u16, u32)> {
        let Some(party) = self.party_of_hold(hold) else {
            return Vec::new();
        };
        let others = party.holds.iter().filter(|it| **it != hold);
        let others = others.filter_map(|it| self.seating.hold(*it));
        let held = others.flat_map(|it| self.places_of(&it.seats)).map(|it| it.section);
        let held = Vec::from_iter(held.filter(|it| self.seating.is_add_on(*it)));
        self.spare_add_ons(&party.orders, &held)
    }

    fn check_takes_add_ons(&self, order: OrderId) -> Result<(), Rejection> {
        let record = self.orders.get(order).ok_or(Rejection::UnknownOrder)?;
        self.orders.check_paid(order, record.partner)?;
        self.check_not_awaiting_group(order)?;
        self.check_unused(order, &[])
    }

    /// Runs `place`, which places the new `hold`, with that hold in the party of `order`.
    pub(crate) fn hold_in_party(
        &mut self,
        order: OrderId,
        hold: HoldId,
        place: impl FnOnce(&mut Sale) -> Result<SeatRuns, Rejection>,
    ) -> Result<SeatRuns, Rejection> {
        self.check_takes_add_ons(order)?;
        if self.seating.hold(hold).is_some() {
            return Err(Rejection::HoldIdInUse);
        }
        let size = |it: &Party| it.orders.len().saturating_add(it.holds.len());
        if self.party_of(order).map_or(0, size) >= PARTY_MAX {
            return Err(Rejection::TooMuchToKeep { max: PARTY_MAX as u32 });
        }
        // If `place` fails, `settle_add_ons` removes the link before the command ends.
        self.changing = true;
        let links = self.add_on_links();
        let key = links.link_order(order, order);
        links.link_hold(hold, key);
        place(self)
    }

    /// Checks at checkout that the tickets for a hold's add-ons still exist.
    #[cold]
    pub(crate) fn check_linked_hold(&self, hold: &Hold) -> Result<(), Rejection> {
        self.party_of_hold(hold.id).map_or(Ok(()), |party| {
            let spare = self.spare_add_ons(&party.orders, &[]);
            self.seating.check_combination(&hold.seats, &spare)
        })
    }

    /// Checks places that an order keeps or gets in an exchange. The add-ons of a party are checked as a whole instead.
    pub(crate) fn check_places_of_order(&self, order: OrderId, places: &SeatRuns) -> Result<(), Rejection> {
        if self.is_linked_order(order) {
            self.seating.check_whole(places)
        } else {
            self.seating.check_valid_combination(places)
        }
    }

    /// Checks that a party's add-ons still have tickets if the `new` places replace the `old` tickets.
    pub(crate) fn check_party_after(&self, old: &Removal, new: Option<&SeatRuns>) -> Result<(), Rejection> {
        let Some(party) = self.party_of(old.order.id) else {
            return Ok(());
        };
        let mut tickets = self.tickets_of_all(&party.orders);
        tickets.retain(|it| it.order != old.order.id);
        tickets.extend(&old.remaining);
        let mut all = sections(&tickets);
        if let Some(new) = new {
            let heads = self.primary_places(new);
            all.extend(self.places_of(&heads).map(|it| it.section));
        }
        let balances = self.seating.add_on_balances(&all);
        let lacking = balances.into_iter().find(|(_, balance)| *balance < 0);
        lacking.map_or(Ok(()), |(section, _)| Err(Rejection::AdditionAlone { section }))
    }

    /// Works like `check_party_after` for an exchange into a hold, which may not rely on another party's tickets.
    pub(crate) fn check_party_with_hold(&self, old: &Removal, hold: &Hold) -> Result<(), Rejection> {
        if self.party_of_hold(hold.id) != self.party_of(old.order.id) {
            self.seating.check_valid_combination(&hold.seats)?;
        }
        self.check_party_after(old, Some(&hold.seats))
    }

    /// Adds the new order of an exchange to the party of the old one, if that has a party.
    pub(crate) fn inherit_party(&mut self, old: OrderId, new: OrderId) {
        if self.is_linked_order(old) {
            let links = self.add_on_links();
            let key = links.link_order(old, old);
            links.link_order(new, key);
        }
    }

    /// Updates the parties from the changes since `first_change`, and ends the add-ons that have lost their tickets.
    #[cold]
    pub(crate) fn settle_add_ons(&mut self, first_change: usize, changes: &mut Vec<Change>) {
        self.changing = true;
        for change in changes.iter().skip(first_change) {
            self.update_parties(change.fact);
        }
        let links = self.extensions.add_ons.iter();
        for key in Vec::from_iter(links.flat_map(|it| it.unsettled.iter().copied())) {
            let mut party = self.add_on_links().parties.get(&key).cloned().unwrap_or_default();
            // A cancellation refunds every order anyway. After a refusal, the next command tries again.
            let is_cancelled = self.after_sale_header().status == EventStatus::Cancelled;
            if is_cancelled || self.end_orphans(&party, changes).is_ok() {
                party.orders.retain(|order| self.is_paid(*order));
                party.holds.retain(|hold| self.seating.hold(*hold).is_some());
                self.add_on_links().settle(key, party);
            }
        }
        self.extensions.add_ons.take_if(|it| it.parties.is_empty());
    }

    fn update_parties(&mut self, fact: Fact) {
        match fact {
            Fact::OrderPlaced { order, hold, .. } if self.is_linked_hold(hold) => {
                let links = self.add_on_links();
                if let Some(key) = links.holds.get(&hold).copied() {
                    links.link_order(order, key);
                }
                links.unlink_hold(hold);
            }
            Fact::HoldReleased { hold, .. } | Fact::HoldExpired { hold, .. } if self.is_linked_hold(hold) => {
                self.add_on_links().unlink_hold(hold);
            }
            Fact::OrderShrunk { order, .. } | Fact::OrderCancelled { order } if self.is_linked_order(order) => {
                let links = self.add_on_links();
                links.unsettled.extend(links.orders.get(&order));
            }
            _ => {}
        }
    }

    /// Returns the add-ons that a party has too many of, and whether each was used. Unused and newer ones come first.
    fn orphans(&self, party: &Party) -> Vec<(bool, Ticket)> {
        self.orphans_among(&self.tickets_of_all(&party.orders))
    }

    /// Works like `orphans` for all parties, as if the `lost` tickets were gone.
    pub(crate) fn orphans_without(&self, lost: &BTreeSet<TicketNumber>) -> Vec<(bool, Ticket)> {
        let parties = self.extensions.add_ons.iter().flat_map(|it| it.parties.values());
        Vec::from_iter(parties.flat_map(|party| {
            let mut tickets = self.tickets_of_all(&party.orders);
            tickets.retain(|it| !lost.contains(&it.number));
            self.orphans_among(&tickets)
        }))
    }

    fn orphans_among(&self, tickets: &[Ticket]) -> Vec<(bool, Ticket)> {
        let is_used = |it: &Ticket| self.ticket_record(it.number).is_some_and(TicketRecord::has_entered);
        let mut candidates = Vec::from_iter(tickets.iter().rev().map(|it| (is_used(it), *it)));
        candidates.sort_by_key(|(is_used, _)| *is_used);
        let mut orphans = Vec::new();
        for (section, balance) in self.seating.add_on_balances(&sections(tickets)) {
            let all = candidates.iter().filter(|(_, it)| it.place.section == section);
            orphans.extend(all.take(balance.min(0).unsigned_abs() as usize).copied());
        }
        orphans
    }

    /// Refunds the unused orphans, and voids the used ones.
    fn end_orphans(&mut self, party: &Party, changes: &mut Vec<Change>) -> Result<(), Rejection> {
        let orphans = self.orphans(party);
        for (is_used, order) in BTreeSet::from_iter(orphans.iter().map(|(is_used, it)| (*is_used, it.order))) {
            let own = orphans.iter().filter(|it| (it.0, it.1.order) == (is_used, order));
            let places = Vec::from_iter(own.map(|(_, it)| it.number.place));
            self.check_unpinned_order(order)?;
            self.check_credited(order)?;
            if is_used {
                self.void_tickets(order, &places, changes)?;
            } else {
                let plan = self.check_take_back(order, &places)?;
                self.refund(plan, changes);
            }
        }
        Ok(())
    }

    /// Has every party checked again, after orders have changed without a fact for each.
    pub(crate) fn recheck_add_ons(&mut self) {
        if let Some(links) = self.extensions.add_ons.as_mut().map(Arc::make_mut) {
            links.unsettled.extend(links.parties.keys());
        }
    }

    /// Links reinstated orders and holds again. The next command ends the add-ons whose tickets are gone.
    pub fn reinstate_add_ons(&mut self, recorded: Option<&AddOnLinks>) {
        self.recheck_add_ons();
        for party in recorded.into_iter().flat_map(|it| it.parties.values()) {
            let mut party = party.clone();
            party.orders.retain(|it| self.orders.get(*it).is_some());
            party.holds.retain(|it| self.seating.hold(*it).is_some());
            let linked = party.orders.iter().find(|it| self.is_linked_order(**it));
            let Some(first) = linked.or(party.orders.first()).copied() else {
                continue;
            };
            let links = self.add_on_links();
            let key = links.link_order(first, first);
            for order in party.orders {
                links.link_order(order, key);
            }
            for hold in party.holds {
                links.link_hold(hold, key);
            }
        }
    }

    pub(crate) fn check_add_ons(&self, claim: &mut InvariantReporter<'_>) {
        if self.inventory().additions.is_empty() || self.after_sale_header().status == EventStatus::Cancelled {
            return;
        }
        let holds = self.seating.holds().filter(|it| !self.is_linked_hold(it.id));
        let orders = self.orders.records().map(|(id, _)| id);
        let orders = orders.filter(|id| self.is_paid(*id) && !self.is_linked_order(*id));
        let sold = orders.filter_map(|id| self.order(id)).map(|it| it.seats);
        let mut alone = holds.map(|it| it.seats.clone()).chain(sold);
        let broken = alone.find(|it| self.seating.check_valid_combination(it).is_err());
        claim("every add-on has a ticket", broken.is_none(), format!("{broken:?}"));
        if let Some(links) = &self.extensions.add_ons {
            let mut settled = links.parties.iter().filter(|(key, _)| !links.unsettled.contains(key));
            let broken = settled.find(|(_, party)| !self.orphans(party).is_empty());
            claim("every add-on of a party has a ticket", broken.is_none(), format!("{broken:?}"));
        }
    }
}
