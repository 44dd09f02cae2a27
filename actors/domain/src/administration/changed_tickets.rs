//! Compares the descriptions of tickets before and after a command, and notifies the buyers and holders of those that
//! differ. No command has to remember this. It runs without destinations too, for partners and saved wallet passes.
//!
//! A new date or venue concerns every order, and `SweepOrders` announces it in batches instead.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use onsale_core::features::Feature;
use onsale_core::ids::OrderId;
use onsale_core::ticket::Ticket;

use crate::administration::plan::NewNames;
use crate::event::policy::Policy;
use crate::event::schedule::{Schedule, Timetable};
use crate::orders::outbox::OutboxTopic;
use crate::sale::Sale;
use crate::sale::after_sale::{AfterSaleHeader, EventStatus};
use crate::sale::parts::{Calendar, Catalogue};
use crate::tickets::description::Times;

/// The state from which the times of all tickets follow. It is cheap to take.
pub(crate) struct Basis {
    policy: Arc<Policy>,
    schedule: Option<Schedule>,
    status: EventStatus,
}

impl Calendar<'_> {
    pub(crate) fn description_basis(self) -> Basis {
        Basis { policy: Arc::clone(self.policy), schedule: self.header.schedule, status: self.header.status }
    }
}

impl Sale {
    /// Announces what has changed since `before`. The domain cannot read a layout, so a revision lists its `names`.
    #[inline]
    pub(crate) fn announce_changes(&mut self, before: &Basis, names: Option<&NewNames>) {
        let header = self.after_sale_header();
        if names.is_none() && Arc::ptr_eq(&before.policy, self.policy()) && before.schedule == header.schedule {
            return;
        }
        let moves = |schedule: Option<Schedule>| schedule.map_or(0, |it| it.moves);
        let is_swept = header.status != before.status || moves(header.schedule) > moves(before.schedule);
        let is_over = self.is_event_cancelled() || self.event_ends_ms().is_some_and(|at_ms| at_ms <= self.now_ms);
        if is_swept || is_over || self.orders_placed() == 0 || !self.has(Feature::ChangedTickets) {
            return;
        }
        // The period of a card is its own: see `change_cards`.
        if self.kind().is_event() {
            let changed = self.changed_tickets(before, names.unwrap_or(&NewNames::default()));
            self.announce_tickets(changed);
        }
    }

    /// Raises the revision, and tells each order's partner, its buyer and the recipients of the changed tickets.
    pub(crate) fn announce_tickets(&mut self, changed: Vec<(OrderId, Vec<Ticket>)>) {
        if changed.is_empty() || !self.has(Feature::ChangedTickets) {
            return;
        }
        self.extensions.description_revision = self.extensions.description_revision.saturating_add(1);
        for (order, tickets) in changed {
            self.mark_order_changed(order);
            self.notify(order, OutboxTopic::TicketsChanged);
            self.notify_recipients(order, &tickets, |place| OutboxTopic::GiftChanged { place });
        }
    }

    #[cold]
    fn changed_tickets(&self, before: &Basis, names: &NewNames) -> Vec<(OrderId, Vec<Ticket>)> {
        let header = AfterSaleHeader { schedule: before.schedule, ..AfterSaleHeader::default() };
        let (timetable, new) = (Timetable::new(&before.policy), self.catalogue());
        let calendar = Calendar { policy: &before.policy, header: &header, timetable: &timetable, level: self.level };
        let old = Catalogue { calendar, ..new };

        // Most changes concern few sections, or none with tickets, so only their orders are read.
        let mut sections = retimed_sections(old.calendar, new.calendar, self.venue.sections.len());
        sections.extend(names.sections.iter().copied().chain(names.seats.iter().map(|seat| seat.section)));
        if sections.is_empty() {
            return Vec::new();
        }
        let (mut orders, _) = self.order_book().owners_in(&|section| sections.contains(&section));
        // The order of the seats' owners may differ after a snapshot, and that of the outbox must not.
        orders.sort_by_cached_key(|order| self.orders.number_of(*order));
        orders.dedup();

        // Tickets of one product and type have the same times, so a full stadium needs few comparisons.
        let mut compared = BTreeMap::new();
        let mut has_changed = |ticket: &Ticket| {
            let ticket_type = self.ticket_class(ticket).kind;
            let key = (ticket.place.section, ticket.last_section, ticket_type);
            let (has_ended, is_retimed) = *compared.entry(key).or_insert_with(|| {
                let [was, is] = [old, new].map(|catalogue| own_times(catalogue, ticket, ticket_type));
                ((1..=self.now_ms).contains(&was.validity().1) && is.validity().1 <= self.now_ms, was != is)
            });
            !has_ended && (is_retimed || names.renames(ticket))
        };
        let changed = orders.into_iter().filter_map(|order| {
            let mut tickets = self.tickets(order).ok()?;
            tickets.retain(&mut has_changed);
            (!tickets.is_empty()).then_some((order, tickets))
        });
        changed.collect()
    }
}

/// Returns the sections in which some ticket may have other times.
fn retimed_sections(old: Calendar<'_>, new: Calendar<'_>, count: usize) -> BTreeSet<u16> {
    let [old_stops, new_stops] = [old, new].map(|it| Vec::from_iter((0..=u16::MAX).map_while(|at| it.stop_time(at))));
    let has_new_stops = old_stops != new_stops;
    let is_retimed = |section: &u16| {
        let [old_rules, new_rules] =
            [old, new].map(|it| it.entry_rules(*section).map(|rule| (&rule.types, rule.from_ms, rule.until_ms)));
        let [old_slot, new_slot] = [old, new].map(|it| it.timetable.slot(*section).map(|slot| slot.starts_ms));
        has_new_stops || old_slot != new_slot || old_rules.ne(new_rules)
    };
    (0..=u16::MAX).take(count).filter(is_retimed).collect()
}

/// Returns a ticket's times in a form that is equal whenever they mean the same.
fn own_times(catalogue: Catalogue<'_>, ticket: &Ticket, ticket_type: &str) -> Times {
    let section = ticket.place.section;
    let product = catalogue.describe_product(section, Some(ticket_type));
    let mut times = Times::new(catalogue.calendar, section, ticket.trip, product);
    // A period without any bound covers all others, and is the same as having no entry rule.
    if times.periods.contains(&(0, 0)) {
        times.periods.clear();
    }
    // The start follows from the other times and from the event's.
    Times { starts_ms: None, ..times }
}
