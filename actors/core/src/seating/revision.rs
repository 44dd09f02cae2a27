//! Fits the existing holds and orders into a revised venue or inventory, and tracks what is withdrawn from sale.
//!
//! The new seat states are built beside the old ones, so a preview and a refused command change nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::roles::Role;
use super::runs::{contains, seats_of, to_runs};
use super::{Seating, SoldNumber};
use crate::bounds::PINNED_MS;
use crate::change::SeatState;
use crate::ids::{HoldId, SeatRef};
use crate::inventory::Inventory;
use crate::outcome::{SeatRun, SeatRuns};
use crate::rejection::Rejection;
use crate::venue::Venue;
use crate::violation::InvariantReporter;

/// Retired seats, and the sections that are not open. Both are sorted.
#[derive(Clone, Debug, Default)]
pub(super) struct Withdrawn {
    seats: Vec<SeatRun>,
    seat_count: u32,
    sections: Arc<[u16]>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Owner {
    Order(SoldNumber),
    Hold(HoldId),
}

/// The seating after a revision. It may be installed only if `sections` is empty.
#[must_use]
pub struct RevisedSeating {
    /// Has the new seat states and roles, but no holds or orders.
    new: Seating,
    /// The new places of those whose places change.
    changed: BTreeMap<Owner, SeatRuns>,
    /// The holds and orders that do not fit, and the sections where they do not.
    pub obstacles: BTreeSet<Owner>,
    pub sections: BTreeSet<u16>,
    /// The capacity that each standing section needs, if it has less.
    pub overfull: BTreeMap<u16, u32>,
}

impl RevisedSeating {
    pub fn retired(&self) -> &[SeatRun] {
        &self.new.withdrawn.seats
    }

    fn refuse(&mut self, owner: Owner, section: u16) {
        self.obstacles.insert(owner);
        self.sections.insert(section);
    }

    /// Takes a run's places. Standing places are only added up, so that `refit` can say how many are needed.
    fn take(&mut self, run: SeatRun, state: SeatState) -> bool {
        let seats = &mut self.new.seats;
        if seats.general(run.section).is_some() {
            let needed = self.overfull.entry(run.section).or_default();
            *needed = needed.saturating_add(run.count.into());
        } else if !seats.all_in(run.section, run.first, run.count.into(), SeatState::Free) {
            return false;
        }
        seats.transition(run, SeatState::Free, state);
        true
    }
}

/// Returns the `seats` that are not among the `others`. Both are sorted.
pub fn without(seats: &[SeatRun], others: &[SeatRun]) -> Vec<SeatRun> {
    to_runs(&Vec::from_iter(seats_of(seats).filter(|seat| !contains(others, *seat))))
}

impl Seating {
    pub fn withdraw(&mut self, seats: &[SeatRun], sections: impl Iterator<Item = u16>) {
        let counts = seats.iter().map(|run| u32::from(run.count));
        *self.withdrawn = Withdrawn {
            seats: seats.to_vec(),
            seat_count: counts.fold(0, u32::saturating_add),
            sections: sections.collect(),
        };
    }

    pub fn retired_count(&self) -> u32 {
        self.withdrawn.seat_count
    }

    pub fn is_retired(&self, seat: SeatRef) -> bool {
        contains(&self.withdrawn.seats, seat)
    }

    pub(super) fn withdrawn_sections(&self) -> Arc<[u16]> {
        Arc::clone(&self.withdrawn.sections)
    }

    pub fn is_withdrawn(&self, section: u16) -> bool {
        self.withdrawn.sections.binary_search(&section).is_ok()
    }

    /// Counts the unsold places of the sections that are not open.
    pub(super) fn withdrawn_places(&self) -> u32 {
        if self.withdrawn.sections.is_empty() {
            return 0;
        }
        let pools = self.seats.layout.pools.iter().zip(&self.seats.tallies);
        let seated = pools.filter(|(pool, _)| self.is_withdrawn(pool.section));
        let standing = self.withdrawn.sections.iter().filter_map(|it| Some(self.seats.general(*it)?.free()));
        seated.map(|(_, [free, ..])| *free).chain(standing).fold(0, u32::saturating_add)
    }

    pub(super) fn check_retired(&self, claim: &mut InvariantReporter<'_>) {
        let mut seats = seats_of(&self.withdrawn.seats);
        let unblocked = seats.find(|seat| self.seats.state(*seat) != Some(SeatState::Blocked));
        claim("retired seats are blocked", unblocked.is_none(), format!("{unblocked:?}"));
    }

