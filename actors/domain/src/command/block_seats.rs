//! `BlockSeats`: free seats are taken off sale. All of them or none.

use crate::change::{Change, SeatState};
use crate::ids::SeatRef;
use crate::outcome::{Done, SeatRun, SeatRuns};
use crate::rejection::Rejection;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn block_seats(
        &mut self,
        seats: &[SeatRef],
        changes: &mut Vec<Change>,
    ) -> Result<Done, Rejection> {
        let found = self.seating.check_free(seats)?;
        self.changing = true;
        let runs = self.seating.block(found, None);
        self.tell_seats(&runs, SeatState::Free, SeatState::Blocked, changes);
        Ok(self.done(0, listed(&runs)))
    }
}

/// The seats as an answer lists them, unless they are scattered over more runs than the list of what was
/// answered has room for. One command record never names so many.
pub(crate) fn listed(runs: &[SeatRun]) -> SeatRuns {
    match runs.len() <= usize::from(u16::MAX) {
        true => SeatRuns::from_slice(runs),
        false => SeatRuns::default(),
    }
}
