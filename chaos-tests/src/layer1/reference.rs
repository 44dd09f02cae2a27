//! A naive reference model of a sale, without the domain's bitmaps, trees and packed tables.
//!
//! It shares types with the domain, but no decision logic, and predicts every response exactly, including the choice of
//! seats for a party that sits together. Every search scans all seats, which is fast enough in these small venues.
//!
//! A *run* is a range of adjacent seats. The *revision* counts changes: one for each run that changes state, and one
//! for each change of a hold, an order or the phase.

mod keys;
mod limits;
mod notes;
mod place;
mod seating;

use std::collections::{BTreeMap, BTreeSet, HashMap};

use onsale_core::features::Feature;
use onsale_core::ids::{Revision, SeatRef};
use onsale_core::outcome::{Done, Outcome, SeatRun, SeatRuns};
use onsale_core::rejection::{Phase, Rejection};
use onsale_core::rules::SaleRules;
use onsale_core::venue::Venue;

use crate::layer1::entry::{Action, Call, LogEntry};
pub(crate) use crate::layer1::reference::keys::COMMANDS_MAX;
use crate::layer1::reference::keys::Keys;
use crate::layer1::reference::limits::Usage;
use crate::layer1::reference::notes::Notes;
pub use crate::layer1::reference::seating::{Section, State};

/// The number of recently confirmed holds, and of released or expired ones, that can be distinguished from unknown IDs.
const ENDED_MAX: u64 = 1_024;

#[derive(Clone, Debug)]
pub struct Hold {
    buyer: u128,
    partner: u32,
    channel: u16,
    placed_at_ms: u64,
    pub deadline_ms: u64,
    pub runs: SeatRuns,
}

#[derive(Clone, Debug)]
pub struct Order {
    buyer: u128,
    partner: u32,
    channel: u16,
    pub runs: SeatRuns,
    pub paid: bool,
}

/// Remembers why recent holds ended.
#[derive(Default)]
struct EndedHolds {
    count: u64,
    /// For each hold ID, the value of `count` and the revision when it last ended, and the rejection that explains it.
    last: HashMap<u128, (u64, u64, Rejection)>,
}

impl EndedHolds {
    fn record(&mut self, hold: u128, revision: u64, reason: Rejection) {
        self.count += 1;
        self.last.insert(hold, (self.count, revision, reason));
    }

    /// Returns when and why a hold ended, unless `ENDED_MAX` others have been recorded since. The real sale's
    /// memory is bounded, so the model must forget at the same point.
    fn explain(&self, hold: u128) -> Option<(u64, Rejection)> {
        let (number, revision, reason) = self.last.get(&hold)?;
        (self.count - number < ENDED_MAX).then_some((*revision, *reason))
    }
}

pub struct Reference {
    level: u32,
    pub sections: Vec<Section>,
    rules: SaleRules,
    phase: Phase,
    pub now_ms: u64,
    pub revision: u64,
    pub holds: HashMap<u128, Hold>,
    /// The deadline and ID of each hold, in order of expiry.
    pub deadlines: BTreeSet<(u64, u128)>,
    pub orders: HashMap<u128, Order>,
    /// The order IDs, oldest first.
    pub order_ids: Vec<u128>,
    /// The number of seats in each `State`.
    pub totals: [u32; 4],
    usage: Usage,
    confirmed: EndedHolds,
    released: EndedHolds,
    keys: Keys,
    notes: Notes,
    /// The number of times that each ticket was reissued, by order and position in it.
    pub reissued: BTreeMap<(u128, u16), u16>,
    pub ticket_secret: Option<u8>,
    /// The model has no prices. Before a partial release that would make a hold more expensive, the harness sets this
    /// to the new total.
    pub higher_total: Option<u64>,
    /// For each line of the next request that may split, the seats that the sale has picked up to it. Placing the
    /// pieces near each other is a heuristic, so the model checks that choice instead of predicting it.
    pub splits: Vec<SeatRuns>,
}

