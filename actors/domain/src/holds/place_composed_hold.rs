//! `PlaceHold` for events with inventory rules, where a ticket may span several places (such as a festival pass or a
//! trip) and a section may have its own sales period.
//!
//! The checks are those of `place_hold.rs`, but the channel's quota is checked after picking seats, because only then
//! is the number of places known.
//!
//! *Composing* picks all the places of each ticket. `heads` has each ticket's first place, and `weight` counts the
//! tickets and places for limits and quotas.

use onsale_core::change::Change;
use onsale_core::features::Feature;
use onsale_core::hold_request::PlaceHold;
use onsale_core::outcome::Done;
use onsale_core::rejection::Rejection;
use onsale_core::seating::{LimitUsage, PickedTickets, SaleContext, Terms};

use crate::command::Request;
use crate::sale::Sale;

impl Sale {
    #[inline(never)]
    pub(crate) fn place_composed_hold(
        &mut self,
        request: &Request<'_>,
        cmd: &PlaceHold<'_>,
        changes: &mut Vec<Change>,
    ) -> Result<Done, Rejection> {
        let (terms, composed) = self.compose(request, cmd, self.now_ms)?;
        let PickedTickets { picked, heads, trip, weight } = composed;
        let limits = self.seating.check_limits(request.partner, cmd.buyer, request.channel, weight);
        match limits.and_then(|()| self.price_of(request, cmd, |_, places| *places = heads, trip)) {
            Ok(price) => Ok(self.hold_picked(request, cmd, terms, picked, price, changes)),
            Err(rejection) => {
                self.seating.cancel_pick(picked);
                Err(rejection)
            }
        }
    }

    /// Runs the checks that do not depend on seats, and then picks the seats.
    pub(crate) fn compose(
        &mut self,
        request: &Request<'_>,
        cmd: &PlaceHold<'_>,
        now_ms: u64,
    ) -> Result<(Terms, PickedTickets), Rejection> {
        self.check_on_sale(self.hold_action(request.key), [], now_ms)?;
        let (partner, channel) = (request.partner, request.channel);
        let terms = self.seating.check_composed_terms(cmd, channel, now_ms)?;
        if terms.seats > 0 || !self.ticket_book().is_linked_hold(cmd.hold) {
            self.check_pass(cmd, partner, channel, terms.seats)?;
        }
        self.seating.check_limits(partner, cmd.buyer, channel, LimitUsage { tickets: terms.seats, places: 0 })?;
        self.check_kept_standing(cmd.lines)?;
        let (closed, spare) = (self.pricing().exclusions(cmd), self.ticket_book().spare_for_hold(cmd.hold));
        let context = SaleContext { channel: Some(channel), now_ms };
        let composed = self.seating.compose(cmd, &closed, context, &spare)?;
        Ok((terms, self.unless_departed(composed, now_ms)?))
    }

    /// Releases the picked places if a trip's scheduled departure has passed. Only the counter, which sees the vehicle,
    /// still sells it.
    pub(crate) fn unless_departed(&mut self, tickets: PickedTickets, now_ms: u64) -> Result<PickedTickets, Rejection> {
        let has_departed = |section: &u16| self.departs_ms(*section).is_some_and(|at_ms| at_ms <= now_ms);
        match tickets.heads.iter().map(|it| it.section).find(has_departed) {
            Some(section) if self.has(Feature::DepartedTrips) => {
                self.seating.cancel_pick(tickets.picked);
                Err(Rejection::SectionNotOnSale { section, from_ms: 0 })
            }
            _ => Ok(tickets),
        }
    }
}
