//! `ChangeHold`: replaces a hold's seats, ticket types, promo codes or delivery in one step. The deadline stays.
//!
//! The new lines are decided like a `PlaceHold` for which the hold's own seats, limits and discounts are available.
//! The hold keeps the price list and the time by which it was priced, unless it costs less now.
//! Only additional tickets need a waiting-room pass. Watchers see only the seats that differ.
//!
//! In `PickedTickets`, `heads` has each ticket's first place, and `weight` counts tickets and places for the limits.

use onsale_core::change::{Change, Fact, SeatState};
use onsale_core::digest::mix;
use onsale_core::hold::Hold;
use onsale_core::hold_request::{HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, HoldId, SeatRef, VisitorId};
use onsale_core::orders::NewPrice;
use onsale_core::outcome::Done;
use onsale_core::price::{Price, PurchaseOptions};
use onsale_core::rejection::Rejection;
use onsale_core::seating::{LimitUsage, Picked, PickedTickets, SaleContext};

use crate::command::Request;
use crate::event::on_sale::SaleAction;
use crate::holds::room::spend_pass;
use crate::sale::Sale;

/// The new contents of a hold. The lists are those of `PlaceHold`.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct ChangeHold<'a> {
    pub hold: HoldId,
    /// Without lines, the tickets and their prices stay, and only the delivery changes.
    pub lines: &'a [HoldLine],
    pub seats: &'a [SeatRef],
    pub sections: &'a [u16],
    pub options: Option<&'a PurchaseOptions>,
    /// The tickets are sent on paper, and pay the fees for that.
    pub by_post: bool,
}

impl<'a> ChangeHold<'a> {
    /// Returns the change that gives a hold the contents of a request.
    pub fn to(cmd: PlaceHold<'a>, by_post: bool) -> ChangeHold<'a> {
        ChangeHold {
            hold: cmd.hold,
            lines: cmd.lines,
            seats: cmd.seats,
            sections: cmd.sections,
            options: cmd.options,
            by_post,
        }
    }

    /// Returns the request for a new hold with these contents.
    pub fn to_place_hold(&self, buyer: BuyerId) -> PlaceHold<'a> {
        PlaceHold {
            hold: self.hold,
            buyer,
            ttl_ms: 0,
            lines: self.lines,
            seats: self.seats,
            sections: self.sections,
            token: None,
            options: self.options,
        }
    }
}

