//! Which seats each line of a hold gets, or what is in the way.
//!
//! Later lines see the seats of earlier lines as taken: they are reserved until all lines are served. A caller gets
//! all that was asked for, or nothing is changed.

mod composed;
mod trip;

pub(crate) use composed::Composed;

use crate::bugs::{Bug, planted};
use crate::change::SeatState;
use crate::features::Feature;
use crate::hold_request::{HoldLine, PlaceHold};
use crate::ids::{ChannelId, SeatRef};
use crate::outcome::{SeatRun, SeatRuns};
use crate::rejection::Rejection;
use crate::seating::Seating;
use crate::seating::best_available::{Choice, SplitPlan};
use crate::seating::runs::{check_distinct, push_seats};
use crate::seating::seats::{Seats, Section};

/// Earlier lines' seats are in this state until all lines are served. Not `Held`, so that a rejection counts as
/// held only what may come back.
const RESERVED: SeatState = SeatState::Sold;

#[derive(Clone, Debug, Default)]
pub(super) struct Scratch {
    /// Seats that the lines got so far.
    picked: Vec<SeatRun>,
    /// How many of `picked` are reserved in the planes already.
    pub(super) reserved: usize,
    sorted: Vec<SeatRef>,
    sections: Vec<u16>,
}

/// The terms of a hold that do not depend on which seats are free.
pub(crate) struct Terms {
    pub(crate) seats: u32,
    pub(crate) ttl_ms: u32,
}

/// Seats that were picked for a hold, for the change that may follow.
#[must_use]
pub(crate) struct Picked(());

/// Categories in which tickets are not sold, line by line; nothing where all are sold everywhere.
#[derive(Debug, Default)]
pub(crate) struct Closed(pub(crate) Vec<Vec<u16>>);

impl Closed {
    fn of_line(&self, line: usize) -> &[u16] {
        self.0.get(line).map_or(&[], Vec::as_slice)
    }
}

/// Seats for a party.
enum Offer {
    Together(SeatRun),
    Apart(SplitPlan),
}

/// Chosen seats that cannot be had.
struct InTheWay {
    first_at: u32,
    seat: SeatRef,
    count: u16,
    which: u64,
}

impl InTheWay {
    fn add(&mut self, at: u32) {
        self.count = self.count.saturating_add(1);
        let behind = at.saturating_sub(self.first_at);
        self.which |= 1_u64.checked_shl(behind).unwrap_or(0);
    }
}

impl Seating {
    /// Checks a hold as far as it does not depend on which seats are free.
    #[inline]
    pub(crate) fn check_terms(
        &mut self,
        ask: &PlaceHold<'_>,
        channel: ChannelId,
        now_ms: u64,
    ) -> Result<Terms, Rejection> {
        if self.holds.contains(ask.hold.0) {
            return Err(Rejection::HoldIdInUse);
        }
        let seats = asked_seats(ask)?;
        let max = self.rules.hold_seats_max;
        if seats > max {
            return Err(Rejection::TooManySeats { asked: seats, max });
        }
        let ttl_ms = match ask.ttl_ms {
            0 => self.default_ttl_ms(channel),
            ttl_ms => ttl_ms,
        };
        if ttl_ms > self.rules.hold_life_max_ms {
            let life_max_ms = u64::from(self.rules.hold_life_max_ms);
            let latest_deadline_ms = now_ms.saturating_add(life_max_ms);
            return Err(Rejection::ExtensionTooLong { latest_deadline_ms });
        }
        self.check_places(ask)?;
        Ok(Terms { seats, ttl_ms })
    }

    /// Checks that the seats and sections exist, are of the right kind and named once.
    pub(crate) fn check_places(&mut self, ask: &PlaceHold<'_>) -> Result<(), Rejection> {
        for seat in ask.seats {
            self.seats.check_seat(*seat)?;
        }
        if ask.seats.len() > 1 {
            let sorted = &mut self.scratch.sorted;
            sorted.clear();
            sorted.extend_from_slice(ask.seats);
            sorted.sort_unstable();
            check_distinct(sorted)?;
        }
        self.check_section_kinds(ask)
    }

    /// Works like `check_places` for seats that are known to be distinct.
    pub(crate) fn check_known(&self, ask: &PlaceHold<'_>) -> Result<(), Rejection> {
        for seat in ask.seats {
            self.seats.check_seat(*seat)?;
        }
        self.check_section_kinds(ask)
    }

    /// Fails as `pick` would for named places, where no two lines share a seat or a standing area.
    pub(crate) fn check_available(&self, ask: &PlaceHold<'_>) -> Result<(), Rejection> {
        let mut seats = ask.seats;
        ask.lines.iter().try_for_each(|line| match line {
            HoldLine::Seats { count } => {
                let (chosen, rest) = split_off(seats, *count);
                seats = rest;
                self.check_chosen(chosen)
            }
            HoldLine::General { section, quantity } => self.check_general(*section, *quantity),
            HoldLine::BestAvailable { .. } => Ok(()),
        })
    }

