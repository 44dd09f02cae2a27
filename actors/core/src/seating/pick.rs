//! Picks the seats for each *line* of a hold request: chosen seats, best available seats or standing places. Each line
//! takes its part of the flat lists of seats and sections, and its seats are reserved while later lines are picked.
//! Either every line succeeds or nothing changes. `planted` switches on a deliberate bug for mutation tests.

pub(crate) mod composed;
mod trip;

use crate::bugs::{Bug, planted};
use crate::change::SeatState;
use crate::features::Feature;
use crate::hold_request::{HoldLine, PlaceHold};
use crate::ids::{ChannelId, SeatRef};
use crate::outcome::{SeatRun, SeatRuns};
use crate::rejection::Rejection;
use crate::seating::Seating;
use crate::seating::best_available::{SeatFilter, SplitPlan};
use crate::seating::runs::{check_distinct, push_seats};
use crate::seating::seats::{Seats, Section};

/// The temporary state of earlier lines' seats. With `Held`, a `SoldOut` rejection would report this request's own
/// seats as ones that may become available again.
const RESERVED: SeatState = SeatState::Sold;

#[derive(Clone, Debug, Default)]
pub struct Scratch {
    picked: Vec<SeatRun>,
    /// How many runs of `picked` are already marked as `RESERVED`.
    pub reserved: usize,
    sorted: Vec<SeatRef>,
    sections: Vec<u16>,
}

/// The terms of a hold that do not depend on which seats are free.
pub struct Terms {
    pub seats: u32,
    pub ttl_ms: u32,
}

/// Proof that `Scratch` contains picked seats, which must be either held or released.
#[must_use]
pub struct Picked(());

/// For each line, the categories in which its ticket types are not sold. Empty if there are no restrictions.
#[derive(Debug, Default)]
pub struct ClosedCategories(pub Vec<Vec<u16>>);

impl ClosedCategories {
    fn of_line(&self, line: usize) -> &[u16] {
        self.0.get(line).map_or(&[], Vec::as_slice)
    }
}

/// The result of a best-available search.
enum Offer {
    Together(SeatRun),
    Apart(SplitPlan),
}

/// Requested seats that are unavailable. See `Rejection::SeatTaken` for the fields.
struct Conflicts {
    first_at: u32,
    seat: SeatRef,
    count: u16,
    mask: u64,
}

impl Conflicts {
    fn add(&mut self, at: u32) {
        self.count = self.count.saturating_add(1);
        let offset = at.saturating_sub(self.first_at);
        self.mask |= 1_u64.checked_shl(offset).unwrap_or(0);
    }
}

impl Seating {
    /// Runs the checks on a hold request that do not depend on seat availability.
    #[inline]
    pub fn check_terms(&mut self, params: &PlaceHold<'_>, channel: ChannelId, now_ms: u64) -> Result<Terms, Rejection> {
        if self.holds.contains(params.hold.0) {
            return Err(Rejection::HoldIdInUse);
        }
        let seats = requested_seats(params)?;
        let max = self.rules.hold_seats_max;
        if seats > max {
            return Err(Rejection::TooManySeats { asked: seats, max });
        }
        let ttl_ms = match params.ttl_ms {
            0 => self.default_ttl_ms(channel),
            ttl_ms => ttl_ms,
        };
        if ttl_ms > self.rules.hold_lifetime_max_ms {
            let lifetime_max_ms = u64::from(self.rules.hold_lifetime_max_ms);
            let latest_deadline_ms = now_ms.saturating_add(lifetime_max_ms);
            return Err(Rejection::ExtensionTooLong { latest_deadline_ms });
        }
        self.check_places(params)?;
        Ok(Terms { seats, ttl_ms })
    }

    /// Checks that the seats and sections exist, are of the right kind and named once.
    pub fn check_places(&mut self, params: &PlaceHold<'_>) -> Result<(), Rejection> {
        for seat in params.seats {
            self.seats.check_seat(*seat)?;
        }
        if params.seats.len() > 1 {
            let sorted = &mut self.scratch.sorted;
            sorted.clear();
            sorted.extend_from_slice(params.seats);
            sorted.sort_unstable();
            check_distinct(sorted)?;
        }
        self.check_section_kinds(params)
    }

    /// Works like `check_places` for seats that are known to be distinct.
    pub fn check_exist(&self, params: &PlaceHold<'_>) -> Result<(), Rejection> {
        for seat in params.seats {
            self.seats.check_seat(*seat)?;
        }
        self.check_section_kinds(params)
    }

