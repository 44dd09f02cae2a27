//! `UnblockPurpose`: all seats that are kept for a purpose are on sale again. None any more is done already.

use crate::change::{Change, SeatState};
use crate::command::block_seats::listed;
use crate::outcome::Done;
use crate::rejection::Rejection;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn unblock_purpose(
        &mut self,
        purpose: &str,
        changes: &mut Vec<Change>,
    ) -> Result<Done, Rejection> {
        let found = self.seating.kept_for(purpose);
        self.changing = true;
        let runs = self.seating.unblock(found);
        self.tell_seats(&runs, SeatState::Blocked, SeatState::Free, changes);
        Ok(self.done(0, listed(&runs)))
    }
}
