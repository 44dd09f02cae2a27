//! Cancels add-ons whose admission tickets are gone (*orphans*). A *party* is an order with the orders and holds of the
//! add-ons that were bought for it later.

use std::collections::BTreeSet;
use std::sync::Arc;

use onsale_core::change::{Change, Fact};
use onsale_core::hold::Hold;
use onsale_core::outcome::SeatRuns;
use onsale_core::rejection::Rejection;

use crate::holds::add_ons::sections;
use crate::orders::parties::{AddOnLinks, Party};
use crate::returns::removal::Removal;
use crate::sale::Sale;
use crate::sale::parts::TicketBook;

impl Sale {
    /// Updates the parties from the changes since `first_change`, and ends the add-ons that have lost their tickets.
    #[cold]
    pub(crate) fn settle_add_ons(&mut self, first_change: usize, changes: &mut Vec<Change>) {
        self.checks_passed = true;
        if let Some(links) = &mut self.extensions.add_ons {
            changes.iter().skip(first_change).for_each(|change| links.update_parties(change.fact));
        }
        let links = self.extensions.add_ons.iter();
        for key in Vec::from_iter(links.flat_map(|it| it.unsettled.iter().copied())) {
            let mut party = self.add_on_links().parties.get(&key).cloned().unwrap_or_default();
            // A cancellation refunds every order anyway. After a refusal, the next command tries again.
            if self.is_event_cancelled() || self.end_orphans(&party, changes).is_ok() {
                party.orders.retain(|order| self.is_paid(*order));
                party.holds.retain(|hold| self.seating.hold(*hold).is_some());
                self.add_on_links().settle(key, party);
            }
        }
        self.extensions.add_ons.take_if(|it| it.parties.is_empty());
    }

    /// Refunds the unused orphans, and voids the used ones.
    fn end_orphans(&mut self, party: &Party, changes: &mut Vec<Change>) -> Result<(), Rejection> {
        let orphans = self.ticket_book().surplus_add_ons(party);
        for (is_used, order) in BTreeSet::from_iter(orphans.iter().map(|(is_used, it)| (*is_used, it.order))) {
            let own = orphans.iter().filter(|(used, ticket)| *used == is_used && ticket.order == order);
            let places = Vec::from_iter(own.map(|(_, it)| it.number.place));
            self.commitments().check_unpinned_order(order)?;
            self.after_sale.header.check_credited(order)?;
            if is_used {
                self.void_tickets(order, &places, changes)?;
            } else {
                let plan = self.check_take_back(order, &places)?;
                self.refund(plan, changes);
            }
        }
        Ok(())
    }

    /// Marks every party for checking, after orders have changed without a fact for each.
    pub(crate) fn recheck_add_ons(&mut self) {
        self.extensions.add_ons.iter_mut().map(Arc::make_mut).for_each(AddOnLinks::unsettle_all);
    }

    /// Links reinstated orders and holds again. The next command ends the add-ons whose tickets are gone.
    pub fn reinstate_add_ons(&mut self, recorded: Option<&AddOnLinks>) {
        self.recheck_add_ons();
        for party in recorded.into_iter().flat_map(|it| it.parties.values()) {
            let mut party = party.clone();
            party.orders.retain(|it| self.orders.get(*it).is_some());
            party.holds.retain(|it| self.seating.hold(*it).is_some());
            let linked = party.orders.iter().find(|it| self.ticket_book().is_linked_order(**it));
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
}

impl TicketBook<'_> {
    /// Checks that a party's add-ons still have tickets if the `new` places replace the `old` tickets.
    pub(crate) fn check_party_after(self, old: &Removal, new: Option<&SeatRuns>) -> Result<(), Rejection> {
        let Some(party) = self.party_of(old.order.id) else {
            return Ok(());
        };
        let mut tickets = self.tickets_of_all(&party.orders);
        tickets.retain(|it| it.order != old.order.id);
        tickets.extend(&old.remaining);
        let mut all = sections(&tickets);
        if let Some(new) = new {
            all.extend(self.book.seats().sections_in(new));
        }
        let lacking = self.book.seating.add_on_balances(&all).into_iter().find(|(_, balance)| *balance < 0);
        lacking.map_or(Ok(()), |(section, _)| Err(Rejection::AdditionAlone { section }))
    }

    /// Works like `check_party_after` for an exchange into a hold, which may not rely on another party's tickets.
    pub(crate) fn check_party_with_hold(self, old: &Removal, hold: &Hold) -> Result<(), Rejection> {
        if self.party_of_hold(hold.id) != self.party_of(old.order.id) {
            self.book.seating.check_valid_combination(&hold.seats)?;
        }
        self.check_party_after(old, Some(&hold.seats))
    }
}

impl AddOnLinks {
    fn update_parties(self: &mut Arc<Self>, fact: Fact) {
        match fact {
            Fact::OrderPlaced { order, hold, .. } if self.party_of_hold(hold).is_some() => {
                let links = Arc::make_mut(self);
                if let Some(key) = links.holds.get(&hold).copied() {
                    links.link_order(order, key);
                }
                links.unlink_hold(hold);
            }
            Fact::HoldReleased { hold, .. } | Fact::HoldExpired { hold, .. } if self.party_of_hold(hold).is_some() => {
                Arc::make_mut(self).unlink_hold(hold);
            }
            Fact::OrderShrunk { order, .. } | Fact::OrderCancelled { order } if self.party_of(order).is_some() => {
                let links = Arc::make_mut(self);
                links.unsettled.extend(links.orders.get(&order));
            }
            _ => {}
        }
    }

    fn unsettle_all(&mut self) {
        self.unsettled.extend(self.parties.keys());
    }
}
