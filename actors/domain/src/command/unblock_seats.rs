//! `UnblockSeats`: puts blocked seats back on sale, atomically.

use crate::change::{Change, SeatState};
use crate::command::block_seats::response_runs;
use crate::ids::SeatRef;
use crate::outcome::Done;
use crate::rejection::Rejection;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn unblock_seats(&mut self, seats: &[SeatRef], changes: &mut Vec<Change>) -> Result<Done, Rejection> {
        let found = self.seating.check_blocked(seats)?;
        self.changing = true;
        let runs = self.seating.unblock(found);
        self.emit_seats(&runs, SeatState::Blocked, SeatState::Free, changes);
        Ok(self.done(0, response_runs(&runs)))
    }
}
