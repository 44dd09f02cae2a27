//! `MoveRoom`: reschedules the opening of the waiting room and of its lobby, where visitors gather beforehand.

use onsale_core::outcome::Done;
use onsale_core::rejection::Rejection;
use onsale_core::waiting_room::Refusal;

use crate::sale::Sale;

impl Sale {
    pub(crate) fn move_room(&mut self, lobby_at_ms: u64, open_at_ms: u64) -> Result<Done, Rejection> {
        self.update_room(|room, now_ms| {
            if open_at_ms > now_ms { room.reschedule(lobby_at_ms, open_at_ms) } else { Err(Refusal::PlanInvalid) }
        })
    }
}
