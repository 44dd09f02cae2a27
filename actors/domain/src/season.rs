//! Season tickets: one order over several events, sold and cancelled in all of them or in none.
//!
//! Each event has its own part, a plain order under the same id. The parts change together in *rounds* of two-phase commit:
//! round 0 is the purchase, each later one an attempt to cancel. The sale of the first event decides and remembers.
//!
//! ```text
//!   first event                                   each other event
//!   BuySeason, CancelSeason: pins its part
//!                              ── PinSeason ──►   pins its part, or refuses
//!   DecideSeason: settles its part
//!                              ── SettleSeason ►  carries the decision out
//!   FinishSeason
//! ```
//!
//! A pinned part cannot refuse any more: its hold has no deadline, and `guard` keeps other commands off it. The leader's
//! commands name their round, so they may come twice, late, or from a leader that was replaced. No sale calls another:
//! `step` says what the first event's leader has to send. `money` follows a payment that a provider has taken for all parts.

mod dispute;
mod guard;
mod invariants;
mod money;
mod part;
mod step;
mod table;

pub use crate::bounds::PINNED_MS;
#[doc(hidden)]
pub use crate::compat::in_season::*;
pub use dispute::{DisputeStatus, SeasonDispute};
pub use money::Share;
pub use step::{DECIDE_WITHIN_MS, SeasonStep, StepReply};
pub(crate) use table::Seasons;

use crate::ids::{HoldId, OrderId, PartnerId, SaleId};
use crate::payment_reference::PaymentReference;
use crate::rejection::{Packed, Rejection};
use crate::sale::Sale;
use crate::stored::Stored;

/// The most events of one season ticket.
pub const EVENTS_MAX: usize = 64;
/// The round that buys; later ones cancel.
pub const PURCHASE: u32 = 0;

/// A season ticket as one of its events knows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Season {
    pub terms: Terms,
    /// Empty in all events but the first.
    pub others: Vec<SaleId>,
    pub standing: Standing,
    /// The last round that this event has heard of.
    pub round: u32,
    pub stage: Stage,
    /// The reason why that round was called off. Only the first event knows it.
    pub refusal: Option<Refusal>,
    /// This event's share of a provider's payment; `None`: the partner has collected the money.
    pub share: Option<Share>,
    /// Each event's share that has not been promised back. Only the first event knows them.
    pub kept: Vec<(SaleId, i64)>,
    pub dispute: SeasonDispute,
}

/// The facts that all parts of a season ticket share.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Terms {
    pub first: SaleId,
    pub partner: PartnerId,
    pub hold: HoldId,
    pub payment: PaymentReference,
}

/// The result of the rounds that are decided.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Standing {
    Unsold,
    Sold,
    Cancelled,
}

/// The progress of the last round in one event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stage {
    /// The decision is awaited. `deadline_ms` is the one that a pinned hold gets back; 0 in a cancellation.
    Pinned {
        since_ms: u64,
        deadline_ms: u64,
    },
    /// The first event has decided, and does not know yet that all others have followed.
    Decided,
    AtRest,
}

/// An event's "no" to a round.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Refusal {
    pub event: SaleId,
    pub why: Rejection,
}

// It begins with an event ID, which is far too small to look like a marker.
stored!(Season: terms others standing round stage refusal share kept; added 9: dispute);
stored!(Terms: first partner hold payment);
stored!(Standing: 1 Unsold, 2 Sold, 3 Cancelled);
stored!(Stage: 1 Pinned { since_ms deadline_ms }, 2 Decided, 3 AtRest);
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

/// Checks the events of a new season ticket, and splits them.
pub(crate) fn first_and_others(events: &[SaleId]) -> Result<(SaleId, &[SaleId]), Rejection> {
    if events.len() > EVENTS_MAX {
        let max = EVENTS_MAX as u32;
        return Err(Rejection::TooMuchToKeep { max });
    }
    let mut sorted = events.to_vec();
    sorted.sort_unstable();
    match events {
        [first, others @ ..] if !others.is_empty() && sorted.is_sorted_by(|a, b| a < b) => {
            Ok((*first, others))
        }
        _ => Err(Rejection::EmptyHold),
    }
}

impl Season {
    /// Returns the record of an event that has pinned and sold nothing.
    pub(crate) fn unsold(terms: Terms) -> Season {
        Season {
            terms,
            others: Vec::new(),
            standing: Standing::Unsold,
            round: PURCHASE,
            stage: Stage::AtRest,
            refusal: None,
            share: None,
            kept: Vec::new(),
            dispute: SeasonDispute::default(),
        }
    }

    /// Returns the record at the beginning of a cancellation.
    pub(crate) fn pinned_for(self, round: u32, since_ms: u64) -> Season {
        Season {
            round,
            refusal: None,
            stage: Stage::Pinned {
                since_ms,
                deadline_ms: 0,
            },
            ..self
        }
    }

    /// Returns whether this is the record of the event that decides.
    pub fn is_first(&self) -> bool {
        !self.others.is_empty()
    }

    pub fn is_pinned(&self) -> bool {
        matches!(self.stage, Stage::Pinned { .. })
    }

    pub fn is_at_rest(&self) -> bool {
        self.stage == Stage::AtRest
    }

    /// Returns the refusal for a caller who has to go through the first event.
    fn elsewhere(&self) -> Rejection {
        Rejection::PartOfSeason {
            first_event_id: self.terms.first.0,
        }
    }
}

impl Sale {
    pub fn season(&self, order: OrderId) -> Option<&Season> {
        self.seasons.as_ref()?.get(order)
    }

    /// Finds a partner's season ticket in the event that decides it.
    pub fn season_of(&self, order: OrderId, partner: PartnerId) -> Result<&Season, Rejection> {
        match self.season(order) {
            None => Err(Rejection::UnknownOrder),
            Some(season) if season.terms.partner != partner => {
                Err(Rejection::OrderOfAnotherPartner)
            }
            Some(season) if !season.is_first() => Err(season.elsewhere()),
            Some(season) => Ok(season),
        }
    }
}
