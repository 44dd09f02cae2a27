//! `EndTurn`: a visitor whose pass has ended leaves, so that their next join gives a new place. It does nothing to any
//! other visitor, so repeating it after that join is harmless.

use super::service::{Served, served};
use crate::command::Request;
use crate::ids::VisitorId;
use crate::rejection::Rejection;
use crate::sale::Sale;
use crate::waiting_room::Turn;

impl Sale {
    pub(super) fn end_turn(&mut self, request: &Request<'_>, visitor: VisitorId) -> Served {
        let room = self.room().ok_or(Rejection::NoRoom)?;
        let status = room.status(visitor, request.partner);
        if status.is_some_and(|status| matches!(status.turn, Turn::Served | Turn::Expired)) {
            self.leave_room(request, visitor)?;
        }
        served()
    }
}
