//! What has changed in an event's plan since it was created: revisions, and closed or cancelled sections.
//!
//! Indices of sections, seats and categories only grow. A *retired* seat keeps its index and stays blocked for good.

mod cancellation;

pub use cancellation::{CancelledOrder, StatusPreview};

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use crate::PriceList;
use crate::ids::{HoldId, OrderId, SeatRef};
use crate::options::EventOptions;
use crate::outcome::SeatRun;
use crate::policy::Policy;
use crate::sale::Sale;
use crate::stored::Stored as _;
use crate::venue::{Attributes, RowPlan, SeatPlan, SectionPlan, Venue};

/// The argument of `RevisePlan`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PlanRevision {
    /// The plan version on which the revision is based.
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
    pub moves: Option<crate::reseating::TicketMoves>,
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

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum SectionStatus {
    #[default]
    Open,
    /// It is off sale. Its tickets stay valid, and its holds can be paid.
    Closed,
    /// It is off sale for good, and its tickets are refunded.
    Cancelled,
    /// A revision has removed it.
    Retired,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PlanState {
    /// A hash of each revision's layout. It tells apart the revisions that a restore has given the same version.
    pub revisions: Vec<u64>,
    /// Empty until the first revision.
    pub layout: Arc<Vec<u8>>,
    /// Sorted.
    pub retired: Vec<SeatRun>,
    /// The sections that are not open.
    pub statuses: BTreeMap<u16, SectionStatus>,
    /// The most places that the venue has had, so that the idempotency table never shrinks.
    pub places_max: u32,
    /// The category that a held or sold place had up to a log time.
    pub former_categories: Arc<BTreeMap<(SeatRef, u64), u16>>,
    /// The orders whose tickets in cancelled sections have yet to be refunded.
    pub to_refund: BTreeSet<OrderId>,
    /// The orders that were refunded for that reason, each with the log time.
    pub refunded: BTreeSet<(OrderId, u64)>,
}

stored!(PlanRevision: replaces venue layout retired_seats retired_sections blocked prices policy moves);
stored!(NewPrices: replaces list);
stored!(NewPolicy: replaces policy options);
stored!(SectionStatus: 1 Open, 2 Closed, 3 Cancelled, 4 Retired);
stored!(PlanState: revisions layout retired statuses places_max former_categories to_refund refunded);
stored!(PriceList: list source);
stored!(Venue: sections);
stored!(SectionPlan: 1 Seated { focal_x focal_y rows }, 2 General { capacity category });
stored!(RowPlan: seats);
stored!(SeatPlan: x y category attributes aisle_after);

stored_as! {
    i32: |n| n.to_le_bytes(), Some(i32::from_le_bytes(n));
    Attributes: |flags| flags.0, Some(Attributes(flags));
}

impl PlanState {
    pub fn status(&self, section: u16) -> SectionStatus {
        self.statuses.get(&section).copied().unwrap_or_default()
    }

    /// Returns the sections with a status other than `Open`.
    pub fn sections(&self, status: SectionStatus) -> impl Iterator<Item = u16> {
        let found = self.statuses.iter().filter(move |(_, it)| **it == status);
        found.map(|(section, _)| *section)
    }

    /// Returns the sorted seats that are not retired.
    pub fn without_retired(&self, seats: &[SeatRun]) -> Vec<SeatRun> {
        crate::seating::without(seats, &self.retired)
    }

    /// Returns the category that a place had at `at_ms`, if that has changed since.
    pub(crate) fn former_category(&self, place: SeatRef, at_ms: u64) -> Option<u16> {
        let mut later = self.former_categories.range((place, at_ms)..=(place, u64::MAX));
        later.next().map(|(_, category)| *category)
    }
}

impl Sale {
    pub fn plan_version(&self) -> u32 {
        self.extensions.plan.revisions.len() as u32
    }

    /// Returns the packed seat map of the latest revision.
    pub fn revised_layout(&self) -> Option<&Arc<Vec<u8>>> {
        (self.plan_version() > 0).then_some(&self.extensions.plan.layout)
    }

    pub fn section_status(&self, section: u16) -> SectionStatus {
        self.extensions.plan.status(section)
    }

    /// Returns whether a seat, or the section of a standing place, is retired.
    pub fn is_retired(&self, place: SeatRef) -> bool {
        self.seating.is_retired(place) || self.section_status(place.section) == SectionStatus::Retired
    }

    /// Returns the sections that are closed or cancelled, apart from time slots without seats.
    pub fn closed_sections(&self) -> impl Iterator<Item = u16> {
        let closed = self.extensions.plan.statuses.iter().filter(|(_, it)| **it != SectionStatus::Retired);
        closed
            .map(|(section, _)| *section)
            .filter(|it| self.seating.is_seated(*it) || self.after_sale.timetable.slot(*it).is_none())
    }

    pub fn retired_seats(&self) -> &[SeatRun] {
        &self.extensions.plan.retired
    }

    /// Identifies the current policy with its options.
    pub fn policy_fingerprint(&self) -> u64 {
        xxh3_64_with_seed(&self.policy().to_bytes(), xxh3_64(&self.options().to_bytes()))
    }

    /// Returns the category of a held or sold place that was priced at `at_ms`.
    pub fn category_at(&self, place: SeatRef, at_ms: u64) -> u16 {
        let former = self.extensions.plan.former_category(place, at_ms);
        former.unwrap_or_else(|| self.category(place))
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
