//! Derives tickets from orders, and checks whether they are valid for entry.
//!
//! Tickets are not stored. A paid order has one for each of its *primary* places, which carry the prices (see
//! `onsale_core::seating::tickets`). A ticket's *generation* increases when its code is reissued.

use onsale_core::bugs::{Bug, planted};
use onsale_core::check_in::{Conflict, Reason, TicketClass};
use onsale_core::features::Feature;
use onsale_core::ids::OrderId;
use onsale_core::order::OrderState;
use onsale_core::rejection::Rejection;
use onsale_core::ticket::{Ticket, TicketNumber};

use crate::event::online::{Attendance, OnlineAccess};
use crate::event::sections::{PlanState, SectionStatus};
use crate::orders::purchase::{SourceKind, SourceStatus};
use crate::orders::ticket_records::TicketRecords;
use crate::orders::{TicketIndexKey, TicketRecord};
use crate::sale::Sale;
use crate::sale::after_sale::FundSource;
use crate::sale::parts::{Commitments, OrderBook, Seats, TicketBook};

pub(crate) type Filter<'a> = &'a dyn Fn(u16) -> bool;

impl Sale {
    /// Returns the secret from which ticket codes are derived, or `None` if no code has been requested yet.
    pub fn ticket_secret(&self) -> Option<[u8; 32]> {
        self.ticket_codes.secret
    }

    pub fn is_rotating_only(&self, order: OrderId) -> bool {
        self.orders
            .get(order)
            .is_some_and(|record| self.after_sale.policy_at(record.sold.index()).is_rotating_only_for(record.partner))
    }

    pub fn tickets(&self, id: OrderId) -> Result<Vec<Ticket>, Rejection> {
        self.ticket_book().tickets(id)
    }

    pub fn ticket(&self, number: TicketNumber) -> Result<Ticket, Rejection> {
        self.ticket_book().ticket(number)
    }

    pub fn issued_ticket_count(&self, order: OrderId) -> u32 {
        self.order_book().issued_ticket_count(order)
    }

    pub fn ticket_record(&self, ticket: TicketNumber) -> Option<&TicketRecord> {
        self.after_sale.ticket_records.get(ticket)
    }

    /// Returns the keys under which any ticket is indexed, with repeats.
    pub fn ticket_index_keys(&self) -> impl Iterator<Item = &TicketIndexKey> {
        self.after_sale.ticket_records.indexed_keys()
    }

    pub fn tickets_indexed_under(&self, key: TicketIndexKey, from: TicketNumber) -> impl Iterator<Item = TicketNumber> {
        self.after_sale.ticket_records.indexed_under(key, from)
    }

    /// Returns whether some of the money that pays for an order is disputed or suspended.
    pub fn is_disputed(&self, order: OrderId) -> bool {
        self.commitments().has_disputed_source(order, |source| self.is_suspended(order, source))
    }

    /// Works like `is_disputed`, but ignores gift cards: a refund to one makes up for what was taken back.
    pub(crate) fn is_refund_disputed(&self, order: OrderId) -> bool {
        self.commitments().has_disputed_source(order, |source| {
            self.is_suspended(order, source) && self.source_kind(source) != SourceKind::Voucher
        })
    }

    /// Returns why a paid ticket is currently refused at every gate, regardless of the entry rules.
    pub fn entry_block_reason(&self, ticket: &Ticket) -> Option<Reason> {
        self.block_reason(ticket).or_else(|| self.is_online_section(ticket.place.section).then_some(Reason::Blocked))
    }

    /// Returns the link and the note for a ticket's holder, if the ticket has them and is valid now.
    pub fn online_access_of(&self, ticket: &Ticket) -> Option<&OnlineAccess> {
        // A lease has tickets that are not sold yet.
        self.online_access().filter(|_| {
            self.section_attendance(ticket.place.section) != Attendance::InPerson
                && self.block_reason(ticket).is_none()
                && self.lease(ticket.order).is_err()
        })
    }

    /// Returns why a paid ticket can currently be used neither at a gate nor online.
    pub fn block_reason(&self, ticket: &Ticket) -> Option<Reason> {
        let is_offered = self.is_on_resale(ticket.number);
        let is_disputed = self.is_disputed(ticket.order) && !planted(Bug::DisputedEnters);
        if self.is_event_cancelled() || self.is_section_cancelled(ticket) {
            return Some(Reason::Canceled);
        }
        let is_waiting = self.check_not_awaiting_group(ticket.order).is_err();
        (is_offered || is_disputed || is_waiting).then_some(Reason::Blocked)
    }