impl Reference {
    pub fn new(venue: &Venue, rules: SaleRules, level: u32) -> Reference {
        let sections = seating::sections(venue);
        let seats = sections.iter().map(Section::seats).sum();
        Reference {
            level,
            sections,
            rules,
            phase: Phase::Announced,
            now_ms: 0,
            revision: 0,
            holds: HashMap::new(),
            deadlines: BTreeSet::new(),
            orders: HashMap::new(),
            order_ids: Vec::new(),
            totals: [seats, 0, 0, 0],
            usage: Usage::default(),
            confirmed: EndedHolds::default(),
            released: EndedHolds::default(),
            keys: Keys::default(),
            notes: Notes::default(),
            reissued: BTreeMap::new(),
            ticket_secret: None,
            higher_total: None,
            splits: Vec::new(),
        }
    }

    /// Applies a command, and returns the outcome that the real sale must produce.
    pub fn apply(&mut self, entry: &LogEntry) -> Outcome {
        let call = &entry.call;
        // Entries carry their leader's clock, which may be behind. The sale's time never goes back.
        self.now_ms = self.now_ms.max(entry.at_ms);
        self.expire_due();
        if call.action == Action::Expire {
            return self.done(0, SeatRuns::default());
        }
        // A hold that still exists proves that its confirmation was not applied and forgotten.
        let accepts_old_key = self.has(Feature::OldKeysStayUsable)
            && matches!(call.action, Action::Confirm { hold, .. } if self.holds.contains_key(&hold));
        let accepts_future_key = self.has(Feature::ProvisionalTime);
        if let Some(outcome) = self.keys.lookup(call, self.now_ms, accepts_old_key, accepts_future_key) {
            return outcome;
        }
        let outcome = self.decide(call).unwrap_or_else(Outcome::Rejected);
        self.keys.record(call, self.now_ms, &outcome);
        outcome
    }

    fn expire_due(&mut self) {
        while let Some((deadline_ms, id)) = self.deadlines.first().copied()
            && deadline_ms <= self.now_ms
        {
            if let Some(hold) = self.take_hold(id) {
                self.move_seats(&hold.runs, State::Held, State::Free);
                self.usage.remove((hold.buyer, hold.partner), hold.channel, hold.runs.seats());
                self.released.record(id, self.revision, Rejection::HoldExpired);
                self.revision += 1;
            }
        }
    }

    fn take_hold(&mut self, id: u128) -> Option<Hold> {
        let hold = self.holds.remove(&id)?;
        self.deadlines.remove(&(hold.deadline_ms, id));
        Some(hold)
    }

    fn has(&self, feature: Feature) -> bool {
        feature.is_active_at(self.level)
    }

    /// Returns a success. `deadline_ms` is that of the hold, or 0 if the command leaves none.
    fn done(&self, deadline_ms: u64, seats: SeatRuns) -> Outcome {
        Outcome::Done(Done { revision: Revision(self.revision), deadline_ms, seats })
    }

    fn decide(&mut self, call: &Call) -> Result<Outcome, Rejection> {
        match &call.action {
            Action::Open => self.set_phase(&[Phase::Announced], Phase::Open),
            Action::Pause => self.set_phase(&[Phase::Open], Phase::Paused),
            Action::Resume => self.set_phase(&[Phase::Paused], Phase::Open),
            Action::Close => self.set_phase(&[Phase::Announced, Phase::Open, Phase::Paused], Phase::Closed),
            Action::Reopen => self.reopen(),
            Action::SetRules(rules) => self.set_rules(rules),
            Action::Block(seats) => self.change_blocking(seats, State::Free, State::Blocked),
            Action::Unblock(seats) => {
                let outcome = self.change_blocking(seats, State::Blocked, State::Free)?;
                self.clear_purposes(seats);
                Ok(outcome)
            }
            Action::BlockFor { purpose, seats } => self.block_for(purpose, seats),
            Action::UnblockPurpose(purpose) => Ok(self.unblock_purpose(purpose)),
            Action::SetNote(note) => Ok(self.set_note(note)),
            // Prices do not affect who gets which seat, except through `higher_total`.
            Action::SetPrices { .. } => Ok(self.done(0, SeatRuns::default())),
            Action::Place(place) => self.place_hold(call, place),
            Action::Extend { hold, ttl_ms } => self.extend(call, *hold, *ttl_ms),
            Action::Release { hold } => self.release(call, *hold),
            Action::ReleaseSeats { hold, seats } => self.release_seats(call, *hold, seats.as_slice()),
            Action::Confirm { hold, order } => self.confirm(call, *hold, *order),
            Action::Cancel { order } => self.cancel(call, *order),
            Action::Reissue { order, place } => self.reissue(call, *order, *place),
            Action::TicketSecret(byte) => {
                self.ticket_secret.get_or_insert(*byte);
                Ok(self.done(0, SeatRuns::default()))
            }
            Action::Expire => Ok(self.done(0, SeatRuns::default())),
        }
    }

