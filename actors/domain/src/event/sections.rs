//! What has changed in an event's plan since it was created: its revisions, and the status of each section.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use onsale_core::ids::{OrderId, SeatRef};
use onsale_core::outcome::SeatRun;
use onsale_core::stored;

use crate::event::policy::Policy;
use crate::sale::Sale;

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

stored!(SectionStatus: 1 Open, 2 Closed, 3 Cancelled, 4 Retired);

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

stored!(PlanState: revisions layout retired statuses places_max former_categories to_refund refunded);

impl PlanState {
    pub fn status(&self, section: u16) -> SectionStatus {
        self.statuses.get(&section).copied().unwrap_or_default()
    }

    /// Returns the sections with a status other than `Open`.
    pub fn sections(&self, status: SectionStatus) -> impl Iterator<Item = u16> {
        self.statuses.iter().filter(move |(_, it)| **it == status).map(|(section, _)| *section)
    }

    /// Returns the sorted seats that are not retired.
    pub fn without_retired(&self, seats: &[SeatRun]) -> Vec<SeatRun> {
        onsale_core::seating::without(seats, &self.retired)
    }

    /// Returns the category that a place had at `at_ms`, if that has changed since.
    pub(crate) fn former_category(&self, place: SeatRef, at_ms: u64) -> Option<u16> {
        let mut later = self.former_categories.range((place, at_ms)..=(place, u64::MAX));
        later.next().map(|(_, category)| *category)
    }
}

impl Sale {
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
        closed.map(|(section, _)| *section).filter(|it| self.seating.is_seated(*it) || self.slot(*it).is_none())
    }

    pub fn retired_seats(&self) -> &[SeatRun] {
        &self.extensions.plan.retired
    }
}

impl Policy {
    pub(crate) fn sells_add_ons_in(&self, section: u16) -> bool {
        self.inventory().additions.iter().any(|addition| addition.section == section)
    }
}
