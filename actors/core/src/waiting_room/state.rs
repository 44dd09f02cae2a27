//! Exports a waiting room as plain values for snapshots, and restores it. A restore validates its input and rebuilds
//! the lanes, queue positions, Merkle tree and counters.

use crate::bugs::{Bug, planted};
use crate::ids::ChannelId;
use crate::waiting_room::external::TokenUsage;
use crate::waiting_room::lane::Lane;
use crate::waiting_room::merkle::Hash;
use crate::waiting_room::passes::Pass;
use crate::waiting_room::visitors::Visitor;
use crate::waiting_room::{
    Arrival, Plan, Reason, Removal, RoomPhase, TokenUsageState, VisitorCounts, VisitorList, VisitorPhase, VisitorState,
    WaitingRoom, shuffle,
};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RoomState {
    pub plan: Plan,
    pub phase: RoomPhase,
    pub is_paused: bool,
    pub is_closed: bool,
    /// See `WaitingRoom::with_partner_scoped_keys`.
    pub own_keys: bool,
    pub beacon: Option<Hash>,
    pub lobby_len: u32,
    /// In arrival order.
    pub visitors: VisitorList,
    /// Each lane's balance in the weighted round robin.
    pub credits: Vec<i64>,
    /// Oldest first.
    pub removals: Vec<Removal>,
    /// Visitor numbers in order of admission.
    pub released: Vec<u32>,
    /// Sorted by visitor number.
    pub passes: Vec<PassState>,
    /// The usage of tokens from partners' own waiting rooms, sorted by partner and visitor.
    pub outside: Vec<TokenUsageState>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PassState {
    pub number: u32,
    pub ends_ms: u64,
    pub spent: u16,
}

/// The part of a room's state that failed validation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RoomError {
    Plan,
    /// The lobby is longer than the list, or its length does not fit the phase.
    Lobby,
    Credits,
    /// A visitor has an invalid lane or party size.
    Visitor {
        number: u32,
    },
    /// A visitor was admitted twice, before the opening, or out of order.
    Released {
        number: u32,
    },
    /// The passes do not match the admitted visitors.
    Pass {
        number: u32,
    },
    /// The token usage is unsorted or has duplicates.
    Outside,
    /// A removal refers to a visitor who is unknown or still present.
    Removal {
        number: u32,
    },
}

impl WaitingRoom {
    pub fn export(&self) -> RoomState {
        RoomState {
            plan: self.plan.clone(),
            phase: self.phase,
            is_paused: self.is_paused,
            is_closed: self.is_closed,
            own_keys: self.visitors.own_keys,
            beacon: self.beacon,
            lobby_len: self.tree.len() as u32,
            visitors: self.visitors.list(),
            credits: self.lanes.iter().map(Lane::credit).collect(),
            removals: self.removals.clone(),
            released: self.admitted_visitors.clone(),
            passes: self
                .passes
                .iter()
                .map(|(&number, &Pass { ends_ms, spent })| PassState { number, ends_ms, spent })
                .collect(),
            outside: self.external.export(),
        }
    }

