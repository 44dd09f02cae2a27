//! Finds the holds and tickets of cancelled sections, and ends them.
//!
//! A ticket is cancelled with its own section, or with any leg of its trip. `SetSectionStatus` decides whether a
//! festival pass is cancelled with one of its days, and then cancels the pass's section too.

use std::collections::{BTreeMap, BTreeSet};

use onsale_core::bounds::PINNED_MS;
use onsale_core::change::{Change, Fact, SeatState};
use onsale_core::ids::{HoldId, OrderId};
use onsale_core::outcome::SeatRuns;
use onsale_core::rejection::Rejection;
use onsale_core::seating::Owner;
use onsale_core::ticket::Ticket;
use onsale_core::violation::InvariantReporter;

use crate::event::sections::SectionStatus;
use crate::orders::outbox::{OutboxTopic, SlowPaymentStage};
use crate::orders::tickets::Filter;
use crate::returns::removal::Removal;
use crate::sale::Sale;
use crate::sale::after_sale::{Reversal, ReversalReason};
use crate::sale::parts::{OrderBook, Seats, TicketBook};

/// What `SetSectionStatus` would affect.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StatusPreview {
    /// The new status of each section that changes.
    pub changed: BTreeMap<u16, SectionStatus>,
    pub orders: Vec<CancelledOrder>,
    pub holds: Vec<HoldId>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CancelledOrder {
    pub order: OrderId,
    pub tickets: u32,
    /// 0 unless the sections are cancelled.
    pub refund: i64,
}

impl Sale {
    pub fn preview_section_status(
        &self,
        sections: &[u16],
        status: SectionStatus,
        keeps_passes: bool,
    ) -> Result<StatusPreview, Rejection> {
        let changed = self.check_section_status(sections, status, keeps_passes)?;
        let filter = |section| changed.get(&section) == Some(&status);
        let (orders, holds) = self.order_book().owners_in(&filter);
        let (is_cancelled, mut lost) = (status == SectionStatus::Cancelled, BTreeSet::new());
        // Each order's number of tickets, and the positions of those that are refunded.
        let mut affected = BTreeMap::<OrderId, (usize, Vec<u16>)>::new();
        for order in orders {
            let row = match is_cancelled.then(|| self.plan_refund(order, &filter)).flatten() {
                Some(removal) => {
                    lost.extend(removal.tickets.iter().map(|it| it.number));
                    (removal.tickets.len(), removal.places())
                }
                None => (self.ticket_book().tickets_in_sections(order, &filter).len(), Vec::new()),
            };
            affected.insert(order, row);
        }
        for (is_used, add_on) in self.ticket_book().surplus_add_ons_without(&lost).into_iter().filter(|_| is_cancelled)
        {
            let (count, places) = affected.entry(add_on.order).or_default();
            *count = count.saturating_add(1);
            places.extend((!is_used).then_some(add_on.number.place));
        }
        let orders = Vec::from_iter(affected.into_iter().map(|(order, (count, places))| {
            let removal = places.first().and_then(|_| self.check_take_back(order, &places).ok());
            CancelledOrder { order, tickets: count as u32, refund: removal.map_or(0, |it| it.refund()) }
        }));
        Ok(StatusPreview { changed, orders, holds })
    }

    /// Returns whether an order's tickets were taken back because their section was cancelled.
    pub fn is_section_refund(&self, order: OrderId, reversal: &Reversal) -> bool {
        reversal.reason == ReversalReason::Imposed
            && reversal.tickets > 0
            && self.extensions.plan.refunded.contains(&(order, reversal.at_ms))
    }

    /// Queues the refund of every order that has a ticket in a cancelled section.
    pub fn queue_cancelled_orders(&mut self) {
        if self.has_cancelled_sections {
            let (orders, _) = self.order_book().owners_in(&self.extensions.plan.cancelled());
            self.plan_mut().to_refund = orders.into_iter().collect();
        }
    }

    /// Returns the cancelled days of a pass that is still valid.
    pub fn cancelled_days(&self, pass: u16) -> impl Iterator<Item = u16> {
        let kept = self
            .inventory()
            .passes
            .iter()
            .filter(move |it| it.section == pass && !self.extensions.plan.cancelled()(pass));
        kept.flat_map(|it| it.includes.iter().copied()).filter(|day| self.extensions.plan.cancelled()(*day))
    }

    /// Notifies the buyers and holders of the passes that stay valid without one of the `changed` sections.
    pub(crate) fn notify_pass_holders(&mut self, changed: &BTreeMap<u16, SectionStatus>) {
        let mut passes = BTreeSet::from_iter(self.inventory().passes.iter().map(|it| it.section));
        passes.retain(|pass| self.cancelled_days(*pass).any(|day| changed.contains_key(&day)));
        if passes.is_empty() {
            return;
        }
        let filter = |section: u16| passes.contains(&section);
        let (orders, _) = self.order_book().owners_in(&filter);
        for order in orders {
            self.notify(order, OutboxTopic::PassShortened);
            let tickets = self.ticket_book().tickets_in_sections(order, &filter);
            self.notify_recipients(order, &tickets, |place| OutboxTopic::GiftCancelled { place });
        }
    }

