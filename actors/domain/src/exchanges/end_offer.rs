//! `EndOffer`: ends a promotion that an organiser shares among events. Each event keeps its own limits and codes.

use std::sync::Arc;

use crate::command::service::{CommandResult, success};
use crate::promotions::shared_codes::offers::{Cause, Events};
use crate::protocol::Serial;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn end_offer(&mut self, id: Serial) -> CommandResult {
        self.change_offer(id, |offer, _, outbox| offer.cover(&Events::new(), Cause::NewTerms, outbox));
        let offers = &mut self.organiser_mut()?.offers;
        if offers.all.remove(&id).is_some() {
            Arc::make_mut(&mut offers.ended).insert(id);
        }
        success()
    }
}
