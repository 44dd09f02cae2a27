//! Reports a visitor's status and position in the waiting room, and builds the published list of all visitors.

use crate::ids::{PartnerId, VisitorId};
use crate::waiting_room::shuffle::EvidenceEntry;
use crate::waiting_room::visitors::Visitor;
use crate::waiting_room::{Refusal, SKIPS_MAX, VisitorPhase, WaitingRoom};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Status {
    /// The arrival number across all lanes.
    pub number: u32,
    /// The partner through which the visitor joined.
    pub partner: PartnerId,
    pub lane: u8,
    /// The arrival number within the lane.
    pub rank: u32,
    /// The number of tickets wanted.
    pub party: u8,
    pub turn: QueueState,
}

/// A visitor's progress through the waiting room.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum QueueState {
    /// The lobby has not been shuffled yet, so the visitor has no position.
    Lobby,
    Waiting {
        /// The zero-based position in the lane, which never changes.
        place: u32,
        /// The number of visitors waiting ahead in the same lane.
        ahead: u32,
        /// The estimated number to be admitted first from all lanes, assuming that nobody else joins.
        before: u32,
        /// If the party was skipped for being too large, the number of tickets that were left.
        passed_with: Option<u8>,
    },
    Admitted {
        ends_ms: u64,
        tickets_left: u16,
    },
    Served,
    /// The pass expired unused.
    Expired,
    Left,
    Removed {
        reason: u32,
    },
}

impl WaitingRoom {
    /// Returns the status of the visitor with this key. If partners share keys, the result's `partner` may differ from
    /// the argument.
    pub fn status(&self, visitor: VisitorId, partner: PartnerId) -> Option<Status> {
        let (number, entry) = self.visitors.find(visitor, partner)?;
        let turn = match entry.phase() {
            VisitorPhase::Waiting => self.waiting_state(number, entry),
            VisitorPhase::Admitted => self.admitted_state(number),
            _ if self.departed.contains(&number) => QueueState::Left,
            VisitorPhase::Served => QueueState::Served,
            VisitorPhase::Expired => QueueState::Expired,
            VisitorPhase::Left => QueueState::Left,
            VisitorPhase::Removed => match self.removal_of(number) {
                Refusal::Removed { reason } => QueueState::Removed { reason },
                _ => QueueState::Left,
            },
        };
        Some(Status {
            number,
            partner: entry.partner,
            lane: entry.lane,
            rank: self.lanes.get(usize::from(entry.lane))?.rank(number),
            party: entry.party,
            turn,
        })
    }

    /// Returns the waiting visitor who would be admitted first, among those that `accepts` by their number, partner, key
    /// and party size. Each lane is searched from its entry in `next_places`, which then moves past the result.
    pub fn next_waiting(
        &self,
        next_places: &mut Vec<u32>,
        accepts: impl Fn(u32, PartnerId, VisitorId, u8) -> bool,
    ) -> Option<(VisitorId, Status)> {
        next_places.resize(self.lanes.len(), 0);
        let firsts = self.lanes.iter().zip(next_places.iter()).filter_map(|(lane, first)| {
            lane.waiting_from(*first, SKIPS_MAX as usize).find_map(|(place, number)| {
                let entry = self.visitors.get(number).filter(|it| accepts(number, it.partner, it.id(), it.party))?;
                Some((self.total_ahead(entry.lane, lane.ahead_of(place)), place, entry))
            })
        });
        let (_, place, entry) = firsts.min_by_key(|(before, ..)| *before)?;
        *next_places.get_mut(usize::from(entry.lane))? = place.saturating_add(1);
        Some((entry.id(), self.status(entry.id(), entry.partner)?))
    }

    fn waiting_state(&self, number: u32, entry: &Visitor) -> QueueState {
        let lane = self.lanes.get(usize::from(entry.lane));
        let Some((lane, place)) = lane.and_then(|lane| Some((lane, lane.place(number)?))) else {
            return QueueState::Lobby;
        };
        let ahead = lane.ahead_of(place);
        let before = self.total_ahead(entry.lane, ahead);
        QueueState::Waiting { place, ahead, before, passed_with: entry.skipped_with() }
    }

    /// Estimates the admissions from all lanes before a visitor who has `ahead` people in front of them in lane `own`.
    /// The ratio between two lanes depends only on their weights, so each other lane is counted separately.
    fn total_ahead(&self, own: u8, ahead: u32) -> u32 {
        let Some(own_lane) = self.lanes.get(usize::from(own)) else {
            return ahead;
        };
        let others = (0_u8..).zip(&self.lanes).filter(|(number, _)| *number != own);
        others.fold(ahead, |before, (_, lane)| before.saturating_add(lane.admitted_before(own_lane, ahead)))
    }

    fn admitted_state(&self, number: u32) -> QueueState {
        match self.passes.get(&number) {
            Some(pass) => QueueState::Admitted {
                ends_ms: pass.ends_ms,
                tickets_left: self.plan.pass_tickets.saturating_sub(pass.spent),
            },
            None => QueueState::Expired,
        }
    }

    /// Returns the list of all visitors that is published after the shuffle.
    pub fn evidence_entries(&self) -> Vec<EvidenceEntry> {
        let mut released_as = vec![None; self.visitor_counts.joined as usize];
        for (ordinal, number) in (0_u64..).zip(&self.admitted_visitors) {
            if let Some(slot) = released_as.get_mut(*number as usize) {
                *slot = Some(ordinal);
            }
        }
        (0_u32..)
            .zip(released_as)
            .filter_map(|(number, released_as)| {
                let visitor = self.visitors.get(number)?;
                let lane = self.lanes.get(usize::from(visitor.lane))?;
                Some(EvidenceEntry {
                    visitor: self.published_id(number, visitor.id()),
                    lane: visitor.lane,
                    place: lane.place(number)?,
                    party: visitor.party,
                    passed_with: visitor.skipped_with(),
                    released_as,
                })
            })
            .collect()
    }
}
