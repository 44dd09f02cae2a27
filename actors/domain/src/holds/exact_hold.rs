//! Places short-lived holds on exact seats that the same command then sells. Late payments, exchanges, resales and
//! box-office leases use them.

use onsale_core::change::{Change, Fact, SeatState};
use onsale_core::hold::Hold;
use onsale_core::ids::{BuyerId, ChannelId, HoldId, PartnerId};
use onsale_core::outcome::{SeatRun, SeatRuns};
use onsale_core::price::{Price, PricedTicket, TICKETS_MAX, apply_fare};
use onsale_core::rejection::Rejection;
use onsale_core::seating::{CheckedHold, ClosedCategories};

use crate::sale::Sale;
use crate::sale::parts::Seats;

impl Sale {
    /// Returns an empty hold that expires after one millisecond.
    pub(crate) fn transient_hold(&self, id: HoldId, buyer: BuyerId, partner: PartnerId, channel: ChannelId) -> Hold {
        Hold {
            id,
            buyer,
            partner,
            channel,
            placed_at_ms: self.now_ms,
            deadline_ms: self.now_ms.saturating_add(1),
            seats: SeatRuns::default(),
        }
    }

    /// Prices places without discounts, adding the fees of `fee_channel` if it is set. An empty name in `kinds` selects
    /// the list's first ticket type.
    pub(crate) fn list_price<'a>(
        &self,
        places: &SeatRuns,
        kinds: impl Iterator<Item = &'a str>,
        fee_channel: Option<ChannelId>,
    ) -> Result<Option<Price>, Rejection> {
        let Some((version, current)) = self.price_list() else {
            return Ok(None);
        };
        // A ticket may cover several places, such as the legs of a trip. Its primary place carries the price.
        let primary = self.seating.primary_places(places);
        let trip = self.seating.trip_of(places);
        let tickets = self.places_of(&primary).zip(kinds).map(|(place, name)| {
            let kind = current.list.types.iter().position(|kind| name.is_empty() || kind.id.eq_ignore_ascii_case(name));
            let kind = kind.ok_or(Rejection::UnknownTicketType { at: 0 })? as u16;
            let category = self.catalogue().category(place);
            let unsold = Rejection::TicketTypeNotSoldHere { ticket_type: kind, category };
            let listed = current.list.list_price(category, kind).ok_or(unsold)?;
            let fare = self.seating.fare(place.section, trip);
            Ok(PricedTicket::new(kind, apply_fare(listed, fare)))
        });
        let tickets = tickets.collect::<Result<_, Rejection>>()?;
        let mut price = current.list.price_without_fees(version, self.now_ms, tickets);
        if let Some(channel) = fee_channel {
            current.list.recompute_totals(&mut price, channel);
        }
        Ok(Some(price))
    }

    /// Holds the places if all are available, and otherwise changes nothing. The caller must check limits.
    pub(crate) fn hold_exact_seats(
        &mut self,
        hold: Hold,
        places: &SeatRuns,
        price: Option<Price>,
        changes: &mut Vec<Change>,
    ) -> Result<CheckedHold, Rejection> {
        let exact = self.seats().exact_seats(places);
        let picked = self.seating.pick(&exact.to_request(&hold), &ClosedCategories::default())?;

        self.checks_passed = true;
        let Hold { id, buyer, partner, channel, deadline_ms, .. } = hold;
        let runs = self.seating.place(picked, hold);
        // The ID may be that of an expired hold, which must no longer be reported as ended.
        self.seating.forget_ending(id);
        if let Some((prices, price)) = self.orders.prices_mut().zip(price) {
            prices.reserve_unchecked(price, id, self.seating.buyer(partner, buyer));
        }
        self.emit_seats(runs.as_slice(), SeatState::Free, SeatState::Held, changes);
        self.emit(changes, Fact::HoldPlaced { hold: id, buyer, partner, channel, seats: runs.seats(), deadline_ms });
        self.seating.check_hold(id, partner)
    }
}

impl Seats<'_> {
    /// Sorts places that a caller has named, and checks that they exist.
    pub(crate) fn check_exact_seats(self, hold: &Hold, seats: &[SeatRun]) -> Result<SeatRuns, Rejection> {
        let count = seats.iter().fold(0_u32, |sum, run| sum.saturating_add(run.count.into()));
        if count as usize > TICKETS_MAX {
            return Err(Rejection::TooManySeats { asked: count, max: TICKETS_MAX as u32 });
        }
        let places = self.seating.normalize(seats)?;
        let exact = self.exact_seats(&places);
        self.seating.check_exist(&exact.to_request(hold))?;
        Ok(places)
    }
}