impl Sale {
    #[cold]
    pub(crate) fn change_hold(
        &mut self,
        request: &Request<'_>,
        change: &ChangeHold<'_>,
        changes: &mut Vec<Change>,
    ) -> Result<Done, Rejection> {
        let held = self.seating.check_hold(change.hold, request.partner)?;
        let old = held.hold().clone();
        self.orders.check_no_open_payment(old.id)?;
        if change.lines.is_empty() {
            return self.change_delivery(old, change);
        }
        self.check_on_sale(SaleAction::Purchase, [], self.now_ms)?;
        let request = Request { channel: old.channel, ..request.clone() };
        self.replace_contents(&old, changes, |sale, old_price| {
            let pick = |sale: &mut Sale, cmd: &PlaceHold<'_>| {
                sale.pick_replacement(&request, cmd, &old, old_price, change.by_post)
            };
            let cmd = change.to_place_hold(old.buyer);
            // If admission has ended for some sections or ticket types, keep those out of the hold.
            if sale.calendar().may_lack_entry(sale.now_ms) {
                sale.with_open_entry(SaleAction::Purchase, &cmd, sale.now_ms, pick)
            } else {
                pick(sale, &cmd)
            }
        })
    }

    /// Temporarily releases a hold's seats and discounts, and replaces them with the result of `pick`, which receives
    /// the old price.
    pub(crate) fn replace_contents(
        &mut self,
        old: &Hold,
        changes: &mut Vec<Change>,
        pick: impl FnOnce(&mut Sale, Option<&Price>) -> Result<(Picked, Option<NewPrice>), Rejection>,
    ) -> Result<Done, Rejection> {
        // Unlike other commands, this one mutates the sale before it validates, so a rejection must roll back.
        self.checks_passed = true;
        let owner = self.seating.buyer(old.partner, old.buyer);
        let detached = self.seating.detach(old.id)?;
        let prices = self.orders.prices_mut();
        let old_price = prices.and_then(|prices| prices.release(old.id, owner));
        let (picked, price) = match pick(self, old_price.as_deref()) {
            Ok(picked) => picked,
            Err(rejection) => {
                self.seating.reattach(detached, None);
                if let Some((prices, price)) = self.orders.prices_mut().zip(old_price) {
                    prices.undo_release(old.id, price, owner);
                }
                return Err(rejection);
            }
        };

        let seats = self.seating.reattach(detached, Some(picked));
        if let Some((prices, price)) = self.orders.prices_mut().zip(price) {
            self.digest = mix(self.digest, price.total() as u64);
            prices.reserve(price, old.id, owner);
        }
        // Charge added tickets to the buyer's waiting-room pass, or credit removed ones back.
        let [before, after] = [&old.seats, &seats].map(|seats| self.seating.limit_usage(seats).tickets);
        if after > before {
            spend_pass(self.room.as_deref_mut(), old.buyer, old.partner, None, after.abs_diff(before));
        } else if let Some(room) = &mut self.room {
            room.credit_tickets(VisitorId(old.buyer.0), old.partner, after.abs_diff(before));
        }
        let freed = self.seating.difference(&old.seats, &seats);
        let taken = self.seating.difference(&seats, &old.seats);
        self.emit_seats(&freed, SeatState::Held, SeatState::Free, changes);
        self.emit_seats(&taken, SeatState::Free, SeatState::Held, changes);
        self.emit(changes, Fact::HoldChanged { hold: old.id, seats: seats.seats(), deadline_ms: old.deadline_ms });
        Ok(self.done(old.deadline_ms, seats))
    }

    fn change_delivery(&mut self, hold: Hold, change: &ChangeHold<'_>) -> Result<Done, Rejection> {
        let prices = self.orders.prices_mut().ok_or(Rejection::NoPrices)?;
        let price = prices.clone_hold_price(hold.id).ok_or(Rejection::NoPrices)?;
        let price = prices.check_delivery(price, hold.channel, change.by_post, change.options)?;

        self.checks_passed = true;
        self.digest = mix(self.digest, price.total() as u64);
        prices.set_delivery(hold.id, price);
        Ok(self.done(hold.deadline_ms, hold.seats))
    }

    /// Picks and prices the seats that replace those of `old`, which are temporarily released.
    pub(crate) fn pick_replacement(
        &mut self,
        request: &Request<'_>,
        cmd: &PlaceHold<'_>,
        old: &Hold,
        old_price: Option<&Price>,
        by_post: bool,
    ) -> Result<(Picked, Option<NewPrice>), Rejection> {
        let PickedTickets { picked, heads, trip, weight } = self.pick_tickets(cmd, old)?;
        let old_tickets = self.seating.limit_usage(&old.seats).tickets;
        let added = weight.tickets.saturating_sub(old_tickets);
        let check = || -> Result<Option<NewPrice>, Rejection> {
            if added > 0 {
                self.check_pass(cmd, old.partner, old.channel, added)?;
                // The old seats are no longer counted.
                self.check_visitor_limit(cmd, old.partner, old.channel, weight.tickets)?;
            }
            self.seating.check_limits(old.partner, old.buyer, old.channel, weight)?;
            let price = self.price_replacing(old_price, request, cmd, |_, places| *places = heads, trip)?;
            let priced = self.orders.prices().zip(price);
            priced.map(|(prices, price)| prices.check_delivery(price, old.channel, by_post, cmd.options)).transpose()
        };
        match check() {
            Ok(price) => Ok((picked, price)),
            Err(rejection) => {
                self.seating.cancel_pick(picked);
                Err(rejection)
            }
        }
    }

    fn pick_tickets(&mut self, cmd: &PlaceHold<'_>, old: &Hold) -> Result<PickedTickets, Rejection> {
        let now_ms = self.now_ms;
        self.check_kept_standing(cmd.lines)?;
        if self.seating.has_inventory() {
            self.seating.check_composed_terms(cmd, old.channel, now_ms)?;
            let context = SaleContext { channel: Some(old.channel), now_ms };
            let (closed, spare) = (self.pricing().exclusions(cmd), self.ticket_book().spare_for_hold(old.id));
            let tickets = self.seating.compose(cmd, &closed, context, &spare)?;
            return self.unless_departed(tickets, now_ms);
        }
        if cmd.options.is_some_and(|options| options.trip.is_some()) {
            return Err(Rejection::TripInvalid);
        }
        let terms = self.seating.check_terms(cmd, old.channel, now_ms)?;
        let picked = self.seating.pick(cmd, &self.pricing().exclusions(cmd))?;
        Ok(PickedTickets {
            heads: self.seating.places(cmd, &picked),
            picked,
            trip: None,
            weight: LimitUsage::from_seats(terms.seats),
        })
    }
}