    /// Checks that the chosen seats and standing places are available, without reserving them. Lines are checked
    /// independently, so they must not share a seat or a standing area.
    pub fn check_available(&self, params: &PlaceHold<'_>) -> Result<(), Rejection> {
        let mut seats = params.seats;
        params.lines.iter().try_for_each(|line| match line {
            HoldLine::Seats { count } => self.check_chosen(take_front(&mut seats, *count)),
            HoldLine::General { section, quantity } => self.check_general(*section, *quantity),
            HoldLine::BestAvailable { .. } => Ok(()),
        })
    }

    #[inline]
    fn check_section_kinds(&self, params: &PlaceHold<'_>) -> Result<(), Rejection> {
        for section in params.sections {
            check_kind(&self.seats, *section, |kind| matches!(kind, Section::Seated { .. }))?;
        }
        for line in params.lines {
            if let HoldLine::General { section, .. } = line {
                check_kind(&self.seats, *section, |kind| matches!(kind, Section::General { .. }))?;
            }
        }
        Ok(())
    }

    /// Picks seats for every line, or changes nothing.
    #[inline]
    pub fn pick(&mut self, params: &PlaceHold<'_>, closed: &ClosedCategories) -> Result<Picked, Rejection> {
        match self.pick_lines(params, closed) {
            Ok(()) => Ok(Picked(())),
            Err(rejection) => {
                self.release_picked();
                Err(rejection)
            }
        }
    }

    /// Releases the seats that were picked for a hold that a later check rejected.
    pub fn cancel_pick(&mut self, _: Picked) {
        self.release_picked();
    }

    /// Returns the picked places in request order. Standing places have seat 0.
    pub fn places(&self, params: &PlaceHold<'_>, picked: &Picked) -> Vec<SeatRef> {
        let mut places = Vec::new();
        self.push_places(params, picked, &mut places);
        places
    }

    /// Appends what `places` returns.
    pub fn push_places(&self, params: &PlaceHold<'_>, _: &Picked, places: &mut Vec<SeatRef>) {
        let mut chosen = params.seats.iter().copied();
        let mut at = places.len();
        for run in &self.scratch.picked {
            let is_general = self.seats.general(run.section).is_some();
            places.extend((0..u32::from(run.count)).map(|offset| SeatRef {
                section: run.section,
                seat: run.first.saturating_add(if is_general { 0 } else { offset }),
            }));
        }
        for line in params.lines {
            let count = usize::from(line.tickets());
            if let HoldLine::Seats { .. } = line {
                // Picking sorted these seats, so restore the request's order.
                places.iter_mut().skip(at).take(count).zip(&mut chosen).for_each(|(place, seat)| *place = seat);
            }
            at = at.saturating_add(count);
        }
    }

    /// Returns a seat's price category, or `None` for a standing place, whose category is its section's.
    pub fn category(&self, seat: SeatRef) -> Option<u16> {
        let (stretch, _) = self.seats.layout.locate(seat)?;
        Some(self.seats.layout.pools.get(stretch.pool as usize)?.category)
    }

    /// Marks all picked seats as held, and returns them with adjacent runs merged.
    pub(super) fn take_picked(&mut self, _: Picked) -> SeatRuns {
        let Scratch { picked, reserved, .. } = &mut self.scratch;
        for (at, run) in picked.iter().enumerate() {
            let from = if at < *reserved { RESERVED } else { SeatState::Free };
            self.seats.transition(*run, from, SeatState::Held);
        }
        *reserved = 0;
        if picked.len() > 1 {
            picked.sort_unstable_by_key(|run| (run.section, run.first));
            let seats = &self.seats;
            picked.dedup_by(|next, run| seats.join(run, *next));
        }
        SeatRuns::from_slice(picked)
    }

    /// Makes the seats picked so far unavailable to later lines.
    fn reserve_picked(&mut self) {
        let Scratch { picked, reserved, .. } = &mut self.scratch;
        // Update the count first, so that `is_picking` detects a panic in the loop.
        let before = core::mem::replace(reserved, picked.len());
        for run in picked.iter().skip(before) {
            self.seats.transition(*run, SeatState::Free, RESERVED);
        }
    }

    fn release_picked(&mut self) {
        let Scratch { picked, reserved, .. } = &mut self.scratch;
        for run in picked.iter().take(*reserved) {
            if planted(Bug::HalfAHold) {
                break;
            }
            self.seats.transition(*run, RESERVED, SeatState::Free);
        }
        *reserved = 0;
        picked.clear();
    }

