//! Shares promo codes and their limits between events, and reports their total use.
//!
//! An *offer* is a price rule or ticket type whose limits the organiser's actor counts across a series, or across all
//! its events. See `onsale_domain::promotions::shared_codes`.

mod members;
mod safeguards;
mod saved_limits;

use std::sync::Arc;

use onsale_admin::commands::step;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Caller};
use onsale_api::operations::events::promo_codes::{ListSharedCodes, ShareCodes};
use onsale_api::problem::Problem;
use onsale_api::requests::code_target;
use onsale_api::shared_codes::{self, CodeScope, SharedOffer, SharedOfferUse, SharedOffers};
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_core::promo_codes::shared::Terms;
use onsale_core::promo_codes::{Codes, Target, TargetKind};
use onsale_domain::command::Service;
use onsale_domain::promotions::shared_codes::offers::{CODES_MAX, GetOfferCodes, ListOffers, OfferSummary};
use onsale_domain::protocol::Serial;
use onsale_units::text::find;
use onsale_units::{Message, message};

use crate::EventAdmin;
use crate::promo_codes::conflict;

const ALL_OFFERS: ListOffers = ListOffers { series: None, with_members: false };

pub(crate) fn routes(routes: &mut Routes<'_, EventAdmin>) {
    routes.add(EventAdmin::list_shared_codes);
    routes.add(EventAdmin::share_codes);
}

impl EventAdmin {
    async fn list_shared_codes(&self, _: &Call, ListSharedCodes { event_id }: ListSharedCodes) -> Answer<SharedOffers> {
        self.shared_offers(event_id).await
    }

    pub(crate) async fn shared_offers(&self, event_id: SaleId) -> Answer<SharedOffers> {
        let offers = self.offers_with_members(event_id).await?;
        let test_mode = self.node.event_entry(event_id)?.test_mode;
        Ok(SharedOffers {
            offers: offers.into_iter().map(|offer| view(offer, test_mode)).collect(),
            warnings: Vec::new(),
        })
    }

    /// Sets the scope and the shared limits of a rule or ticket type. A retry completes an interrupted change.
    async fn share_codes(
        &self,
        call: &Call,
        ShareCodes { event_id, body: request }: ShareCodes,
    ) -> Answer<SharedOffers> {
        let warnings = if request.scope == CodeScope::Event {
            self.stop_sharing(&call.caller, event_id, call.key, &request).await?;
            Vec::new()
        } else {
            self.start_sharing(&call.caller, event_id, call.key, &request).await?
        };
        Ok(SharedOffers { warnings, ..self.shared_offers(event_id).await? })
    }

    async fn start_sharing(
        &self,
        caller: &Caller,
        event_id: SaleId,
        key: IdempotencyKey,
        request: &shared_codes::ShareCodes,
    ) -> Answer<Vec<Message>> {
        let (kind, typed_id) = code_target(&request.rule, &request.ticket_type)?;
        let locked = self.lock_target_codes(caller, event_id, kind, typed_id).await?;
        let (organiser, series) = self.offer_scope(event_id)?;
        let target = &locked.target;
        let own = Terms::from_list(&locked.prices.list, target.clone(), Some(series));
        let own = own.ok_or_else(|| conflict(message!("shared.automatic", target.id)))?;
        let overview = self.node.query_organiser(&organiser, &ALL_OFFERS).await?;
        let old = overview.offers.iter().find(|it| it.terms.overlaps(&own));
        let offer = old.map(|it| it.id);
        let mut terms = old.map_or(&own, |it| &it.terms).clone();
        terms.series = (request.scope == CodeScope::Series).then_some(series);
        request.set_limits(&mut terms, own.currency.clone())?;
        if overview.offers.iter().any(|it| Some(it.id) != offer && it.terms.overlaps(&terms)) {
            return Err(conflict(message!("shared.overlap", target.id)).into());
        }
        let codes = locked.added.0.get(target).cloned().unwrap_or_default();
        if codes.len() > CODES_MAX {
            return Err(conflict(message!("shared.many", CODES_MAX, codes.len())).into());
        }
        if let Some(old) = old
            && old.terms.series.is_none()
            && terms.series.is_some()
            && !request.allow_reuse
        {
            self.check_unused(event_id, old.id).await?;
        }
        let warnings = own_limit_warnings(&own, &terms);

        self.update_offer_events(&organiser, &overview).await?;
        if old.is_none_or(|old| old.terms != terms) {
            self.change_offer(&organiser, key, request, Service::ShareOffer { offer, terms }).await?;
        }
        self.await_offers(event_id, None).await?;
        // The event's generated and imported codes now belong to the offer.
        if !codes.is_empty()
            && let Some(offer) = self.owner_of_codes(event_id, target).await?
        {
            let remove_none = Some(Vec::new());
            self.change_shared_codes(event_id, step(key, 1), offer, codes, remove_none).await?;
        }
        Ok(warnings)
    }

