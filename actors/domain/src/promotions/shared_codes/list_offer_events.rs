//! `ListOfferEvents`: updates the events that an organiser's shared promo codes can cover, unless the caller's cluster
//! map is out of date.

use std::sync::Arc;

use super::offers::{Cause, Events};
use crate::command::service::{CommandResult, success};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn list_offer_events(&mut self, map_version: u64, events: &Events) -> CommandResult {
        self.extensions.protocol.check_capacity()?;
        let offers = &mut self.organiser_mut()?.offers;
        if offers.map_version <= map_version {
            let cause = if offers.events.is_some() { Cause::NewTerms } else { Cause::LostData };
            (offers.map_version, offers.events) = (map_version, Some(Arc::new(events.clone())));
            self.change_all_offers(|offer, _, outbox| offer.cover(events, cause, outbox));
        }
        success()
    }
}
