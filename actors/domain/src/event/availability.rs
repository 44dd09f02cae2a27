//! Queries for the availability of each section and for the places that a ticket covers.
//!
//! An event's *inventory* defines passes, trips, tables, add-ons and sales batches. One ticket may then cover several
//! places, of which the *primary* place carries the price.

use std::collections::BTreeMap;

use onsale_core::check_in::TicketClass;
use onsale_core::ids::{ChannelId, SeatRef};
use onsale_core::inventory::{Inventory, Trip};
use onsale_core::outcome::{SeatRun, SeatRuns};
use onsale_core::price::{PriceLocation, PurchaseOptions};
use onsale_core::rejection::Rejection;
use onsale_core::seating::{Availability, SaleContext};
use onsale_core::ticket::Ticket;

use crate::event::policy::Policy;
use crate::sale::Sale;
use crate::sale::parts::{Catalogue, OrderTerms, Seats};

impl Sale {
    pub fn inventory(&self) -> &Inventory {
        self.policy().inventory()
    }

    pub fn trip(&self, options: &PurchaseOptions) -> Result<Option<Trip>, Rejection> {
        let line = self.inventory().line.as_ref();
        let find = |stops| line.and_then(|line| line.trip(stops)).ok_or(Rejection::TripInvalid);
        options.trip.as_ref().map(find).transpose()
    }

    /// Returns each section's availability for a channel, or nothing if the event has no inventory. With a trip, each
    /// coach appears once, under the section of the trip's first leg.
    pub fn availability(&self, channel: ChannelId, trip: Option<Trip>, now_ms: u64) -> Vec<Availability> {
        let (channel, now_ms) = (Some(channel), now_ms.max(self.now_ms));
        let sections = self.seating.availability(trip, SaleContext { channel, now_ms });
        self.order_terms().limit_to_entry(sections, now_ms)
    }

    /// Works like `availability` for some sections. A `channel` of `None` stands for any.
    pub fn availability_of(
        &self,
        sections: &[u16],
        channel: impl Into<Option<ChannelId>>,
        now_ms: u64,
    ) -> Vec<Availability> {
        let (channel, now_ms) = (channel.into(), now_ms.max(self.now_ms));
        let context = SaleContext { channel, now_ms };
        let sections = self.seating.availability_of(sections.iter().copied(), None, context);
        self.order_terms().limit_to_entry(sections, now_ms)
    }

    /// Returns the maximum number of tickets that can be sold at `now_ms`, and the number in future batches. Without an
    /// inventory, these are the number of available places and 0.
    pub fn tickets_left(&self, now_ms: u64) -> (u32, u32) {
        self.seating.tickets_left(now_ms.max(self.now_ms))
    }

    /// Returns the number of available places that grant admission. This is very cheap, and 0 means sold out.
    #[inline]
    pub fn available_admissions(&self) -> u32 {
        self.seating.available_admissions()
    }

    /// Returns the number of tickets in paid orders, including add-ons.
    pub fn tickets_sold(&self) -> u32 {
        self.seating.tickets_sold()
    }

    /// Returns how many tickets these places count as towards a buyer's limit and a waiting-room pass.
    pub fn counted_tickets(&self, places: &SeatRuns) -> u32 {
        self.seating.limit_usage(places).tickets
    }

    /// Returns the primary place of each ticket, in the order of `Price::tickets`.
    pub fn primary_places(&self, places: &SeatRuns) -> SeatRuns {
        self.seating.primary_places(places).into_owned()
    }

    pub fn places_of_ticket(&self, ticket: &Ticket) -> Vec<SeatRef> {
        self.seats().places_of_ticket(ticket)
    }

    /// See `Seating::check_sellable`. The places that are kept for renewals are not for sale either.
    pub(crate) fn check_sellable(
        &self,
        places: &SeatRuns,
        replaced: &[SeatRun],
        channel: ChannelId,
    ) -> Result<(), Rejection> {
        self.check_kept_standing(&self.seats().exact_seats(places).lines)?;
        self.seating.check_sellable(places, replaced, SaleContext { channel: Some(channel), now_ms: self.now_ms })
    }
}

