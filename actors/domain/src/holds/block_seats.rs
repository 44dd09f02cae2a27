//! `BlockSeats`: takes available seats off sale, atomically.

use onsale_core::change::{Change, SeatState};
use onsale_core::ids::SeatRef;
use onsale_core::outcome::{Done, SeatRun, SeatRuns};
use onsale_core::rejection::Rejection;

use crate::sale::Sale;

impl Sale {
    pub(crate) fn block_seats(&mut self, seats: &[SeatRef], changes: &mut Vec<Change>) -> Result<Done, Rejection> {
        let found = self.seating.check_free(seats)?;
        self.checks_passed = true;
        let runs = self.seating.block(found, None);
        self.emit_seats(&runs, SeatState::Free, SeatState::Blocked, changes);
        Ok(self.done(0, response_runs(&runs)))
    }
}

/// Returns the runs to list in the response, or none if there are more than an idempotency record can store. A single
/// command record cannot name that many.
pub(crate) fn response_runs(runs: &[SeatRun]) -> SeatRuns {
    if runs.len() <= usize::from(u16::MAX) { SeatRuns::from_slice(runs) } else { SeatRuns::default() }
}
