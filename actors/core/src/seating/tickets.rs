//! Groups the places of a hold or order into tickets. A multi-day pass or a trip is one ticket with several places.
//!
//! Each ticket has a *head*: the place by which it is priced, listed and admitted. A pass's head is its place in the
//! pass's own section, and a trip's head is its seat on the first leg. Any other place is its own head. All trips in
//! one hold have the same stops.

use std::borrow::Cow;

use crate::ids::SeatRef;
use crate::inventory::Trip;
use crate::outcome::{SeatRun, SeatRuns};
use crate::rejection::Rejection;
use crate::seating::Seating;
use crate::seating::roles::{Role, SectionRoles};

/// How much a set of places counts towards limits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LimitUsage {
    /// Counts towards buyer limits and waiting-room passes. Excludes add-ons.
    pub tickets: u32,
    /// Counts towards channel quotas. A pass counts as the places that it includes, and add-ons are excluded.
    pub places: u32,
}

impl LimitUsage {
    /// Returns the usage of ordinary seats, each of which is one ticket.
    #[inline]
    pub fn from_seats(seats: u32) -> LimitUsage {
        LimitUsage { tickets: seats, places: seats }
    }
}

fn count<'a>(runs: impl Iterator<Item = &'a SeatRun>) -> u32 {
    runs.fold(0, |sum, run| sum.saturating_add(run.count.into()))
}

impl SectionRoles {
    /// Returns the trip that the sorted runs cover, if any.
    pub fn trip_of(&self, runs: &[SeatRun]) -> Option<Trip> {
        let legs = runs.iter().filter_map(|run| match self.role(run.section) {
            Role::Leg { leg, .. } => Some(*leg),
            _ => None,
        });
        Some(Trip { from: legs.clone().min()?, to: legs.max()?.saturating_add(1) })
    }

    /// Returns the heads among sorted runs.
    pub fn primary_places(&self, runs: &[SeatRun]) -> Vec<SeatRun> {
        let from = self.trip_of(runs).map(|trip| trip.from);
        let mut heads = runs.to_vec();
        heads.retain(|run| match self.role(run.section) {
            Role::Leg { leg, .. } => Some(*leg) == from,
            _ => true,
        });
        // The places that a pass includes are not tickets of their own, so deduct them. With 2 weekend passes and 3
        // Saturday places, 1 Saturday ticket remains.
        for pass in runs {
            let Role::Pass { includes } = self.role(pass.section) else {
                continue;
            };
            for section in includes {
                let mut owed = pass.count;
                for run in heads.iter_mut().filter(|run| run.section == *section) {
                    let taken = owed.min(run.count);
                    run.count = run.count.saturating_sub(taken);
                    owed = owed.saturating_sub(taken);
                }
            }
        }
        heads.retain(|run| run.count > 0);
        heads
    }

    /// Returns the sections in which a ticket has a place: that of its head, and then the others.
    pub fn sections_of(&self, head: u16, trip: Option<Trip>) -> Vec<u16> {
        match (self.role(head), trip) {
            (Role::Pass { includes }, _) => [&[head], includes.as_slice()].concat(),
            (Role::Leg { coach, .. }, Some(Trip { from, to })) => {
                let legs = self.coach(*coach).get(usize::from(from)..usize::from(to));
                legs.unwrap_or_default().to_vec()
            }
            _ => vec![head],
        }
    }

    /// Returns all places of the tickets with these heads, unsorted.
    pub(super) fn expand(&self, heads: &[SeatRun], trip: Option<Trip>) -> Vec<SeatRun> {
        let of_head = |head: &SeatRun| {
            let head = *head;
            self.sections_of(head.section, trip).into_iter().map(move |section| SeatRun { section, ..head })
        };
        heads.iter().flat_map(of_head).collect()
    }

    pub fn is_add_on(&self, section: u16) -> bool {
        matches!(self.role(section), Role::AddOn { .. })
    }

    #[cold]
    fn limit_usage(&self, runs: &[SeatRun]) -> LimitUsage {
        let heads = self.primary_places(runs);
        let is_counted = |run: &&SeatRun| !matches!(self.role(run.section), Role::Pass { .. } | Role::AddOn { .. });
        LimitUsage {
            tickets: count(heads.iter().filter(|run| !self.is_add_on(run.section))),
            places: count(runs.iter().filter(is_counted)),
        }
    }

