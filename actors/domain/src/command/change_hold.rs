//! `ChangeHold`: replaces a hold's seats, ticket types, promo codes or delivery in one step. The deadline stays.
//!
//! The new lines are decided like a `PlaceHold` for which the hold's own seats, limits and discounts are available.
//! The hold keeps the price list and the time by which it was priced, unless it costs less now.
//! Only additional tickets need a waiting-room pass. Watchers see only the seats that differ.

use crate::change::{Change, Fact, SeatState};
use crate::command::Request;
use crate::digest::mix;
use crate::hold::Hold;
use crate::hold_request::{HoldLine, PlaceHold};
use crate::ids::{BuyerId, HoldId, SeatRef, VisitorId};
use crate::orders::NewPrice;
use crate::outcome::Done;
use crate::price::{Price, PurchaseOptions};
use crate::rejection::Rejection;
use crate::sale::{Sale, Way};
use crate::seating::{Composed, Occasion, Picked, Weight};

/// The new contents of a hold. The lists are those of `PlaceHold`.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct ChangeHold<'a> {
    pub hold: HoldId,
    /// Without lines, the tickets and their prices stay, and only the delivery changes.
    pub lines: &'a [HoldLine],
    pub seats: &'a [SeatRef],
    pub sections: &'a [u16],
    pub wishes: Option<&'a PurchaseOptions>,
    /// The tickets are sent on paper, and pay the fees for that.
    pub by_post: bool,
}

impl<'a> ChangeHold<'a> {
    /// Returns the change that gives a hold the contents of a request.
    pub fn to(ask: PlaceHold<'a>, by_post: bool) -> ChangeHold<'a> {
        ChangeHold {
            hold: ask.hold,
            lines: ask.lines,
            seats: ask.seats,
            sections: ask.sections,
            wishes: ask.wishes,
            by_post,
        }
    }

    /// Returns the request for a new hold with these contents.
    pub fn ask(&self, buyer: BuyerId) -> PlaceHold<'a> {
        PlaceHold {
            hold: self.hold,
            buyer,
            ttl_ms: 0,
            lines: self.lines,
            seats: self.seats,
            sections: self.sections,
            token: None,
            wishes: self.wishes,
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
        let old = self
            .seating
            .check_hold(change.hold, request.partner)?
            .hold()
            .clone();
        self.orders.check_unawaited(old.id)?;
        if change.lines.is_empty() {
            return self.change_delivery(old, change);
        }
        self.check_on_sale(Way::Purchase, [], self.now_ms)?;
        let request = Request {
            channel: old.channel,
            ..request.clone()
        };
        self.replace_contents(&old, changes, |sale, old_price| {
            let pick = |sale: &mut Sale, ask: &PlaceHold<'_>| {
                sale.pick_instead(&request, ask, &old, old_price, change.by_post)
            };
            let ask = change.ask(old.buyer);
            if sale.may_lack_entry(sale.now_ms) {
                sale.with_open_entry(&ask, sale.now_ms, pick)
            } else {
                pick(sale, &ask)
            }
        })
    }