    /// Returns every order and hold with its places. Those of a cancelled order have the state `Free`.
    pub fn owners(&self) -> impl Iterator<Item = (Owner, &SeatRuns, SeatState)> {
        let orders = (0..).zip(self.sold.iter()).map(|(number, sold)| {
            let state = if sold.is_returned { SeatState::Free } else { SeatState::Sold };
            (Owner::Order(SoldNumber(number)), &sold.seats, state)
        });
        orders.chain(self.holds().map(|hold| (Owner::Hold(hold.id), &hold.seats, SeatState::Held)))
    }

    /// Places all holds and orders in `venue`, which has at least the current seats. `moved` replaces their places.
    pub fn refit(
        &self,
        venue: &Venue,
        inventory: &Inventory,
        retired: Vec<SeatRef>,
        blocked: &[SeatRef],
        moved: &BTreeMap<Owner, SeatRuns>,
    ) -> Result<RevisedSeating, Rejection> {
        let mut revised = RevisedSeating {
            new: self.unsold_copy(venue, inventory, retired, blocked)?,
            changed: BTreeMap::new(),
            obstacles: BTreeSet::new(),
            sections: BTreeSet::new(),
            overfull: BTreeMap::new(),
        };
        let plain = Inventory::default();
        let current = self.roles.as_ref().map_or(&plain, |roles| &roles.inventory);
        let has_new_roles = !inventory.has_same_tickets(current);
        for (owner, old, state) in self.owners() {
            let mut places = moved.get(&owner).unwrap_or(old).clone();
            if has_new_roles || places != *old {
                match self.carry_over(&revised.new, old, &places, state) {
                    Ok(carried) => places = carried,
                    Err(section) => revised.refuse(owner, section),
                }
            }
            // A transaction with other events has agreed on the places of a pinned hold.
            let is_frozen = places != *old
                && matches!(owner, Owner::Hold(id) if self.hold(id).is_some_and(|it| it.deadline_ms == PINNED_MS));
            for run in places.as_slice().iter().filter(|_| state != SeatState::Free) {
                if !revised.take(*run, state) || is_frozen {
                    revised.refuse(owner, run.section);
                }
            }
            if places != *old {
                revised.changed.insert(owner, places);
            }
        }
        for run in &self.occupied {
            revised.take(*run, SeatState::Sold);
        }
        self.find_overfull(&mut revised);
        if revised.sections.is_empty() {
            self.check_floors(&revised.new)?;
        }
        Ok(revised)
    }

    /// Returns a seating for the new venue in which only blocked and retired seats are taken.
    fn unsold_copy(
        &self,
        venue: &Venue,
        inventory: &Inventory,
        mut retired: Vec<SeatRef>,
        blocked: &[SeatRef],
    ) -> Result<Seating, Rejection> {
        let new = Seating::new(venue, self.rules.clone(), self.hash_seed);
        let mut new = new.map_err(|_| Rejection::RulesInvalid)?;
        new.set_roles(new.check_inventory(inventory, venue)?);
        retired.extend(seats_of(&self.withdrawn.seats));
        retired.sort_unstable();
        retired.dedup();
        let mut off_sale = [&retired, blocked].concat();
        off_sale.iter().try_for_each(|seat| new.seats.check_seat(*seat))?;
        for section in 0..self.seats.layout.sections.len() as u16 {
            for (first, count) in self.seats.runs_in(section, SeatState::Blocked) {
                off_sale.extend((first..first.saturating_add(count)).map(|seat| SeatRef { section, seat }));
            }
        }
        off_sale.sort_unstable();
        off_sale.dedup();
        new.transition_all(&to_runs(&off_sale), SeatState::Free, SeatState::Blocked);
        new.withdraw(&to_runs(&retired), core::iter::empty());
        Ok(new)
    }

    fn role(&self, section: u16) -> &Role {
        self.roles.as_ref().map_or(&Role::Plain, |roles| roles.role(section))
    }

