//! `UnblockSeats`: puts blocked seats back on sale, atomically.

use onsale_core::change::{Change, SeatState};
use onsale_core::ids::SeatRef;
use onsale_core::outcome::Done;
use onsale_core::rejection::Rejection;

use crate::holds::block_seats::response_runs;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn unblock_seats(&mut self, seats: &[SeatRef], changes: &mut Vec<Change>) -> Result<Done, Rejection> {
        let found = self.seating.check_blocked(seats)?;
        self.checks_passed = true;
        let runs = self.seating.unblock(found);
        self.emit_seats(&runs, SeatState::Blocked, SeatState::Free, changes);
        Ok(self.done(0, response_runs(&runs)))
    }
}
