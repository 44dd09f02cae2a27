//! The organiser's table of *offers*: discounts or ticket types with promo codes, whose limits span several events.
//!
//! Each event reports its use to the organiser, and asks it before using more. This file routes those messages to their
//! [`Offer`], and sends its answers. The parent module describes the protocol.

mod accounts;
mod queries;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

pub use accounts::{Account, Offer};
pub(crate) use accounts::{Cause, Outbox};
use onsale_core::collections::collect_map;
use onsale_core::ids::SaleId;
use onsale_core::rejection::Rejection;
use onsale_core::stored;
pub use queries::{GetAllowance, GetOfferCodes, ListOffers, OfferMember, OfferSummary, Overview};

use super::{ToEvent, ToOrganiser};
use crate::command::Message;
use crate::protocol::Serial;
use crate::sale::Sale;

/// The most generated and imported codes of one offer.
pub const CODES_MAX: usize = 20_000;

/// Maps each event to its series. An event outside a series has its own ID, which a new series inherits.
pub type Events = BTreeMap<SaleId, u64>;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Offers {
    pub all: BTreeMap<Serial, Arc<Offer>>,
    /// The organiser's events, copied from the cluster map. While it is `None`, nothing is granted.
    pub(crate) events: Option<Arc<Events>>,
    /// The map's version at that copy.
    pub(crate) map_version: u64,
    /// The offers that have ended, so that an event restored from a backup cannot revive one.
    pub(crate) ended: Arc<BTreeSet<Serial>>,
}

stored!(Offers: all events map_version ended);

impl Offers {
    /// Describes for operators which offers a restore from `later` to this state changes.
    pub fn changes_until(&self, later: &Offers) -> Vec<String> {
        let versions =
            |offers: &Offers, id: &Serial| offers.all.get(id).map(|it| (it.current.version, it.added.version));
        let mut descriptions = Vec::new();
        for (id, offer) in collect_map(self.all.iter().chain(&later.all)) {
            if versions(self, id) != versions(later, id) {
                let name = &offer.current.terms.target.id;
                descriptions.push(format!(
                    "later changes to the scope, limits or codes of the shared offer {name:?} are undone"
                ));
            }
        }
        descriptions
    }
}

impl Sale {
    pub(crate) fn offers(&self) -> Result<&Offers, Rejection> {
        Ok(&self.organiser().ok_or(Rejection::PhaseForbids { phase: self.phase })?.offers)
    }

    pub(crate) fn shared_offer(&self, id: Serial) -> Result<&Arc<Offer>, Rejection> {
        self.offers()?.all.get(&id).ok_or(Rejection::UnknownCode { at: 0 })
    }

    /// Changes an offer, if it exists, and sends the resulting messages.
    pub(crate) fn change_offer(&mut self, id: Serial, change: impl FnOnce(&mut Offer, Option<&Events>, &mut Outbox)) {
        let mut outbox = Outbox::new();
        if let Ok(organiser) = self.organiser_mut()
            && let Some(offer) = organiser.offers.all.get_mut(&id).map(Arc::make_mut)
        {
            let awaited_statements = !offer.awaited.is_empty();
            change(offer, organiser.offers.events.as_deref(), &mut outbox);
            offer.review(awaited_statements, &mut outbox);
        }
        for (event, body) in outbox {
            self.send(event, Message::Offer { offer: id, body });
        }
    }

    pub(crate) fn change_all_offers(&mut self, change: impl Fn(&mut Offer, Option<&Events>, &mut Outbox)) {
        for id in Vec::from_iter(self.offers().into_iter().flat_map(|it| it.all.keys().copied())) {
            self.change_offer(id, &change);
        }
    }

    /// Versions follow log time, so that a restore does not reuse one.
    pub(crate) fn offer_version_after(&self, version: u64) -> u64 {
        version.saturating_add(1).max(self.now_ms)
    }

    pub(crate) fn receive_offer_use(&mut self, event: SaleId, id: Serial, body: ToOrganiser) {
        // After a loss of data, an event's recap recreates an offer that the organiser no longer has.
        if let ToOrganiser::Recap { current, .. } = &body
            && let Ok(organiser) = self.organiser_mut()
        {
            let offers = &mut organiser.offers;
            if offers.ended.contains(&id) {
                return self.send(event, Message::Offer { offer: id, body: ToEvent::End });
            }
            let offer = offers.all.entry(id).or_insert_with(|| Offer::new(current.clone()));
            if !offer.accounts.contains_key(&event) {
                // The organiser has lost this event, and perhaps others that have used the offer. Stop granting.
                offers.events = None;
            }
        }
        self.change_offer(id, |offer, events, outbox| offer.receive(event, body, events, outbox));
    }

    /// After a loss of data, asks every event to report its whole use again.
    pub(crate) fn restate_offers(&mut self) {
        if let Ok(organiser) = self.organiser_mut() {
            // A restore may have lowered the map's version.
            organiser.offers.map_version = 0;
        }
        self.change_all_offers(|offer, _, outbox| offer.recount(Cause::LostData, outbox));
    }

    /// Stops counting a deleted event's use against the limits.
    pub(crate) fn forget_offer_event(&mut self, event: SaleId) {
        if let Ok(organiser) = self.organiser_mut()
            && let Some(events) = &mut organiser.offers.events
        {
            Arc::make_mut(events).remove(&event);
        }
        self.change_all_offers(|offer, _, _| offer.close_account(event));
    }
}
