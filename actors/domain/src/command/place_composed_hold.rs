//! `PlaceHold` in an event with an inventory, where a ticket may have several places and a section its own times.
//!
//! The checks are those of `place_hold.rs`. The channel's quota comes after the seats, because only they say how many
//! places the tickets have.

use super::{PlaceHold, Request};
use crate::change::Change;
use crate::outcome::Done;
use crate::rejection::Rejection;
use crate::sale::{Sale, Way};
use crate::seating::{Composed, Occasion, Terms, Weight};

impl Sale {
    #[inline(never)]
    pub(super) fn place_composed_hold(
        &mut self,
        request: &Request<'_>,
        ask: &PlaceHold<'_>,
        changes: &mut Vec<Change>,
    ) -> Result<Done, Rejection> {
        let (terms, composed) = self.compose(request, ask, self.now_ms)?;
        let Composed {
            picked,
            heads,
            trip,
            weight,
        } = composed;
        let within =
            (self.seating).check_limits(request.partner, ask.buyer, request.channel, weight);
        match within.and_then(|()| self.price_of(request, ask, |_, places| *places = heads, trip)) {
            Ok(price) => Ok(self.hold_picked(request, ask, terms, (picked, price), changes)),
            Err(rejection) => {
                self.seating.give_up(picked);
                Err(rejection)
            }
        }
    }

    /// Checks a hold up to its seats, and picks these.
    pub(crate) fn compose(
        &mut self,
        request: &Request<'_>,
        ask: &PlaceHold<'_>,
        now_ms: u64,
    ) -> Result<(Terms, Composed), Rejection> {
        self.check_on_sale(Way::Purchase, [], now_ms)?;
        let (partner, channel) = (request.partner, request.channel);
        let terms = self.seating.check_composed_terms(ask, channel, now_ms)?;
        self.check_pass(ask, partner, terms.seats)?;
        let tickets = terms.seats;
        (self.seating).check_limits(partner, ask.buyer, channel, Weight { tickets, places: 0 })?;
        let channel = Some(channel);
        let composed =
            (self.seating).compose(ask, &self.closed(ask), Occasion { channel, now_ms })?;
        Ok((terms, composed))
    }
}
