//! `UnblockPurpose`: puts all seats that are blocked for a purpose back on sale. It succeeds even if there are none.

use onsale_core::change::{Change, SeatState};
use onsale_core::outcome::Done;
use onsale_core::rejection::Rejection;

use crate::holds::block_seats::response_runs;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn unblock_purpose(&mut self, purpose: &str, changes: &mut Vec<Change>) -> Result<Done, Rejection> {
        let found = self.seating.blocked_for(purpose);
        self.checks_passed = true;
        let runs = self.seating.unblock(found);
        self.emit_seats(&runs, SeatState::Blocked, SeatState::Free, changes);
        Ok(self.done(0, response_runs(&runs)))
    }
}
