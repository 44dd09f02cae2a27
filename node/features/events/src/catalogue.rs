//! The catalogue for staff: searches that include drafts, listings, and the plan from which an event is copied.

use std::sync::Arc;

use onsale_admin::refusals::internal;
use onsale_admin::routes::{Call, Routes};
use onsale_admin::type_erased::blocking;
use onsale_api::call::Answer;
use onsale_api::listing::{DraftAccess, Listing};
use onsale_api::operations::events::catalogue::{GetListing, SearchCatalogue, SetListing};
use onsale_api::operations::events::lifecycle::GetPlan;
use onsale_api::problem::Problem;
use onsale_api::requests;
use onsale_api::responses::{CataloguePage, PlanFile};
use onsale_core::ids::SaleId;
use onsale_core::rejection::Phase;
use onsale_core::venue::SectionPlan;
use onsale_domain::Sale;
use onsale_engine::catalogue;
use onsale_engine::catalogue::{InvalidField, Viewer};
use onsale_engine::routing::Router;
use onsale_log::v1::PutListing;
use onsale_log::v1::map_change::Change;

use crate::EventAdmin;

pub(crate) fn routes(routes: &mut Routes<'_, EventAdmin>) {
    routes.add(EventAdmin::search_catalogue);
    routes.add(EventAdmin::get_listing);
    routes.add(EventAdmin::set_listing);
    routes.add(EventAdmin::get_plan);
}

impl EventAdmin {
    async fn get_listing(&self, _: &Call, GetListing { event_id }: GetListing) -> Answer<Listing> {
        self.read_listing(event_id)
    }

    async fn get_plan(&self, _: &Call, GetPlan { event_id }: GetPlan) -> Answer<PlanFile> {
        self.read_plan(event_id).await
    }

    async fn search_catalogue(&self, call: &Call, SearchCatalogue { query }: SearchCatalogue) -> Answer<CataloguePage> {
        let request = query.into_request()?;
        // A series' page must show the latest edits, so it bypasses the cache.
        let uncached = catalogue::Catalogue::default();
        let source = if request.series_id == 0 { &self.catalogue } else { &uncached };
        let router = Arc::clone(self.node.router()) as Arc<dyn Router>;
        let found =
            source.search(&router, &request, Viewer::default(), |event| call.caller.can_access(&event.organiser));
        let found = found.await.map_err(|InvalidField(field, reason)| Problem::bad_request(reason.prefixed(field)))?;
        Ok(CataloguePage {
            events: found.events.into_iter().map(Into::into).collect(),
            next_page: Some(found.next_page_token).filter(|token| !token.is_empty()),
            total: found.total,
            events_unread: found.events_unread,
        })
    }

    pub fn read_listing(&self, event_id: SaleId) -> Answer<Listing> {
        let zone = self.node.zone_of(&self.node.event_entry(event_id)?);
        let map = self.node.map();
        let stored = map.listings.get(&event_id.0);
        let mut listing = stored.map(|stored| Listing::from(catalogue::listing(&stored.0))).unwrap_or_default();
        listing.draft_access = self.node.draft_access(event_id);
        listing.draft = Some(listing.draft_access.is_some());
        if zone.is_some() || stored.is_some() {
            listing.zone = zone.unwrap_or_default().name().to_owned();
        }
        Ok(listing)
    }

