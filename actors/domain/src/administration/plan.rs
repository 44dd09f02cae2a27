//! What has changed in an event's plan since it was created: revisions, and closed or cancelled sections.
//!
//! Indices of sections, seats and categories only grow. A *retired* seat keeps its index and stays blocked for good.

mod cancellation;
pub mod reseating;
mod revise_plan;
mod set_section_status;

use std::collections::BTreeSet;
use std::sync::Arc;

pub use cancellation::{CancelledOrder, StatusPreview};
use onsale_core::ids::{HoldId, OrderId, SeatRef};
use onsale_core::orders::PriceList;
use onsale_core::stored;
use onsale_core::stored::Stored as _;
use onsale_core::ticket::Ticket;
use onsale_core::venue::Venue;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use crate::event::options::EventOptions;
use crate::event::policy::Policy;
use crate::event::sections::{PlanState, SectionStatus};
use crate::sale::Sale;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PlanRevision {
    pub replaces: u32,
    pub venue: Venue,
    /// The packed seat map, which the domain stores but does not read.
    pub layout: Arc<Vec<u8>>,
    /// Seats and sections stay retired, whether they are listed again or not.
    pub retired_seats: Vec<SeatRef>,
    /// A standing section among these has the capacity 0.
    pub retired_sections: Vec<u16>,
    /// New seats that start blocked.
    pub blocked: Vec<SeatRef>,
    pub prices: Option<NewPrices>,
    pub policy: Option<NewPolicy>,
    pub moves: Option<reseating::TicketMoves>,
    /// Needs `Feature::ChangedTickets`.
    pub new_names: NewNames,
}

/// The existing sections and seats that a revision's layout names differently.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NewNames {
    pub sections: BTreeSet<u16>,
    pub seats: BTreeSet<SeatRef>,
}

impl NewNames {
    pub fn is_empty(&self) -> bool {
        self.sections.is_empty() && self.seats.is_empty()
    }

    /// Returns whether a ticket shows one of them. A trip shows only its first and its last leg.
    pub(crate) fn renames(&self, ticket: &Ticket) -> bool {
        self.seats.contains(&ticket.place)
            || self.sections.contains(&ticket.place.section)
            || self.sections.contains(&ticket.last_section)
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewPrices {
    /// The version of the current price list, or 0 if there is none.
    pub replaces: u32,
    pub list: Arc<PriceList>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewPolicy {
    /// The value of `Sale::policy_fingerprint`.
    pub replaces: u64,
    pub policy: Arc<Policy>,
    pub options: Arc<EventOptions>,
}

/// The orders and holds that would lose a place in a revision, or whose tickets would change their meaning.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Conflicts {
    pub orders: Vec<OrderId>,
    pub holds: Vec<HoldId>,
    pub sections: Vec<u16>,
    /// The standing sections that would be too small, each with the capacity that it needs.
    pub overfull: Vec<(u16, u32)>,
}

impl Conflicts {
    pub fn is_empty(&self) -> bool {
        self.sections.is_empty() && self.orders.is_empty() && self.holds.is_empty()
    }
}

stored!(PlanRevision: replaces venue layout [990: 1 new_names] retired_seats retired_sections blocked prices policy moves);
stored!(NewNames: sections seats);
stored!(NewPrices: replaces list);
stored!(NewPolicy: replaces policy options);

impl Sale {
    pub fn plan_version(&self) -> u32 {
        self.extensions.plan.revisions.len() as u32
    }

    /// Returns the packed seat map of the latest revision.
    pub fn revised_layout(&self) -> Option<&Arc<Vec<u8>>> {
        (self.plan_version() > 0).then_some(&self.extensions.plan.layout)
    }

    pub fn policy_fingerprint(&self) -> u64 {
        xxh3_64_with_seed(&self.policy().to_bytes(), xxh3_64(&self.options().to_bytes()))
    }

    pub(crate) fn plan_mut(&mut self) -> &mut PlanState {
        Arc::make_mut(&mut self.extensions.plan)
    }

    /// Updates what is derived from the plan's state. Call `index_entry` afterwards.
    pub(crate) fn index_plan(&mut self) {
        let plan = &self.extensions.plan;
        self.idempotency.grow(plan.places_max);
        self.seating.withdraw(&plan.retired, plan.statuses.keys().copied());
        self.has_cancelled_sections = plan.sections(SectionStatus::Cancelled).next().is_some();
    }

    /// Forgets the orders of a test sale. Its cancelled sections are merely closed, so that staff can reopen them.
    pub(crate) fn reset_plan(&mut self) {
        let plan = self.plan_mut();
        plan.to_refund.clear();
        plan.refunded.clear();
        for status in plan.statuses.values_mut().filter(|it| **it == SectionStatus::Cancelled) {
            *status = SectionStatus::Closed;
        }
        self.has_cancelled_sections = false;
    }
}
