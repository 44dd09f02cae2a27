//! `LeaveRoom`: removes a visitor from the waiting room at their own request, and deletes their contact details.

use onsale_core::features::Feature;
use onsale_core::ids::VisitorId;
use onsale_core::outcome::Done;
use onsale_core::rejection::Rejection;

use crate::command::Request;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn leave_room(&mut self, request: &Request<'_>, visitor: VisitorId) -> Result<Done, Rejection> {
        let may_rejoin = self.has(Feature::RejoiningQueue);
        let done = self.update_room(|room, now_ms| {
            room.leave(visitor, request.partner, now_ms)?;
            if may_rejoin {
                // `leave` does not cover a visitor whose pass has already ended. `depart` lets them join again too.
                room.depart(visitor, request.partner, now_ms);
            }
            Ok(())
        })?;
        if let Some(status) = self.room().and_then(|room| room.status(visitor, request.partner)) {
            self.vault.remove_visitor(status.number);
        }
        Ok(done)
    }
}
