//! The record that an order is part of a season ticket, which has one order in each of its events.
//!
//! The first event coordinates the purchase and each cancellation as a *round* of two-phase commit, during which the
//! parts are *pinned* (prepared). `packages::seasons` runs the rounds.

use onsale_core::ids::{HoldId, PartnerId, SaleId};
use onsale_core::payment_reference::PaymentReference;
use onsale_core::price::sum;
use onsale_core::rejection::Rejection;
use onsale_core::stored;

use crate::protocol::Refusal;

/// The status only moves forward, so duplicate and reordered updates are harmless.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum DisputeStatus {
    #[default]
    Undisputed,
    Open,
    Won,
    /// The whole payment was refunded outside Onsale. This reaches the events before the cancellation does, so that
    /// they do not treat it as a chargeback.
    Refunded,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SeasonDispute {
    pub status: DisputeStatus,
    /// The latest status that was announced to the other events.
    pub announced: DisputeStatus,
    /// In the first event, the refunds that other events asked for while the dispute was open.
    pub on_hold_for_others: i64,
}

stored!(DisputeStatus: 1 Undisputed, 2 Open, 3 Won, 4 Refunded);
stored!(SeasonDispute: status announced on_hold_for_others);

impl Season {
    pub(crate) fn is_refunded(&self) -> bool {
        self.dispute.status == DisputeStatus::Refunded
    }

    pub(crate) fn is_disputed(&self) -> bool {
        self.dispute.status == DisputeStatus::Open
    }

    /// Returns whether the other events must hear of a dispute now. Before the decision, they may not have their parts.
    pub(crate) fn has_dispute_to_announce(&self) -> bool {
        self.dispute.announced < self.dispute.status && !self.is_pinned()
    }

    /// Returns this event's share if it has a refund that it has not reported to the first event.
    pub fn unreported(&self) -> Option<Share> {
        self.share.filter(|share| share.left < share.reported)
    }

    /// Returns whether the first event may cancel the season ticket without first pinning the other parts.
    pub(crate) fn is_revocable(&self) -> bool {
        self.share.is_some() && self.standing != SeasonStatus::Unsold && self.is_idle()
    }

    /// Lowers an event's unrefunded share in `kept` to `left`, and returns the reduction. A share never rises, so a
    /// repeated or late report refunds nothing.
    pub(crate) fn lower_share(&mut self, event: SaleId, left: i64) -> i64 {
        let found = self.kept.iter_mut().find(|(id, _)| *id == event);
        found.map_or(0, |(_, share)| {
            let lower = left.max(0).min(*share);
            core::mem::replace(share, lower).saturating_sub(lower)
        })
    }

    /// Sets every event's share to 0, and returns their previous total.
    pub(crate) fn take_shares(&mut self) -> i64 {
        sum(self.kept.iter_mut().map(|(_, share)| share).map(core::mem::take))
    }

    /// Returns whether the first event has decided to take back every part under the refund tiers.
    pub fn is_returned(&self) -> bool {
        self.is_return && !self.is_pinned() && self.refusal.is_none()
    }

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
    pub(crate) fn redirect_to_coordinator(&self) -> Rejection {
        Rejection::PartOfSeason { first_event_id: self.terms.first.0 }
    }
}

/// One event's share of the payment, in minor units.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Share {
    /// This event's ID, stored here because a sale does not otherwise know it.
    pub event: SaleId,
    /// The amount that pays for the part's remaining tickets.
    pub left: i64,
    /// The lowest `left` that was reported to the first event.
    pub reported: i64,
}

stored!(Share: event left reported);

impl Share {
    pub(crate) fn new(event: SaleId, amount: i64) -> Share {
        Share { event, left: amount, reported: amount }
    }
}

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

// The encoding starts with an event ID, which is far too small to be mistaken for the marker of `dispute`.
stored!(Season: terms others [492: 1 is_return, 2 final_refunds, 3 lost_parts] standing round stage refusal share kept; added 9: dispute);
stored!(Terms: first partner hold payment);
stored!(SeasonStatus: 1 Unsold, 2 Sold, 3 Cancelled);
stored!(Stage: 1 Pinned { since_ms deadline_ms }, 2 Decided, 3 Settled);