impl Policy {
    pub(crate) fn inventory(&self) -> &Inventory {
        &self.inventory
    }
}

impl OrderTerms<'_> {
    /// Takes a section off sale once the entry rules would no longer admit any ticket for it.
    fn limit_to_entry(self, mut sections: Vec<Availability>, now_ms: u64) -> Vec<Availability> {
        if self.calendar.may_lack_entry(now_ms) {
            for closed in sections.iter_mut().filter(|it| !self.admits_to(it.section, now_ms)) {
                (closed.tickets, closed.later, closed.is_on_sale, closed.next_batch_ms) = (0, 0, false, 0);
            }
        }
        sections
    }

    /// Returns whether some ticket type still has entry to a section.
    fn admits_to(self, section: u16, now_ms: u64) -> bool {
        let section = Some(section);
        let admits = |kind: &str| self.catalogue().has_entry(TicketClass { kind, section }, now_ms);
        match self.book.pricing().price_list() {
            Some((_, current)) => current.list.types.iter().any(|kind| admits(&kind.id)),
            None => admits(""),
        }
    }
}

impl Seats<'_> {
    /// Returns all places of a ticket, starting with its primary place.
    pub(crate) fn places_of_ticket(self, ticket: &Ticket) -> Vec<SeatRef> {
        self.seating.ticket_places(ticket.place, ticket.trip)
    }

    /// Returns all places of some tickets of one order, sorted.
    pub(crate) fn places_of_tickets(self, tickets: &[Ticket]) -> SeatRuns {
        let places = tickets.iter().flat_map(|it| self.places_of_ticket(it));
        self.seating.runs_of(places)
    }

    /// Returns the primary places among the sorted `places`, in the order of `requested`.
    pub(crate) fn primary_places_in_request_order(self, requested: &SeatRuns, places: &SeatRuns) -> Vec<SeatRef> {
        let (primary, _) = self.partition_places(requested, &self.seating.primary_places(places));
        primary
    }

    /// Returns the places that must be free for an exchange. In an event with an inventory, new tickets may take over
    /// places of the old ones, as a longer trip does.
    pub(crate) fn extra_places(self, new: &SeatRuns, old: &SeatRuns) -> SeatRuns {
        if !self.seating.has_inventory() {
            return new.clone();
        }
        let (_, extra) = self.partition_places(new, old);
        self.seating.runs_of(extra.into_iter())
    }

    /// Splits `all` into the places that are also in `subset` and the rest, preserving their order.
    pub(crate) fn partition_places(self, all: &SeatRuns, subset: &SeatRuns) -> (Vec<SeatRef>, Vec<SeatRef>) {
        let mut counts: BTreeMap<SeatRef, u32> = BTreeMap::new();
        for place in self.places_of(subset) {
            let count = counts.entry(place).or_default();
            *count = count.saturating_add(1);
        }
        // Standing places are unnumbered, so ignore whatever seat number the caller gave them.
        let normalize = |SeatRef { section, seat }| {
            let seat = if self.seating.is_seated(section) { seat } else { 0 };
            SeatRef { section, seat }
        };
        // Each entry of `subset` matches only once, because a section's standing places all compare equal.
        self.places_of(all).map(normalize).partition(|place| {
            let count = counts.get_mut(place).filter(|count| **count > 0);
            count.map(|count| *count = count.saturating_sub(1)).is_some()
        })
    }
}

impl Catalogue<'_> {
    /// Returns `Basket::fares` for tickets on a trip. A ticket whose section is not known yet pays the trip's fare.
    #[inline]
    pub(crate) fn fares(self, spots: &[PriceLocation], trip: Option<Trip>) -> Vec<u16> {
        let Some((trip, line)) = trip.and_then(|trip| Some((trip, self.calendar.policy.inventory().line.as_ref()?)))
        else {
            return Vec::new();
        };
        let fare = |spot: &PriceLocation| match spot.section {
            Some(section) => self.seating.fare(section, Some(trip)),
            None => line.fare(trip),
        };
        spots.iter().map(fare).collect()
    }
}
