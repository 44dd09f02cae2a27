//! `ShareOffer`: creates a promo code offer that several events share, or changes its scope and limits. Past uses stay
//! counted.

use onsale_core::price::{AMOUNT_MAX, ID_MAX};
use onsale_core::promo_codes::shared::Terms;
use onsale_core::rejection::Rejection;

use super::VersionedTerms;
use super::offers::Offer;
use crate::command::service::{CommandResult, check_len, success};
use crate::protocol::Serial;
use crate::sale::Sale;

const OFFERS_MAX: usize = 1_000;

impl Sale {
    pub(crate) fn share_offer(&mut self, id: Option<Serial>, terms: &Terms) -> CommandResult {
        let offers = self.offers()?;
        let old = id.map(|id| self.shared_offer(id)).transpose()?.map(|it| &it.current);
        let mut others = offers.all.iter().filter(|(other, _)| Some(**other) != id);
        if others.any(|(_, other)| other.current.terms.overlaps(terms))
            || old.is_some_and(|old| old.terms.target != terms.target)
            || terms.target.id.len().max(terms.currency.0.len()) > ID_MAX
            || terms.budget.is_some_and(|budget| !(0..=AMOUNT_MAX).contains(&budget))
        {
            return Err(Rejection::RulesInvalid);
        }
        if old.is_none() {
            check_len(offers.all.len().saturating_add(1), OFFERS_MAX)?;
        }
        self.extensions.protocol.check_capacity()?;
        let current = VersionedTerms {
            version: self.offer_version_after(old.map_or(0, |old| old.version)),
            terms: terms.clone(),
        };

        let id = id.unwrap_or_else(|| self.next_serial());
        let all = &mut self.organiser_mut()?.offers.all;
        all.entry(id).or_insert_with(|| Offer::new(current.clone()));
        self.change_offer(id, |offer, events, outbox| offer.set_terms(current, events, outbox));
        success()
    }
}