    /// Plans the full refund of an order's tickets in the sections, with the add-ons that need them.
    fn plan_refund(&self, order: OrderId, filter: Filter<'_>) -> Option<Removal> {
        let (mut lost, others): (Vec<Ticket>, Vec<Ticket>) =
            self.tickets(order).into_iter().flatten().partition(|it| self.seats().is_ticket_in(it, filter));
        let plan = |tickets: &[Ticket]| {
            let places = Vec::from_iter(tickets.iter().map(|it| it.number.place));
            self.check_take_back(order, &places)
        };
        lost.first()?;
        let removal = plan(&lost).or_else(|_| {
            let sections = Vec::from_iter(others.iter().map(|it| it.place.section));
            for (section, balance) in self.seating.add_on_balances(&sections) {
                let add_ons = others.iter().rev().filter(|it| it.place.section == section);
                lost.extend(add_ons.take(balance.min(0).unsigned_abs() as usize));
            }
            plan(&lost)
        });
        // An order that cannot be split, such as one that waits for its group, is refunded whole.
        removal.or_else(|_| plan(&[])).ok()
    }

    /// Releases the holds with a cancelled ticket. A pinned one is refunded if its transaction makes it an order.
    pub(crate) fn release_cancelled_holds(&mut self, changes: &mut Vec<Change>) {
        let (_, holds) = self.order_book().owners_in(&self.extensions.plan.cancelled());
        for id in holds {
            let hold = self.hold(id).filter(|it| it.deadline_ms != PINNED_MS);
            let Some(Ok(held)) = hold.map(|it| self.seating.check_hold(id, it.partner)) else { continue };
            if let Some(order) = self.commitments().awaited_basket(id) {
                self.notify_payer(order, SlowPaymentStage::Cancelled);
                self.withdraw_from_basket(order);
                continue;
            }
            let awaited = self.orders.payments().and_then(|it| it.awaited_by(id));
            self.notify_cancelled_reservation(id);
            self.release_held(held, changes);
            if let Some(order) = awaited {
                self.end_wait(order, Some(SlowPaymentStage::Cancelled));
            }
        }
    }

    /// Queues the orders that a command has placed in a cancelled section, as a prepared transaction can.
    #[cold]
    pub(crate) fn queue_late_orders(&mut self, first_change: usize, changes: &[Change]) {
        for change in changes.iter().skip(first_change) {
            if let Fact::OrderPlaced { order, .. } = change.fact
                && self
                    .order(order)
                    .is_some_and(|it| self.seats().has_ticket_in(&it.seats, &self.extensions.plan.cancelled()))
            {
                self.plan_mut().to_refund.insert(order);
            }
        }
    }

    /// Returns the queued orders that can be refunded now. A lease waits for its last report if it also has other
    /// sections, because the offline box office may still be selling those.
    pub(crate) fn due_section_refunds(&self) -> impl Iterator<Item = OrderId> {
        self.extensions.plan.to_refund.iter().copied().filter(|order| {
            self.check_unleased(*order).is_ok()
                || self
                    .tickets(*order)
                    .into_iter()
                    .flatten()
                    .all(|it| self.seats().is_ticket_in(&it, &self.extensions.plan.cancelled()))
        })
    }

    pub(crate) fn sweep_sections(&mut self, max: u32, changes: &mut Vec<Change>) {
        for order in Vec::from_iter(self.due_section_refunds().take(max as usize)) {
            self.plan_mut().to_refund.remove(&order);
            // The cancellation of the whole event refunds every order itself.
            if self.is_event_cancelled() {
                continue;
            }
            self.force_lease_end(order, changes);
            let Some(removal) = self.plan_refund(order, &self.extensions.plan.cancelled()) else { continue };
            self.notify_recipients(order, &removal.tickets, |place| OutboxTopic::GiftCancelled { place });
            let now_ms = self.now_ms;
            self.plan_mut().refunded.insert((order, now_ms));
            self.refund(removal, changes);
            if !self.is_paid(order) {
                self.reclaim_exchange_fees(order);
            }
        }
    }

    pub(crate) fn check_cancelled_sections(&self, claim: &mut InvariantReporter<'_>) {
        if self.has_cancelled_sections && !self.is_event_cancelled() {
            let (mut orders, _) = self.order_book().owners_in(&self.extensions.plan.cancelled());
            orders.retain(|order| !self.extensions.plan.to_refund.contains(order));
            claim("tickets of cancelled sections await a refund", orders.is_empty(), format!("{orders:?}"));
        }
    }
}

impl Seats<'_> {
    fn has_ticket_in(self, places: &SeatRuns, filter: Filter<'_>) -> bool {
        places.as_slice().iter().map(|run| run.section).filter(|it| filter(*it)).any(|section| {
            self.seating.primary_places(places).as_slice().iter().any(|run| run.section == section)
                || self.seating.trip_in(section, self.seating.trip_of(places)).is_some()
        })
    }
}

impl OrderBook<'_> {
    pub(crate) fn owners_in(self, filter: Filter<'_>) -> (Vec<OrderId>, Vec<HoldId>) {
        let (mut orders, mut holds) = (Vec::new(), Vec::new());
        for (owner, places, state) in self.seating.owners() {
            match owner {
                _ if state == SeatState::Free || !self.seats().has_ticket_in(places, filter) => {}
                Owner::Order(number) => orders.extend(self.orders.nth(number.index())),
                Owner::Hold(id) => holds.push(id),
            }
        }
        (orders, holds)
    }
}

impl TicketBook<'_> {
    fn tickets_in_sections(self, order: OrderId, filter: Filter<'_>) -> Vec<Ticket> {
        self.tickets(order).into_iter().flatten().filter(|it| self.book.seats().is_ticket_in(it, filter)).collect()
    }
}
