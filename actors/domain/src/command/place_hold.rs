//! `PlaceHold`: seats set aside for a buyer until a deadline. All lines or none.
//!
//! Checked in this sequence, the first that fails is the answer: the sale is open and entry has not ended;
//! the hold id is not in use; the lines ask for something and for not too much; the hold time; the seats and
//! sections exist and are of the right kind; the buyer was let in, if there is a waiting room; the
//! buyer's limit and the channel's quota; then line by line whether the seats are to be had. Later
//! lines see the seats of earlier lines as taken. Then, if the sale has a price list, whether the buyer may have such
//! tickets, and what they cost.
//! Which seats a line gets is decided on the floor, in `seating/pick.rs`. An event with an inventory takes the way of
//! `place_composed_hold.rs`.

use crate::change::{Change, Fact, SeatState};
use crate::command::Request;
use crate::digest::mix;
use crate::features::Feature;
use crate::hold::Hold;
use crate::hold_request::{HoldLine, PlaceHold};
use crate::ids::SeatRef;
use crate::inventory::Trip;
use crate::orders::{NewPrice, Wanted};
use crate::outcome::{Done, SeatRuns};
use crate::price::{PurchaseOptions, Spot, TICKETS_MAX};
use crate::rejection::Rejection;
use crate::sale::{Sale, Way};
use crate::seating::{Closed, Picked, Seating, Terms, Weight};
use crate::venue::SectionPlan;

impl Sale {
    #[inline]
    pub(crate) fn place_hold(
        &mut self,
        request: &Request<'_>,
        ask: &PlaceHold<'_>,
        changes: &mut Vec<Change>,
    ) -> Result<Done, Rejection> {
        if self.may_lack_entry(self.now_ms) {
            return self.with_open_entry(ask, self.now_ms, |sale, ask| {
                sale.pick_and_hold(request, ask, changes)
            });
        }
        self.pick_and_hold(request, ask, changes)
    }

    #[inline(always)]
    fn pick_and_hold(
        &mut self,
        request: &Request<'_>,
        ask: &PlaceHold<'_>,
        changes: &mut Vec<Change>,
    ) -> Result<Done, Rejection> {
        if self.seating.has_roles() {
            return self.place_composed_hold(request, ask, changes);
        }
        let terms = self.check_place_hold(request, ask)?;
        let picked = self.seating.pick(ask, &self.closed(ask))?;
        let heads = |seating: &Seating, places: &mut Vec<SeatRef>| {
            seating.push_places(ask, &picked, places)
        };
        let price = match self.price_of(request, ask, heads, None) {
            Ok(price) => price,
            Err(rejection) => {
                self.seating.give_up(picked);
                return Err(rejection);
            }
        };
        Ok(self.hold_picked(request, ask, terms, (picked, price), changes))
    }

    /// Makes the hold. `Terms::seats` are its tickets.
    #[inline(always)]
    pub(super) fn hold_picked(
        &mut self,
        request: &Request<'_>,
        ask: &PlaceHold<'_>,
        Terms { seats, ttl_ms }: Terms,
        (picked, price): (Picked, Option<NewPrice>),
        changes: &mut Vec<Change>,
    ) -> Done {
        self.changing = true;
        let deadline_ms = self.now_ms.saturating_add(u64::from(ttl_ms));
        let (hold, buyer) = (ask.hold, ask.buyer);
        let (partner, channel) = (request.partner, request.channel);
        let placed = Hold {
            id: hold,
            buyer,
            partner,
            channel,
            placed_at_ms: self.now_ms,
            deadline_ms,
            seats: SeatRuns::default(),
        };
        let runs = self.seating.place(picked, placed);
        if let Some(price) = price {
            self.digest = mix(self.digest, price.total() as u64);
            if let Some(prices) = self.orders.prices_mut() {
                prices.keep(price, hold, self.seating.buyer(partner, buyer));
            }
        }
        self.spend_pass(buyer, partner, ask.token, seats);
        self.tell_seats(runs.as_slice(), SeatState::Free, SeatState::Held, changes);
        self.emit(
            changes,
            Fact::HoldPlaced {
                hold,
                buyer,
                partner,
                channel,
                seats: runs.seats(),
                deadline_ms,
            },
        );
        self.done(deadline_ms, runs)
    }

