//! `BlockSeatsFor`: takes seats off sale for a purpose, atomically. Seats that are already blocked get the purpose too.

use onsale_core::change::{Change, SeatState};
use onsale_core::ids::SeatRef;
use onsale_core::outcome::Done;
use onsale_core::rejection::Rejection;

use crate::holds::block_seats::response_runs;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn block_seats_for(
        &mut self,
        purpose: &str,
        seats: &[SeatRef],
        changes: &mut Vec<Change>,
    ) -> Result<Done, Rejection> {
        let found = self.seating.check_unowned(seats)?;
        self.checks_passed = true;
        let runs = self.seating.block(found, Some(purpose));
        self.emit_seats(&runs, SeatState::Free, SeatState::Blocked, changes);
        Ok(self.done(0, response_runs(&runs)))
    }
}