    /// Returns the ticket if `generation` is current and the ticket is not barred.
    pub fn valid_ticket(&self, number: TicketNumber, generation: u16) -> Result<Ticket, Reason> {
        let ticket = self.ticket(number).map_err(|rejection| match rejection {
            Rejection::UnknownTicket => Reason::Invalid,
            _ => Reason::Canceled,
        })?;
        if ticket.generation != generation {
            return Err(Reason::Revoked);
        }
        self.entry_block_reason(&ticket).map_or(Ok(ticket), Err)
    }

    /// Returns the doors that only the entry rules of add-ons name. A rule without doors does not open them.
    pub fn reserved_doors(&self) -> &[String] {
        if self.has(Feature::AddOnDoors) { &self.after_sale.timetable.add_on_doors } else { &[] }
    }

    /// Returns whether an add-on has a door of its own, at any log level.
    pub fn has_add_on_door(&self) -> bool {
        !self.after_sale.timetable.add_on_doors.is_empty()
    }

    /// Returns the scans of a ticket that offline gates accepted but should have refused.
    pub fn conflicts(&self, number: TicketNumber) -> Vec<Conflict> {
        let scans = self.ticket_record(number).map_or(&[][..], |record| &record.scans);
        let ticket = self.ticket(number).ok();
        let unknown = TicketClass { kind: "", section: None };
        let class = ticket.map_or(unknown, |ticket| self.ticket_class(&ticket));
        let mut conflicts = self.policy().entry.conflicts(class, scans, self.reserved_doors());
        // The type of a returned ticket is no longer known, so ignore conflicts about it.
        conflicts.retain(|conflict| ticket.is_some() || conflict.reason != Reason::Product);
        conflicts
    }

    pub(crate) fn is_on_resale(&self, ticket: TicketNumber) -> bool {
        self.after_sale.ticket_records.is_on_resale(ticket)
    }

    /// Returns whether a buyer is paying for a ticket on offer.
    pub fn has_pending_resale(&self, ticket: TicketNumber, now_ms: u64) -> bool {
        let payment = self.ticket_record(ticket).and_then(|record| self.payment(record.offer?.buying_order?));
        payment.is_some_and(|payment| payment.is_awaited_at(now_ms))
    }

    pub(crate) fn check_no_pending_resale(&self, ticket: TicketNumber) -> Result<(), Rejection> {
        if self.has_pending_resale(ticket, self.now_ms) {
            return Err(Rejection::OfferTaken);
        }
        Ok(())
    }

    pub(crate) fn replace_code(&mut self, ticket: &Ticket) {
        self.ticket_codes.reissue(ticket.number);
        self.has_after_sale = true;
        self.after_sale.ticket_records.update(ticket.number, |record| record.reissued_ms = self.now_ms);
        self.mark_order_changed(ticket.order);
    }

    /// Returns whether a ticket's section was cancelled. Such a ticket exists only until its refund.
    pub fn is_section_cancelled(&self, ticket: &Ticket) -> bool {
        self.has_cancelled_sections && self.seats().is_ticket_in(ticket, &self.extensions.plan.cancelled())
    }

    pub fn ticket_starts_ms(&self, ticket: &Ticket) -> u64 {
        let (section, mut bought_with) = (ticket.place.section, Vec::new());
        if self.calendar().follows_slot(section) {
            let orders = self.party_orders(ticket.order).into_iter().chain([ticket.order]);
            for order in orders.filter_map(|id| self.order(id)) {
                bought_with.extend(order.seats.as_slice().iter().map(|run| run.section));
            }
        }
        self.section_starts_ms(self.calendar().deadline_section(section, bought_with.into_iter()))
    }
}