    fn set_phase(&mut self, from: &[Phase], to: Phase) -> Result<Outcome, Rejection> {
        if !from.contains(&self.phase) {
            return Err(Rejection::PhaseForbids { phase: self.phase });
        }
        self.phase = to;
        self.revision += 1;
        Ok(self.done(0, SeatRuns::default()))
    }

    /// Returns a hold if it is active and belongs to the calling partner.
    fn own_hold(&self, call: &Call, id: u128) -> Result<&Hold, Rejection> {
        match self.holds.get(&id) {
            Some(hold) if hold.partner == call.partner => Ok(hold),
            Some(_) => Err(Rejection::HoldOfAnotherPartner),
            None => {
                // If an ID was used twice, its latest ending counts. At older levels, a release or expiry comes first.
                let mut endings = self.released.explain(id).into_iter().chain(self.confirmed.explain(id));
                let ending = if self.has(Feature::LatestHoldEnding) {
                    endings.max_by_key(|(revision, _)| *revision)
                } else {
                    endings.next()
                };
                Err(ending.map_or(Rejection::UnknownHold, |(_, reason)| reason))
            }
        }
    }

    fn extend(&mut self, call: &Call, id: u128, ttl_ms: u32) -> Result<Outcome, Rejection> {
        if self.phase != Phase::Open && self.phase != Phase::Paused {
            return Err(Rejection::PhaseForbids { phase: self.phase });
        }
        let hold = self.own_hold(call, id)?;
        let (before_ms, runs) = (hold.deadline_ms, hold.runs.clone());
        let requested_ms = self.now_ms + self.ttl_ms(hold.channel, ttl_ms);
        let latest_deadline_ms = hold.placed_at_ms + u64::from(self.rules.hold_lifetime_max_ms);
        // An extension never shortens a hold. A request for an earlier deadline succeeds and keeps the old one.
        let mut deadline_ms = before_ms;
        if requested_ms > before_ms {
            if requested_ms > latest_deadline_ms {
                return Err(Rejection::ExtensionTooLong { latest_deadline_ms });
            }
            deadline_ms = requested_ms;
        }
        self.deadlines.remove(&(before_ms, id));
        self.deadlines.insert((deadline_ms, id));
        if let Some(hold) = self.holds.get_mut(&id) {
            hold.deadline_ms = deadline_ms;
        }
        self.revision += 1;
        Ok(self.done(deadline_ms, runs))
    }

    fn release(&mut self, call: &Call, id: u128) -> Result<Outcome, Rejection> {
        self.own_hold(call, id)?;
        let hold = self.take_hold(id).ok_or(Rejection::UnknownHold)?;
        self.move_seats(&hold.runs, State::Held, State::Free);
        self.usage.remove((hold.buyer, hold.partner), hold.channel, hold.runs.seats());
        self.released.record(id, self.revision, Rejection::HoldReleased);
        self.revision += 1;
        Ok(self.done(0, hold.runs))
    }

