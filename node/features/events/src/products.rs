//! Lists and edits an event's products, and creates an event from them. Products are a combined view of the seating
//! plan, the price list and the policy, so an edit is a revision of all three.

use std::sync::Arc;

use futures::FutureExt as _;
use futures::future::BoxFuture;
use onsale_admin::commands::step;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Caller, EventChange, NewEvent};
use onsale_api::operation::Reply;
use onsale_api::operations::events::products::{CreateEventFromProducts, EditProducts, ListProducts};
use onsale_api::products::{Edited, EventFromProducts, ProductList};
use onsale_api::revision::Revised;
use onsale_api::terms::{ChangeTerms, FileEdit, Saved};
use onsale_api::{products, timestamp};
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_domain::event::policy::Policy;
use onsale_plan::revision::Wanted;

use crate::create::{created, entry, for_caller, sale_id};
use crate::revision::Revision;
use crate::{END_TIME_STEP, EventAdmin, POLICY_STEP, PRICES_STEP};

pub(crate) fn routes(routes: &mut Routes<'_, EventAdmin>) {
    routes.add(EventAdmin::list_products);
    routes.add(EventAdmin::edit_products);
}

impl EventAdmin {
    async fn list_products(&self, _: &Call, ListProducts { event_id }: ListProducts) -> Answer<ProductList> {
        self.products(event_id).await
    }

    pub(crate) async fn products(&self, event_id: SaleId) -> Answer<ProductList> {
        let replica = self.node.fresh_replica(event_id).await?;
        // Read the version first. If a revision follows, edits that are based on this list are refused.
        let plan_version = self.node.read(&replica, |sale, _| sale.plan_version()).await?;
        let (map, zone) = (self.node.seat_names(&replica).await?, self.node.zone(event_id));
        let timed = self.node.seat_name_cache.timed_products(&map);
        let list = self.node.read(&replica, move |sale, _| products::list(sale, &map, &timed, &zone));
        Ok(ProductList { plan_version, ..list.await? })
    }

    async fn edit_products(
        &self,
        call: &Call,
        EditProducts { event_id, body: edits }: EditProducts,
    ) -> Answer<Revised> {
        let _guard = self.lock_at_leader(event_id).await?;
        let before = self.products(event_id).await?;
        let mut saved = self.saved_terms(event_id).await?;
        // The cached map lacks the seats' IDs.
        saved.map = self.node.read_layout(event_id).await?.map.into();
        let key = (!edits.preview).then_some(call.key);
        let plan_version = edits.plan_version.or(Some(before.plan_version));
        let (now_ms, ends_ms) = (self.node.now_ms(), saved.details.ends_at_ms);
        let (old_prices, old_policy) = (saved.prices.clone(), Arc::clone(&saved.policy));
        let edit = move || edits.apply(&saved, &before.products, now_ms);
        let edited = self.node.parse(event_id, edit).await??;
        let revision = Revision {
            plan: Wanted::Edited(edited.map),
            prices: Some(edited.prices).filter(|text| *text != old_prices),
            policy: Some(edited.policy).filter(|text| *text != old_policy.source),
            plan_version,
            ..Revision::default()
        };
        let mut revised = self.revise(&call.caller, event_id, key, revision).boxed().await?;
        revised.warnings.extend(edited.warnings);
        // A further day prolongs the event. Its start stays, because a new one would offer all buyers a refund.
        if let Some((key, (_, until_ms))) = key.zip(edited.span_ms)
            && (1..until_ms).contains(&ends_ms)
        {
            let mut change = EventChange::default();
            change.details.ends_at = Some(timestamp::format(until_ms));
            self.change_locked(&call.caller, event_id, step(key, END_TIME_STEP), change).boxed().await?;
        }
        Ok(revised)
    }

    /// Builds a new event's plan and files, and validates them, so that a mistake leaves no event behind.
    async fn event_from_products(
        &self,
        caller: &Caller,
        key: IdempotencyKey,
        request: EventFromProducts,
    ) -> Answer<(NewEvent, [String; 2])> {
        let (event_id, owner) = (sale_id(key), caller.tenant());
        let (event, edited) = self.node.parse_for(owner, move || request.build(key)).await??;
        let Edited { map, prices, policy, .. } = edited;
        let saved = Saved {
            known: self.policy_names(&entry(event_id, 0, &event), &map, None, &Policy::default()),
            map: Arc::new(map),
            starts_at_ms: event.starts_at_ms,
            ..Saved::default()
        };
        let file = |text: &str| FileEdit { text: Some(text.to_owned()), ..FileEdit::default() };
        let files = ChangeTerms { prices: Some(file(&prices)), policy: Some(file(&policy)), ..ChangeTerms::default() };
        self.node.parse_for(owner, move || saved.draft(&files)?.check()).await??;
        Ok((event, [prices, policy]))
    }

    /// Creates an event with its price list and policy. A retry with the same key completes it.
    pub fn create_event_from_products<'a>(
        &'a self,
        call: &'a Call,
        CreateEventFromProducts { body }: CreateEventFromProducts,
        invited_only: Option<bool>,
    ) -> BoxFuture<'a, Answer<Reply>> {
        Box::pin(async move {
            let (caller, key) = (&call.caller, call.key);
            let (event, [prices, policy]) = self.event_from_products(caller, key, body).await?;
            let event = for_caller(event, call, invited_only)?;
            let event_id = SaleId(self.create(event).boxed().await?.entry.event_id);
            let _guard = self.node.event_locks.lock(event_id).await;
            if !prices.is_empty() {
                self.put_prices(caller, event_id, step(key, PRICES_STEP), prices).boxed().await?;
            }
            if !policy.is_empty() {
                self.put_policy(caller, event_id, step(key, POLICY_STEP), policy).boxed().await?;
            }
            Ok(created(call, &self.summary(event_id).await?)?)
        })
    }
}