    /// Returns a room that behaves exactly as the exported one would have.
    pub fn restore(hash_seed: u64, state: RoomState, alias_secret: Option<Hash>) -> Result<WaitingRoom, RoomError> {
        let RoomState {
            plan,
            phase,
            is_paused,
            is_closed,
            own_keys,
            beacon,
            lobby_len,
            visitors,
            credits,
            removals,
            released,
            passes,
            outside,
        } = state;
        let mut room = WaitingRoom::new(hash_seed, plan).map_err(|_| RoomError::Plan)?;
        room.visitors.own_keys = own_keys;
        // `planted` is true only when a mutation test switches on this deliberate bug.
        room.is_paused = is_paused && !planted(Bug::PauseNotInSnapshot);
        room.is_closed = is_closed;
        room.alias_secret = alias_secret;
        room.beacon = beacon;
        room.removals = removals;
        room.external = TokenUsage::restore(&outside).ok_or(RoomError::Outside)?;
        // Replay the room's history: the joins, the closing and shuffle of the lobby, and then the admissions.
        let is_lobby_open = phase == RoomPhase::Gathering;
        if lobby_len as usize > visitors.len() || is_lobby_open && lobby_len as usize != visitors.len() {
            return Err(RoomError::Lobby);
        }
        for (number, visitor) in (0_u32..).zip(visitors.iter()) {
            if number == lobby_len {
                room.lanes.iter_mut().for_each(Lane::close_lobby);
            }
            room.restore_visitor(number, &visitor, number < lobby_len)?;
        }
        // If nobody joined after the lobby closed, the loop did not get far enough to close it.
        if !is_lobby_open && lobby_len as usize == visitors.len() {
            room.lanes.iter_mut().for_each(Lane::close_lobby);
        }
        room.phase = phase;
        if phase == RoomPhase::Open {
            room.open();
        }
        room.restore_admissions(released, &passes)?;
        room.restore_skipped(&visitors)?;
        room.restore_removals(&visitors)?;
        if credits.len() != room.lanes.len() {
            return Err(RoomError::Credits);
        }
        for (lane, credit) in room.lanes.iter_mut().zip(credits) {
            lane.set_credit(credit);
        }
        Ok(room)
    }

    fn restore_visitor(&mut self, number: u32, visitor: &VisitorState, is_in_lobby: bool) -> Result<(), RoomError> {
        let VisitorState { visitor: id, partner, joined_s, lane, phase, party, passed_with } = *visitor;
        // `passed_with` is the number of tickets that were left when the party was skipped for being too large.
        if party == 0 || passed_with >= party {
            return Err(RoomError::Visitor { number });
        }
        let Some(queue) = self.lanes.get_mut(usize::from(lane)) else {
            return Err(RoomError::Visitor { number });
        };
        queue.add(number);
        // The channel and class only select a lane, which is already known.
        let arrival = Arrival { visitor: id, partner, channel: ChannelId(0), class: 0, party };
        let previous = self.visitors.find(id, partner).map(|(number, _)| number);
        let visitor = Visitor::new(&arrival, lane);
        self.visitors.push(visitor, joined_s, previous);
        self.visitors.set_phase(number, phase);
        self.visitors.set_skipped_with(number, passed_with);
        if is_in_lobby {
            let listed = self.published_id(number, id);
            self.tree.push(shuffle::leaf(number, listed, lane, party));
        }
        let VisitorCounts { joined, waiting, released: _, active: _, served, expired, left, removed } =
            &mut self.visitor_counts;
        *joined = joined.saturating_add(1);
        let count = match phase {
            VisitorPhase::Waiting => waiting,
            VisitorPhase::Served => served,
            VisitorPhase::Expired => expired,
            VisitorPhase::Left => left,
            VisitorPhase::Removed => removed,
            VisitorPhase::Admitted => return Ok(()),
        };
        *count = count.saturating_add(1);
        Ok(())
    }

