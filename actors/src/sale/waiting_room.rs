//! The read-only views of a sale's waiting room, and the actor methods that build them.

use onsale_core::ids::{BuyerId, PartnerId, VisitorId};
use onsale_core::rejection::Phase;
use onsale_core::waiting_room::merkle::Hash;
use onsale_core::waiting_room::shuffle::{Evidence, EvidenceEntry};
use onsale_core::waiting_room::{LaneRules, Plan, RoomPhase, Status, VisitorCounts, WaitingRoom};
use onsale_domain::Sale;
use onsale_domain::command::{Command, Request};

use super::load_meter::LoadSample;
use super::owner::{Owner, State};

/// A snapshot of a waiting room and the remaining inventory on one replica.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RoomView {
    pub applied_index: u64,
    /// Log time of the last command.
    pub now_ms: u64,
    pub sale_phase: Phase,
    pub phase: RoomPhase,
    pub is_paused: bool,
    pub is_closed: bool,
    pub lobby_at_ms: u64,
    pub open_at_ms: u64,
    pub pass_ttl_ms: u32,
    pub pass_tickets: u16,
    pub census: VisitorCounts,
    pub free: u32,
    pub held: u32,
    pub sold: u32,
    /// The number of tickets in batches that are not on sale yet.
    pub later: u32,
    /// Whether the available tickets are enough for at least one waiting party, as far as is known.
    pub finds_enough: bool,
}

impl RoomView {
    /// Returns whether no ticket is available, held, or due to go on sale later.
    pub fn is_sold_out(&self) -> bool {
        self.free == 0 && self.held == 0 && self.later == 0
    }

    /// Returns whether visitors can be admitted: the lobby has been shuffled and the sale is open.
    pub fn is_admitting(&self) -> bool {
        self.phase == RoomPhase::Open && self.sale_phase == Phase::Open
    }
}

/// The queue status of some visitors, in the order of the request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QueuePositions {
    pub room: RoomView,
    /// `None` for a visitor who never joined.
    pub statuses: Vec<Option<Status>>,
}

/// The operator's view of a waiting room.
#[derive(Clone, Debug)]
pub struct RoomReport {
    pub room: RoomView,
    /// Includes the seed, which must be hidden from operators until the lobby has closed.
    pub plan: Plan,
    /// Each lane with its number of waiting visitors.
    pub lanes: Vec<(LaneRules, u64)>,
}

/// The public evidence with which anyone can verify the order of admission.
#[derive(Clone, Debug)]
pub struct PublishedEvidence {
    pub evidence: Evidence,
    /// Empty until the lobby has been shuffled.
    pub lines: Vec<EvidenceEntry>,
}

/// A visitor's entry in the evidence, with its Merkle proof.
#[derive(Clone, Debug)]
pub struct Proof {
    pub number: u32,
    pub status: Status,
    /// Empty for a visitor who joined after the lobby had closed.
    pub path: Vec<Hash>,
    /// Set if the evidence lists an alias.
    pub salt: Option<Hash>,
    pub evidence: Evidence,
}

/// The input of one tick of the admission actor.
#[derive(Clone, Debug)]
pub(crate) struct RoomSample {
    pub room: RoomView,
    /// The recent admission rate, at which a new leader resumes.
    pub recent_rate: u64,
    pub recently_admitted: u64,
    pub plan: Plan,
    pub load: LoadSample,
}

impl RoomView {
    pub(super) fn new(sale: &Sale, applied_index: u64, now_ms: u64) -> Option<RoomView> {
        let room = sale.room()?;
        let (plan, counts) = (room.plan(), sale.counts());
        // Admission counts only the tickets that are already on sale.
        let (free, later) = sale.tickets_for_visitors(now_ms);
        Some(RoomView {
            applied_index,
            now_ms: sale.now_ms(),
            sale_phase: sale.phase_at(now_ms),
            phase: room.phase(),
            is_paused: room.is_paused(),
            is_closed: room.is_closed(),
            lobby_at_ms: plan.lobby_at_ms,
            open_at_ms: plan.open_at_ms,
            pass_ttl_ms: plan.pass_ttl_ms,
            pass_tickets: plan.pass_tickets,
            census: room.visitor_counts(),
            free,
            held: counts.held,
            sold: sale.tickets_sold(),
            later,
            finds_enough: room.can_admit(free),
        })
    }
}

impl Owner {
    pub(super) fn has_waiting_room(&self) -> bool {
        self.room().is_some()
    }

    fn room(&self) -> Option<(&Sale, &WaitingRoom)> {
        match &self.state {
            State::Live { sale, .. } => Some((sale, sale.room()?)),
            State::Frozen(_) | State::Archived(_) => None,
        }
    }

    fn room_view(&self) -> Option<RoomView> {
        RoomView::new(self.room()?.0, self.applied_index, self.now_ms())
    }

    pub(super) fn queue_positions(&self, visitors: &[(VisitorId, PartnerId)]) -> Option<QueuePositions> {
        let (_, room) = self.room()?;
        Some(QueuePositions {
            room: self.room_view()?,
            statuses: visitors.iter().map(|(id, partner)| room.status(*id, *partner)).collect(),
        })
    }

    pub(super) fn room_report(&self) -> Option<RoomReport> {
        let (_, room) = self.room()?;
        Some(RoomReport { room: self.room_view()?, plan: room.plan().clone(), lanes: room.lanes().collect() })
    }

    pub(super) fn room_evidence(&self) -> Option<PublishedEvidence> {
        let (_, room) = self.room()?;
        Some(PublishedEvidence { evidence: room.evidence(), lines: room.evidence_entries() })
    }

    pub(super) fn proof(&self, visitor: VisitorId, partner: PartnerId) -> Option<Proof> {
        let (_, room) = self.room()?;
        let status = room.status(visitor, partner)?;
        Some(Proof {
            number: status.number,
            status,
            path: room.inclusion_proof(visitor, partner).map_or(Vec::new(), |(_, path)| path),
            salt: room.salt(status.number),
            evidence: room.evidence(),
        })
    }

    /// Takes a sample and resets the load meter. Returns `None` unless this replica leads.
    pub(super) fn sample_room(&mut self) -> Option<RoomSample> {
        self.term?;
        let room = self.room_view()?;
        let (sale, state) = self.room()?;
        let (plan, recent_rate) = (state.plan().clone(), state.resume_rate(sale.now_ms()));
        let recently_admitted = state.recently_admitted(sale.now_ms());
        Some(RoomSample { room, recent_rate, recently_admitted, plan, load: self.meter.take() })
    }
}

/// Returns the buyer and partner of a hold, unless it was admitted by another waiting room's token.
pub(super) fn buyer_of(request: &Request<'_>) -> Option<(BuyerId, PartnerId)> {
    match &request.command {
        Command::PlaceHold(hold) if hold.token.is_none() => Some((hold.buyer, request.partner)),
        _ => None,
    }
}
