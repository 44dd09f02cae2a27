//! `PlaceHold`: reserves seats for a buyer until a deadline. Either all lines succeed or none does.
//!
//! The first check that fails determines the rejection:
//! 1. The partner may sell, the sale is open, and admission has not ended.
//! 2. The hold ID is unused, the quantity and TTL are within bounds, and seats and sections exist with the right kind.
//! 3. The waiting room, if any, has admitted the buyer.
//! 4. The buyer's limit and the channel's quota allow the tickets.
//! 5. Each line's seats are available (`onsale_core::seating::pick`). Seats of earlier lines count as taken.
//! 6. The price list, if any, lets the buyer have these tickets, and prices them.
//! 7. The organiser has granted the uses of the promo codes that its events share (`shared_codes`).
//!
//! Events with inventory rules use `place_composed_hold.rs`.

use onsale_core::change::{Change, Fact, SeatState};
use onsale_core::digest::mix;
use onsale_core::features::Feature;
use onsale_core::hold::Hold;
use onsale_core::hold_request::{HoldLine, PlaceHold};
use onsale_core::ids::SeatRef;
use onsale_core::inventory::Trip;
use onsale_core::orders::{NewPrice, PriceQuery};
use onsale_core::outcome::{Done, SeatRuns};
use onsale_core::price::{Price, PriceLocation, PurchaseOptions, TICKETS_MAX};
use onsale_core::rejection::Rejection;
use onsale_core::seating::{ClosedCategories, LimitUsage, Picked, Seating, Terms};

use crate::command::Request;
use crate::holds::room::spend_pass;
use crate::sale::Sale;
use crate::sale::parts::Pricing;

impl Sale {
    #[inline]
    pub(crate) fn place_hold(
        &mut self,
        request: &Request<'_>,
        cmd: &PlaceHold<'_>,
        changes: &mut Vec<Change>,
    ) -> Result<Done, Rejection> {
        if let Some(sellers) = &self.extensions.sellers
            && sellers.lost_hold_key != Some(request.key.0)
        {
            self.check_seller(request.partner)?;
        }
        // If admission has ended for some sections or ticket types, keep those out of the hold.
        if self.calendar().may_lack_entry(self.now_ms) {
            let (action, now_ms) = (self.hold_action(request.key), self.now_ms);
            return self.with_open_entry(action, cmd, now_ms, |sale, cmd| sale.pick_and_hold(request, cmd, changes));
        }
        self.pick_and_hold(request, cmd, changes)
    }

    #[inline(always)]
    fn pick_and_hold(
        &mut self,
        request: &Request<'_>,
        cmd: &PlaceHold<'_>,
        changes: &mut Vec<Change>,
    ) -> Result<Done, Rejection> {
        if self.seating.has_inventory() {
            return self.place_composed_hold(request, cmd, changes);
        }
        let terms = self.check_place_hold(request, cmd)?;
        let picked = self.seating.pick(cmd, &self.pricing().exclusions(cmd))?;
        let fill = |seating: &Seating, places: &mut Vec<SeatRef>| seating.push_places(cmd, &picked, places);
        let price = match self.price_of(request, cmd, fill, None) {
            Ok(price) => price,
            Err(rejection) => {
                self.seating.cancel_pick(picked);
                return Err(rejection);
            }
        };
        Ok(self.hold_picked(request, cmd, terms, picked, price, changes))
    }