    #[inline]
    fn check_section_kinds(&self, ask: &PlaceHold<'_>) -> Result<(), Rejection> {
        for section in ask.sections {
            check_kind(&self.seats, *section, true)?;
        }
        for line in ask.lines {
            if let HoldLine::General { section, .. } = line {
                check_kind(&self.seats, *section, false)?;
            }
        }
        Ok(())
    }

    /// Picks seats for every line, or changes nothing.
    #[inline]
    pub(crate) fn pick(
        &mut self,
        ask: &PlaceHold<'_>,
        closed: &Closed,
    ) -> Result<Picked, Rejection> {
        match self.pick_lines(ask, closed) {
            Ok(()) => Ok(Picked(())),
            Err(rejection) => {
                self.give_up_picked();
                Err(rejection)
            }
        }
    }

    /// Puts back what was picked for a hold that is refused all the same.
    pub(crate) fn give_up(&mut self, _: Picked) {
        self.give_up_picked();
    }

    /// Returns the picked places in the sequence in which they were asked for. Standing places have seat 0.
    pub(crate) fn places(&self, ask: &PlaceHold<'_>, picked: &Picked) -> Vec<SeatRef> {
        let mut places = Vec::new();
        self.push_places(ask, picked, &mut places);
        places
    }

    /// Appends what `places` returns.
    pub(crate) fn push_places(&self, ask: &PlaceHold<'_>, _: &Picked, places: &mut Vec<SeatRef>) {
        let mut chosen = ask.seats.iter().copied();
        let mut at = places.len();
        for run in &self.scratch.picked {
            let is_general = self.seats.general(run.section).is_some();
            places.extend((0..u32::from(run.count)).map(|offset| {
                SeatRef {
                    section: run.section,
                    seat: run
                        .first
                        .saturating_add(if is_general { 0 } else { offset }),
                }
            }));
        }
        for line in ask.lines {
            let count = match line {
                HoldLine::Seats { count } => {
                    // Picked in the sequence of seats, but asked for in another.
                    let of_line = places.iter_mut().skip(at).take(usize::from(*count));
                    of_line
                        .zip(&mut chosen)
                        .for_each(|(place, seat)| *place = seat);
                    count
                }
                HoldLine::BestAvailable { quantity, .. } | HoldLine::General { quantity, .. } => {
                    quantity
                }
            };
            at = at.saturating_add(usize::from(*count));
        }
    }

    /// Returns the price category of a seat; `None` of a standing place, whose section has one.
    pub(crate) fn category(&self, seat: SeatRef) -> Option<u16> {
        let (stretch, _) = self.seats.layout.locate(seat)?;
        let pool = self.seats.layout.pools.get(stretch.pool as usize)?;
        Some(pool.category)
    }

    /// Moves all picked seats to held, and returns them with neighbours joined.
    pub(super) fn take_picked(&mut self, _: Picked) -> SeatRuns {
        let Scratch {
            picked, reserved, ..
        } = &mut self.scratch;
        for (at, run) in picked.iter().enumerate() {
            let from = if at < *reserved {
                RESERVED
            } else {
                SeatState::Free
            };
            self.seats.shift(*run, from, SeatState::Held);
        }
        *reserved = 0;
        if picked.len() > 1 {
            picked.sort_unstable_by_key(|run| (run.section, run.first));
            let seats = &self.seats;
            picked.dedup_by(|next, run| seats.join(run, *next));
        }
        SeatRuns::from_slice(picked)
    }

    /// Makes what the lines picked so far unavailable to those that follow.
    fn reserve_picked(&mut self) {
        let Scratch {
            picked, reserved, ..
        } = &mut self.scratch;
        // Noted before it is done: see `is_picking`.
        let before = core::mem::replace(reserved, picked.len());
        for run in picked.iter().skip(before) {
            self.seats.shift(*run, SeatState::Free, RESERVED);
        }
    }

    /// Puts everything back as it was before the first line.
    fn give_up_picked(&mut self) {
        let Scratch {
            picked, reserved, ..
        } = &mut self.scratch;
        for run in picked.iter().take(*reserved) {
            if planted(Bug::HalfAHold) {
                break;
            }
            self.seats.shift(*run, RESERVED, SeatState::Free);
        }
        *reserved = 0;
        picked.clear();
    }