    /// Picks seats for every line. On rejection, the caller must call `release_picked`.
    #[inline]
    fn pick_lines(&mut self, params: &PlaceHold<'_>, closed: &ClosedCategories) -> Result<(), Rejection> {
        self.scratch.picked.clear();
        self.scratch.reserved = 0;
        let (mut seats, mut sections) = (params.seats, params.sections);
        for (at, line) in params.lines.iter().enumerate() {
            if at > 0 {
                self.reserve_picked();
            }
            match line {
                HoldLine::Seats { count } => {
                    let chosen = take_front(&mut seats, *count);
                    self.check_chosen(chosen)?;
                    self.scratch.sorted.clear();
                    self.scratch.sorted.extend_from_slice(chosen);
                    self.scratch.sorted.sort_unstable();
                    push_seats(&self.scratch.sorted, &mut self.scratch.picked);
                }
                HoldLine::BestAvailable { quantity, category, section_count, accessible, split } => {
                    let wanted = take_front(&mut sections, *section_count);
                    let mut sections = core::mem::take(&mut self.scratch.sections);
                    set_sections(&mut sections, wanted);
                    let filter = self.relax_filter(SeatFilter {
                        accessible: *accessible,
                        category: *category,
                        sections: &sections,
                        closed: closed.of_line(at),
                    });
                    let result = self.pick_best(&filter, *quantity, *split);
                    self.scratch.sections = sections;
                    result?;
                }
                HoldLine::General { section, quantity } => {
                    self.check_general(*section, *quantity)?;
                    let run = SeatRun { section: *section, count: *quantity, first: 0 };
                    self.scratch.picked.push(run);
                }
            }
        }
        Ok(())
    }

    /// Ignores the closed categories if they exclude every seat, so that pricing can give a more specific rejection.
    fn relax_filter<'a>(&self, filter: SeatFilter<'a>) -> SeatFilter<'a> {
        if filter.closed.is_empty() || self.seats.has_match(&filter) {
            filter
        } else {
            SeatFilter { closed: &[], ..filter }
        }
    }

    fn pick_best(&mut self, filter: &SeatFilter<'_>, quantity: u16, split: bool) -> Result<(), Rejection> {
        match self.offer(filter, quantity, split)? {
            Offer::Together(run) => {
                self.scratch.picked.push(run);
                Ok(())
            }
            Offer::Apart(plan) => self.pick_pieces(filter, &plan),
        }
    }

    /// Finds the best seats for a party, splitting it if necessary and allowed.
    #[inline]
    fn offer(&mut self, filter: &SeatFilter<'_>, quantity: u16, split: bool) -> Result<Offer, Rejection> {
        let mut best = self.seats.best(filter, quantity);
        if filter.accessible && Feature::CompanionSeats.is_active_at(self.level) {
            let is_free = |seat| self.seats.state(seat) == Some(SeatState::Free);
            best = self.seats.best_with_companions(filter, quantity, best, &is_free);
        }
        if let Some(run) = best {
            return Ok(Offer::Together(run));
        }
        let (free, held) = self.seats.free_and_held(filter);
        if free < u32::from(quantity) {
            let has_no_match = Feature::NoSuchSeats.is_active_at(self.level)
                && free == 0
                && held == 0
                && !self.seats.has_match(filter);
            return Err(if has_no_match { Rejection::NoSuchSeats } else { self.sold_out(free, held) });
        }
        if split && let Some(plan) = self.seats.split(filter, quantity) {
            return Ok(Offer::Apart(plan));
        }
        Err(Rejection::NotEnoughAdjacent { longest: self.seats.longest(filter), free })
    }

    /// Seats a split party: close together if possible, or else each piece in the best seats for its size.
    fn pick_pieces(&mut self, filter: &SeatFilter<'_>, plan: &SplitPlan) -> Result<(), Rejection> {
        if Feature::NearbySplits.is_active_at(self.level)
            && let Some(places) = self.seats.seat_nearby(filter, plan)
        {
            self.scratch.picked.extend(places);
            self.reserve_picked();
            return Ok(());
        }
        let section = plan.section.map(|section| [section]);
        let sections = section.as_ref().map_or(filter.sections, |section| section.as_slice());
        let narrowed = SeatFilter { sections, ..*filter };
        for size in &plan.sizes {
            let Some(run) = self.seats.best(&narrowed, *size) else {
                // Unreachable: see the proof in `best_available/split.rs`.
                let (free, _) = self.seats.free_and_held(filter);
                return Err(Rejection::NotEnoughAdjacent { longest: self.seats.longest(filter), free });
            };
            self.scratch.picked.push(run);
            self.reserve_picked();
        }
        Ok(())
    }

    /// Checks that all chosen seats are available. Reports taken seats in preference to blocked ones.
    fn check_chosen(&self, seats: &[SeatRef]) -> Result<(), Rejection> {
        let mut taken: Option<Conflicts> = None;
        let mut blocked: Option<Conflicts> = None;
        for (at, seat) in (0_u32..).zip(seats) {
            let found = match self.seats.state(*seat) {
                Some(SeatState::Free) => continue,
                Some(SeatState::Blocked) => &mut blocked,
                Some(SeatState::Held | SeatState::Sold) | None => &mut taken,
            };
            found.get_or_insert(Conflicts { first_at: at, seat: *seat, count: 0, mask: 0 }).add(at);
        }
        match (taken, blocked) {
            (Some(taken), _) => Err(Rejection::SeatTaken { seat: taken.seat, count: taken.count, which: taken.mask }),
            (None, Some(blocked)) => {
                Err(Rejection::SeatBlocked { seat: blocked.seat, count: blocked.count, which: blocked.mask })
            }
            (None, None) => Ok(()),
        }
    }

    fn check_general(&self, section: u16, quantity: u16) -> Result<(), Rejection> {
        let Some(general) = self.seats.general(section) else {
            return Err(Rejection::WrongSectionKind { section });
        };
        let free = if planted(Bug::StandingOversold) { general.free().saturating_add(1) } else { general.free() };
        if free < u32::from(quantity) { Err(self.sold_out(general.free(), general.held)) } else { Ok(()) }
    }

    /// Returns the rejection of the first line that would fail even on its own.
    pub fn first_line_rejection(&mut self, params: &PlaceHold<'_>, closed: &ClosedCategories) -> Option<Rejection> {
        let (mut seats, mut sections) = (params.seats, params.sections);
        for (at, line) in params.lines.iter().enumerate() {
            let result = match line {
                HoldLine::Seats { count } => self.check_chosen(take_front(&mut seats, *count)),
                HoldLine::General { section, quantity } => self.check_general(*section, *quantity),
                HoldLine::BestAvailable { quantity, category, section_count, accessible, split } => {
                    let wanted = take_front(&mut sections, *section_count);
                    let mut wanted_sections = core::mem::take(&mut self.scratch.sections);
                    set_sections(&mut wanted_sections, wanted);
                    let filter = self.relax_filter(SeatFilter {
                        accessible: *accessible,
                        category: *category,
                        sections: &wanted_sections,
                        closed: closed.of_line(at),
                    });
                    let result = self.offer(&filter, *quantity, *split).map(|_| ());
                    self.scratch.sections = wanted_sections;
                    result
                }
            };
            if let Err(rejection) = result {
                return Some(rejection);
            }
        }
        None
    }

    pub(super) fn sold_out(&self, free: u32, held: u32) -> Rejection {
        let next_deadline_ms = match held {
            0 => 0,
            _ => self.deadlines.next_ms().unwrap_or(0),
        };
        Rejection::SoldOut { free, held, next_deadline_ms }
    }
}

