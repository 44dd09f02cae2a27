//! Reads the inventory: what can be had of each section, and which places a ticket has.

use std::collections::BTreeMap;

use crate::check_in::Bearer;
use crate::ids::{ChannelId, SeatRef};
use crate::inventory::{Inventory, Trip};
use crate::outcome::{SeatRun, SeatRuns};
use crate::price::{PurchaseOptions, Spot};
use crate::rejection::Rejection;
use crate::sale::Sale;
use crate::seating::{Availability, Occasion};
use crate::ticket::Ticket;

impl Sale {
    pub fn inventory(&self) -> &Inventory {
        &self.policy().inventory
    }

    /// Returns the trip that a buyer names.
    pub fn trip(&self, wishes: &PurchaseOptions) -> Result<Option<Trip>, Rejection> {
        let line = self.inventory().line.as_ref();
        let find = |stops| {
            line.and_then(|line| line.trip(stops))
                .ok_or(Rejection::TripInvalid)
        };
        wishes.trip.as_ref().map(find).transpose()
    }

    /// Returns what a channel can have of each section at a time; nothing for an event without an inventory. With a trip,
    /// each coach is there once, by the section of the trip's first leg.
    pub fn availability(
        &self,
        channel: ChannelId,
        trip: Option<Trip>,
        now_ms: u64,
    ) -> Vec<Availability> {
        let (channel, now_ms) = (Some(channel), now_ms.max(self.now_ms));
        let mut sections = self
            .seating
            .availability(trip, Occasion { channel, now_ms });
        if self.may_lack_entry(now_ms) {
            for one in sections
                .iter_mut()
                .filter(|one| !self.admits_to(one.section, now_ms))
            {
                (one.tickets, one.later, one.is_on_sale, one.next_batch_ms) = (0, 0, false, 0);
            }
        }
        sections
    }

    /// Returns whether some ticket type still has entry to a section.
    fn admits_to(&self, section: u16, now_ms: u64) -> bool {
        let section = Some(section);
        let admits = |kind: &str| self.has_entry(Bearer { kind, section }, now_ms);
        match self.price_list() {
            Some((_, known)) => known.list.types.iter().any(|kind| admits(&kind.id)),
            None => admits(""),
        }
    }

    /// Returns the most tickets that could be sold at a time, and those of batches to come. Without an inventory these are
    /// the free places, and none.
    pub fn tickets_left(&self, now_ms: u64) -> (u32, u32) {
        self.seating.tickets_left(now_ms.max(self.now_ms))
    }

    /// Returns the free places that admit somebody. It costs next to nothing, and nothing is left when it is 0.
    #[inline]
    pub fn free_to_admit(&self) -> u32 {
        self.seating.free_to_admit()
    }

    /// Returns the tickets of all paid orders, additions included.
    pub fn tickets_sold(&self) -> u32 {
        self.seating.tickets_sold()
    }

    /// Returns the tickets that the places of a hold or an order take of a buyer's limit and a waiting room's pass.
    pub fn counted_tickets(&self, places: &SeatRuns) -> u32 {
        self.seating.weigh(places).tickets
    }

    /// Returns the place of each ticket that its price is for, in the sequence of `Price::tickets`.
    pub fn heads(&self, places: &SeatRuns) -> SeatRuns {
        self.seating.heads(places).into_owned()
    }

    /// Returns all places of a ticket, its head first.
    pub fn places_of_ticket(&self, ticket: &Ticket) -> Vec<SeatRef> {
        self.seating.places_behind(ticket.place, ticket.trip)
    }

    /// Returns all places of some tickets of one order, sorted.
    pub(crate) fn places_of_tickets(&self, tickets: &[Ticket]) -> SeatRuns {
        (self.seating).runs_of(
            tickets
                .iter()
                .flat_map(|ticket| self.places_of_ticket(ticket)),
        )
    }

    /// Returns the heads of sorted `places` in the sequence in which a caller has `named` them.
    pub(crate) fn heads_as_named(&self, named: &SeatRuns, places: &SeatRuns) -> Vec<SeatRef> {
        self.divide(named, &self.seating.heads(places)).0
    }

    /// Returns the places that must be free for an exchange. In an event with an inventory, new tickets may take over
    /// places of the old ones, as a longer trip does.
    pub(crate) fn places_beyond(&self, new: &SeatRuns, old: &SeatRuns) -> SeatRuns {
        if !self.seating.has_roles() {
            return new.clone();
        }
        self.seating.runs_of(self.divide(new, old).1.into_iter())
    }

    /// Returns the places of `all` that `some` has too, and the others, each in their sequence.
    pub(crate) fn divide(&self, all: &SeatRuns, some: &SeatRuns) -> (Vec<SeatRef>, Vec<SeatRef>) {
        let mut left: BTreeMap<SeatRef, u32> = BTreeMap::new();
        for place in self.places_of(some) {
            let count = left.entry(place).or_default();
            *count = count.saturating_add(1);
        }
        // A caller may give a standing place any number.
        let plain = |SeatRef { section, seat }| {
            let seat = if self.seating.is_seated(section) {
                seat
            } else {
                0
            };
            SeatRef { section, seat }
        };
        self.places_of(all).map(plain).partition(|place| {
            let count = left.get_mut(place).filter(|count| **count > 0);
            count
                .map(|count| *count = count.saturating_sub(1))
                .is_some()
        })
    }

    /// See `Seating::check_sellable`.
    pub(crate) fn check_sellable(
        &self,
        places: &SeatRuns,
        instead: &[SeatRun],
        channel: ChannelId,
    ) -> Result<(), Rejection> {
        let (channel, now_ms) = (Some(channel), self.now_ms);
        self.seating
            .check_sellable(places, instead, Occasion { channel, now_ms })
    }

    /// Returns `Basket::fares` for tickets on a trip. A ticket whose section is not known yet makes the trip.
    #[inline]
    pub(crate) fn fares(&self, spots: &[Spot], trip: Option<Trip>) -> Vec<u16> {
        let Some((trip, line)) =
            trip.and_then(|trip| Some((trip, self.inventory().line.as_ref()?)))
        else {
            return Vec::new();
        };
        let fare = |spot: &Spot| match spot.section {
            Some(section) => self.seating.fare(section, Some(trip)),
            None => line.fare(trip),
        };
        spots.iter().map(fare).collect()
    }
}
