//! The checker's model of a sale: its seats, holds and orders as far as the history reveals them, and a lower bound on
//! log time.
//!
//! The *width* of a change is the number of revisions that it consumes: one for each run of adjacent seats, and one for
//! its hold or order. Holding seats 1-3 and 7 has a width of 3.

use std::collections::{BTreeSet, HashMap};

use crate::history::check::attempts::{Item, ItemKind, Pending};
use crate::history::record::{Call, Done, Final, Id, Reason, Run, SeatView, SectionSize, Setup};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Seat {
    Free,
    Held,
    Sold,
    Blocked,
}

#[derive(Clone, Debug)]
enum Section {
    Seats(Vec<Seat>),
    General { capacity: u32, held: u32, sold: u32 },
}

#[derive(Clone, Debug)]
struct Hold {
    deadline_ms: u64,
    /// The earliest possible expiry, if the deadline is unknown.
    not_before_ms: u64,
    runs: Vec<Run>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum HoldEnd {
    Confirmed,
    Released,
    Expired,
}

#[derive(Clone, Debug)]
pub(super) struct State {
    pub revision: u64,
    now_ms: u64,
    sections: Vec<Section>,
    holds: HashMap<Id, Hold>,
    /// The deadline and ID of each hold, in order of expiry.
    deadlines: BTreeSet<(u64, Id)>,
    /// Each order's seats, and `false` once it has been cancelled.
    orders: HashMap<Id, (Vec<Run>, bool)>,
    hold_ends: HashMap<Id, HoldEnd>,
    /// The indexes of the calls with an unknown outcome that may still take effect.
    pub open_calls: Vec<usize>,
    /// The number of seat runs in each active *phantom*: a hold whose response was lost, and whose seats no later call
    /// reveals.
    phantoms: Vec<u64>,
    phantoms_placed: usize,
}

impl State {
    /// Stands for a deadline that no response has revealed.
    pub(crate) const DEADLINE_UNKNOWN: u64 = u64::MAX;

    pub fn new(setup: &Setup, pending: usize) -> State {
        let section = |size: &SectionSize| match size {
            SectionSize::Seats(seats) => Section::Seats(vec![Seat::Free; *seats as usize]),
            SectionSize::Capacity(capacity) => Section::General { capacity: *capacity, held: 0, sold: 0 },
        };
        State {
            revision: 0,
            now_ms: 0,
            sections: setup.sections.iter().map(section).collect(),
            holds: HashMap::new(),
            deadlines: BTreeSet::new(),
            orders: HashMap::new(),
            hold_ends: HashMap::new(),
            open_calls: (0..pending).collect(),
            phantoms: Vec::new(),
            phantoms_placed: 0,
        }
    }

    /// Returns the earliest known deadline, and the width of that hold's expiry.
    pub(crate) fn next_expiry(&self) -> Option<(u64, u64)> {
        let (deadline_ms, id) = self.deadlines.first()?;
        let hold = self.holds.get(id)?;
        (*deadline_ms < State::DEADLINE_UNKNOWN).then_some((*deadline_ms, hold.runs.len() as u64 + 1))
    }

    /// Returns the width of the expiry of each hold with a known deadline, in order of expiry.
    pub(crate) fn expiry_widths(&self) -> impl Iterator<Item = u64> {
        let holds = self.deadlines.range(..(State::DEADLINE_UNKNOWN, Id(0)));
        holds.filter_map(|(_, id)| Some(self.holds.get(id)?.runs.len() as u64 + 1))
    }

    /// Returns the holds with an unknown deadline, each with the width of its expiry.
    pub(crate) fn unknown_expiries(&self) -> impl Iterator<Item = (Id, u64)> {
        let holds = self.deadlines.range((State::DEADLINE_UNKNOWN, Id(0))..);
        holds.filter_map(|(_, id)| Some((*id, self.holds.get(id)?.runs.len() as u64 + 1)))
    }

    pub(crate) fn has_unknown_expiries(&self) -> bool {
        self.unknown_expiries().next().is_some() || !self.phantoms.is_empty()
    }

    pub(crate) fn phantoms(&self) -> &[u64] {
        &self.phantoms
    }

    pub(crate) fn phantoms_placed(&self) -> usize {
        self.phantoms_placed
    }

    pub(crate) fn place_phantom(&mut self, runs: u64) {
        self.phantoms.push(runs);
        self.phantoms_placed += 1;
        self.revision += runs + 1;
    }

    pub(crate) fn expire_phantom(&mut self, runs: u64) {
        if let Some(at) = self.phantoms.iter().position(|it| *it == runs) {
            self.phantoms.swap_remove(at);
            self.revision += runs + 1;
        }
    }