    async fn set_listing(&self, _: &Call, SetListing { event_id, body: listing }: SetListing) -> Answer<Listing> {
        if listing.draft_access.is_some_and(|it| it != DraftAccess::AnyLink) {
            self.node.require_level(onsale_map::level::SAFE_DEFAULTS)?;
        }
        if listing.draft.is_none() {
            // The request keeps the current draft status, so this node must know the latest one.
            self.await_latest_map().await?;
        }
        let (organiser, current) = (self.organiser_of(event_id)?, self.node.draft_access(event_id));
        let mut put = requests::listing(event_id, listing, current)?;
        // A request that was written before the opening must not hide a running sale.
        if current.is_none() && DraftAccess::of(&put) == Some(DraftAccess::UntilOpening) {
            let has_opened = |sale: &Sale, now_ms| sale.phase_at(now_ms) != Phase::Announced || sale.room().is_some();
            if self.node.query(event_id, has_opened).await? {
                DraftAccess::set(&mut put, None);
            }
        }
        let is_unsafe = current != Some(DraftAccess::AnyLink) && DraftAccess::of(&put) == Some(DraftAccess::AnyLink);
        let choices = Vec::from_iter(is_unsafe.then_some("anybody with its ID may open the draft"));
        // The times of a line's stops depend on the zone, and only the leader can correct them.
        let has_new_zone = !put.zone.is_empty() && put.zone != self.node.zone(event_id).name();
        let guard = if has_new_zone { Some(self.lock_at_leader(event_id).await?) } else { None };
        let listing = self.node.choose_unsafely(&organiser, &choices, Box::pin(self.put_listing(put))).await?;
        if guard.is_some() {
            self.sync_stop_times(event_id).await?;
        }
        Ok(listing)
    }

    pub(crate) async fn put_listing(&self, mut put: PutListing) -> Answer<Listing> {
        let event_id = SaleId(put.sale_id);
        let entry = self.node.event_entry(event_id)?;
        if put.is_draft && !self.node.has_safe_defaults() {
            DraftAccess::set(&mut put, Some(DraftAccess::AnyLink));
        }
        self.check_pictures(&put, &entry.organiser)?;
        // `read_listing` fills in the event's effective time zone. If the client just sends that back, it has not
        // chosen one. Then keep the listing's stored zone, unless that is UTC or the event's details have their own.
        if put.zone.is_empty() || put.zone == self.node.zone(event_id).name() {
            let listed = Some(self.node.listed_zone(event_id));
            put.zone = listed.filter(|zone| zone != "UTC" && entry.details.zone.is_empty()).unwrap_or_default();
        } else {
            Box::pin(self.fix_closed_periods(event_id)).await?;
        }
        self.node.change_map(Change::PutListing(put)).await?;
        self.read_listing(event_id)
    }

    pub(crate) fn check_pictures(&self, put: &PutListing, organiser: &str) -> Result<(), Problem> {
        let map = self.node.map();
        // An event keeps its pictures when it changes organiser.
        let is_own = |id: &str| {
            map.upload_entry(id).is_some_and(|it| it.organiser == organiser)
                || onsale_team::uploads::events_showing(&map, id).any(|it| it.organiser == organiser)
        };
        let mut ids = put.media.iter().map(|medium| &medium.upload_id);
        match ids.find(|id| !id.is_empty() && !is_own(id)) {
            Some(id) => Err(Problem::bad_request(format!(
                "media.upload: the event's organiser has no upload {id:?}. See `onsale ctl uploads list`"
            ))),
            None => Ok(()),
        }
    }

    /// Returns the event's seating plan, and the focal point of its first seated section as the stage's position.
    pub(crate) async fn read_plan(&self, event_id: SaleId) -> Answer<PlanFile> {
        let replica = self.node.replica(event_id)?;
        let stage = self.node.read(&replica, |sale, _| {
            let mut sections = sale.venue().sections.iter();
            sections.find_map(|section| match *section {
                SectionPlan::Seated { focal_x, focal_y, .. } => {
                    let [x, y] = [focal_x, focal_y].map(|tenths| f64::from(tenths) / 10.0);
                    Some(format!("{x},{y}"))
                }
                SectionPlan::General { .. } => None,
            })
        });
        let (stage, map) = (stage.await?, self.node.read_layout(event_id).await?.map);
        let plan = blocking(move || serde_json::from_slice(&onsale_plan::write(&map))).await?.map_err(internal)?;
        Ok(PlanFile { plan, stage })
    }
}
