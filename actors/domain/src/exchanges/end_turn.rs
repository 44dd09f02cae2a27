//! `EndTurn`: removes a visitor whose pass is used up or expired, so that joining again gives them a new queue
//! position. It ignores visitors in any other state, so repeating it after that join is harmless.

use onsale_core::ids::VisitorId;
use onsale_core::rejection::Rejection;
use onsale_core::waiting_room::QueueState;

use crate::command::Request;
use crate::command::service::{CommandResult, success};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn end_turn(&mut self, request: &Request<'_>, visitor: VisitorId) -> CommandResult {
        let room = self.room().ok_or(Rejection::NoRoom)?;
        let status = room.status(visitor, request.partner);
        if status.is_some_and(|status| matches!(status.turn, QueueState::Served | QueueState::Expired)) {
            self.leave_room(request, visitor)?;
        }
        success()
    }
}