    /// Returns whether a ticket allows an add-on. `with` lists the qualifying sections, and is empty for all.
    fn qualifies(&self, section: u16, with: &[u16]) -> bool {
        !self.is_add_on(section) && (with.is_empty() || with.contains(&section))
    }

    /// Checks that tables are complete, and that each add-on beyond the `spare` ones has a matching ticket.
    fn check_heads(&self, heads: &[SeatRun], spare: impl Fn(u16) -> u32) -> Result<(), Rejection> {
        for run in heads {
            let section = run.section;
            match self.role(section) {
                Role::Tables(tables) => {
                    // The run must begin where a table begins, and end where one ends.
                    let begins = tables.binary_search_by_key(&run.first, |table| table.first);
                    if begins.is_err() || tables.binary_search_by_key(&run.end(), SeatRun::end).is_err() {
                        return Err(Rejection::NotWhole { section });
                    }
                }
                Role::AddOn { with } => {
                    let tickets = count(heads.iter().filter(|it| self.qualifies(it.section, with)));
                    if u32::from(run.count) > tickets.saturating_add(spare(section)) {
                        return Err(Rejection::AdditionAlone { section });
                    }
                }
                Role::Plain | Role::Pass { .. } | Role::Leg { .. } => {}
            }
        }
        Ok(())
    }
}