    /// Picks seats for every line; on rejection the caller gives up what was picked.
    #[inline]
    fn pick_lines(&mut self, ask: &PlaceHold<'_>, closed: &Closed) -> Result<(), Rejection> {
        self.scratch.picked.clear();
        self.scratch.reserved = 0;
        let (mut seats, mut sections) = (ask.seats, ask.sections);
        for (at, line) in ask.lines.iter().enumerate() {
            if at > 0 {
                self.reserve_picked();
            }
            match line {
                HoldLine::Seats { count } => {
                    let (chosen, rest) = split_off(seats, *count);
                    seats = rest;
                    self.check_chosen(chosen)?;
                    self.scratch.sorted.clear();
                    self.scratch.sorted.extend_from_slice(chosen);
                    self.scratch.sorted.sort_unstable();
                    push_seats(&self.scratch.sorted, &mut self.scratch.picked);
                }
                HoldLine::BestAvailable {
                    quantity,
                    category,
                    section_count,
                    accessible,
                    split,
                } => {
                    let (wanted, rest) = split_off(sections, *section_count);
                    sections = rest;
                    let mut sections = core::mem::take(&mut self.scratch.sections);
                    set_sections(&mut sections, wanted);
                    let choice = self.open_choice(Choice {
                        accessible: *accessible,
                        category: *category,
                        sections: &sections,
                        closed: closed.of_line(at),
                    });
                    let result = self.pick_best(&choice, *quantity, *split);
                    self.scratch.sections = sections;
                    result?;
                }
                HoldLine::General { section, quantity } => {
                    self.check_general(*section, *quantity)?;
                    let run = SeatRun {
                        section: *section,
                        count: *quantity,
                        first: 0,
                    };
                    self.scratch.picked.push(run);
                }
            }
        }
        Ok(())
    }