    pub(crate) fn expire_unknown(&mut self, hold: Id) -> Result<(), String> {
        let not_before_ms = self.holds.get(&hold).map_or(0, |hold| hold.not_before_ms);
        self.now_ms = self.now_ms.max(not_before_ms);
        self.end_hold(hold, HoldEnd::Expired, Seat::Free).map(|_| ())
    }

    /// Records that a hold, which was placed now or later, cannot expire within `ttl_ms`.
    pub(crate) fn set_min_ttl(&mut self, hold: Id, ttl_ms: u64) {
        if let Some(hold) = self.holds.get_mut(&hold) {
            hold.not_before_ms = self.now_ms.saturating_add(ttl_ms);
        }
    }

    /// Extends a hold to an unknown deadline.
    pub(crate) fn extend_unknown(&mut self, hold: Id) -> Result<(), String> {
        let done = Done {
            deadline_ms: State::DEADLINE_UNKNOWN,
            runs: self.runs_of(hold).unwrap_or_default().to_vec(),
            ..Done::default()
        };
        self.apply(Call::Extend { hold }, &done)
    }

    /// Drops the pending calls that can no longer take effect, because their hold or order has ended.
    pub(crate) fn prune_pending(&mut self, pending: &[Pending<'_>]) {
        let (hold_ends, orders) = (&self.hold_ends, &self.orders);
        self.open_calls.retain(|at| match pending[*at].call {
            Call::Place { hold } => pending[*at].runs.is_some() && !hold_ends.contains_key(&hold),
            Call::Extend { hold } | Call::Release { hold } | Call::Confirm { hold, .. } => {
                !hold_ends.contains_key(&hold)
            }
            Call::Cancel { order } => !matches!(orders.get(&order), Some((_, false))),
            Call::Block | Call::Unblock | Call::Read { .. } => false,
            // A change of phase or rules depends on no hold or order.
            Call::Govern => true,
        });
    }

    /// Returns the seats of an active hold.
    pub(crate) fn runs_of(&self, hold: Id) -> Option<&[Run]> {
        self.holds.get(&hold).map(|hold| hold.runs.as_slice())
    }

    pub(crate) fn runs_of_order(&self, order: Id) -> Option<&[Run]> {
        let (runs, paid) = self.orders.get(&order)?;
        paid.then_some(runs.as_slice())
    }

    pub(crate) fn expire_next(&mut self) -> Result<(), String> {
        let Some((deadline_ms, id)) = self.deadlines.first().copied() else {
            return Err("no hold is left to expire".to_owned());
        };
        self.now_ms = self.now_ms.max(deadline_ms);
        self.end_hold(id, HoldEnd::Expired, Seat::Free)?;
        Ok(())
    }

    fn end_hold(&mut self, id: Id, cause: HoldEnd, to: Seat) -> Result<Hold, String> {
        let Some(hold) = self.holds.remove(&id) else {
            let cause = self.hold_ends.get(&id);
            return Err(format!("hold {id} is not active ({cause:?})"));
        };
        self.deadlines.remove(&(hold.deadline_ms, id));
        self.move_seats(&hold.runs, Seat::Held, to)?;
        self.hold_ends.insert(id, cause);
        self.revision += hold.runs.len() as u64 + 1;
        Ok(hold)
    }

    fn move_seats(&mut self, runs: &[Run], from: Seat, to: Seat) -> Result<(), String> {
        for Run(section, first, count) in runs {
            let fail = |reason: &str| Err(format!("{count} seats of section {section} from {first} on {reason}"));
            match self.sections.get_mut(usize::from(*section)) {
                Some(Section::Seats(seats)) => {
                    let (first, count) = (*first as usize, usize::from(*count));
                    let Some(moved) = seats.get_mut(first..first + count) else {
                        return fail("do not exist");
                    };
                    if moved.is_empty() || moved.iter().any(|seat| *seat != from) {
                        return fail(&format!("are not all {from:?}"));
                    }
                    moved.fill(to);
                }
                Some(Section::General { capacity, held, sold }) => {
                    let count = u32::from(*count);
                    for (state, places) in [(Seat::Held, &mut *held), (Seat::Sold, &mut *sold)] {
                        if from == state {
                            let Some(remaining) = places.checked_sub(count) else {
                                return fail("are more than there are");
                            };
                            *places = remaining;
                        }
                        if to == state {
                            *places += count;
                        }
                    }
                    if *held + *sold > *capacity {
                        return fail("are more than the capacity");
                    }
                }
                None => return fail("are in no section"),
            }
        }
        Ok(())
    }

    /// Applies a successful call, and advances the revision by its width.
    pub fn apply(&mut self, call: Call, done: &Done) -> Result<(), String> {
        match call {
            Call::Place { hold } => {
                if self.holds.contains_key(&hold) {
                    return Err(format!("hold {hold} already exists"));
                }
                if done.runs.is_empty() {
                    return Err("the hold is empty".to_owned());
                }
                self.move_seats(&done.runs, Seat::Free, Seat::Held)?;
                self.hold_ends.remove(&hold);
                self.deadlines.insert((done.deadline_ms, hold));
                self.holds
                    .insert(hold, Hold { deadline_ms: done.deadline_ms, not_before_ms: 0, runs: done.runs.clone() });
                self.revision += done.runs.len() as u64 + 1;
            }
            Call::Extend { hold } => {
                let Some(current) = self.holds.get_mut(&hold) else {
                    return Err(format!("hold {hold} is not active"));
                };
                let before_ms = current.deadline_ms;
                if current.runs != done.runs {
                    return Err(format!("the seats of hold {hold} differ"));
                }
                if done.deadline_ms < before_ms && before_ms < State::DEADLINE_UNKNOWN {
                    return Err(format!("hold {hold} was shortened"));
                }
                current.deadline_ms = done.deadline_ms;
                // An extension never shortens a hold, so the old deadline is a lower bound even if the new one is
                // unknown.
                if before_ms < State::DEADLINE_UNKNOWN {
                    current.not_before_ms = before_ms;
                }
                self.deadlines.remove(&(before_ms, hold));
                self.deadlines.insert((done.deadline_ms, hold));
                self.revision += 1;
            }
            Call::Release { hold } => {
                let ended = self.end_hold(hold, HoldEnd::Released, Seat::Free)?;
                check_seats(&ended.runs, &done.runs)?;
            }
            Call::Confirm { hold, order } => {
                if self.orders.contains_key(&order) {
                    return Err(format!("order {order} already exists"));
                }
                let ended = self.end_hold(hold, HoldEnd::Confirmed, Seat::Sold)?;
                check_seats(&ended.runs, &done.runs)?;
                self.orders.insert(order, (ended.runs, true));
            }
            Call::Cancel { order } => {
                let Some((runs, paid @ true)) = self.orders.get_mut(&order) else {
                    return Err(format!("order {order} is unknown or cancelled"));
                };
                *paid = false;
                let runs = runs.clone();
                check_seats(&runs, &done.runs)?;
                self.move_seats(&runs, Seat::Sold, Seat::Free)?;
                self.revision += runs.len() as u64 + 1;
            }
            Call::Block => {
                self.move_seats(&done.runs, Seat::Free, Seat::Blocked)?;
                self.revision += done.runs.len() as u64;
            }
            Call::Unblock => {
                self.move_seats(&done.runs, Seat::Blocked, Seat::Free)?;
                self.revision += done.runs.len() as u64;
            }
            Call::Govern => self.revision += 1,
            Call::Read { .. } => {}
        }
        Ok(())
    }

    /// Checks that `item` is legal in the current state, and applies it. All earlier revisions must have been applied.
    pub fn replay(&mut self, item: &Item<'_>) -> Result<(), String> {
        // An item reports the revision after it. One of width 3 that reports 10 must find the model at 7.
        if self.revision + item.revision_count() != item.revision {
            let before = item.revision - item.revision_count().min(item.revision);
            return Err(format!("no known call leads from revision {} to {before}", self.revision));
        }
        if let Some(at_ms) = item.at_ms() {
            if at_ms < self.now_ms {
                return Err(format!("log time goes back from {} to {at_ms}", self.now_ms));
            }
            self.now_ms = at_ms;
        }
        if let Some((deadline_ms, id)) = self.deadlines.first()
            && *deadline_ms <= self.now_ms
        {
            return Err(format!("hold {id} outlives its deadline {deadline_ms} at {}", self.now_ms));
        }
        match &item.kind {
            ItemKind::Done { call, done } => self.apply(*call, done),
            ItemKind::Rejected { call, rejected } => self.check_rejection(*call, &rejected.reason),
            ItemKind::Read { view, .. } => self.check_read(view),
            ItemKind::Final(state) => self.check_final(state),
        }
    }

    fn check_rejection(&self, call: Call, reason: &Reason) -> Result<(), String> {
        let (hold, order) = match call {
            Call::Place { hold } | Call::Extend { hold } | Call::Release { hold } => (hold, Id(0)),
            Call::Confirm { hold, order } => (hold, order),
            Call::Cancel { order } => (Id(0), order),
            _ => (Id(0), Id(0)),
        };
        let is_absent = !self.holds.contains_key(&hold);
        let cause = self.hold_ends.get(&hold).copied();
        let is_justified = match reason {
            Reason::SeatTaken { section, seat } => match self.sections.get(usize::from(*section)) {
                Some(Section::Seats(seats)) => {
                    let current = seats.get(*seat as usize);
                    // A seat that looks free may be held by a phantom.
                    matches!(current, Some(Seat::Held | Seat::Sold))
                        || (current == Some(&Seat::Free) && !self.phantoms.is_empty())
                }
                _ => false,
            },
            Reason::HoldInUse => !is_absent,
            Reason::HoldReleased => is_absent && cause == Some(HoldEnd::Released),
            Reason::HoldExpired => is_absent && cause == Some(HoldEnd::Expired),
            Reason::HoldConfirmed => is_absent && cause == Some(HoldEnd::Confirmed),
            Reason::UnknownHold => is_absent,
            Reason::OrderInUse => self.orders.contains_key(&order),
            Reason::UnknownOrder => !self.orders.contains_key(&order),
            Reason::OrderCancelled => matches!(self.orders.get(&order), Some((_, false))),
            Reason::Other { .. } => true,
        };
        if is_justified { Ok(()) } else { Err(format!("wrongly rejected: {reason:?}, hold ended: {cause:?}")) }
    }

    fn check_read(&self, view: &SeatView) -> Result<(), String> {
        // Count the model's held, sold and blocked seats, in that order.
        let mut expected = [0_u64; 3];
        for section in &self.sections {
            match section {
                Section::Seats(seats) => {
                    for seat in seats {
                        match seat {
                            Seat::Free => {}
                            Seat::Held => expected[0] += 1,
                            Seat::Sold => expected[1] += 1,
                            Seat::Blocked => expected[2] += 1,
                        }
                    }
                }
                Section::General { held, sold, .. } => {
                    expected[0] += u64::from(*held);
                    expected[1] += u64::from(*sold);
                }
            }
        }
        let kinds = [(Seat::Held, &view.held), (Seat::Sold, &view.sold), (Seat::Blocked, &view.blocked)];
        for ((state, runs), expected) in kinds.into_iter().zip(expected) {
            let mut shown = 0;
            // Phantoms may hold seats in addition to the known ones.
            let may_be_more = state == Seat::Held && !self.phantoms.is_empty();
            for run in runs {
                let Run(_, _, count) = run;
                shown += u64::from(*count);
                if !may_be_more && !self.has_state(*run, state) {
                    return Err(format!("{run:?} is not {state:?}"));
                }
            }
            if shown < expected || (shown > expected && !may_be_more) {
                return Err(format!("{shown} seats are {state:?}, must be {expected}"));
            }
        }
        Ok(())
    }

    fn has_state(&self, Run(section, first, count): Run, state: Seat) -> bool {
        match self.sections.get(usize::from(section)) {
            Some(Section::Seats(seats)) => {
                let (first, count) = (first as usize, usize::from(count));
                seats.get(first..first + count).is_some_and(|seats| seats.iter().all(|seat| *seat == state))
            }
            Some(Section::General { held, sold, .. }) => match state {
                Seat::Held => u32::from(count) == *held,
                Seat::Sold => u32::from(count) == *sold,
                Seat::Free | Seat::Blocked => false,
            },
            None => false,
        }
    }

    /// Checks a replica's final seats, holds and orders against the model.
    fn check_final(&self, state: &Final) -> Result<(), String> {
        self.check_read(&state.seen)?;
        if state.holds.len() != self.holds.len() || state.orders.len() != self.orders.len() {
            return Err(format!(
                "{} holds and {} orders, must be {} and {}",
                state.holds.len(),
                state.orders.len(),
                self.holds.len(),
                self.orders.len()
            ));
        }
        for hold in &state.holds {
            let same = self.holds.get(&hold.hold).is_some_and(|model| {
                model.runs == hold.runs
                    && (model.deadline_ms == hold.deadline_ms || model.deadline_ms == State::DEADLINE_UNKNOWN)
            });
            if !same || hold.deadline_ms <= state.now_ms {
                return Err(format!("hold {} differs or is overdue", hold.hold));
            }
        }
        for order in &state.orders {
            let model = self.orders.get(&order.order);
            if model != Some(&(order.runs.clone(), order.paid)) {
                return Err(format!("order {} differs: {model:?}", order.order));
            }
        }
        Ok(())
    }
}

fn check_seats(expected: &[Run], actual: &[Run]) -> Result<(), String> {
    if expected == actual { Ok(()) } else { Err(format!("the seats are {expected:?}, not {actual:?}")) }
}
