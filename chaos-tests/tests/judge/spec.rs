//! A sequential specification of a small sale, for stateright's linearizability tester. It shares no code with the
//! history checker.
//!
//! Each step is deterministic, because callers choose their seats and every write's response includes the log time.
//!
//! A *run* is a range of adjacent seats. The *revision* counts changes: one for each call or expiry, plus one for each
//! run whose state it changes. `Call::Govern` is an administrative call that touches no seat, and `op.asked` lists the
//! seats that a call requested.

use std::collections::BTreeMap;

use onsale_chaos_tests::history::record::{Call, Id, Op, Outcome, Reason, Run};
use stateright::semantics::SequentialSpec;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Seat {
    Free,
    Held(Id),
    Sold(Id),
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum HoldEnd {
    Confirmed,
    Released,
    Expired,
}

#[derive(Clone, Debug)]
pub struct Spec {
    revision: u64,
    /// The log index of the latest write.
    index: u64,
    now_ms: u64,
    seats: Vec<Seat>,
    /// The deadline of each active hold.
    holds: BTreeMap<Id, u64>,
    /// The seats of each order, and whether it is paid.
    orders: BTreeMap<Id, (Vec<usize>, bool)>,
    ended: BTreeMap<Id, HoldEnd>,
}

fn seats_of(runs: &[Run]) -> Vec<usize> {
    let seats = |Run(_, first, count): &Run| *first as usize..*first as usize + *count as usize;
    runs.iter().flat_map(seats).collect()
}

/// Counts the runs of consecutive numbers in the sorted seats.
fn count_runs(seats: &[usize]) -> u64 {
    let starts = |index: &usize| *index == 0 || seats[index - 1] + 1 != seats[*index];
    (0..seats.len()).filter(starts).count() as u64
}

impl Spec {
    pub fn new(seats: usize) -> Spec {
        Spec {
            revision: 0,
            index: 0,
            now_ms: 0,
            seats: vec![Seat::Free; seats],
            holds: BTreeMap::new(),
            orders: BTreeMap::new(),
            ended: BTreeMap::new(),
        }
    }

    fn held_by(&self, hold: Id) -> Vec<usize> {
        let held = |index: &usize| self.seats[*index] == Seat::Held(hold);
        (0..self.seats.len()).filter(held).collect()
    }

    fn end_hold(&mut self, hold: Id, ending: HoldEnd, to: Seat) -> Vec<usize> {
        let seats = self.held_by(hold);
        for index in &seats {
            self.seats[*index] = to;
        }
        self.holds.remove(&hold);
        self.ended.insert(hold, ending);
        seats
    }

    /// Expires the hold with the earliest deadline. Returns `false` if there is none.
    fn expire_one(&mut self) -> bool {
        let first = self.holds.iter().map(|(id, deadline_ms)| (*deadline_ms, *id));
        let Some((deadline_ms, id)) = first.min() else {
            return false;
        };
        self.now_ms = self.now_ms.max(deadline_ms);
        let seats = self.end_hold(id, HoldEnd::Expired, Seat::Free);
        self.revision += count_runs(&seats) + 1;
        true
    }

    /// Executes a call if it is valid. Returns its seats, and the number of revisions that it uses.
    fn apply(&mut self, op: &Op, deadline_ms: u64) -> Option<(Vec<usize>, u64)> {
        match op.call {
            Call::Govern => Some((Vec::new(), 1)),
            Call::Place { hold } => {
                let seats = seats_of(op.asked.as_deref()?);
                let free = |index: &usize| self.seats.get(*index) == Some(&Seat::Free);
                if self.holds.contains_key(&hold) || !seats.iter().all(free) {
                    return None;
                }
                for index in &seats {
                    self.seats[*index] = Seat::Held(hold);
                }
                self.holds.insert(hold, deadline_ms);
                let revisions = count_runs(&seats) + 1;
                Some((seats, revisions))
            }
            Call::Extend { hold } => {
                let old_ms = *self.holds.get(&hold)?;
                if deadline_ms < old_ms {
                    return None;
                }
                self.holds.insert(hold, deadline_ms);
                Some((self.held_by(hold), 1))
            }
            Call::Release { hold } => {
                self.holds.get(&hold)?;
                let seats = self.end_hold(hold, HoldEnd::Released, Seat::Free);
                let revisions = count_runs(&seats) + 1;
                Some((seats, revisions))
            }
            Call::Confirm { hold, order } => {
                self.holds.get(&hold)?;
                if self.orders.contains_key(&order) {
                    return None;
                }
                let seats = self.end_hold(hold, HoldEnd::Confirmed, Seat::Sold(order));
                self.orders.insert(order, (seats.clone(), true));
                let revisions = count_runs(&seats) + 1;
                Some((seats, revisions))
            }
            Call::Cancel { order } => {
                let (seats, paid) = self.orders.get_mut(&order)?;
                if !std::mem::take(paid) {
                    return None;
                }
                let seats = seats.clone();
                for index in &seats {
                    self.seats[*index] = Seat::Free;
                }
                let revisions = count_runs(&seats) + 1;
                Some((seats, revisions))
            }
            Call::Block | Call::Unblock | Call::Read { .. } => None,
        }
    }

    /// Expires holds until `revision` is reached, and sets the log time. Returns whether that state is consistent.
    fn advance(&mut self, revision: u64, at_ms: Option<u64>) -> bool {
        while self.revision < revision {
            if !self.expire_one() {
                return false;
            }
        }
        if let Some(at_ms) = at_ms {
            if at_ms < self.now_ms {
                return false;
            }
            self.now_ms = at_ms;
        }
        let due = self.holds.values().any(|deadline_ms| *deadline_ms <= self.now_ms);
        self.revision == revision && !due
    }

    /// Returns whether the current state warrants rejecting `call` for `reason`. `Id(0)` stands in for an absent ID.
    fn is_justified(&self, call: Call, reason: &Reason) -> bool {
        let (hold, order) = match call {
            Call::Place { hold } | Call::Extend { hold } | Call::Release { hold } => (hold, Id(0)),
            Call::Confirm { hold, order } => (hold, order),
            Call::Cancel { order } => (Id(0), order),
            _ => (Id(0), Id(0)),
        };
        let ended = |ending| !self.holds.contains_key(&hold) && self.ended.get(&hold) == Some(&ending);
        match reason {
            Reason::SeatTaken { seat, .. } => self.seats.get(*seat as usize).is_some_and(|seat| *seat != Seat::Free),
            Reason::HoldInUse => self.holds.contains_key(&hold),
            Reason::HoldReleased => ended(HoldEnd::Released),
            Reason::HoldExpired => ended(HoldEnd::Expired),
            Reason::HoldConfirmed => ended(HoldEnd::Confirmed),
            Reason::UnknownHold => !self.holds.contains_key(&hold),
            Reason::OrderInUse => self.orders.contains_key(&order),
            Reason::UnknownOrder => !self.orders.contains_key(&order),
            Reason::OrderCancelled => self.orders.get(&order).is_some_and(|(_, paid)| !paid),
            Reason::Other { .. } => true,
        }
    }
}

impl SequentialSpec for Spec {
    type Op = Op;
    type Ret = Outcome;

    /// Executes an unanswered call, unless it would be rejected.
    fn invoke(&mut self, op: &Op) -> Outcome {
        let deadline_ms = u64::MAX;
        let mut next = self.clone();
        if let Some((_, revisions)) = next.apply(op, deadline_ms) {
            *self = next;
            self.revision += revisions;
        }
        Outcome::Unknown
    }

    fn is_valid_step(&mut self, op: &Op, ret: &Outcome) -> bool {
        match ret {
            Outcome::Done(done) => {
                let seats = seats_of(&done.runs);
                let revisions = match op.call {
                    Call::Govern | Call::Extend { .. } => 1,
                    _ => done.runs.len() as u64 + 1,
                };
                // Any gap between the current revision and the one just before this call must be due to expired holds.
                let Some(before) = done.revision.checked_sub(revisions) else {
                    return false;
                };
                if done.index < self.index || !self.advance(before, done.at_ms) {
                    return false;
                }
                let seats_match = op.asked.as_ref().is_none_or(|it| *it == done.runs);
                let applied = self.apply(op, done.deadline_ms);
                self.revision = done.revision;
                self.index = done.index;
                seats_match && applied == Some((seats, revisions))
            }
            Outcome::Rejected(rejected) => {
                rejected.index >= self.index
                    && self.advance(rejected.revision, rejected.at_ms)
                    && self.is_justified(op.call, &rejected.reason)
            }
            // A read must show exactly the held and sold seats at its revision.
            Outcome::Seen(view) => {
                if view.index < self.index || !self.advance(view.revision, None) {
                    return false;
                }
                let seats_where = |state: fn(&Seat) -> bool| -> Vec<usize> {
                    let seats = 0..self.seats.len();
                    seats.filter(|index| state(&self.seats[*index])).collect()
                };
                seats_where(|seat| matches!(seat, Seat::Held(_))) == seats_of(&view.held)
                    && seats_where(|seat| matches!(seat, Seat::Sold(_))) == seats_of(&view.sold)
            }
            Outcome::Failed | Outcome::Unknown => false,
        }
    }
}
