//! The organiser's shared offers: their terms and codes, and the events that they cover. See `shared_codes`.

mod accounts;
mod queries;

pub use accounts::{Account, Offer};
pub use queries::{GetAllowance, GetOfferCodes, ListOffers, OfferMember, OfferSummary, Overview};

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::ids::SaleId;
use crate::outcome::SeatRuns;
use crate::price::{AMOUNT_MAX, ID_MAX};
use crate::promo_codes::Codes;
use crate::protocol::{Message, Serial};
use crate::rejection::Rejection;
use crate::sale::Sale;
use crate::shared_codes::{Terms, ToEvent, ToOrganiser, VersionedTerms};
use accounts::{Cause, Outbox};

const OFFERS_MAX: usize = 1_000;
/// The most generated and imported codes of one offer.
pub const CODES_MAX: usize = 20_000;
/// Each event that has the offer keeps a copy of its codes. No code is added beyond this many copies.
const COPIES_MAX: usize = 1_000_000;

/// Maps each event to its series. An event outside a series has its own ID, which a new series inherits.
pub type Events = BTreeMap<SaleId, u64>;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Offers {
    pub all: BTreeMap<Serial, Arc<Offer>>,
    /// A copy from the directory. While it is `None`, nothing is granted.
    events: Option<Arc<Events>>,
    /// The directory's version at that copy.
    map_version: u64,
    /// An event that is restored to an earlier time must not bring these back.
    ended: Arc<BTreeSet<Serial>>,
}

stored!(Offers: all events map_version ended);

impl Offers {
    /// Describes what a restore to this state undoes.
    pub fn changes_until(&self, later: &Offers) -> Vec<String> {
        let versions = |offers: &Offers, id: &Serial| {
            offers
                .all
                .get(id)
                .map(|it| (it.current.version, it.added.version))
        };
        let both = BTreeMap::from_iter(self.all.iter().chain(&later.all));
        let changed = both
            .into_iter()
            .filter(|(id, _)| versions(self, id) != versions(later, id));
        Vec::from_iter(changed.map(|(_, offer)| {
            let name = &offer.current.terms.target.id;
            format!("later changes to the scope, limits or codes of the shared offer {name:?} are undone")
        }))
    }
}

impl Sale {
    fn offers(&self) -> Result<&Offers, Rejection> {
        let refusal = Rejection::PhaseForbids { phase: self.phase };
        Ok(&self.organiser().ok_or(refusal)?.offers)
    }

    fn shared_offer(&self, id: Serial) -> Result<&Arc<Offer>, Rejection> {
        self.offers()?
            .all
            .get(&id)
            .ok_or(Rejection::UnknownCode { at: 0 })
    }

    /// Changes an offer, if it exists, and sends the resulting messages.
    fn change_offer(
        &mut self,
        id: Serial,
        change: impl FnOnce(&mut Offer, Option<&Events>, &mut Outbox),
    ) {
        let mut outbox = Outbox::new();
        if let Ok(organiser) = self.organiser_mut()
            && let Some(offer) = organiser.offers.all.get_mut(&id).map(Arc::make_mut)
        {
            let was_counting = !offer.awaited.is_empty();
            change(offer, organiser.offers.events.as_deref(), &mut outbox);
            offer.review(was_counting, &mut outbox);
        }
        for (event, body) in outbox {
            self.send(event, Message::Offer { offer: id, body });
        }
    }

    fn change_offers(&mut self, change: impl Fn(&mut Offer, Option<&Events>, &mut Outbox)) {
        let ids = Vec::from_iter(
            self.offers()
                .into_iter()
                .flat_map(|it| it.all.keys().copied()),
        );
        for id in ids {
            self.change_offer(id, &change);
        }
    }

    /// `ListOfferEvents`: replaces the list of events, unless the caller's directory is out of date.
    pub(crate) fn list_offer_events(
        &mut self,
        map_version: u64,
        events: &Events,
    ) -> Result<SeatRuns, Rejection> {
        self.check_protocol_capacity()?;
        let offers = &mut self.organiser_mut()?.offers;
        if offers.map_version <= map_version {
            let cause = if offers.events.is_some() {
                Cause::NewTerms
            } else {
                Cause::LostData
            };
            (offers.map_version, offers.events) = (map_version, Some(Arc::new(events.clone())));
            self.change_offers(|offer, _, outbox| offer.cover(events, cause, outbox));
        }
        Ok(SeatRuns::default())
    }

