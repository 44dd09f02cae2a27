//! The waiting room as its sale's actor has it: what is read of it, and who may hold seats at all.

use domain::Sale;
use domain::command::{Command, Request};
use domain::ids::{BuyerId, PartnerId, VisitorId};
use domain::rejection::Phase;
use domain::waiting_room::merkle::Hash;
use domain::waiting_room::shuffle::{Evidence, Line};
use domain::waiting_room::{Census, LaneRules, Plan, RoomPhase, Status, WaitingRoom};

use super::owner::{Owner, State};
use super::turnstile::Passed;

/// A room and what is left to sell, on one replica at one moment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RoomView {
    pub applied_index: u64,
    /// Log time of the last command.
    pub now_ms: u64,
    /// Of the sale.
    pub sale_phase: Phase,
    pub phase: RoomPhase,
    pub is_paused: bool,
    pub is_closed: bool,
    pub lobby_at_ms: u64,
    pub open_at_ms: u64,
    pub pass_life_ms: u32,
    pub pass_tickets: u16,
    pub census: Census,
    pub free: u32,
    pub held: u32,
    pub sold: u32,
    /// The tickets of batches that have yet to begin.
    pub later: u32,
    /// Whether what is free is enough for the party of anybody who waits, as far as is known.
    pub finds_enough: bool,
}

impl RoomView {
    /// Returns whether nothing is left, may come back or is yet to come.
    pub fn is_sold_out(&self) -> bool {
        self.free == 0 && self.held == 0 && self.later == 0
    }

    /// Whether anybody can be let in: the lobby is shuffled and the sale sells.
    pub fn lets_in(&self) -> bool {
        self.phase == RoomPhase::Open && self.sale_phase == Phase::Open
    }
}

/// Where some visitors stand, in the sequence they were asked for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Places {
    pub room: RoomView,
    /// `None` for who never came.
    pub statuses: Vec<Option<Status>>,
}

/// All an operator sees of a room.
#[derive(Clone, Debug)]
pub struct RoomReport {
    pub room: RoomView,
    /// With the seed, which is no operator's to see before the lobby has closed.
    pub plan: Plan,
    /// With those who wait.
    pub lanes: Vec<(LaneRules, u64)>,
}

/// What anybody may check a room by.
#[derive(Clone, Debug)]
pub struct Published {
    pub evidence: Evidence,
    /// Empty until the lobby has been shuffled.
    pub lines: Vec<Line>,
}

/// A visitor's own line and its path to the root.
#[derive(Clone, Debug)]
pub struct Proof {
    pub number: u32,
    pub status: Status,
    /// Empty for who came after the lobby had closed.
    pub path: Vec<Hash>,
    /// Set if the evidence lists an alias.
    pub salt: Option<Hash>,
    pub evidence: Evidence,
}

/// What the admission actor looks at.
#[derive(Clone, Debug)]
pub struct RoomLook {
    pub room: RoomView,
    /// See `WaitingRoom::recent_rate`.
    pub recent_rate: u64,
    /// See `WaitingRoom::let_in_lately`.
    pub let_in_lately: u64,
    pub plan: Plan,
    pub passed: Passed,
}

impl RoomView {
    pub(super) fn of(sale: &Sale, applied_index: u64, now_ms: u64) -> Option<RoomView> {
        let room = sale.room()?;
        let (plan, counts) = (room.plan(), sale.counts());
        // Visitors are let in for tickets, and not for places whose batch has yet to begin.
        let (free, later) = sale.tickets_left(now_ms);
        Some(RoomView {
            applied_index,
            now_ms: sale.now_ms(),
            sale_phase: sale.phase_at(now_ms),
            phase: room.phase(),
            is_paused: room.is_paused(),
            is_closed: room.is_closed(),
            lobby_at_ms: plan.lobby_at_ms,
            open_at_ms: plan.open_at_ms,
            pass_life_ms: plan.pass_life_ms,
            pass_tickets: plan.pass_tickets,
            census: room.census(),
            free,
            held: counts.held,
            sold: sale.tickets_sold(),
            later,
            finds_enough: room.may_let_in(free),
        })
    }
}

impl Owner {
    /// Whether anybody is let in here: only then it is worth counting.
    pub(super) fn has_room(&self) -> bool {
        self.room().is_some()
    }

    fn room(&self) -> Option<(&Sale, &WaitingRoom)> {
        match &self.state {
            State::Live { sale, .. } => Some((sale, sale.room()?)),
            State::Frozen(_) | State::Archived(_) => None,
        }
    }

    fn room_view(&self) -> Option<RoomView> {
        RoomView::of(self.room()?.0, self.applied_index, self.now_ms())
    }

    pub(super) fn places(&self, visitors: &[(VisitorId, PartnerId)]) -> Option<Places> {
        let (_, room) = self.room()?;
        Some(Places {
            room: self.room_view()?,
            statuses: visitors
                .iter()
                .map(|(id, partner)| room.status(*id, *partner))
                .collect(),
        })
    }

    pub(super) fn room_report(&self) -> Option<RoomReport> {
        let (_, room) = self.room()?;
        Some(RoomReport {
            room: self.room_view()?,
            plan: room.plan().clone(),
            lanes: room.lanes().collect(),
        })
    }

    pub(super) fn published(&self) -> Option<Published> {
        let (_, room) = self.room()?;
        Some(Published {
            evidence: room.evidence(),
            lines: room.lines(),
        })
    }

    pub(super) fn proof(&self, visitor: VisitorId, partner: PartnerId) -> Option<Proof> {
        let (_, room) = self.room()?;
        let status = room.status(visitor, partner)?;
        Some(Proof {
            number: status.number,
            status,
            path: room
                .path(visitor, partner)
                .map_or(Vec::new(), |(_, path)| path),
            salt: room.salt(status.number),
            evidence: room.evidence(),
        })
    }

    /// Only while this replica leads.
    pub(super) fn room_look(&mut self) -> Option<RoomLook> {
        self.term?;
        let room = self.room_view()?;
        let (sale, known) = self.room()?;
        let (plan, recent_rate) = (known.plan().clone(), known.recent_rate(sale.now_ms()));
        let let_in_lately = known.let_in_lately(sale.now_ms());
        Some(RoomLook {
            room,
            recent_rate,
            let_in_lately,
            plan,
            passed: self.turnstile.take(),
        })
    }
}

/// For whom a request asks for a hold, and through whom, if it is a visitor of the room here.
pub(super) fn buyer_of(request: &Request<'_>) -> Option<(BuyerId, PartnerId)> {
    match &request.command {
        Command::PlaceHold(ask) if ask.token.is_none() => Some((ask.buyer, request.partner)),
        _ => None,
    }
}
