//! The reference model of `PlaceHold`. It validates the request in the same order as the domain, and then picks seats
//! line by line.

use onsale_core::features::Feature;
use onsale_core::hold_request::HoldLine;
use onsale_core::ids::SeatRef;
use onsale_core::outcome::{Outcome, SeatRun, SeatRuns};
use onsale_core::rejection::{Phase, Rejection};

use crate::layer1::entry::{Call, HoldRequest};
use crate::layer1::reference::seating::{self, Filter};
use crate::layer1::reference::{Hold, Reference, Section, State, merge_runs};

/// The seats that have been picked for the lines so far.
#[derive(Default)]
struct Picked {
    seats: Vec<SeatRef>,
    general: Vec<SeatRun>,
}

impl Reference {
    pub(super) fn place_hold(&mut self, call: &Call, request: &HoldRequest) -> Result<Outcome, Rejection> {
        if self.phase != Phase::Open {
            return Err(Rejection::NotOnSale { phase: self.phase });
        }
        if self.holds.contains_key(&request.hold) {
            return Err(Rejection::HoldIdInUse);
        }
        let total = total_quantity(request).ok_or(Rejection::EmptyHold)?;
        let max = self.rules.hold_seats_max;
        if total > max {
            return Err(Rejection::TooManySeats { asked: total, max });
        }
        let ttl_ms = self.ttl_ms(call.channel, request.ttl_ms);
        let lifetime_max_ms = u64::from(self.rules.hold_lifetime_max_ms);
        if ttl_ms > lifetime_max_ms {
            return Err(Rejection::ExtensionTooLong { latest_deadline_ms: self.now_ms + lifetime_max_ms });
        }
        self.sorted_seats(&request.seats)?;
        for section in &request.sections {
            self.check_kind(*section, true)?;
        }
        for line in &request.lines {
            if let HoldLine::General { section, .. } = line {
                self.check_kind(*section, false)?;
            }
        }
        self.check_limits((request.buyer, call.partner), call.channel, total)?;
        // Undo the temporary marks whether or not picking succeeds, so that a rejection changes nothing.
        let mut picked = Picked::default();
        let result = self.pick(request, &mut picked);
        self.put_back(&picked);
        result?;
        picked.seats.sort();
        let runs = merge_runs(&picked.seats, sum_by_section(&picked.general));
        self.move_seats(&runs, State::Free, State::Held);
        self.revision += 1;
        let deadline_ms = self.now_ms + ttl_ms;
        self.usage.add((request.buyer, call.partner), call.channel, total);
        self.deadlines.insert((deadline_ms, request.hold));
        let hold = Hold {
            buyer: request.buyer,
            partner: call.partner,
            channel: call.channel,
            placed_at_ms: self.now_ms,
            deadline_ms,
            runs: runs.clone(),
        };
        self.holds.insert(request.hold, hold);
        Ok(self.done(deadline_ms, runs))
    }

    fn check_kind(&self, section: u16, seated: bool) -> Result<(), Rejection> {
        match self.sections.get(usize::from(section)) {
            None => Err(Rejection::UnknownSection { section }),
            Some(it) if matches!(it, Section::Seats(_)) != seated => Err(Rejection::WrongSectionKind { section }),
            Some(_) => Ok(()),
        }
    }

    /// Temporarily marks the picked seats as sold, so that later lines skip them. `put_back` undoes this.
    fn pick(&mut self, request: &HoldRequest, picked: &mut Picked) -> Result<(), Rejection> {
        // The request has one flat list of seats and one of sections. Each line consumes its part from the front.
        let (mut seats, mut sections) = (request.seats.as_slice(), request.sections.as_slice());
        for (number, line) in request.lines.iter().enumerate() {
            match line {
                HoldLine::Seats { count } => {
                    let (chosen, rest) = seats.split_at(usize::from(*count));
                    seats = rest;
                    self.check_chosen(chosen)?;
                    for seat in chosen {
                        self.take(usize::from(seat.section), seat.seat as usize, 1, picked);
                    }
                }
                HoldLine::General { section, quantity } => {
                    self.pick_general(*section, *quantity, picked)?;
                }
                HoldLine::BestAvailable { quantity, category, section_count, accessible, split } => {
                    let (allowed, rest) = sections.split_at(usize::from(*section_count));
                    sections = rest;
                    let filter = Filter { accessible: *accessible, category: *category, sections: allowed };
                    let split = split.then(|| self.splits[number].clone());
                    self.pick_best(usize::from(*quantity), &filter, split, picked)?;
                }
            }
        }
        Ok(())
    }

    fn put_back(&mut self, picked: &Picked) {
        for seat in &picked.seats {
            if let Section::Seats(seats) = &mut self.sections[usize::from(seat.section)] {
                seats[seat.seat as usize].state = State::Free;
            }
        }
        for run in &picked.general {
            if let Section::General { sold, .. } = &mut self.sections[usize::from(run.section)] {
                *sold -= u32::from(run.count);
            }
        }
    }