/// Copies `wanted` into `sections`, sorted and deduplicated as `SeatFilter` requires.
fn set_sections(sections: &mut Vec<u16>, wanted: &[u16]) {
    sections.clear();
    sections.extend_from_slice(wanted);
    sections.sort_unstable();
    sections.dedup();
}

/// Removes and returns the first `count` items of a list. `requested_seats` has checked that it is long enough.
fn take_front<'a, T>(list: &mut &'a [T], count: u16) -> &'a [T] {
    list.split_off(..usize::from(count)).unwrap_or_else(|| core::mem::take(list))
}

/// Counts the seats of all lines. Rejects empty lines, and counts that do not match the seat and section lists.
fn requested_seats(params: &PlaceHold<'_>) -> Result<u32, Rejection> {
    let (mut total, mut chosen, mut sections) = (0_u32, 0_usize, 0_usize);
    for line in params.lines {
        match *line {
            HoldLine::Seats { count } => chosen = chosen.saturating_add(count.into()),
            HoldLine::BestAvailable { section_count, .. } => sections = sections.saturating_add(section_count.into()),
            HoldLine::General { .. } => {}
        }
        let quantity = line.tickets();
        if quantity == 0 {
            return Err(Rejection::EmptyHold);
        }
        total = total.saturating_add(u32::from(quantity));
    }
    if total > 0 && chosen == params.seats.len() && sections == params.sections.len() {
        Ok(total)
    } else {
        Err(Rejection::EmptyHold)
    }
}

fn check_kind(seats: &Seats, section: u16, is_expected: impl Fn(&Section) -> bool) -> Result<(), Rejection> {
    match seats.layout.sections.get(usize::from(section)) {
        None => Err(Rejection::UnknownSection { section }),
        Some(kind) if is_expected(kind) => Ok(()),
        Some(_) => Err(Rejection::WrongSectionKind { section }),
    }
}
