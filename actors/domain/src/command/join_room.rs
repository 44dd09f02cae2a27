//! `JoinRoom`: adds a visitor to the waiting room. A visitor who has already joined keeps their position.

use crate::command::Request;
use crate::ids::VisitorId;
use crate::outcome::Done;
use crate::rejection::{Phase, Rejection};
use crate::sale::Sale;
use crate::waiting_room::Arrival;

impl Sale {
    pub(crate) fn join_room(
        &mut self,
        request: &Request<'_>,
        visitor: VisitorId,
        class: u8,
        party: u8,
    ) -> Result<Done, Rejection> {
        let phase = self.phase_at(self.now_ms);
        if phase == Phase::Closed {
            return Err(Rejection::NotOnSale { phase });
        }
        let arrival = Arrival { visitor, partner: request.partner, channel: request.channel, class, party };
        let done = self.update_room(|room, now_ms| room.join(&arrival, now_ms).map(|_| ()))?;
        self.ration_passes();
        Ok(done)
    }
}
