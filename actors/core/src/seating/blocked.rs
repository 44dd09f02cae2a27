//! Blocks and unblocks seats. A blocked seat is off sale, optionally for a named purpose such as "press".
//!
//! A blocked seat that staff have held or sold is *lent*: it keeps its purpose, and is blocked again when released.

use crate::change::SeatState;
use crate::ids::SeatRef;
use crate::outcome::SeatRun;
use crate::rejection::Rejection;
use crate::seating::runs::{check_distinct, seats_of, to_runs};
use crate::seating::{Purpose, Seating};

/// Validated seats to pass to `block` or `unblock`.
#[must_use]
pub struct CheckedSeats {
    seats: Vec<SeatRef>,
    /// The seats whose state will change.
    runs: Vec<SeatRun>,
}

impl Seating {
    pub fn check_free(&self, seats: &[SeatRef]) -> Result<CheckedSeats, Rejection> {
        self.check_state(seats, SeatState::Free, |seat| Rejection::SeatNotFree { seat })
    }

    pub fn check_blocked(&self, seats: &[SeatRef]) -> Result<CheckedSeats, Rejection> {
        self.check_state(seats, SeatState::Blocked, |seat| Rejection::SeatNotBlocked { seat })
    }

    fn check_state(
        &self,
        seats: &[SeatRef],
        state: SeatState,
        reject: impl Fn(SeatRef) -> Rejection,
    ) -> Result<CheckedSeats, Rejection> {
        let sorted = self.sort_and_check(seats)?;
        let is_mismatch = |seat: &&SeatRef| self.seats.state(**seat) != Some(state);
        if let Some(other) = seats.iter().find(is_mismatch) {
            return Err(reject(*other));
        }
        Ok(CheckedSeats { runs: to_runs(&sorted), seats: sorted })
    }

    /// Checks that all the seats are available or already blocked.
    pub fn check_unowned(&self, seats: &[SeatRef]) -> Result<CheckedSeats, Rejection> {
        let sorted = self.sort_and_check(seats)?;
        let mut free = Vec::new();
        for seat in &sorted {
            match self.seats.state(*seat) {
                Some(SeatState::Free) => free.push(*seat),
                Some(SeatState::Blocked) => {}
                _ => return Err(Rejection::SeatNotFree { seat: *seat }),
            }
        }
        Ok(CheckedSeats { seats: sorted, runs: to_runs(&free) })
    }

    /// Returns the seats sorted, if they exist and each is named once.
    fn sort_and_check(&self, seats: &[SeatRef]) -> Result<Vec<SeatRef>, Rejection> {
        if seats.is_empty() {
            return Err(Rejection::EmptyHold);
        }
        for seat in seats {
            self.seats.check_seat(*seat)?;
            if self.is_retired(*seat) {
                return Err(Rejection::UnknownSeat { seat: *seat });
            }
        }
        let mut sorted = seats.to_vec();
        sorted.sort_unstable();
        check_distinct(&sorted)?;
        Ok(sorted)
    }

    /// Returns the seats that are blocked for a purpose, which may be none.
    pub fn blocked_for(&self, purpose: &str) -> CheckedSeats {
        let runs = self.purposes.seats(purpose);
        CheckedSeats { seats: seats_of(runs).collect(), runs: self.without_lent(runs) }
    }

    /// Returns the purposes of blocked seats, sorted by name.
    pub fn purposes(&self) -> &[Purpose] {
        self.purposes.all()
    }

    /// Takes seats off sale, for a purpose if there is one. Returns those that were on sale.
    pub fn block(&mut self, checked: CheckedSeats, purpose: Option<&str>) -> Vec<SeatRun> {
        self.transition_all(&checked.runs, SeatState::Free, SeatState::Blocked);
        self.lent.retain(|seat| checked.seats.binary_search(seat).is_err());
        if let Some(purpose) = purpose {
            self.purposes.put(purpose, &checked.seats);
        }
        checked.runs
    }

    /// Puts blocked seats on sale again, and returns them.
    pub fn unblock(&mut self, checked: CheckedSeats) -> Vec<SeatRun> {
        self.transition_all(&checked.runs, SeatState::Blocked, SeatState::Free);
        self.lent.retain(|seat| checked.seats.binary_search(seat).is_err());
        self.purposes.forget(&checked.seats);
        checked.runs
    }
}
