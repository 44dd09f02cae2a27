//! A point-in-time copy of a sale's seats and holds, from which a snapshot is written.

use std::sync::Arc;

use crate::collections::{ChunkedVec, Slab};
use crate::hold::Hold;
use crate::outcome::{SeatRun, SeatRuns};
use crate::rules::SaleRules;
use crate::seating::purposes::Purposes;
use crate::seating::roles::SectionRoles;
use crate::seating::{EndedHold, HoldEntry, Purpose, Seating, SectionPlanes, SoldNumber, SoldSeats};

#[derive(Clone, Debug)]
pub struct SeatingImage {
    rules: SaleRules,
    /// The bitmaps of seat states in each section.
    planes: Vec<SectionPlanes>,
    holds: Slab<HoldEntry>,
    sold: ChunkedVec<SoldSeats>,
    ended: Vec<EndedHold>,
    purposes: Purposes,
    roles: Option<Arc<SectionRoles>>,
}

impl Seating {
    pub fn image(&self) -> SeatingImage {
        let sections = 0..self.seats.layout.sections.len() as u16;
        SeatingImage {
            rules: self.rules.clone(),
            planes: sections.filter_map(|section| self.seats.planes(section)).collect(),
            holds: self.holds.slab(),
            sold: self.sold.clone(),
            ended: self.ended.iter().collect(),
            purposes: self.purposes.clone(),
            roles: self.roles.clone(),
        }
    }
}

impl SeatingImage {
    pub fn rules(&self) -> &SaleRules {
        &self.rules
    }

    pub fn planes(&self) -> &[SectionPlanes] {
        &self.planes
    }

    pub fn ended(&self) -> &[EndedHold] {
        &self.ended
    }

    pub fn purposes(&self) -> &[Purpose] {
        self.purposes.all()
    }

    pub fn sold(&self, number: SoldNumber) -> Option<&SoldSeats> {
        self.sold.get(number.0 as usize)
    }

    /// See `Seating::primary_places`.
    pub fn primary_places(&self, places: &SeatRuns) -> Vec<SeatRun> {
        let runs = places.as_slice();
        self.roles.as_ref().map_or_else(|| runs.to_vec(), |roles| roles.primary_places(runs))
    }

    /// Returns the number of active and ended holds.
    pub fn rows(&self) -> usize {
        self.holds.len().saturating_add(self.ended.len())
    }

    /// Returns the holds in expiry order: by deadline, then by ID.
    pub fn holds(&self) -> Vec<Hold> {
        let entries = self.holds.iter().flatten();
        let mut holds: Vec<&Hold> = entries.map(|(_, entry)| &entry.hold).collect();
        holds.sort_unstable_by_key(|hold| (hold.deadline_ms, hold.id));
        holds.into_iter().cloned().collect()
    }
}