    fn release_seats(&mut self, call: &Call, id: u128, requested: &[SeatRun]) -> Result<Outcome, Rejection> {
        let hold = self.own_hold(call, id)?.clone();
        let mut requested = requested.to_vec();
        requested.sort_by_key(|run| (run.section, run.first, run.count));
        let mut freed = Vec::new();
        for run in &requested {
            let first = self.places(run).next().ok_or(Rejection::EmptyHold)?;
            // The runs are sorted, so one that overlaps an earlier run does so with its first seat.
            if !self.is_general(run.section) && freed.contains(&first) {
                return Err(Rejection::DuplicateSeat { seat: first });
            }
            freed.extend(self.places(run));
        }
        if freed.is_empty() {
            return Err(Rejection::EmptyHold);
        }
        let held = hold.runs.as_slice().iter();
        let mut remaining: Vec<SeatRef> = held.flat_map(|run| self.places(run)).collect();
        for seat in &freed {
            let at = remaining.iter().position(|held| held == seat);
            let at = at.ok_or(Rejection::SeatNotHeld { seat: *seat })?;
            remaining.remove(at);
        }
        if remaining.is_empty() {
            return self.release(call, id);
        }
        if let Some(total) = self.higher_total {
            return Err(Rejection::PriceAboveMaximum { total });
        }
        let (freed, remaining) = (self.runs_of(&freed), self.runs_of(&remaining));
        self.move_seats(&freed, State::Held, State::Free);
        self.usage.remove((hold.buyer, hold.partner), hold.channel, freed.seats());
        self.revision += 1;
        if let Some(hold) = self.holds.get_mut(&id) {
            hold.runs = remaining;
        }
        Ok(self.done(hold.deadline_ms, freed))
    }

    fn is_general(&self, section: u16) -> bool {
        let section = self.sections.get(usize::from(section));
        matches!(section, Some(Section::General { .. }))
    }

    /// Expands a run into single places. General-admission places are interchangeable, and all have seat number 0.
    fn places(&self, run: &SeatRun) -> impl Iterator<Item = SeatRef> + use<> {
        let (section, first) = (run.section, run.first);
        let is_general = self.is_general(section);
        (0..u32::from(run.count)).map(move |at| SeatRef { section, seat: if is_general { 0 } else { first + at } })
    }

    /// Merges sorted places into runs.
    fn runs_of(&self, places: &[SeatRef]) -> SeatRuns {
        let (standing, seats): (Vec<SeatRef>, Vec<SeatRef>) =
            (places.iter()).partition(|place| self.is_general(place.section));
        let general = standing.chunk_by(|a, b| a.section == b.section);
        let general =
            general.map(|places| SeatRun { section: places[0].section, count: places.len() as u16, first: 0 });
        merge_runs(&seats, general.collect())
    }

    fn confirm(&mut self, call: &Call, id: u128, order: u128) -> Result<Outcome, Rejection> {
        self.own_hold(call, id)?;
        if self.orders.contains_key(&order) {
            return Err(Rejection::OrderIdInUse);
        }
        let hold = self.take_hold(id).ok_or(Rejection::UnknownHold)?;
        self.move_seats(&hold.runs, State::Held, State::Sold);
        self.confirmed.record(id, self.revision, Rejection::HoldConfirmed);
        self.revision += 1;
        let outcome = self.done(0, hold.runs.clone());
        self.order_ids.push(order);
        self.orders.insert(
            order,
            Order { buyer: hold.buyer, partner: hold.partner, channel: hold.channel, runs: hold.runs, paid: true },
        );
        Ok(outcome)
    }

    fn reissue(&mut self, call: &Call, id: u128, place: u16) -> Result<Outcome, Rejection> {
        let order = self.orders.get(&id).ok_or(Rejection::UnknownOrder)?;
        if order.partner != call.partner {
            return Err(Rejection::OrderOfAnotherPartner);
        }
        if !order.paid {
            return Err(Rejection::OrderCancelled);
        }
        if u32::from(place) >= order.runs.seats() {
            return Err(Rejection::UnknownTicket);
        }
        *self.reissued.entry((id, place)).or_default() += 1;
        Ok(self.done(0, SeatRuns::default()))
    }

    fn cancel(&mut self, call: &Call, id: u128) -> Result<Outcome, Rejection> {
        let order = self.orders.get_mut(&id).ok_or(Rejection::UnknownOrder)?;
        if order.partner != call.partner {
            return Err(Rejection::OrderOfAnotherPartner);
        }
        if !order.paid {
            return Err(Rejection::OrderCancelled);
        }
        order.paid = false;
        let (buyer, channel, runs) = (order.buyer, order.channel, order.runs.clone());
        self.move_seats(&runs, State::Sold, State::Free);
        self.usage.remove((buyer, call.partner), channel, runs.seats());
        self.revision += 1;
        Ok(self.done(0, runs))
    }