    /// `ShareOffer`: creates an offer, or changes its scope and limits. What has been used stays counted.
    pub(crate) fn share_offer(
        &mut self,
        id: Option<Serial>,
        terms: &Terms,
    ) -> Result<SeatRuns, Rejection> {
        let offers = self.offers()?;
        let old = id
            .map(|id| self.shared_offer(id))
            .transpose()?
            .map(|it| &it.current);
        let mut others = offers.all.iter().filter(|(other, _)| Some(**other) != id);
        if others.any(|(_, other)| other.current.terms.overlaps(terms))
            || old.is_some_and(|old| old.terms.target != terms.target)
            || terms.target.id.len().max(terms.currency.0.len()) > ID_MAX
            || terms
                .budget
                .is_some_and(|budget| !(0..=AMOUNT_MAX).contains(&budget))
        {
            return Err(Rejection::RulesInvalid);
        }
        if old.is_none() && offers.all.len() >= OFFERS_MAX {
            return Err(Rejection::TooMuchToKeep {
                max: OFFERS_MAX as u32,
            });
        }
        self.check_protocol_capacity()?;
        let current = VersionedTerms {
            version: self.offer_version_after(old.map_or(0, |old| old.version)),
            terms: terms.clone(),
        };

        let id = id.unwrap_or_else(|| self.next_serial());
        let all = &mut self.organiser_mut()?.offers.all;
        all.entry(id).or_insert_with(|| Offer::new(current.clone()));
        self.change_offer(id, |offer, events, outbox| {
            offer.set_terms(current, events, outbox)
        });
        Ok(SeatRuns::default())
    }

    /// `ChangeOfferCodes`: removes normalized codes, or all for `None`, and then adds codes.
    pub(crate) fn change_offer_codes(
        &mut self,
        id: Serial,
        add: &Codes,
        remove: Option<&[String]>,
    ) -> Result<SeatRuns, Rejection> {
        let offer = self.shared_offer(id)?;
        let old = &offer.added;
        let mut codes = remove.map_or_else(Codes::new, |_| Codes::clone(&old.codes));
        for key in remove.unwrap_or_default() {
            codes.remove(key);
        }
        for (key, code) in add {
            if key.len().max(code.len()) > ID_MAX {
                return Err(Rejection::TooMuchToKeep { max: ID_MAX as u32 });
            }
            // An existing code keeps its spelling, under which the events count its uses.
            codes.entry(key.clone()).or_insert_with(|| code.clone());
        }
        let copies = offer
            .accounts
            .values()
            .filter(|it| it.participation.is_offered && !it.has_left);
        let max = COPIES_MAX
            .checked_div(copies.count())
            .map_or(CODES_MAX, |max| max.min(CODES_MAX));
        if codes.len() > max.max(old.codes.len()) {
            return Err(Rejection::TooMuchToKeep { max: max as u32 });
        }
        self.check_protocol_capacity()?;

        if codes != *old.codes {
            let version = self.offer_version_after(old.version);
            self.change_offer(id, |offer, _, outbox| {
                (offer.added.version, offer.added.codes) = (version, Arc::new(codes));
                offer.send_codes(outbox);
            });
        }
        Ok(SeatRuns::default())
    }

    /// `EndOffer`: leaves each event with the limits and codes of its own.
    pub(crate) fn end_offer(&mut self, id: Serial) -> Result<SeatRuns, Rejection> {
        self.change_offer(id, |offer, _, outbox| {
            offer.cover(&Events::new(), Cause::NewTerms, outbox)
        });
        let offers = &mut self.organiser_mut()?.offers;
        if offers.all.remove(&id).is_some() {
            Arc::make_mut(&mut offers.ended).insert(id);
        }
        Ok(SeatRuns::default())
    }

    /// Versions follow log time, so that a restore does not reuse one.
    fn offer_version_after(&self, version: u64) -> u64 {
        version.saturating_add(1).max(self.now_ms)
    }

    pub(crate) fn receive_offer_use(&mut self, event: SaleId, id: Serial, body: ToOrganiser) {
        if let ToOrganiser::Recap { current, .. } = &body
            && let Ok(organiser) = self.organiser_mut()
        {
            let offers = &mut organiser.offers;
            if offers.ended.contains(&id) {
                return self.send(
                    event,
                    Message::Offer {
                        offer: id,
                        body: ToEvent::End,
                    },
                );
            }
            let offer = offers
                .all
                .entry(id)
                .or_insert_with(|| Offer::new(current.clone()));
            if !offer.accounts.contains_key(&event) {
                // The organiser has lost this event, and perhaps others that have used the offer.
                offers.events = None;
            }
        }
        self.change_offer(id, |offer, events, outbox| {
            offer.receive(event, body, events, outbox)
        });
    }

    pub(crate) fn restate_offers(&mut self) {
        if let Ok(organiser) = self.organiser_mut() {
            // The directory's version may have gone back.
            organiser.offers.map_version = 0;
        }
        self.change_offers(|offer, _, outbox| offer.recount(Cause::LostData, outbox));
    }

    /// Returns the uses of an event that no longer exists.
    pub(crate) fn forget_offer_event(&mut self, event: SaleId) {
        if let Ok(organiser) = self.organiser_mut()
            && let Some(events) = &mut organiser.offers.events
        {
            Arc::make_mut(events).remove(&event);
        }
        self.change_offers(|offer, _, _| offer.close_account(event));
    }
}