    /// Returns where the tickets that are asked for are not sold.
    #[inline]
    pub(crate) fn closed(&self, ask: &PlaceHold<'_>) -> Closed {
        let Some(prices) = self.orders.prices().filter(|prices| !prices.sell_all()) else {
            return Closed::default();
        };
        let count = |line: &HoldLine| match line {
            HoldLine::Seats { count } => *count,
            HoldLine::BestAvailable { quantity, .. } | HoldLine::General { quantity, .. } => {
                *quantity
            }
        };
        let counts: Vec<u16> = ask.lines.iter().map(count).collect();
        let plain = PurchaseOptions::default();
        Closed(prices.closed(ask.wishes.unwrap_or(&plain), &counts))
    }

    /// Works out what tickets cost; `None`: the sale has no price list. `heads` fills an empty list with their
    /// places, in the sequence of the request.
    #[inline]
    pub(super) fn price_of(
        &mut self,
        request: &Request<'_>,
        ask: &PlaceHold<'_>,
        heads: impl FnOnce(&Seating, &mut Vec<SeatRef>),
        trip: Option<Trip>,
    ) -> Result<Option<NewPrice>, Rejection> {
        self.price_instead_of(None, request, ask, heads, trip)
    }

    /// Works like `price_of` for a hold that may have an `earlier` price.
    #[inline]
    pub(super) fn price_instead_of(
        &mut self,
        earlier: Option<&crate::price::Price>,
        request: &Request<'_>,
        ask: &PlaceHold<'_>,
        heads: impl FnOnce(&Seating, &mut Vec<SeatRef>),
        trip: Option<Trip>,
    ) -> Result<Option<NewPrice>, Rejection> {
        if self.orders.prices().is_none() {
            let is_picky = |wishes: &PurchaseOptions| {
                !wishes.tickets.is_empty() || wishes.codes.iter().any(|code| !code.is_empty())
            };
            return match ask.wishes.is_some_and(is_picky) {
                true => Err(Rejection::NoPrices),
                false => Ok(None),
            };
        }
        let (mut places, mut spots) = core::mem::take(&mut self.pricing_buffers);
        places.clear();
        heads(&self.seating, &mut places);
        if places.len() > TICKETS_MAX {
            return Err(Rejection::TooManySeats {
                asked: places.len() as u32,
                max: TICKETS_MAX as u32,
            });
        }
        spots.clear();
        spots.extend(places.iter().map(|place| Spot {
            category: self.category(*place),
            section: Some(place.section),
        }));
        let fares = self.fares(&spots, trip);
        let plain = PurchaseOptions::default();
        let wishes = ask.wishes.unwrap_or(&plain);
        let wanted = Wanted {
            now_ms: self.now_ms,
            channel: request.channel,
            buyer: self.seating.buyer(request.partner, ask.buyer),
            wishes,
            spots: &spots,
            fares: &fares,
            add_ons: &self.add_ons(),
        };
        let Some(prices) = self.orders.prices_mut() else {
            return Ok(None);
        };
        let mut price = match earlier {
            None => prices.check(&wanted)?,
            Some(earlier) => prices.check_change(&wanted, earlier)?,
        };
        if !self.has(Feature::PromoCodeUses) {
            price.forget_codes();
        }
        if !places.is_sorted() {
            let mut sequence: Vec<u16> = (0_u16..).take(places.len()).collect();
            sequence.sort_by_key(|at| places.get(usize::from(*at)));
            price.arrange(&sequence);
        }
        self.pricing_buffers = (places, spots);
        Ok(Some(price))
    }

    /// Returns the price category of a place.
    pub(crate) fn category(&self, place: SeatRef) -> u16 {
        match self.venue.sections.get(usize::from(place.section)) {
            Some(SectionPlan::General { category, .. }) => *category,
            _ => self.seating.category(place).unwrap_or(u16::MAX),
        }
    }

    /// All that does not depend on which seats are free.
    pub(crate) fn check_place_hold(
        &mut self,
        request: &Request<'_>,
        ask: &PlaceHold<'_>,
    ) -> Result<Terms, Rejection> {
        self.check_on_sale(Way::Purchase, [], self.now_ms)?;
        if ask.wishes.is_some_and(|wishes| wishes.trip.is_some()) {
            return Err(Rejection::TripInvalid);
        }
        let terms = self
            .seating
            .check_terms(ask, request.channel, self.now_ms)?;
        self.check_pass(ask, request.partner, terms.seats)?;
        self.seating.check_limits(
            request.partner,
            ask.buyer,
            request.channel,
            Weight::of(terms.seats),
        )?;
        Ok(terms)
    }
}
