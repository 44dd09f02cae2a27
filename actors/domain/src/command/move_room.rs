//! `MoveRoom`: the lobby and the room open at other times.

use crate::outcome::Done;
use crate::rejection::Rejection;
use crate::sale::Sale;
use crate::waiting_room::Refusal;

impl Sale {
    pub(crate) fn move_room(
        &mut self,
        lobby_at_ms: u64,
        open_at_ms: u64,
    ) -> Result<Done, Rejection> {
        self.in_room(|room, now_ms| match open_at_ms > now_ms {
            true => room.move_times(lobby_at_ms, open_at_ms),
            false => Err(Refusal::PlanInvalid),
        })
    }
}