impl TicketBook<'_> {
    /// Returns an order's tickets, in the order of its places. After a move to another hall, their numbers may not
    /// ascend.
    pub(crate) fn tickets(self, id: OrderId) -> Result<Vec<Ticket>, Rejection> {
        self.filter_tickets(id, |_| true)
    }

    fn filter_tickets(self, id: OrderId, is_wanted: impl Fn(u16) -> bool) -> Result<Vec<Ticket>, Rejection> {
        let record = self.book.orders.get(id).ok_or(Rejection::UnknownOrder)?;
        if record.state != OrderState::Paid {
            return Err(Rejection::OrderCancelled);
        }
        let sold = self.book.seating.sold(record.sold).ok_or(Rejection::UnknownOrder)?;
        let price = self.book.orders.price_of(id);
        // The after-sale record lists the returned tickets. Only mutation tests plant the bug of ignoring it.
        let after_sale = self.book.after_sale_record(id).filter(|_| !planted(Bug::TicketsRenumbered));
        let removed = after_sale.map_or(&[][..], |after_sale| &after_sale.gone);
        // Skip the indexes of returned tickets, so that the others keep their numbers.
        let moved = self.book.moved_ticket_numbers(id);
        let numbers = (0..=u16::MAX)
            .map_while(|at| moved.map_or(Some(at), |all| all.get(usize::from(at)).copied()))
            .filter(|place| removed.binary_search(place).is_err());
        let primary = self.book.seating.primary_places(&sold.seats);
        let trip = self.book.seating.trip_of(&sold.seats);
        // `number` is a ticket's original index, `at` its index among the remaining tickets, and `place` its seat.
        // After the first of three is returned, the numbers 1 and 2 are at 0 and 1.
        let all = numbers.zip(self.book.seats().places_of(&primary).enumerate());
        let tickets = all.filter(|(number, _)| is_wanted(*number)).map(|(number, (at, place))| {
            let number = TicketNumber { order: record.sold.index(), place: number };
            Ticket {
                number,
                order: id,
                generation: self.ticket_codes.generation(number),
                kind: price.and_then(|price| price.tickets.get(at)).map(|paid| paid.kind),
                place,
                trip: self.book.seating.trip_in(place.section, trip),
                last_section: self.book.seating.last_section(place.section, trip),
            }
        });
        Ok(tickets.collect())
    }

    pub(crate) fn ticket(self, number: TicketNumber) -> Result<Ticket, Rejection> {
        let order = self.book.orders.nth(number.order);
        self.ticket_of(order.ok_or(Rejection::UnknownTicket)?, number.place)
    }

    pub(crate) fn ticket_of(self, order: OrderId, place: u16) -> Result<Ticket, Rejection> {
        match self.filter_tickets(order, |other| other == place)?.pop() {
            Some(ticket) => Ok(ticket),
            None if u32::from(place) < self.book.issued_ticket_count(order) => Err(Rejection::TicketReturned),
            None => Err(Rejection::UnknownTicket),
        }
    }
}

impl OrderBook<'_> {
    /// Returns the number of tickets that an order had when it was placed.
    pub(crate) fn issued_ticket_count(self, order: OrderId) -> u32 {
        let removed = self.after_sale_record(order).map_or(0, |after_sale| after_sale.gone.len() as u32);
        self.sold_seats(order).map_or(0, |sold| self.seating.tickets_in(&sold.seats).saturating_add(removed))
    }
}

impl Commitments<'_> {
    fn has_disputed_source(self, order: OrderId, is_suspended: impl Fn(FundSource) -> bool) -> bool {
        let is_open = |source| self.has_open_dispute(source) || is_suspended(source);
        if self.book.premium_source(order).is_some_and(is_open) {
            return true;
        }
        self.book.funds(order).iter().any(|fund| {
            // A lost dispute or a refund cancels a season ticket only after its current two-phase commit has finished.
            // Until then, the ticket counts as disputed.
            let is_season = matches!(fund.source, FundSource::Share { .. });
            is_open(fund.source)
                || is_season
                    && (self.book.has_lost_dispute(fund.source)
                        || self.season(order).is_some_and(|it| it.is_refunded()))
        })
    }

    pub(crate) fn has_open_dispute(self, source: FundSource) -> bool {
        match (self.book.charge_of(source), source) {
            (Some(charge), _) => charge.is_disputed(),
            (None, FundSource::Share { id: order }) => {
                self.season(order).is_some_and(|it| it.is_disputed())
                    || self.book.purchases.has_share_status(source, SourceStatus::Disputed)
            }
            (None, _) => false,
        }
    }
}

impl TicketRecords {
    pub(crate) fn is_on_resale(&self, ticket: TicketNumber) -> bool {
        self.get(ticket).is_some_and(|record| record.offer.is_some())
    }
}

impl PlanState {
    pub(crate) fn cancelled(&self) -> impl Fn(u16) -> bool {
        |section| self.status(section) == SectionStatus::Cancelled
    }
}

impl Seats<'_> {
    pub(crate) fn is_ticket_in(self, ticket: &Ticket, filter: Filter<'_>) -> bool {
        filter(ticket.place.section)
            || ticket.trip.is_some() && self.places_of_ticket(ticket).iter().any(|it| filter(it.section))
    }
}