    fn check_chosen(&self, chosen: &[SeatRef]) -> Result<(), Rejection> {
        // Returns the first seat in one of the states, the number of such seats, and a bitmask of their offsets.
        let first_in = |states: &[State]| {
            let is_match = |seat: &SeatRef| {
                let state = self.state(*seat);
                state.is_ok_and(|state| states.contains(&state))
            };
            let first = chosen.iter().position(is_match)?;
            let (mut count, mut which) = (0, 0);
            for (offset, seat) in chosen[first..].iter().enumerate() {
                if is_match(seat) {
                    count += 1;
                    which |= if offset < 64 { 1 << offset } else { 0 };
                }
            }
            Some((chosen[first], count, which))
        };
        if let Some((seat, count, which)) = first_in(&[State::Held, State::Sold]) {
            return Err(Rejection::SeatTaken { seat, count, which });
        }
        match first_in(&[State::Blocked]) {
            Some((seat, count, which)) => Err(Rejection::SeatBlocked { seat, count, which }),
            None => Ok(()),
        }
    }

    fn pick_general(&mut self, section: u16, quantity: u16, picked: &mut Picked) -> Result<(), Rejection> {
        let Section::General { capacity, held, sold } = &mut self.sections[usize::from(section)] else {
            return Err(Rejection::WrongSectionKind { section });
        };
        let (free, held) = (*capacity - *held - *sold, *held);
        if free < u32::from(quantity) {
            return Err(self.sold_out(free, held));
        }
        *sold += u32::from(quantity);
        picked.general.push(SeatRun { section, count: quantity, first: 0 });
        Ok(())
    }

    fn sold_out(&self, free: u32, held: u32) -> Rejection {
        let next_deadline_ms = match held {
            0 => 0,
            _ => self.deadlines.first().map_or(0, |(at_ms, _)| *at_ms),
        };
        Rejection::SoldOut { free, held, next_deadline_ms }
    }

    fn take(&mut self, section: usize, first: usize, count: usize, picked: &mut Picked) {
        let Section::Seats(seats) = &mut self.sections[section] else {
            return;
        };
        for (at, seat) in seats.iter_mut().enumerate().skip(first).take(count) {
            seat.state = State::Sold;
            picked.seats.push(SeatRef { section: section as u16, seat: at as u32 });
        }
    }

    /// Picks the best adjacent seats. If no run is long enough and `split` is set, seats the party in several groups.
    fn pick_best(
        &mut self,
        quantity: usize,
        filter: &Filter<'_>,
        split: Option<SeatRuns>,
        picked: &mut Picked,
    ) -> Result<(), Rejection> {
        if let Some((section, first)) = seating::best_for_party(&self.sections, filter, quantity, self.level) {
            self.take(section, first, quantity, picked);
            return Ok(());
        }
        let seating::Stock { free, held, runs } = seating::stock(&self.sections, filter);
        if self.has(Feature::NoSuchSeats) && !seating::has_match(&self.sections, filter) {
            return Err(Rejection::NoSuchSeats);
        }
        if (free as usize) < quantity {
            return Err(self.sold_out(free, held));
        }
        let pieces = split.as_ref().and_then(|_| seating::split(&runs, quantity));
        let Some((section, sizes)) = pieces else {
            let longest = runs.iter().map(|(_, len)| *len).max().unwrap_or(0) as u16;
            return Err(Rejection::NotEnoughAdjacent { longest, free });
        };
        let seats = split.iter().flat_map(SeatRuns::as_slice).flat_map(|run| self.places(run));
        let chosen = Vec::from_iter(seats.filter(|it| !self.is_general(it.section) && !picked.seats.contains(it)));
        if self.has(Feature::NearbySplits)
            && seating::is_valid_split(&self.sections, filter, (section, &sizes), &chosen)
        {
            for seat in chosen {
                self.take(usize::from(seat.section), seat.seat as usize, 1, picked);
            }
            return Ok(());
        }
        // If all groups fit into one section, search only that section.
        let only = section.map(|section| [section as u16]);
        let narrowed = Filter { sections: only.as_ref().map_or(filter.sections, |only| only.as_slice()), ..*filter };
        for size in sizes {
            if let Some((section, first)) = seating::best(&self.sections, &narrowed, size) {
                self.take(section, first, size, picked);
            }
        }
        Ok(())
    }
}

/// Returns the total quantity, or `None` if a line is empty or the lines do not match the seat and section lists.
fn total_quantity(request: &HoldRequest) -> Option<u32> {
    let (mut total, mut chosen, mut sections) = (0, 0, 0);
    for line in &request.lines {
        let quantity = match line {
            HoldLine::Seats { count } => {
                chosen += usize::from(*count);
                *count
            }
            HoldLine::BestAvailable { quantity, section_count, .. } => {
                sections += usize::from(*section_count);
                *quantity
            }
            HoldLine::General { quantity, .. } => *quantity,
        };
        if quantity == 0 {
            return None;
        }
        total += u32::from(quantity);
    }
    (total > 0 && chosen == request.seats.len() && sections == request.sections.len()).then_some(total)
}

/// Merges general-admission runs into one per section.
fn sum_by_section(general: &[SeatRun]) -> Vec<SeatRun> {
    let mut runs: Vec<SeatRun> = Vec::new();
    for run in general {
        match runs.iter_mut().find(|sum| sum.section == run.section) {
            Some(sum) => sum.count += run.count,
            None => runs.push(*run),
        }
    }
    runs
}
