//! Reads the performances of an import, of which this node may have no replica.

use std::sync::Arc;

use onsale_actors::codec::snapshot;
use onsale_admin::routes::Routes;
use onsale_admin::type_erased::blocking;
use onsale_api::call::Answer;
use onsale_api::problem::Problem;
use onsale_core::ids::SaleId;
use onsale_domain::Sale;
use onsale_engine::query::{Freshness, Query, Share, wire};
use onsale_log::v1::SaleSnapshot;
use onsale_map::level;
use onsale_proto::channel::v1::SeatMap;
use serde::{Deserialize, Serialize};
use tokio::time::sleep;

use super::POLL_INTERVAL;
use crate::EventAdmin;

pub(crate) fn routes(routes: &mut Routes<'_, EventAdmin>) {
    routes.add_query(EventAdmin::encode_sale);
    routes.add_query(EventAdmin::read_import_outcome);
}

/// Reads the whole state of one event.
#[derive(Serialize, Deserialize)]
struct CopySale {}

#[derive(Serialize, Deserialize)]
struct EncodedSale(#[serde(with = "wire::proto")] SaleSnapshot);

impl Query for CopySale {
    const NAME: &'static str = "events.copy_sale";
    type Part = EncodedSale;

    fn freshness(&self) -> Freshness {
        Freshness::PreferLatest
    }
}

/// Reads whether one event has committed an import, once it has ended there.
#[derive(Serialize, Deserialize)]
struct ReadImportOutcome {
    import: u128,
}

impl Query for ReadImportOutcome {
    const NAME: &'static str = "events.read_import_outcome";
    type Part = Option<bool>;
}

impl EventAdmin {
    /// Copies a sale for validation. A follower's copy is enough, because each item is checked again when it is
    /// applied.
    pub(super) async fn copy_sale(&self, event_id: SaleId) -> Answer<(Sale, Arc<SeatMap>)> {
        if let Ok(replica) = self.node.replica(event_id) {
            let map = self.node.seat_names(&replica).await?;
            return Ok((self.node.read(&replica, |sale, _| Sale::clone(sale)).await?, map));
        }
        let EncodedSale(encoded) = self.node.queries().ask_one(CopySale {}, event_id).await?;
        let map = self.node.seat_name_cache.map(&encoded.layout).map_err(Problem::internal)?;
        let sale = blocking(move || snapshot::read(encoded.contents.as_ref(), &encoded.chapters)).await?;
        Ok((sale.map_err(Problem::internal)?, map))
    }

    async fn encode_sale(&self, _: &CopySale, share: &Share) -> Answer<EncodedSale> {
        let replica = share.events.first().ok_or_else(|| Problem::internal("the query names no event"))?;
        let layout = replica.layout().await.map_err(|failure| self.node.read_failed(failure))?;
        let exported = replica.export().await.map_err(|failure| self.node.read_failed(failure))?;
        let encoded = blocking(move || snapshot::write(&exported.state, level::HIGHEST)).await?;
        Ok(EncodedSale(SaleSnapshot { layout, ..encoded }))
    }

    /// Waits until the replica that this node reads has ended an import, so that the next read sees it. Returns
    /// whether it was committed, or `None` if the event cannot be read.
    pub(super) async fn await_import_outcome(&self, event_id: SaleId, import: u128) -> Option<bool> {
        loop {
            let outcome = self.node.queries().ask_one(ReadImportOutcome { import }, event_id).await.ok()?;
            if outcome.is_some() {
                return outcome;
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    async fn read_import_outcome(&self, query: &ReadImportOutcome, share: &Share) -> Answer<Option<bool>> {
        let (id, Some(replica)) = (query.import, share.events.first()) else { return Ok(None) };
        self.node.read(replica, move |sale, _| sale.after_sale_header().imports.outcome(id)).await
    }
}