    /// Resets a sale in test mode: deletes all orders, frees their seats and opens the sale again.
    fn reopen(&mut self) -> Result<Outcome, Rejection> {
        if !self.rules.test_mode {
            return Err(Rejection::OnlyInTestMode);
        }
        if self.phase == Phase::Announced {
            return Err(Rejection::PhaseForbids { phase: self.phase });
        }
        self.reissued.clear();
        for id in std::mem::take(&mut self.order_ids) {
            if let Some(order) = self.orders.remove(&id)
                && order.paid
            {
                self.usage.remove((order.buyer, order.partner), order.channel, order.runs.seats());
            }
        }
        // Each run of adjacent sold seats takes one revision, even if it spans several orders.
        for section in &mut self.sections {
            let (runs, seats) = section.free_sold();
            self.revision += runs;
            self.totals[State::Sold as usize] -= seats;
            self.totals[State::Free as usize] += seats;
        }
        // The reset takes one revision, and a change of phase another.
        self.revision += 1 + u64::from(self.phase != Phase::Open);
        self.phase = Phase::Open;
        Ok(self.done(0, SeatRuns::default()))
    }

    /// Blocks or unblocks seats.
    fn change_blocking(&mut self, seats: &[SeatRef], from: State, to: State) -> Result<Outcome, Rejection> {
        if seats.is_empty() {
            return Err(Rejection::EmptyHold);
        }
        let sorted = self.sorted_seats(seats)?;
        for seat in seats {
            if self.state(*seat)? != from {
                return Err(match from {
                    State::Free => Rejection::SeatNotFree { seat: *seat },
                    _ => Rejection::SeatNotBlocked { seat: *seat },
                });
            }
        }
        let runs = merge_runs(&sorted, Vec::new());
        self.move_seats(&runs, from, to);
        Ok(self.done(0, runs))
    }

    fn state(&self, seat: SeatRef) -> Result<State, Rejection> {
        let section = seat.section;
        match self.sections.get(usize::from(section)) {
            None => Err(Rejection::UnknownSection { section }),
            Some(Section::General { .. }) => Err(Rejection::WrongSectionKind { section }),
            Some(Section::Seats(seats)) => match seats.get(seat.seat as usize) {
                None => Err(Rejection::UnknownSeat { seat }),
                Some(model) => Ok(model.state),
            },
        }
    }

    /// Sorts the seats, and checks that all of them exist and none is listed twice.
    fn sorted_seats(&self, seats: &[SeatRef]) -> Result<Vec<SeatRef>, Rejection> {
        for seat in seats {
            self.state(*seat)?;
        }
        let mut sorted = seats.to_vec();
        sorted.sort();
        match sorted.windows(2).find(|pair| pair[0] == pair[1]) {
            Some(pair) => Err(Rejection::DuplicateSeat { seat: pair[0] }),
            None => Ok(sorted),
        }
    }

    /// Changes the state of seats. Each run takes one revision.
    fn move_seats(&mut self, runs: &SeatRuns, from: State, to: State) {
        for run in runs.as_slice() {
            self.sections[usize::from(run.section)].move_seats(*run, from, to);
            self.totals[from as usize] -= u32::from(run.count);
            self.totals[to as usize] += u32::from(run.count);
            self.revision += 1;
        }
    }
}

/// Merges sorted seats into runs, and adds them to the general-admission `runs`.
fn merge_runs(sorted: &[SeatRef], mut runs: Vec<SeatRun>) -> SeatRuns {
    for seat in sorted {
        match runs.last_mut() {
            Some(run) if run.section == seat.section && run.first + u32::from(run.count) == seat.seat => {
                run.count += 1;
            }
            _ => runs.push(SeatRun { section: seat.section, count: 1, first: seat.seat }),
        }
    }
    runs.sort_by_key(|run| (run.section, run.first));
    SeatRuns::from_slice(&runs)
}
