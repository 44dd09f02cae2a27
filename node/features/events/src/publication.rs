//! Publishes an event when its sale opens, unless somebody has made it a draft.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use onsale_api::call::Answer;
use onsale_api::listing::DraftAccess;
use onsale_cluster::author;
use onsale_core::ids::SaleId;
use onsale_log::v1::PutListing;
use onsale_log::v1::map_change::Change;
use onsale_map::{Map, ROOT_GROUP, SaleState};
use tokio::time::sleep;

use crate::EventAdmin;

const INTERVAL: Duration = Duration::from_millis(250);

impl EventAdmin {
    /// Publishes a draft that awaits the opening. Call it after opening a sale or its waiting room.
    pub(crate) async fn publish_on_opening(&self, event_id: SaleId) -> Answer<()> {
        let awaited = || self.node.map().listings.get(&event_id.0).filter(|it| it.awaits_opening()).cloned();
        if awaited().is_none() {
            return Ok(());
        }
        // The listing is replaced as a whole, so a recent edit must be seen.
        self.await_latest_map().await?;
        let Some(listing) = awaited() else { return Ok(()) };
        let mut listing = PutListing { zone: String::new(), ..PutListing::clone(&listing.0) };
        DraftAccess::set(&mut listing, None);
        // The opening has its own audit record.
        author::scope(None, self.node.change_map(Change::PutListing(listing))).await
    }

    /// Publishes the events whose sales window has opened, while this node leads the root group.
    pub fn run_publication(self: Arc<Self>) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            let (mut seen_version, mut scheduled) = (None, Vec::new());
            loop {
                sleep(INTERVAL).await;
                let cluster = &self.node.parts.cluster;
                if cluster.leader(ROOT_GROUP) != Some(cluster.node_id()) {
                    continue;
                }
                let version = Some(self.node.map().version);
                if version != seen_version {
                    (seen_version, scheduled) = (version, scheduled_openings(&self.node.map()));
                }
                for (_, event_id) in scheduled.iter().take_while(|(at_ms, _)| *at_ms <= self.node.confirmed_ms()) {
                    // A failure is retried in the next round.
                    let _ = self.publish_on_opening(*event_id).await;
                }
            }
        })
    }
}

/// Returns the opening times of the events that await publication, earliest first.
fn scheduled_openings(map: &Map) -> Vec<(u64, SaleId)> {
    let awaited = map.listings.iter().filter(|(_, listing)| listing.awaits_opening());
    let events = awaited.filter_map(|(id, _)| map.sales.get(id)).filter(|it| it.state == SaleState::Opened);
    let times = events.filter(|it| it.details.sale_opens_at_ms > 0);
    let mut times = Vec::from_iter(times.map(|it| (it.details.sale_opens_at_ms as u64, SaleId(it.sale_id))));
    times.sort_unstable();
    times
}