impl Seating {
    /// Returns the head of each ticket, in seat order.
    #[inline]
    pub fn primary_places<'a>(&self, places: &'a SeatRuns) -> Cow<'a, SeatRuns> {
        match &self.roles {
            None => Cow::Borrowed(places),
            Some(roles) => Cow::Owned(SeatRuns::from_slice(&roles.primary_places(places.as_slice()))),
        }
    }

    /// Counts the tickets, including add-ons, which also have a price and a code.
    pub fn tickets_in(&self, places: &SeatRuns) -> u32 {
        self.primary_places(places).seats()
    }

    #[inline]
    pub fn limit_usage(&self, places: &SeatRuns) -> LimitUsage {
        match &self.roles {
            None => LimitUsage::from_seats(places.seats()),
            Some(roles) => roles.limit_usage(places.as_slice()),
        }
    }

    pub fn trip_of(&self, places: &SeatRuns) -> Option<Trip> {
        self.roles.as_ref()?.trip_of(places.as_slice())
    }

    /// Returns the hold's `trip` if `section` is a leg, and `None` for other tickets such as add-ons.
    pub fn trip_in(&self, section: u16, trip: Option<Trip>) -> Option<Trip> {
        let roles = self.roles.as_ref()?;
        trip.filter(|_| matches!(roles.role(section), Role::Leg { .. }))
    }

    /// Returns the section of the last leg of a ticket's trip, or `section` itself if it has no trip.
    pub fn last_section(&self, section: u16, trip: Option<Trip>) -> u16 {
        let on_trip = self.roles.as_ref().zip(self.trip_in(section, trip));
        let last = on_trip.and_then(|(roles, trip)| roles.sections_of(section, Some(trip)).pop());
        last.unwrap_or(section)
    }

    /// Returns the multiple of the list price that a ticket costs.
    pub fn fare(&self, section: u16, trip: Option<Trip>) -> u16 {
        let line = self.roles.as_ref().and_then(|roles| roles.inventory.line.as_ref());
        let fare = line.zip(self.trip_in(section, trip));
        fare.map_or(1, |(line, trip)| line.fare(trip))
    }

    /// Returns all places of one ticket, its head first.
    pub fn ticket_places(&self, head: SeatRef, trip: Option<Trip>) -> Vec<SeatRef> {
        let Some(roles) = &self.roles else {
            return vec![head];
        };
        roles.sections_of(head.section, trip).into_iter().map(|section| SeatRef { section, ..head }).collect()
    }

    /// Checks that the sorted places form a valid hold or order on their own.
    pub fn check_valid_combination(&self, places: &SeatRuns) -> Result<(), Rejection> {
        self.check_combination(places, &[])
    }

    /// Also accepts the `spare` add-ons, by section, whose tickets are in other orders.
    pub fn check_combination(&self, places: &SeatRuns, spare: &[(u16, u32)]) -> Result<(), Rejection> {
        self.check_with_spare(places, |wanted| {
            spare.iter().find(|(section, _)| *section == wanted).map_or(0, |(_, count)| *count)
        })
    }

    /// Checks that the sorted places are whole tickets and tables, with any number of add-ons.
    pub fn check_whole(&self, places: &SeatRuns) -> Result<(), Rejection> {
        self.check_with_spare(places, |_| u32::MAX)
    }

    fn check_with_spare(&self, places: &SeatRuns, spare: impl Fn(u16) -> u32) -> Result<(), Rejection> {
        let Some(roles) = &self.roles else {
            return Ok(());
        };
        self.check_complete(places)?;
        roles.check_heads(&roles.primary_places(places.as_slice()), spare)
    }

    /// Returns whether a section is sold place by place: it is no pass, add-on, table or leg, and is not withdrawn.
    pub fn is_ordinary(&self, section: u16) -> bool {
        !self.is_withdrawn(section)
            && self.roles.as_ref().is_none_or(|roles| matches!(roles.role(section), Role::Plain))
    }

    pub fn is_add_on(&self, section: u16) -> bool {
        self.roles.as_ref().is_some_and(|roles| roles.is_add_on(section))
    }

    /// Returns each add-on's section, with its qualifying tickets less its own. `tickets` has each ticket's section.
    pub fn add_on_balances(&self, tickets: &[u16]) -> Vec<(u16, i64)> {
        let Some(roles) = &self.roles else {
            return Vec::new();
        };
        let balances = roles.inventory.additions.iter().map(|add_on| {
            let allowed = tickets.iter().filter(|it| roles.qualifies(**it, &add_on.with));
            let taken = tickets.iter().filter(|it| **it == add_on.section);
            (add_on.section, (allowed.count() as i64).saturating_sub(taken.count() as i64))
        });
        balances.collect()
    }

    /// Returns the heads, followed by the other places of their tickets.
    pub fn complete_places(&self, heads: &[SeatRun], trip: Option<Trip>) -> Vec<SeatRun> {
        let (mut firsts, mut others) = (Vec::new(), Vec::new());
        for head in heads {
            let all = self.roles.as_ref().map_or(vec![*head], |roles| roles.expand(&[*head], trip));
            let mut all = all.into_iter();
            firsts.extend(all.next());
            others.extend(all);
        }
        [firsts, others].concat()
    }

    /// Checks that every ticket among sorted places has all its places.
    pub(super) fn check_complete(&self, places: &SeatRuns) -> Result<(), Rejection> {
        let (Some(roles), runs) = (&self.roles, places.as_slice()) else {
            return Ok(());
        };
        // Expanding the heads must reproduce the places exactly.
        let expected = roles.expand(&roles.primary_places(runs), roles.trip_of(runs));
        let expected = self.seats.normalize(&expected)?;
        // Find a run that is in only one of the two lists, so that the rejection can name its section.
        let mut all = expected.iter().chain(runs);
        let mismatch = all.find(|run| {
            let is_in = |runs: &[SeatRun]| {
                let at = runs.binary_search_by_key(&(run.section, run.first), |other| (other.section, other.first));
                at.is_ok_and(|at| runs.get(at) == Some(*run))
            };
            !is_in(&expected) || !is_in(runs)
        });
        mismatch.map_or(Ok(()), |run| Err(Rejection::NotWhole { section: run.section }))
    }

    /// Checks that each place is a ticket that can be sold and returned on its own.
    pub fn check_single(&self, places: &SeatRuns) -> Result<(), Rejection> {
        let roles = self.roles.as_ref();
        let mut sections = places.as_slice().iter().map(|run| run.section);
        let is_composed = |section: &u16| roles.is_some_and(|roles| *roles.role(*section) != Role::Plain);
        sections.find(is_composed).map_or(Ok(()), |section| Err(Rejection::NotWhole { section }))
    }
}
