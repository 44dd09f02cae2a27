//! Keeps an organiser's list of events up to date while it has offers (shared promo codes), and waits for the events
//! to confirm them.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use onsale_admin::commands::RETRY_TIMEOUT;
use onsale_admin::organisers::unavailable;
use onsale_api::call::Answer;
use onsale_api::problem::{Problem, Reason};
use onsale_cluster::author;
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_domain::command::Service;
use onsale_domain::promotions::shared_codes::offers::{Events, ListOffers, Overview};
use onsale_domain::protocol::Serial;
use onsale_engine::organisers::Freshness;
use onsale_map::SaleState;
use tokio::time::{Instant, sleep, timeout};

use super::ALL_OFFERS;
use crate::EventAdmin;

const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// The time between two rounds: the minimum while the map changes, and the maximum while it does not.
const PAUSE_MIN: Duration = Duration::from_millis(250);
const PAUSE_MAX: Duration = Duration::from_secs(5);

impl EventAdmin {
    /// Returns an event's organiser and series. An event outside a series has the ID that its series would get.
    pub(super) fn offer_scope(&self, event_id: SaleId) -> Answer<(String, u64)> {
        let series = self.node.map().series_of(event_id.0).unwrap_or(event_id.0);
        Ok((self.organiser_of(event_id)?, series))
    }

    /// Waits until an event knows the offers that cover it. Until then, it must not get a price list with codes.
    pub(crate) async fn join_offers(&self, event_id: SaleId) -> Answer<()> {
        let (organiser, series) = self.offer_scope(event_id)?;
        let (client, query) = (self.node.organiser_client(), covering(series));
        let overview = client.query(&organiser, &query, Freshness::PreferLatest).await.map_err(unavailable)?;
        if has_confirmed(&overview, event_id, series) {
            return Ok(());
        }
        self.require_created(event_id).await?;
        self.await_offers(event_id, Some(event_id)).await
    }

    /// Waits until the offers that cover an event are confirmed by all their events, or `only` by one.
    pub(super) async fn await_offers(&self, event_id: SaleId, only: Option<SaleId>) -> Answer<()> {
        let deadline = Instant::now() + RETRY_TIMEOUT;
        loop {
            let (organiser, series) = self.offer_scope(event_id)?;
            let overview = self.node.query_organiser(&organiser, &covering(series)).await?;
            let missing = match only {
                Some(event) => only.filter(|_| !has_confirmed(&overview, event, series)),
                None => overview.offers.iter().find_map(|it| it.unconfirmed.first().copied()),
            };
            let Some(missing) = missing else { return Ok(()) };
            self.update_offer_events(&organiser, &overview).await?;
            pause(deadline, missing).await?;
        }
    }

    pub(super) async fn await_offer_end(&self, event_id: SaleId, offer: Serial) -> Answer<()> {
        let deadline = Instant::now() + RETRY_TIMEOUT;
        while self.node.query(event_id, move |sale, _| sale.shared_offers().any(|(_, id, _)| id == offer)).await? {
            pause(deadline, event_id).await?;
        }
        Ok(())
    }

    /// Sends the organiser its events, if `known` differs from the map.
    pub(super) async fn update_offer_events(&self, organiser: &str, known: &Overview) -> Answer<()> {
        let map = self.node.map();
        let own = map.sales.values().filter(|it| it.organiser == organiser && it.state != SaleState::Reserved);
        let events =
            Events::from_iter(own.map(|it| (SaleId(it.sale_id), map.series_of(it.sale_id).unwrap_or(it.sale_id))));
        if known.events.as_deref() != Some(&events) {
            let id = self.node.ensure_organiser(organiser).await?;
            let list = Service::ListOfferEvents { map_version: map.version, events };
            author::scope(None, self.node.run_for_actor(id, IdempotencyKey::NONE, list)).await?;
        }
        Ok(())
    }

    /// Keeps the organisers that this node leads in step with the map.
    pub fn run_offer_sync(self: Arc<Self>) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            let (cluster, client) = (&self.node.parts.cluster, self.node.organiser_client());
            let mut version = cluster.map_version();
            while !matches!(timeout(PAUSE_MAX, version.changed()).await, Ok(Err(_))) {
                let map = self.node.map();
                for entry in map.organisers.values() {
                    if cluster.ready()
                        && cluster.leader(entry.group) == Some(cluster.node_id())
                        && let Ok(overview) = client.query(&entry.organiser, &ALL_OFFERS, Freshness::Any).await
                        && !overview.offers.is_empty()
                    {
                        // A failure is retried in the next round.
                        let _ = self.update_offer_events(&entry.organiser, &overview).await;
                    }
                }
                sleep(PAUSE_MIN).await;
            }
        })
    }
}

fn covering(series: u64) -> ListOffers {
    ListOffers { series: Some(series), with_members: false }
}

fn has_confirmed(overview: &Overview, event: SaleId, series: u64) -> bool {
    let is_listed = overview.events.as_ref().is_some_and(|it| it.get(&event) == Some(&series));
    overview.offers.iter().all(|it| is_listed && !it.unconfirmed.contains(&event))
}

async fn pause(deadline: Instant, event_id: SaleId) -> Result<(), Problem> {
    if Instant::now() >= deadline {
        return Err(Problem::new(Reason::Busy, onsale_units::message!("shared.waiting", event_id)));
    }
    sleep(POLL_INTERVAL).await;
    Ok(())
}
