//! Keeps the limits of promo codes in force when events are repeated, copied or handed over.

use std::collections::BTreeSet;

use onsale_api::call::Answer;
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_core::price::List;
use onsale_core::promo_codes::Target;
use onsale_core::promo_codes::shared::Terms;
use onsale_domain::command::Service;
use onsale_domain::promotions::shared_codes::offers::{ListOffers, OfferSummary, Overview};
use onsale_domain::protocol::Serial;
use onsale_units::{Message, message};
use xxhash_rust::xxh3::xxh3_64;

use super::{ALL_OFFERS, conflict, limits};
use crate::{EventAdmin, timed_key};

impl EventAdmin {
    /// Shares the single-use codes of a price list with the event's series, before it is copied. Returns warnings.
    pub(crate) async fn share_single_use_codes(&self, event_id: SaleId, list: &List) -> Answer<Vec<Message>> {
        let (organiser, series) = self.offer_scope(event_id)?;
        let targets = list.single_use_targets();
        let wanted = Vec::from_iter(targets.filter_map(|it| Terms::from_list(list, it, Some(series))));
        let mut warnings = Vec::new();
        for terms in wanted {
            if self.ensure_offer(&organiser, &terms).await? {
                warnings.push(message!("shared.dates", terms.target.id));
            }
        }
        Ok(warnings)
    }

    /// Shares the single-use codes that an event already has with its series, if it is in one. Returns warnings.
    pub(crate) async fn share_saved_codes(&self, event_id: SaleId) -> Answer<Vec<Message>> {
        if self.node.map().series_of(event_id.0).is_none() {
            return Ok(Vec::new());
        }
        let prices = self.current_prices(event_id).await?;
        let Some(prices) = prices.filter(|it| it.list.single_use_targets().next().is_some()) else {
            return Ok(Vec::new());
        };
        let warnings = self.share_single_use_codes(event_id, &prices.list).await?;
        self.join_offers(event_id).await?;
        Ok(warnings)
    }

    /// Returns the terms of an event's series that are stricter than its price list. A copy would lose them.
    pub(crate) async fn series_limits(&self, event_id: SaleId) -> Answer<Vec<Terms>> {
        let read = self.node.query(event_id, |sale, _| {
            Vec::from_iter(sale.shared_offers().filter_map(|(.., terms)| {
                let (_, prices) = sale.price_list()?;
                let own = Terms::from_list(&prices.list, terms.target.clone(), None)?;
                let mut pairs = limits(&own).into_iter().zip(limits(terms));
                let is_stricter = pairs.any(|(own, shared)| shared.unwrap_or(i64::MAX) < own.unwrap_or(i64::MAX));
                (terms.series.is_some() && is_stricter).then(|| terms.clone())
            }))
        });
        read.await
    }

    /// Returns the rules and ticket types whose listed single-use codes would work once more in a copy.
    pub(crate) async fn reusable_codes(&self, event_id: SaleId) -> Answer<Vec<Target>> {
        let read = self.node.query(event_id, |sale, _| {
            let Some((_, prices)) = sale.price_list() else { return Vec::new() };
            let mut targets = BTreeSet::from_iter(prices.list.single_use_targets());
            for (.., terms) in sale.shared_offers() {
                let is_single_use = terms.uses_per_code == Some(1) || terms.uses == Some(1);
                let has_codes = terms.target.audience_in(&prices.list).is_some_and(|it| !it.codes.is_empty());
                if terms.series.is_none() {
                    // The organiser's offer covers the copy too.
                    targets.remove(&terms.target);
                } else if is_single_use && has_codes {
                    targets.insert(terms.target.clone());
                }
            }
            Vec::from_iter(targets)
        });
        read.await
    }

    /// Gives a copy an offer of its own, which also covers the performances that are added to it.
    pub(crate) async fn copy_offer(&self, copy_id: SaleId, mut terms: Terms) -> Answer<()> {
        let (organiser, series) = self.offer_scope(copy_id)?;
        terms.series = Some(series);
        self.ensure_offer(&organiser, &terms).await?;
        self.join_offers(copy_id).await
    }

    /// Refuses a change of organiser after which used codes would work again. Returns warnings about other limits.
    pub(crate) async fn check_transfer(&self, event_id: SaleId) -> Answer<Vec<Message>> {
        let test_mode = self.node.event_entry(event_id)?.test_mode;
        let mut warnings = Vec::new();
        for offer in self.offers_with_members(event_id).await? {
            if offer.members.iter().any(|it| it.event == event_id && it.is_offered) {
                let name = &offer.terms.target.id;
                if has_used_codes(&offer, test_mode) {
                    return Err(conflict(message!("shared.organiser", name)).into());
                }
                warnings.push(message!("shared.left", name));
            }
        }
        Ok(warnings)
    }

    /// Refuses to end or narrow an offer if used codes would work again.
    pub(super) async fn check_unused(&self, event_id: SaleId, id: Serial) -> Answer<()> {
        let test_mode = self.node.event_entry(event_id)?.test_mode;
        let offers = self.offers_with_members(event_id).await?;
        match offers.iter().find(|it| it.id == id && has_used_codes(it, test_mode)) {
            Some(offer) => Err(conflict(message!("shared.used", offer.terms.target.id)).into()),
            None => Ok(()),
        }
    }

    pub(super) async fn offers_with_members(&self, event_id: SaleId) -> Answer<Vec<OfferSummary>> {
        let (organiser, series) = self.offer_scope(event_id)?;
        let query = ListOffers { series: Some(series), with_members: true };
        Ok(self.node.query_organiser(&organiser, &query).await?.offers)
    }

    /// Creates an offer unless one overlaps it. Returns whether it was missing.
    async fn ensure_offer(&self, organiser: &str, terms: &Terms) -> Answer<bool> {
        let exists = |all: &Overview| all.offers.iter().any(|it| it.terms.overlaps(terms));
        let overview = self.node.query_organiser(organiser, &ALL_OFFERS).await?;
        if exists(&overview) {
            return Ok(false);
        }
        self.update_offer_events(organiser, &overview).await?;
        let key = self.offer_key(terms);
        let share = Service::ShareOffer { offer: None, terms: terms.clone() };
        // Another performance of the series may have created it meanwhile.
        if let Err(refusal) = self.node.run_for_organiser(organiser, key, share).await
            && !exists(&self.node.query_organiser(organiser, &ALL_OFFERS).await?)
        {
            return Err(refusal);
        }
        Ok(true)
    }

    /// Each attempt compares states afresh, so it has its own key.
    pub(super) fn offer_key(&self, terms: &Terms) -> IdempotencyKey {
        timed_key(self.node.confirmed_ms(), xxh3_64(format!("{terms:?}").as_bytes()))
    }
}

/// Returns whether an offer limits each code, and has been used. Test orders matter only to an event in test mode.
fn has_used_codes(offer: &OfferSummary, test_mode: bool) -> bool {
    (offer.terms.uses_per_code.is_some() || offer.terms.uses == Some(1))
        && offer.members.iter().any(|it| it.uses > 0 && (test_mode || !it.is_test))
}