    /// Creates the hold. Here `seats` is the number of tickets.
    #[inline(always)]
    pub(crate) fn hold_picked(
        &mut self,
        request: &Request<'_>,
        cmd: &PlaceHold<'_>,
        Terms { seats, ttl_ms }: Terms,
        picked: Picked,
        price: Option<NewPrice>,
        changes: &mut Vec<Change>,
    ) -> Done {
        self.checks_passed = true;
        let deadline_ms = self.now_ms.saturating_add(u64::from(ttl_ms));
        let (hold, buyer) = (cmd.hold, cmd.buyer);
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
                prices.reserve(price, hold, self.seating.buyer(partner, buyer));
            }
        }
        spend_pass(self.room.as_deref_mut(), buyer, partner, cmd.token, seats);
        self.emit_seats(runs.as_slice(), SeatState::Free, SeatState::Held, changes);
        self.emit(changes, Fact::HoldPlaced { hold, buyer, partner, channel, seats: runs.seats(), deadline_ms });
        self.done(deadline_ms, runs)
    }

    /// Prices the tickets, or returns `None` if the sale has no price list. `fill` appends each ticket's first place to
    /// an empty list, in request order.
    #[inline]
    pub(crate) fn price_of(
        &mut self,
        request: &Request<'_>,
        cmd: &PlaceHold<'_>,
        fill: impl FnOnce(&Seating, &mut Vec<SeatRef>),
        trip: Option<Trip>,
    ) -> Result<Option<NewPrice>, Rejection> {
        self.price_replacing(None, request, cmd, fill, trip)
    }

    /// Works like `price_of` for a hold that may already have a price.
    #[inline]
    pub(crate) fn price_replacing(
        &mut self,
        old_price: Option<&Price>,
        request: &Request<'_>,
        cmd: &PlaceHold<'_>,
        fill: impl FnOnce(&Seating, &mut Vec<SeatRef>),
        trip: Option<Trip>,
    ) -> Result<Option<NewPrice>, Rejection> {
        if self.orders.prices().is_none() {
            let needs_prices = |options: &PurchaseOptions| {
                !options.tickets.is_empty() || options.codes.iter().any(|code| !code.is_empty())
            };
            return if cmd.options.is_some_and(needs_prices) { Err(Rejection::NoPrices) } else { Ok(None) };
        }
        let (mut places, mut locations) = core::mem::take(&mut self.pricing_buffers);
        places.clear();
        fill(&self.seating, &mut places);
        if places.len() > TICKETS_MAX {
            return Err(Rejection::TooManySeats { asked: places.len() as u32, max: TICKETS_MAX as u32 });
        }
        locations.clear();
        locations.extend(
            places.iter().map(|place| PriceLocation {
                category: self.catalogue().category(*place),
                section: Some(place.section),
            }),
        );
        let fares = self.catalogue().fares(&locations, trip);
        let default = PurchaseOptions::default();
        let options = cmd.options.unwrap_or(&default);
        let has_members = self.extensions.memberships.is_some();
        let for_member = has_members.then(|| self.member_cards().member_options(cmd.hold, options)).flatten();
        let options = for_member.as_deref().unwrap_or(options);
        let may_be_shared = !options.codes.is_empty() && !self.extensions.shares.is_empty();
        let allowances = if may_be_shared { self.allowances(cmd.hold) } else { Vec::new() };
        let query = PriceQuery {
            now_ms: self.now_ms,
            date_ms: self.date_of(self.now_ms),
            channel: request.channel,
            buyer: self.seating.buyer(request.partner, cmd.buyer),
            options,
            spots: &locations,
            fares: &fares,
            add_ons: &self.catalogue().add_ons(),
            allowances: &allowances,
        };
        let old_date_ms = old_price.map_or(0, |it| self.date_of(it.at_ms));
        let Some(prices) = self.orders.prices_mut() else {
            return Ok(None);
        };
        let mut price = match old_price {
            None => prices.check(&query)?,
            Some(old_price) => prices.check_change(&query, old_price, old_date_ms)?,
        };
        if self.pricing().is_season_with_presale(options) {
            self.check_season_presale(request, cmd.hold, price.get())?;
        }
        if has_members {
            self.check_member_price(cmd.hold, price.get())?;
        }
        if may_be_shared {
            self.reserve_shared(cmd.hold, price.get())?;
        }
        if !self.has(Feature::PromoCodeUses) {
            price.clear_codes();
        }
        // A hold's seats are sorted, so put the ticket prices in the same order.
        if !places.is_sorted() {
            let mut order: Vec<u16> = (0_u16..).take(places.len()).collect();
            order.sort_by_key(|at| places.get(usize::from(*at)));
            price.reorder(&order);
        }
        self.pricing_buffers = (places, locations);
        Ok(Some(price))
    }

    /// Runs all checks that do not depend on seat availability.
    pub(crate) fn check_place_hold(&mut self, request: &Request<'_>, cmd: &PlaceHold<'_>) -> Result<Terms, Rejection> {
        self.check_on_sale(self.hold_action(request.key), [], self.now_ms)?;
        if cmd.options.is_some_and(|options| options.trip.is_some()) {
            return Err(Rejection::TripInvalid);
        }
        let terms = self.seating.check_terms(cmd, request.channel, self.now_ms)?;
        self.check_pass(cmd, request.partner, request.channel, terms.seats)?;
        self.seating.check_limits(request.partner, cmd.buyer, request.channel, LimitUsage::from_seats(terms.seats))?;
        self.check_kept_standing(cmd.lines)?;
        Ok(terms)
    }
}

impl Pricing<'_> {
    /// Returns the price categories in which the requested ticket types are not sold.
    #[inline]
    pub(crate) fn exclusions(self, cmd: &PlaceHold<'_>) -> ClosedCategories {
        let Some(prices) = self.orders.prices().filter(|prices| !prices.sells_all()) else {
            return ClosedCategories::default();
        };
        let counts: Vec<u16> = cmd.lines.iter().map(HoldLine::tickets).collect();
        let default = PurchaseOptions::default();
        ClosedCategories(prices.exclusions(cmd.options.unwrap_or(&default), &counts))
    }
}
