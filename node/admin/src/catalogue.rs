//! The catalogue for staff: searches that include drafts, listings, and the plan from which an event is copied.

use cluster::level::Level;
use domain::venue::SectionPlan;
use onsale_api::listing::Listing;
use onsale_api::operation::{Answer, Operator};
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses::{CataloguePage, PlanFile};
use onsale_api::time_zone::Zone;
use onsale_engine::catalogue::{self, Fault};
use proto::channel::v1::SearchEventsRequest;
use proto::log::v1::PutListing;
use proto::log::v1::map_change::Change;

use crate::Admin;
use crate::ledger::apart;
use crate::refusals::map_failed;

/// Older versions know no listings.
const LEVEL: Level = 2;

impl Admin {
    pub async fn search_catalogue(
        &self,
        request: SearchEventsRequest,
        by: &Operator,
    ) -> Answer<CataloguePage> {
        let found = self
            .catalogue
            .search(self.parts.place.as_ref(), &request, |event| {
                by.knows(&event.organiser)
            });
        let found = found
            .await
            .map_err(|Fault(field, why)| Problem::bad_request(format!("{field}: {why}")))?;
        Ok(CataloguePage {
            events: found.events.into_iter().map(Into::into).collect(),
            next_page: Some(found.next_page_token).filter(|token| !token.is_empty()),
            total: found.total,
            events_unread: found.events_unread,
        })
    }

    pub fn read_listing(&self, event_id: u64) -> Answer<Listing> {
        self.entry(event_id)?;
        let map = self.parts.cluster.map();
        let listing = map
            .listings
            .get(&event_id)
            .map(|stored| catalogue::listing(&stored.0));
        Ok(listing.map(Listing::from).unwrap_or_default())
    }

    pub async fn put_listing(&self, put: PutListing) -> Answer<Listing> {
        self.entry(put.sale_id)?;
        self.must_have_reached(LEVEL)?;
        let listing = catalogue::listing(&put).into();
        let changed = self.parts.cluster.change_map(Change::PutListing(put)).await;
        changed.map(|_| listing).map_err(map_failed)
    }

    pub(crate) fn zone(&self, event_id: u64) -> Zone {
        let map = self.parts.cluster.map();
        catalogue::zone_of(map.listings.get(&event_id).map(|stored| stored.0.as_ref()))
    }

    pub async fn read_plan(&self, event_id: u64) -> Answer<PlanFile> {
        let replica = self.replica(event_id)?;
        let stage = self.look(&replica, |sale, _| {
            sale.venue()
                .sections
                .iter()
                .find_map(|section| match *section {
                    SectionPlan::Seated {
                        focal_x, focal_y, ..
                    } => Some(format!(
                        "{},{}",
                        f64::from(focal_x) / 10.0,
                        f64::from(focal_y) / 10.0
                    )),
                    SectionPlan::General { .. } => None,
                })
        });
        let (stage, map) = (stage.await?, self.read_layout(event_id).await?.map);
        let plan = apart(move || serde_json::from_slice(&plan::write(&map))).await?;
        let plan = plan.map_err(|fault| Problem::new(Reason::Internal, fault.to_string()))?;
        Ok(PlanFile { plan, stage })
    }
}