    /// Gives a hold what `pick` finds while its own seats and discounts are available. `pick` gets its old price.
    pub(super) fn replace_contents(
        &mut self,
        old: &Hold,
        changes: &mut Vec<Change>,
        pick: impl FnOnce(&mut Sale, Option<&Price>) -> Result<(Picked, Option<NewPrice>), Rejection>,
    ) -> Result<Done, Rejection> {
        // Unlike other commands, this one checks on a changed sale, and a refusal undoes the change.
        self.changing = true;
        let owner = self.seating.buyer(old.partner, old.buyer);
        let lifted = self.seating.lift(old.id)?;
        let old_price = self
            .orders
            .prices_mut()
            .and_then(|prices| prices.give_back(old.id, owner));
        let (picked, price) = match pick(self, old_price.as_deref()) {
            Ok(picked) => picked,
            Err(rejection) => {
                self.seating.put_back(lifted, None);
                if let Some((prices, price)) = self.orders.prices_mut().zip(old_price) {
                    prices.put_back(old.id, price, owner);
                }
                return Err(rejection);
            }
        };

        let seats = self.seating.put_back(lifted, Some(picked));
        if let Some((prices, price)) = self.orders.prices_mut().zip(price) {
            self.digest = mix(self.digest, price.total() as u64);
            prices.keep(price, old.id, owner);
        }
        let [had, has] = [&old.seats, &seats].map(|seats| self.seating.weigh(seats).tickets);
        if has > had {
            self.spend_pass(old.buyer, old.partner, None, has.abs_diff(had));
        } else if let Some(room) = &mut self.room {
            room.give_back(VisitorId(old.buyer.0), old.partner, has.abs_diff(had));
        }
        let freed = self.seating.difference(&old.seats, &seats);
        let taken = self.seating.difference(&seats, &old.seats);
        self.tell_seats(&freed, SeatState::Held, SeatState::Free, changes);
        self.tell_seats(&taken, SeatState::Free, SeatState::Held, changes);
        let changed = Fact::HoldChanged {
            hold: old.id,
            seats: seats.seats(),
            deadline_ms: old.deadline_ms,
        };
        self.emit(changes, changed);
        Ok(self.done(old.deadline_ms, seats))
    }

    fn change_delivery(&mut self, hold: Hold, change: &ChangeHold<'_>) -> Result<Done, Rejection> {
        let prices = self.orders.prices_mut().ok_or(Rejection::NoPrices)?;
        let price = prices.copy_of_hold(hold.id).ok_or(Rejection::NoPrices)?;
        let price = prices.check_delivery(price, hold.channel, change.by_post, change.wishes)?;

        self.changing = true;
        self.digest = mix(self.digest, price.total() as u64);
        prices.set_delivery(hold.id, price);
        Ok(self.done(hold.deadline_ms, hold.seats))
    }

    /// Picks and prices the seats that replace those of `old`, which is lifted.
    fn pick_instead(
        &mut self,
        request: &Request<'_>,
        ask: &PlaceHold<'_>,
        old: &Hold,
        old_price: Option<&Price>,
        by_post: bool,
    ) -> Result<(Picked, Option<NewPrice>), Rejection> {
        let Composed {
            picked,
            heads,
            trip,
            weight,
        } = self.pick_tickets(ask, old)?;
        let added = weight
            .tickets
            .saturating_sub(self.seating.weigh(&old.seats).tickets);
        let check = || -> Result<Option<NewPrice>, Rejection> {
            if added > 0 {
                self.check_pass(ask, old.partner, added)?;
            }
            self.seating
                .check_limits(old.partner, old.buyer, old.channel, weight)?;
            let price =
                self.price_instead_of(old_price, request, ask, |_, places| *places = heads, trip)?;
            let priced = self.orders.prices().zip(price);
            priced
                .map(|(prices, price)| {
                    prices.check_delivery(price, old.channel, by_post, ask.wishes)
                })
                .transpose()
        };
        match check() {
            Ok(price) => Ok((picked, price)),
            Err(rejection) => {
                self.seating.give_up(picked);
                Err(rejection)
            }
        }
    }

    fn pick_tickets(&mut self, ask: &PlaceHold<'_>, old: &Hold) -> Result<Composed, Rejection> {
        let now_ms = self.now_ms;
        if self.seating.has_roles() {
            self.seating
                .check_composed_terms(ask, old.channel, now_ms)?;
            let channel = Some(old.channel);
            return self
                .seating
                .compose(ask, &self.closed(ask), Occasion { channel, now_ms });
        }
        if ask.wishes.is_some_and(|wishes| wishes.trip.is_some()) {
            return Err(Rejection::TripInvalid);
        }
        let terms = self.seating.check_terms(ask, old.channel, now_ms)?;
        let picked = self.seating.pick(ask, &self.closed(ask))?;
        Ok(Composed {
            heads: self.seating.places(ask, &picked),
            picked,
            trip: None,
            weight: Weight::of(terms.seats),
        })
    }
}