    /// Replays the admissions in order, and restores the passes that are still active.
    fn restore_admissions(&mut self, released: Vec<u32>, passes: &[PassState]) -> Result<(), RoomError> {
        if !passes.is_sorted_by(|a, b| a.number < b.number) {
            let number = passes.first().map_or(0, |pass| pass.number);
            return Err(RoomError::Pass { number });
        }
        for &number in &released {
            let error = RoomError::Released { number };
            let visitor = *self.visitors.get(number).ok_or(error)?;
            let lane = self.lanes.get_mut(usize::from(visitor.lane)).ok_or(error)?;
            if self.phase != RoomPhase::Open
                || visitor.phase() == VisitorPhase::Waiting
                || !lane.restore_admission(number, visitor.skipped_with().is_some())
            {
                return Err(error);
            }
            let at = passes.binary_search_by_key(&number, |pass| pass.number);
            match at.ok().and_then(|at| passes.get(at)) {
                Some(pass) if visitor.phase() == VisitorPhase::Admitted => {
                    let PassState { ends_ms, spent, .. } = *pass;
                    // Passes must expire in the order they were issued.
                    if self.expiries.back().is_some_and(|(ms, _)| *ms > ends_ms) {
                        return Err(RoomError::Pass { number });
                    }
                    self.passes.insert(number, Pass { ends_ms, spent });
                    self.expiries.push_back((ends_ms, number));
                    // `active` counts the admitted visitors with an unused pass.
                    if spent == 0 {
                        self.visitor_counts.active = self.visitor_counts.active.saturating_add(1);
                    }
                }
                None if visitor.phase() != VisitorPhase::Admitted => {}
                _ => return Err(RoomError::Pass { number }),
            }
        }
        let is_unclaimed = |pass: &&PassState| !self.passes.contains_key(&pass.number);
        if let Some(pass) = passes.iter().find(is_unclaimed) {
            return Err(RoomError::Pass { number: pass.number });
        }
        self.visitor_counts.released = released.len() as u64;
        self.admitted_visitors = released;
        Ok(())
    }

    /// Restores the waiting visitors who were skipped because their party was too large.
    fn restore_skipped(&mut self, visitors: &VisitorList) -> Result<(), RoomError> {
        for (number, visitor) in (0_u32..).zip(visitors.iter()) {
            if visitor.phase != VisitorPhase::Waiting || visitor.passed_with == 0 {
                continue;
            }
            let lane = self.lanes.get_mut(usize::from(visitor.lane));
            let is_restored = lane.is_some_and(|lane| lane.restore_skipped(number, visitor.party));
            if !is_restored {
                return Err(RoomError::Visitor { number });
            }
        }
        Ok(())
    }

    /// Validates the removals, and drops visitors from their lanes if they left before being admitted.
    fn restore_removals(&mut self, visitors: &VisitorList) -> Result<(), RoomError> {
        for removal in &self.removals {
            let number = removal.number;
            let state = self.visitors.get(number).map(Visitor::phase);
            let has_left = match state {
                Some(VisitorPhase::Left | VisitorPhase::Removed) => true,
                // A visitor whose pass has ended keeps their phase on leaving. `departed` rejects a second departure.
                Some(VisitorPhase::Served | VisitorPhase::Expired) => {
                    removal.reason == Reason::Left && self.departed.insert(number)
                }
                _ => false,
            };
            if !has_left {
                return Err(RoomError::Removal { number });
            }
        }
        let mut was_admitted = vec![false; visitors.len()];
        for number in &self.admitted_visitors {
            if let Some(was_admitted) = was_admitted.get_mut(*number as usize) {
                *was_admitted = true;
            }
        }
        for ((number, visitor), was_admitted) in (0_u32..).zip(visitors.iter()).zip(was_admitted) {
            let entry = self.visitors.get(number);
            let lane = self.lanes.get_mut(usize::from(visitor.lane));
            let (Some(entry), Some(lane)) = (entry, lane) else {
                return Err(RoomError::Visitor { number });
            };
            // Each phase must agree with the admissions. A visitor whose turn has come can be waiting only if skipped.
            match visitor.phase {
                VisitorPhase::Waiting if entry.skipped_with().is_some() || !lane.is_before_cursor(number) => {}
                VisitorPhase::Left | VisitorPhase::Removed => {
                    if !was_admitted {
                        lane.drop_out(number);
                    }
                }
                VisitorPhase::Admitted | VisitorPhase::Served | VisitorPhase::Expired if was_admitted => {}
                _ => return Err(RoomError::Released { number }),
            }
        }
        for lane in &mut self.lanes {
            lane.recount();
        }
        Ok(())
    }
}