    /// Returns the places that make up the same tickets under the roles of `new`, or a section where none do. A pass
    /// may gain days. `old` has the places before any move.
    fn carry_over(&self, new: &Seating, old: &SeatRuns, places: &SeatRuns, state: SeatState) -> Result<SeatRuns, u16> {
        let (heads, trip) = (self.primary_places(places), self.trip_of(places));
        let runs = heads.as_slice();
        let changed = runs.iter().find(|run| self.role(run.section) != new.role(run.section));
        let section = changed.or(runs.first()).map_or(0, |run| run.section);
        let expanded = new.roles.as_ref().map_or_else(|| runs.to_vec(), |roles| roles.expand(runs, trip));
        let carried = new.normalize(&expanded).map_err(|_| section)?;
        if new.primary_places(&carried) != heads {
            return Err(section);
        }
        if state == SeatState::Free {
            return Ok(carried);
        }
        // Add-ons that were bought later depend on tickets in another order.
        let is_self_contained = self.check_valid_combination(old).is_ok();
        // A pass must keep its days, and a trip its legs. Other roles may change if the tickets can be validated on
        // their own below. If not, a role must stay the same, except that an add-on may accept more tickets.
        let keeps_meaning = |run: &SeatRun| match (self.role(run.section), new.role(run.section)) {
            (Role::Pass { includes: old }, Role::Pass { includes }) => old.iter().all(|it| includes.contains(it)),
            (Role::Leg { .. }, Role::Leg { .. }) => {
                let head = SeatRef { section: run.section, seat: run.first };
                self.ticket_places(head, trip) == new.ticket_places(head, trip)
            }
            (Role::Pass { .. } | Role::Leg { .. }, _) | (_, Role::Pass { .. } | Role::Leg { .. }) => false,
            _ if is_self_contained => true,
            (Role::AddOn { with: old }, Role::AddOn { with }) => {
                with.is_empty() || !old.is_empty() && old.iter().all(|it| with.contains(it) || !new.has_places(*it))
            }
            (old, role) => old == role,
        };
        let is_valid = !is_self_contained || new.check_valid_combination(&carried).is_ok();
        if is_valid && runs.iter().all(keeps_meaning) { Ok(carried) } else { Err(section) }
    }

    /// Returns whether a section has a place that is not retired.
    fn has_places(&self, section: u16) -> bool {
        if let Some(general) = self.seats.general(section) {
            return general.capacity > 0;
        }
        let seats = (0..).map(|seat| SeatRef { section, seat });
        seats.take_while(|seat| self.seats.state(*seat).is_some()).any(|seat| !self.is_retired(seat))
    }

    fn find_overfull(&self, revised: &mut RevisedSeating) {
        let RevisedSeating { new, changed, obstacles, sections, overfull } = revised;
        overfull.retain(|section, needed| new.seats.general(*section).is_some_and(|it| it.capacity < *needed));
        if overfull.is_empty() {
            return;
        }
        sections.extend(overfull.keys());
        for (owner, places, state) in self.owners() {
            let mut runs = changed.get(&owner).unwrap_or(places).as_slice().iter();
            if state != SeatState::Free && runs.any(|run| overfull.contains_key(&run.section)) {
                obstacles.insert(owner);
            }
        }
    }

    /// Refuses to take away places that the channels' guaranteed minimums still need.
    fn check_floors(&self, new: &Seating) -> Result<(), Rejection> {
        let unused = self.rules.channels.iter().map(|it| it.floor.saturating_sub(self.channel_used(it.channel)));
        let promised = unused.fold(0, u32::saturating_add);
        if new.available_admissions() < promised.min(self.available_admissions()) {
            return Err(Rejection::RulesInvalid);
        }
        Ok(())
    }

    /// Returns the holds and paid orders whose places `install` changes, with their new number of places.
    pub fn changed_owners(&self, revised: &RevisedSeating) -> Vec<(Owner, u32)> {
        let live = revised.changed.iter().filter(|(owner, _)| match owner {
            Owner::Order(number) => self.sold(*number).is_some_and(|it| !it.is_returned),
            Owner::Hold(_) => true,
        });
        live.map(|(owner, places)| (*owner, places.seats())).collect()
    }

    pub fn install(&mut self, RevisedSeating { new, changed, .. }: RevisedSeating) {
        self.lent.retain(|seat| !new.is_retired(*seat));
        self.purposes.forget(&Vec::from_iter(seats_of(&new.withdrawn.seats)));
        (self.seats, self.roles) = (new.seats, new.roles);
        for (owner, places) in changed {
            let stored = match owner {
                Owner::Order(number) => self.sold.get_mut(number.0 as usize).map(|it| &mut it.seats),
                Owner::Hold(id) => self.holds.get_mut(id.0).map(|it| &mut it.hold.seats),
            };
            if let Some(stored) = stored {
                *stored = places;
            }
        }
        let paid = self.sold.iter().filter(|sold| !sold.is_returned);
        let tickets = paid.map(|sold| self.tickets_in(&sold.seats)).fold(0, u32::saturating_add);
        self.sold_extra = self.seats_in(SeatState::Sold).saturating_sub(tickets);
        self.recount_usage();
    }
}
