//! Finds the places of an order or a hold, with their classes and departures, also after a move to another hall.

use onsale_core::check_in::TicketClass;
use onsale_core::hold::Hold;
use onsale_core::hold_request::{HoldLine, PlaceHold};
use onsale_core::ids::{OrderId, SeatRef};
use onsale_core::inventory::StopTime;
use onsale_core::order::OrderState;
use onsale_core::outcome::SeatRuns;
use onsale_core::seating::SoldSeats;
use onsale_core::ticket::Ticket;

use crate::sale::Sale;
use crate::sale::parts::{Calendar, OrderBook, Pricing, Seats};

/// The lines and seats of a hold request for an exact set of places.
pub(crate) struct ExactSeats {
    pub lines: Vec<HoldLine>,
    pub(crate) seats: Vec<SeatRef>,
}

impl ExactSeats {
    pub(crate) fn to_request(&self, hold: &Hold) -> PlaceHold<'_> {
        PlaceHold {
            hold: hold.id,
            buyer: hold.buyer,
            ttl_ms: 0,
            lines: &self.lines,
            seats: &self.seats,
            sections: &[],
            token: None,
            options: None,
        }
    }
}

impl Sale {
    pub fn is_seat_available(&self, seat: SeatRef) -> bool {
        self.seating.check_free(&[seat]).is_ok()
    }

    pub fn moved_ticket_numbers(&self, order: OrderId) -> Option<&[u16]> {
        self.order_book().moved_ticket_numbers(order)
    }

    pub(crate) fn is_paid(&self, order: OrderId) -> bool {
        self.order_book().is_paid(order)
    }

    /// Returns when the vehicle calls at a stop, and in which time zone. Every time of a trip comes from here. It is
    /// `None` without a timetable or a date.
    pub fn stop_time(&self, stop: u16) -> Option<StopTime> {
        self.calendar().stop_time(stop)
    }

    /// Returns the `stop_time` of the stop where the leg of a section begins.
    pub fn departure(&self, section: u16) -> Option<StopTime> {
        self.calendar().departure(section)
    }

    pub fn departs_ms(&self, section: u16) -> Option<u64> {
        self.calendar().departs_ms(section)
    }

    pub(crate) fn places_of(&self, seats: &SeatRuns) -> impl Iterator<Item = SeatRef> {
        self.seats().places_of(seats)
    }

    pub fn ticket_class(&self, ticket: &Ticket) -> TicketClass<'_> {
        self.pricing().ticket_class(ticket)
    }
}

impl<'a> OrderBook<'a> {
    /// Returns the numbers of a moved order's tickets in seat order, including those returned since.
    pub(crate) fn moved_ticket_numbers(self, order: OrderId) -> Option<&'a [u16]> {
        Some(&self.moved.orders.get(&order)?.numbers)
    }

    /// Returns a ticket's place before any move. The order's price list, policy and invoice refer to that place.
    pub(crate) fn bought_place(self, ticket: &Ticket) -> SeatRef {
        let moved = self.moved.orders.get(&ticket.order);
        moved.and_then(|it| it.bought(ticket.number.place)).unwrap_or(ticket.place)
    }

    /// Returns the section of `bought_place` for each ticket that a moved order has, or had when it was cancelled.
    pub(crate) fn bought_sections(self, order: OrderId) -> Option<Vec<u16>> {
        let moved = self.moved.orders.get(&order)?;
        let gone = self.after_sale_record(order).map_or(&[][..], |record| &record.gone);
        let left = moved.numbers.iter().filter(|it| gone.binary_search(it).is_err());
        left.map(|it| Some(moved.bought(*it)?.section)).collect()
    }

    pub(crate) fn sold_seats(self, order: OrderId) -> Option<&'a SoldSeats> {
        self.seating.sold(self.orders.get(order)?.sold)
    }

    pub(crate) fn is_paid(self, order: OrderId) -> bool {
        self.orders.get(order).is_some_and(|record| record.state == OrderState::Paid)
    }
}

impl Seats<'_> {
    pub(crate) fn exact_seats(self, places: &SeatRuns) -> ExactSeats {
        let lines = places.as_slice().iter().map(|run| {
            if self.seating.is_seated(run.section) {
                HoldLine::Seats { count: run.count }
            } else {
                HoldLine::General { section: run.section, quantity: run.count }
            }
        });
        let seats = self.places_of(places).filter(|place| self.seating.is_seated(place.section));
        ExactSeats { lines: lines.collect(), seats: seats.collect() }
    }

    /// Returns the places of runs one by one. Standing places have seat 0.
    pub(crate) fn places_of(self, seats: &SeatRuns) -> impl Iterator<Item = SeatRef> {
        seats.as_slice().iter().flat_map(|run| {
            let is_seated = self.seating.is_seated(run.section);
            (0..u32::from(run.count)).map(move |at| SeatRef {
                section: run.section,
                seat: run.first.saturating_add(if is_seated { at } else { 0 }),
            })
        })
    }
}

impl Calendar<'_> {
    pub(crate) fn stop_time(self, stop: u16) -> Option<StopTime> {
        let line = self.policy.inventory().line.as_ref()?;
        let after_ms = u64::from(*line.minutes.get(usize::from(stop))?).saturating_mul(60_000);
        let at_ms = self.event_starts_ms()?.saturating_add(after_ms);
        Some(StopTime { at_ms, zone: line.zone(stop).map(str::to_owned) })
    }

    pub(crate) fn departure(self, section: u16) -> Option<StopTime> {
        let line = self.policy.inventory().line.as_ref()?;
        let leg = line.coaches.iter().find_map(|legs| legs.iter().position(|it| *it == section))?;
        self.stop_time(u16::try_from(leg).ok()?)
    }

    /// Returns when the leg of a section departs, if its line has a timetable.
    pub(crate) fn departs_ms(self, section: u16) -> Option<u64> {
        self.departure(section).map(|it| it.at_ms)
    }
}

impl<'a> Pricing<'a> {
    /// Returns a ticket's type and section. The type of a ticket without a price is empty.
    pub(crate) fn ticket_class(self, ticket: &Ticket) -> TicketClass<'a> {
        let list = self.orders.price_of(ticket.order).and_then(|price| self.orders.list_of(price));
        let kind = list.and_then(|list| list.types.get(usize::from(ticket.kind?)));
        TicketClass { kind: kind.map_or("", |kind| &kind.id), section: Some(ticket.place.section) }
    }
}
