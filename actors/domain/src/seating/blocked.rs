//! Seats that are off sale, and what they are kept for.

use crate::change::SeatState;
use crate::ids::SeatRef;
use crate::outcome::SeatRun;
use crate::rejection::Rejection;
use crate::seating::Seating;
use crate::seating::purposes::Purpose;
use crate::seating::runs::{check_distinct, push_seats, seats_of};

/// Seats that a check found free or blocked, for the one change that may follow.
#[must_use]
pub(crate) struct Found {
    seats: Vec<SeatRef>,
    /// Those whose state changes.
    runs: Vec<SeatRun>,
}

impl Seating {
    /// Finds seats that are free. All of them or none.
    pub(crate) fn check_free(&self, seats: &[SeatRef]) -> Result<Found, Rejection> {
        self.check_state(seats, SeatState::Free, |seat| Rejection::SeatNotFree {
            seat,
        })
    }

    /// Finds seats that are blocked. All of them or none.
    pub(crate) fn check_blocked(&self, seats: &[SeatRef]) -> Result<Found, Rejection> {
        self.check_state(seats, SeatState::Blocked, |seat| {
            Rejection::SeatNotBlocked { seat }
        })
    }

    fn check_state(
        &self,
        seats: &[SeatRef],
        state: SeatState,
        otherwise: impl Fn(SeatRef) -> Rejection,
    ) -> Result<Found, Rejection> {
        let sorted = self.check_named(seats)?;
        if let Some(other) = seats
            .iter()
            .find(|seat| self.seats.state(**seat) != Some(state))
        {
            return Err(otherwise(*other));
        }
        let mut runs = Vec::new();
        push_seats(&sorted, &mut runs);
        Ok(Found {
            seats: sorted,
            runs,
        })
    }

    /// Finds seats that nobody has: free ones, and those that are blocked already. All of them or none.
    pub(crate) fn check_unowned(&self, seats: &[SeatRef]) -> Result<Found, Rejection> {
        let sorted = self.check_named(seats)?;
        let mut free = Vec::new();
        for seat in &sorted {
            match self.seats.state(*seat) {
                Some(SeatState::Free) => free.push(*seat),
                Some(SeatState::Blocked) => {}
                _ => return Err(Rejection::SeatNotFree { seat: *seat }),
            }
        }
        let mut runs = Vec::new();
        push_seats(&free, &mut runs);
        Ok(Found {
            seats: sorted,
            runs,
        })
    }

    /// Returns the seats sorted, if they exist and each is named once.
    fn check_named(&self, seats: &[SeatRef]) -> Result<Vec<SeatRef>, Rejection> {
        if seats.is_empty() {
            return Err(Rejection::EmptyHold);
        }
        for seat in seats {
            self.seats.check_seat(*seat)?;
        }
        let mut sorted = seats.to_vec();
        sorted.sort_unstable();
        check_distinct(&sorted)?;
        Ok(sorted)
    }

    /// Finds the seats that are kept for a purpose; none are as good as any.
    pub(crate) fn kept_for(&self, purpose: &str) -> Found {
        let runs = self.purposes.seats(purpose);
        Found {
            seats: seats_of(runs).collect(),
            runs: self.without_lent(runs),
        }
    }

    /// Returns the purposes of blocked seats, sorted by name.
    pub(crate) fn purposes(&self) -> &[Purpose] {
        self.purposes.all()
    }

    /// Takes seats off sale, for a purpose if there is one. Returns those that were on sale.
    pub(crate) fn block(&mut self, found: Found, purpose: Option<&str>) -> Vec<SeatRun> {
        self.shift_all(&found.runs, SeatState::Free, SeatState::Blocked);
        self.lent
            .retain(|seat| found.seats.binary_search(seat).is_err());
        if let Some(purpose) = purpose {
            self.purposes.put(purpose, &found.seats);
        }
        found.runs
    }

    /// Puts blocked seats on sale again, and returns them.
    pub(crate) fn unblock(&mut self, found: Found) -> Vec<SeatRun> {
        self.shift_all(&found.runs, SeatState::Blocked, SeatState::Free);
        self.lent
            .retain(|seat| found.seats.binary_search(seat).is_err());
        self.purposes.forget(&found.seats);
        found.runs
    }
}
