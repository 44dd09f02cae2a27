//! `OpenRoom`: adds a waiting room to an announced sale. The sale opens when the room does.

use onsale_core::features::Feature;
use onsale_core::outcome::Done;
use onsale_core::rejection::{Phase, Rejection};
use onsale_core::waiting_room::{Plan, WaitingRoom};

use crate::sale::Sale;

impl Sale {
    pub(crate) fn open_room(&mut self, plan: &Plan) -> Result<Done, Rejection> {
        if self.phase != Phase::Announced {
            return Err(Rejection::PhaseForbids { phase: self.phase });
        }
        if self.room.is_some() {
            return Err(Rejection::RoomExists);
        }
        if plan.open_at_ms <= self.now_ms {
            return Err(Rejection::RoomPlanInvalid);
        }
        // Before log level 2, visitor keys were shared by all partners. A room keeps the mode that it was created with.
        let own_keys = self.has(Feature::BuyersPerPartner) && !self.seating.rules().shared_buyers;
        let room = WaitingRoom::new(self.hash_seed, plan.clone())?.with_partner_scoped_keys(own_keys);
        self.checks_passed = true;
        self.room = Some(Box::new(room));
        Ok(self.done_without_seats())
    }
}
