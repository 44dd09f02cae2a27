//! Season tickets: one order that spans several events, and is sold or cancelled in all of them atomically.
//!
//! Each event has its own *part*, an ordinary order with the same ID. The parts change together in *rounds* of
//! two-phase commit, which the first event's sale coordinates. Round 0 is the purchase, and each later round is an
//! attempt to cancel. To *pin* a part is to prepare it, and to *settle* it is to commit or abort.
//!
//! Commands change only their own event's record. `AdvanceSeasons` then begins a transaction for each new `round`, and
//! sends the `messages` about refunds and disputes. Before `Feature::Protocol`, `replay::seasons` did this.
//!
//! A pinned part can no longer refuse: its hold has no deadline, and `guard` rejects other commands on it. `money`
//! tracks a single provider payment for all parts, `card` gives them one code, and `renewal` offers their seats again.

pub mod card;
mod dispute;
mod guard;
mod invariants;
mod lost_parts;
mod messages;
mod money;
mod part;
pub mod queries;
pub mod renewal;
mod returns;
pub mod round;
mod standing;
mod table;

pub use crate::bounds::PINNED_MS;
pub use crate::replay::seasons::step::{DECIDE_WITHIN_MS, SeasonStep};
pub use dispute::{DisputeStatus, SeasonDispute};
pub use lost_parts::LostPart;
pub use money::Share;
pub(crate) use table::Seasons;

use crate::ids::{HoldId, OrderId, PartnerId, SaleId};
use crate::payment_reference::PaymentReference;
use crate::rejection::{Packed, Rejection};
use crate::sale::Sale;
use crate::stored::Stored;

/// The maximum number of events in a season ticket.
pub const EVENTS_MAX: usize = 64;
/// The member class for which a price list has its season prices.
pub const MEMBER: &str = "season";
/// The number of the purchase round.
pub const PURCHASE_ROUND: u32 = 0;

/// One event's record of a season ticket.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Season {
    pub terms: Terms,
    /// The other events. Only the first event stores them.
    pub others: Vec<SaleId>,
    pub standing: SeasonStatus,
    /// The latest round that has reached this event.
    pub round: u32,
    pub stage: Stage,
    /// Why that round was aborted. Only the first event stores it.
    pub refusal: Option<Refusal>,
    /// This event's share of a provider's payment, or `None` if the partner collected the money.
    pub share: Option<Share>,
    /// Each event's share, net of refunds. Only the first event stores them.
    pub kept: Vec<(SaleId, i64)>,
    pub dispute: SeasonDispute,
    /// The latest round that pinned this part is a return under the refund tiers.
    pub is_return: bool,
    /// After a lost dispute, the refunds that stand: of every part in the first event, and otherwise of this one.
    pub final_refunds: Vec<(SaleId, i64)>,
    /// The lost parts that this event has taken over, each with its price until that is owed.
    pub lost_parts: Vec<(SaleId, i64)>,
}

/// The facts that all parts of a season ticket share.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Terms {
    pub first: SaleId,
    pub partner: PartnerId,
    pub hold: HoldId,
    pub payment: PaymentReference,
}

/// The season ticket's status after the rounds that have been decided.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SeasonStatus {
    Unsold,
    Sold,
    Cancelled,
}

/// The progress of the last round in one event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stage {
    /// Waiting for the decision. `deadline_ms` is restored to the hold on abort, and is 0 in a cancellation.
    Pinned { since_ms: u64, deadline_ms: u64 },
    /// The first event has decided, and is waiting for the others to acknowledge.
    Decided,
    /// No round is in progress.
    Settled,
}

/// An event's vote against a round.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Refusal {
    pub event: SaleId,
    pub why: Rejection,
}

/// An actor's reply to a command from another actor's leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StepReply {
    Done,
    Refused(Rejection),
    /// The event was definitely deleted, so it has nothing pinned.
    Gone,
    /// No reply arrived, so the command may or may not have been applied.
    Nothing,
}

// `stored!` defines a type's binary encoding. `dispute` was added later, behind extension marker 9. The original
// encoding starts with an event ID, which is far too small to be mistaken for such a marker.
stored!(Season: terms others [492: 1 is_return, 2 final_refunds, 3 lost_parts] standing round stage refusal share kept; added 9: dispute);
stored!(Terms: first partner hold payment);
stored!(SeasonStatus: 1 Unsold, 2 Sold, 3 Cancelled);
stored!(Stage: 1 Pinned { since_ms deadline_ms }, 2 Decided, 3 Settled);
stored!(Refusal: event why);
stored!(Packed: reason section seat a b);

impl Stored for SaleId {
    fn put(&self, out: &mut Vec<u8>) {
        self.0.put(out);
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        u64::take(bytes).map(SaleId)
    }
}

impl Stored for Rejection {
    fn put(&self, out: &mut Vec<u8>) {
        self.pack().put(out);
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        let packed = Packed::take(bytes)?;
        Rejection::unpack(packed).filter(|rejection| rejection.pack() == packed)
    }
}

/// Splits the events of a new season ticket into the first and the rest. There must be at least two, all distinct.
pub(crate) fn first_and_others(events: &[SaleId]) -> Result<(SaleId, &[SaleId]), Rejection> {
    if events.len() > EVENTS_MAX {
        let max = EVENTS_MAX as u32;
        return Err(Rejection::TooMuchToKeep { max });
    }
    let mut sorted = events.to_vec();
    sorted.sort_unstable();
    match events {
        [first, others @ ..] if !others.is_empty() && sorted.is_sorted_by(|a, b| a < b) => Ok((*first, others)),
        _ => Err(Rejection::EmptyHold),
    }
}

impl Season {
    /// Returns the record of an event that has pinned and sold nothing.
    pub(crate) fn unsold(terms: Terms) -> Season {
        Season {
            terms,
            others: Vec::new(),
            standing: SeasonStatus::Unsold,
            round: PURCHASE_ROUND,
            stage: Stage::Settled,
            refusal: None,
            share: None,
            kept: Vec::new(),
            dispute: SeasonDispute::default(),
            is_return: false,
            final_refunds: Vec::new(),
            lost_parts: Vec::new(),
        }
    }

    /// Returns the record at the beginning of a cancellation.
    pub(crate) fn pinned_for(self, round: u32, since_ms: u64) -> Season {
        Season { round, refusal: None, is_return: false, stage: Stage::Pinned { since_ms, deadline_ms: 0 }, ..self }
    }

    /// Returns whether this record belongs to the coordinating event.
    pub fn is_coordinator(&self) -> bool {
        !self.others.is_empty()
    }

    pub fn is_pinned(&self) -> bool {
        matches!(self.stage, Stage::Pinned { .. })
    }

    pub fn is_idle(&self) -> bool {
        self.stage == Stage::Settled
    }

    /// Returns the rejection that directs a caller to the first event.
    fn redirect_to_coordinator(&self) -> Rejection {
        Rejection::PartOfSeason { first_event_id: self.terms.first.0 }
    }
}

impl Sale {
    pub fn season(&self, order: OrderId) -> Option<&Season> {
        self.seasons.as_ref()?.get(order)
    }

    /// Finds a partner's season ticket, which this event must coordinate.
    pub fn season_of(&self, order: OrderId, partner: PartnerId) -> Result<&Season, Rejection> {
        match self.season(order) {
            None => Err(Rejection::UnknownOrder),
            Some(season) if season.terms.partner != partner => Err(Rejection::OrderOfAnotherPartner),
            Some(season) if !season.is_coordinator() => Err(season.redirect_to_coordinator()),
            Some(season) => Ok(season),
        }
    }
}
