//! Reads what a shop needs to show a hold as a basket and to change it.

use onsale_core::hold::Hold;
use onsale_core::ids::{OrderId, SeatRef};
use onsale_core::inventory::Trip;

use crate::sale::Sale;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HoldDetails {
    /// In the order of the tickets in the hold's price.
    pub tickets: Vec<HeldTicket>,
    pub trip: Option<Trip>,
    /// The order whose payment the hold waits for.
    pub awaited: Option<OrderId>,
    pub latest_deadline_ms: u64,
    /// The difference between the totals with and without delivery by post.
    pub postage: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HeldTicket {
    pub place: SeatRef,
    /// The section in which a trip ends; otherwise that of `place`.
    pub last_section: u16,
    pub category: u16,
    pub is_standing: bool,
    pub is_add_on: bool,
}

impl Sale {
    pub fn hold_details(&self, hold: &Hold) -> HoldDetails {
        let primary_places = self.seating.primary_places(&hold.seats);
        let trip = self.seating.trip_of(&hold.seats);
        let ticket = |place: SeatRef| HeldTicket {
            place,
            last_section: self.seating.last_section(place.section, trip),
            category: self.catalogue().category(place),
            is_standing: !self.seating.is_seated(place.section),
            is_add_on: self.policy().sells_add_ons_in(place.section),
        };
        let tickets = self.places_of(&primary_places).map(ticket).collect();
        let total_with = |by_post| {
            let prices = self.orders.prices()?;
            let current = prices.clone_hold_price(hold.id)?;
            Some(prices.check_delivery(current, hold.channel, by_post, None).ok()?.total())
        };
        let [by_post, without_post] = [true, false].map(|by_post| total_with(by_post).unwrap_or(0));
        HoldDetails {
            tickets,
            trip,
            awaited: self.orders.payments().and_then(|it| it.awaited_by(hold.id)),
            latest_deadline_ms: self.seating.latest_deadline_ms(hold),
            postage: by_post.saturating_sub(without_post),
        }
    }
}