    async fn stop_sharing(
        &self,
        caller: &Caller,
        event_id: SaleId,
        key: IdempotencyKey,
        request: &shared_codes::ShareCodes,
    ) -> Answer<()> {
        if request.uses.is_some() || request.uses_per_code.is_some() || request.budget.is_some() {
            let reason = "the scope `event` has no shared limits. Set the event's limits in its price list";
            return Err(Problem::bad_request(reason).into());
        }
        let (kind, typed_id) = code_target(&request.rule, &request.ticket_type)?;
        let (organiser, series) = self.offer_scope(event_id)?;
        let mut offers = self.node.query_organiser(&organiser, &ALL_OFFERS).await?.offers;
        offers.retain(|it| it.terms.target.kind == kind && it.terms.covers(series));
        let Some(at) = find(offers.iter().map(|it| it.terms.target.id.as_str()), typed_id) else {
            // It is not shared, but a mistyped name is still an error.
            return self.lock_target_codes(caller, event_id, kind, typed_id).await.map(drop);
        };
        let (offer, target) = (offers[at].id, offers[at].terms.target.clone());
        let _guard = self.lock_codes(caller, event_id, &target.id).await?;
        if !request.allow_reuse {
            self.check_unused(event_id, offer).await?;
        }
        // Generated and imported codes stay valid in one event, so that they are neither lost nor multiplied.
        let codes = self.node.query_organiser(&organiser, &GetOfferCodes { offer }).await?;
        let prices = self.current_prices(event_id).await?;
        if !codes.is_empty() {
            if prices.is_none_or(|it| target.audience_in(&it.list).is_none()) {
                return Err(conflict(message!("shared.codes", target.id)).into());
            }
            let codes = Arc::unwrap_or_clone(codes);
            self.node.run_service(event_id, step(key, 2), Service::AddCodes { target, codes }).await?;
        }
        self.change_offer(&organiser, key, request, Service::EndOffer { offer }).await?;
        self.await_offer_end(event_id, offer).await
    }

    async fn change_offer(
        &self,
        organiser: &str,
        key: IdempotencyKey,
        request: &shared_codes::ShareCodes,
        command: Service,
    ) -> Answer<()> {
        let choices = Vec::from_iter(request.allow_reuse.then_some("used codes may work again"));
        let change = self.node.run_for_organiser(organiser, key, command);
        self.node.choose_unsafely(organiser, &choices, change).await?;
        Ok(())
    }

    /// Returns the offer that keeps a target's generated and imported codes, or `None` if the event does.
    pub(crate) async fn owner_of_codes(&self, event_id: SaleId, target: &Target) -> Answer<Option<Serial>> {
        let target = target.clone();
        let read = self.node.query(event_id, move |sale, _| {
            let (_, offer, _) = sale.shared_offers().find(|(.., terms)| terms.target == target)?;
            sale.takes_shared_codes(&target).then_some(offer)
        });
        read.await
    }

    /// Changes an offer's codes, and waits until its events have them. See `Service::ChangeOfferCodes`.
    pub(crate) async fn change_shared_codes(
        &self,
        event_id: SaleId,
        key: IdempotencyKey,
        offer: Serial,
        add: Arc<Codes>,
        remove: Option<Vec<String>>,
    ) -> Answer<()> {
        let (organiser, _) = self.offer_scope(event_id)?;
        self.node.run_for_organiser(&organiser, key, Service::ChangeOfferCodes { offer, add, remove }).await?;
        self.await_offers(event_id, None).await
    }
}

fn limits(terms: &Terms) -> [Option<i64>; 3] {
    [terms.uses.map(i64::from), terms.uses_per_code.map(i64::from), terms.budget]
}

/// Warns if the event's currency or own limits keep it from using the shared limits in full.
fn own_limit_warnings(own: &Terms, shared: &Terms) -> Vec<Message> {
    let mut pairs = limits(own).into_iter().zip(limits(shared));
    if shared.budget.is_some() && own.currency != shared.currency {
        vec![message!("shared.currency", shared.currency.0)]
    } else if pairs.any(|(own, shared)| own.is_some() && own < shared) {
        vec![message!("shared.lower")]
    } else {
        Vec::new()
    }
}

fn view(offer: OfferSummary, test_mode: bool) -> SharedOffer {
    let Terms { target, series, uses, uses_per_code, budget, currency: (currency, decimals) } = offer.terms;
    let members =
        offer.members.iter().filter(|it| it.is_test == test_mode && (it.uses > 0 || it.is_offered && !it.has_left));
    let events =
        Vec::from_iter(members.map(|it| SharedOfferUse { event_id: it.event.0, used: it.uses, discount: it.discount }));
    let id = |kind| (target.kind == kind).then(|| target.id.clone());
    SharedOffer {
        rule: id(TargetKind::Rule),
        ticket_type: id(TargetKind::TicketType),
        scope: series.map_or(CodeScope::Organiser, |_| CodeScope::Series),
        uses,
        uses_per_code,
        budget,
        currency,
        decimals,
        codes: offer.codes,
        test_mode,
        used: events.iter().map(|it| it.used).sum(),
        discount: events.iter().map(|it| it.discount).fold(0, i64::saturating_add),
        events,
        waiting_for: offer.unconfirmed.iter().map(|id| id.0).collect(),
    }
}
