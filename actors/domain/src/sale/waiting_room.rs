//! What a waiting room means for its sale: the room opens it, and who holds seats must have been let in. A buyer and
//! a visitor with one id are one person, as long as both are of one partner.

use crate::bugs::{Bug, planted};
use crate::change::Change;
use crate::features::Feature;
use crate::hold_request::PlaceHold;
use crate::ids::{BuyerId, PartnerId, VisitorId};
use crate::outcome::{Done, SeatRuns};
use crate::rejection::{PassFault, Phase, Rejection};
use crate::sale::Sale;
use crate::waiting_room::{Refusal, Token, WaitingRoom};

impl Sale {
    /// What log time alone does in the room. The room opens a sale that is only announced.
    pub(crate) fn pass_room_time(&mut self, changes: &mut Vec<Change>) {
        if let Some(room) = &mut self.room
            && (room.next_event_ms()).is_some_and(|event_ms| event_ms <= self.now_ms)
        {
            room.pass_time(self.now_ms);
            self.open_with_room(changes);
        }
    }

    pub(crate) fn open_with_room(&mut self, changes: &mut Vec<Change>) {
        if self.phase == Phase::Announced && self.room.as_ref().is_some_and(|room| room.is_open()) {
            self.set_phase(Phase::Open, changes);
        }
    }

    /// Has the room carry something out, if there is one.
    pub(crate) fn in_room(
        &mut self,
        act: impl FnOnce(&mut WaitingRoom, u64) -> Result<(), Refusal>,
    ) -> Result<Done, Rejection> {
        let Some(room) = &mut self.room else {
            return Err(Rejection::NoRoom);
        };
        self.changing = true;
        act(room, self.now_ms)?;
        Ok(self.done(0, SeatRuns::default()))
    }

    /// Whether a buyer may hold so many seats as far as the room goes.
    #[inline]
    pub(crate) fn check_pass(
        &self,
        ask: &PlaceHold<'_>,
        partner: PartnerId,
        seats: u32,
    ) -> Result<(), Rejection> {
        if planted(Bug::PassAtTheEdge) {
            return Ok(());
        }
        let visitor = VisitorId(ask.buyer.0);
        let may = match (&self.room, ask.token) {
            (None, _) => Ok(()),
            (Some(room), None) => room.may_spend(visitor, partner, seats),
            (Some(room), Some(token)) => {
                room.may_take_outside(visitor, partner, token, seats, self.now_ms)
            }
        };
        may.map_err(|refusal| match refusal {
            Refusal::PassInvalid(_) if !self.has(Feature::PassFaults) => Rejection::PassInvalid {
                fault: PassFault::Unsaid,
            },
            refusal => refusal.into(),
        })
    }

    #[inline]
    pub(crate) fn spend_pass(
        &mut self,
        buyer: BuyerId,
        partner: PartnerId,
        token: Option<Token>,
        seats: u32,
    ) {
        if planted(Bug::PassAtTheEdge) {
            return;
        }
        let visitor = VisitorId(buyer.0);
        match (&mut self.room, token) {
            (None, _) => {}
            (Some(room), None) => room.spend(visitor, partner, seats),
            (Some(room), Some(token)) => room.take_outside(visitor, partner, token, seats),
        }
    }

    /// Seats came back unpaid.
    #[inline]
    pub(crate) fn give_pass_back(&mut self, buyer: BuyerId, partner: PartnerId, seats: &SeatRuns) {
        if let Some(room) = &mut self.room {
            room.give_back(
                VisitorId(buyer.0),
                partner,
                self.seating.weigh(seats).tickets,
            );
        }
    }
}

impl From<Refusal> for Rejection {
    fn from(refusal: Refusal) -> Rejection {
        match refusal {
            Refusal::PlanInvalid => Rejection::RoomPlanInvalid,
            Refusal::LobbyNotOpen { lobby_at_ms } => Rejection::LobbyNotOpen { lobby_at_ms },
            Refusal::LobbyClosed => Rejection::LobbyClosed,
            Refusal::NoBeaconAwaited => Rejection::NoBeaconAwaited,
            Refusal::UnknownVisitor => Rejection::UnknownVisitor,
            Refusal::SeveralVisitors => Rejection::SeveralVisitors,
            Refusal::ElsewhereAlready => Rejection::VisitorOfAnotherPartner,
            Refusal::Removed { reason } => Rejection::VisitorRemoved { reason },
            Refusal::NotAdmitted => Rejection::QueueRequired,
            Refusal::PassExpired => Rejection::PassExpired,
            Refusal::PassSpent { left } => Rejection::PassSpent { left },
            Refusal::PassInvalid(fault) => Rejection::PassInvalid { fault },
            Refusal::Full => Rejection::RoomFull,
            Refusal::Closed => Rejection::RoomClosed,
        }
    }
}
