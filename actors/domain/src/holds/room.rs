//! Connects a sale to its waiting room. The sale opens when the room does, and only admitted visitors may hold seats.
//! Within one partner, a buyer and a visitor with the same ID are the same person.
//!
//! An admitted visitor has a *pass* for a number of tickets. A `Token` is a pass from an external queue. `planted`
//! switches on a deliberate bug for mutation tests.

mod join_room;
mod join_with_names;
mod keep_passes;
mod leave_room;
mod move_room;
mod open_room;
mod release_visitors;
mod remove_visitor;
mod set_beacon;
mod set_room;
mod set_room_fairness;
mod set_room_options;

use onsale_core::bugs::{Bug, planted};
use onsale_core::change::Change;
use onsale_core::features::Feature;
use onsale_core::hold_request::PlaceHold;
use onsale_core::ids::{BuyerId, ChannelId, PartnerId, VisitorId};
use onsale_core::outcome::{Done, SeatRuns};
use onsale_core::rejection::{PassFault, Rejection};
use onsale_core::waiting_room::{Refusal, Token, WaitingRoom};
pub use set_room::SetRoom;

use crate::sale::Sale;
use crate::sale::parts::Catalogue;

impl Sale {
    /// Runs the waiting room's due timers, and opens an announced sale if the room has opened.
    pub(crate) fn run_room_timers(&mut self, changes: &mut Vec<Change>) {
        if let Some(room) = &mut self.room
            && room.next_event_ms().is_some_and(|event_ms| event_ms <= self.now_ms)
        {
            room.run_timers(self.now_ms);
            self.open_with_room(changes);
        }
    }

    /// Runs `action` on the waiting room with the current log time.
    pub(crate) fn update_room(
        &mut self,
        action: impl FnOnce(&mut WaitingRoom, u64) -> Result<(), Refusal>,
    ) -> Result<Done, Rejection> {
        let Some(room) = &mut self.room else {
            return Err(Rejection::NoRoom);
        };
        self.checks_passed = true;
        action(room, self.now_ms)?;
        Ok(self.done_without_seats())
    }

    /// Works like `tickets_left`, within the largest quota among the visitors' channels. Otherwise the whole queue
    /// would lose its turns to tickets that are kept for other sellers.
    pub fn tickets_for_visitors(&self, now_ms: u64) -> (u32, u32) {
        let (available, later) = self.tickets_left(now_ms);
        if self.rules().channels.is_empty() {
            return (available, later);
        }
        let quotas = self.after_sale_header().room_options.channels.iter().map(|it| self.seating.quota_left(*it));
        (quotas.max().map_or(available, |quota| quota.min(available)), later)
    }

    /// Shrinks the passes of a fair room when tickets are scarce, so that a few visitors cannot take them all.
    pub(crate) fn ration_passes(&mut self) {
        let Some(tickets) = self.after_sale_header().room_options.scarce_pass_tickets else {
            return;
        };
        let available = self.available_admissions();
        if let Some(room) = &mut self.room {
            room.ration(tickets, available);
        }
    }

    /// Checks that the buyer's pass covers this number of further tickets, if the sale has a waiting room.
    #[inline]
    pub(crate) fn check_pass(
        &self,
        params: &PlaceHold<'_>,
        partner: PartnerId,
        channel: ChannelId,
        seats: u32,
    ) -> Result<(), Rejection> {
        if planted(Bug::PassAtTheEdge) {
            return Ok(());
        }
        let visitor = VisitorId(params.buyer.0);
        let result = match (&self.room, params.token) {
            (None, _) => Ok(()),
            (Some(room), None) if self.catalogue().has_named_passes() => {
                room.check_pass(visitor, partner, seats).and_then(|()| room.check_party(visitor, partner, seats))
            }
            (Some(room), None) => room.check_pass(visitor, partner, seats),
            (Some(room), Some(token)) => room.check_external_token(visitor, partner, token, seats, self.now_ms),
        };
        result.map_err(|refusal| match refusal {
            // Until the feature is active, omit the reason, so that older replicas compute the same rejection.
            Refusal::PassInvalid(_) if !self.has(Feature::PassFaults) => {
                Rejection::PassInvalid { fault: PassFault::Unsaid }
            }
            refusal => refusal.into(),
        })?;
        self.check_visitor_limit(params, partner, channel, seats)
    }

    /// Checks a visitor's tickets of all turns. A partner's own waiting room sets the limit of its tokens.
    #[inline]
    pub(crate) fn check_visitor_limit(
        &self,
        params: &PlaceHold<'_>,
        partner: PartnerId,
        channel: ChannelId,
        tickets: u32,
    ) -> Result<(), Rejection> {
        match self.room.as_ref().filter(|_| params.token.is_none()) {
            Some(room) => {
                self.seating.check_visitor_limit(partner, channel, params.buyer, tickets, room.plan().pass_tickets)
            }
            None => Ok(()),
        }
    }

    /// Credits seats that were released unpaid back to the buyer's pass.
    #[inline]
    pub(crate) fn credit_pass(&mut self, buyer: BuyerId, partner: PartnerId, seats: &SeatRuns) {
        if let Some(room) = &mut self.room {
            let tickets = self.seating.limit_usage(seats).tickets;
            room.credit_tickets(VisitorId(buyer.0), partner, tickets);
        }
    }
}

impl Catalogue<'_> {
    /// Returns whether a pass covers one ticket for each named person. With slots or add-ons, a person can have
    /// several.
    #[inline]
    fn has_named_passes(self) -> bool {
        self.calendar.header.is_high_demand()
            && Feature::NamedVisitors.is_active_at(self.calendar.level)
            && !self.seating.has_inventory()
    }
}

#[inline]
pub(crate) fn spend_pass(
    room: Option<&mut WaitingRoom>,
    buyer: BuyerId,
    partner: PartnerId,
    token: Option<Token>,
    seats: u32,
) {
    if planted(Bug::PassAtTheEdge) {
        return;
    }
    let visitor = VisitorId(buyer.0);
    match (room, token) {
        (None, _) => {}
        (Some(room), None) => room.spend(visitor, partner, seats),
        (Some(room), Some(token)) => room.spend_external_token(visitor, partner, token, seats),
    }
}