    /// Where the tickets are sold nowhere in the choice, seats are looked for all the same: their price says why.
    fn open_choice<'a>(&self, choice: Choice<'a>) -> Choice<'a> {
        match choice.closed.is_empty() || self.seats.has(&choice) {
            true => choice,
            false => Choice {
                closed: &[],
                ..choice
            },
        }
    }

    fn pick_best(
        &mut self,
        choice: &Choice<'_>,
        quantity: u16,
        split: bool,
    ) -> Result<(), Rejection> {
        match self.offer(choice, quantity, split)? {
            Offer::Together(run) => {
                self.scratch.picked.push(run);
                Ok(())
            }
            Offer::Apart(plan) => self.pick_pieces(choice, &plan),
        }
    }

    /// The best place for the party, or what is in the way.
    #[inline]
    fn offer(
        &mut self,
        choice: &Choice<'_>,
        quantity: u16,
        split: bool,
    ) -> Result<Offer, Rejection> {
        let mut best = self.seats.best(choice, quantity);
        if choice.accessible && Feature::CompanionSeats.is_active_at(self.level) {
            let is_free = |seat| self.seats.state(seat) == Some(SeatState::Free);
            best = self
                .seats
                .best_with_companions(choice, quantity, best, &is_free);
        }
        if let Some(run) = best {
            return Ok(Offer::Together(run));
        }
        let (free, held) = self.seats.free_and_held(choice);
        if free < u32::from(quantity) {
            let is_none = Feature::NoSuchSeats.is_active_at(self.level)
                && free == 0
                && held == 0
                && !self.seats.has(choice);
            return Err(match is_none {
                true => Rejection::NoSuchSeats,
                false => self.sold_out(free, held),
            });
        }
        if split && let Some(plan) = self.seats.split(choice, quantity) {
            return Ok(Offer::Apart(plan));
        }
        Err(Rejection::NotEnoughAdjacent {
            longest: self.seats.longest(choice),
            free,
        })
    }

    fn pick_pieces(&mut self, choice: &Choice<'_>, plan: &SplitPlan) -> Result<(), Rejection> {
        if Feature::NearbySplits.is_active_at(self.level)
            && let Some(places) = self.seats.near(choice, plan)
        {
            self.scratch.picked.extend(places);
            self.reserve_picked();
            return Ok(());
        }
        let section = plan.section.map(|section| [section]);
        let sections = section
            .as_ref()
            .map_or(choice.sections, |section| section.as_slice());
        let narrowed = Choice {
            sections,
            ..*choice
        };
        for size in &plan.sizes {
            let Some(run) = self.seats.best(&narrowed, *size) else {
                // Cannot be: see the proof in `best_available/split.rs`.
                let (free, _) = self.seats.free_and_held(choice);
                return Err(Rejection::NotEnoughAdjacent {
                    longest: self.seats.longest(choice),
                    free,
                });
            };
            self.scratch.picked.push(run);
            self.reserve_picked();
        }
        Ok(())
    }

    /// Checks that all chosen seats are free; names those that are taken, else those that are blocked.
    fn check_chosen(&self, seats: &[SeatRef]) -> Result<(), Rejection> {
        let mut taken: Option<InTheWay> = None;
        let mut blocked: Option<InTheWay> = None;
        for (at, seat) in (0_u32..).zip(seats) {
            let found = match self.seats.state(*seat) {
                Some(SeatState::Free) => continue,
                Some(SeatState::Blocked) => &mut blocked,
                Some(SeatState::Held | SeatState::Sold) | None => &mut taken,
            };
            found
                .get_or_insert(InTheWay {
                    first_at: at,
                    seat: *seat,
                    count: 0,
                    which: 0,
                })
                .add(at);
        }
        match (taken, blocked) {
            (Some(taken), _) => Err(Rejection::SeatTaken {
                seat: taken.seat,
                count: taken.count,
                which: taken.which,
            }),
            (None, Some(blocked)) => Err(Rejection::SeatBlocked {
                seat: blocked.seat,
                count: blocked.count,
                which: blocked.which,
            }),
            (None, None) => Ok(()),
        }
    }

    fn check_general(&self, section: u16, quantity: u16) -> Result<(), Rejection> {
        let Some(general) = self.seats.general(section) else {
            return Err(Rejection::WrongSectionKind { section });
        };
        let free = match planted(Bug::StandingOversold) {
            true => general.free().saturating_add(1),
            false => general.free(),
        };
        match free < u32::from(quantity) {
            true => Err(self.sold_out(general.free(), general.held)),
            false => Ok(()),
        }
    }

    /// The first line that could not be served even if it were alone.
    pub(crate) fn hopeless_line(
        &mut self,
        ask: &PlaceHold<'_>,
        closed: &Closed,
    ) -> Option<Rejection> {
        let (mut seats, mut sections) = (ask.seats, ask.sections);
        for (at, line) in ask.lines.iter().enumerate() {
            let result = match line {
                HoldLine::Seats { count } => {
                    let (chosen, rest) = split_off(seats, *count);
                    seats = rest;
                    self.check_chosen(chosen)
                }
                HoldLine::General { section, quantity } => self.check_general(*section, *quantity),
                HoldLine::BestAvailable {
                    quantity,
                    category,
                    section_count,
                    accessible,
                    split,
                } => {
                    let (wanted, rest) = split_off(sections, *section_count);
                    sections = rest;
                    let mut wanted_sections = core::mem::take(&mut self.scratch.sections);
                    set_sections(&mut wanted_sections, wanted);
                    let choice = self.open_choice(Choice {
                        accessible: *accessible,
                        category: *category,
                        sections: &wanted_sections,
                        closed: closed.of_line(at),
                    });
                    let result = self.offer(&choice, *quantity, *split).map(|_| ());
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
        Rejection::SoldOut {
            free,
            held,
            next_deadline_ms,
        }
    }
}

/// A choice wants its sections ascending and each once.
fn set_sections(sections: &mut Vec<u16>, wanted: &[u16]) {
    sections.clear();
    sections.extend_from_slice(wanted);
    sections.sort_unstable();
    sections.dedup();
}

/// The first `count` of a list, and the rest. The lists were checked to be long enough.
fn split_off<T>(list: &[T], count: u16) -> (&[T], &[T]) {
    list.split_at_checked(usize::from(count))
        .unwrap_or((list, &[]))
}

/// The seats of all lines; refuses lines that ask for nothing or do not match the lists.
fn asked_seats(ask: &PlaceHold<'_>) -> Result<u32, Rejection> {
    let (mut asked, mut chosen, mut sections) = (0_u32, 0_usize, 0_usize);
    for line in ask.lines {
        let quantity = match line {
            HoldLine::Seats { count } => {
                chosen = chosen.saturating_add(usize::from(*count));
                *count
            }
            HoldLine::BestAvailable {
                quantity,
                section_count,
                ..
            } => {
                sections = sections.saturating_add(usize::from(*section_count));
                *quantity
            }
            HoldLine::General { quantity, .. } => *quantity,
        };
        if quantity == 0 {
            return Err(Rejection::EmptyHold);
        }
        asked = asked.saturating_add(u32::from(quantity));
    }
    match asked > 0 && chosen == ask.seats.len() && sections == ask.sections.len() {
        true => Ok(asked),
        false => Err(Rejection::EmptyHold),
    }
}

fn check_kind(seats: &Seats, section: u16, is_seated: bool) -> Result<(), Rejection> {
    match seats.layout.sections.get(usize::from(section)) {
        None => Err(Rejection::UnknownSection { section }),
        Some(found) if matches!(found, Section::Seated { .. }) != is_seated => {
            Err(Rejection::WrongSectionKind { section })
        }
        Some(_) => Ok(()),
    }
}
