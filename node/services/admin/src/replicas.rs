//! Reads a sale from this node's replica.

use std::sync::Arc;

use actors::SaleHandle;
use domain::Sale;
use onsale_api::operation::Answer;
use onsale_api::problem::{Problem, Reason};
use proto::channel::v1::SeatMap;

use crate::Admin;

/// The orders or tickets of one look at a sale, which answers nobody meanwhile.
pub(crate) const LOOKED_AT: u32 = 1_000;

impl Admin {
    /// Returns this node's replica once it is known to have everything that was acknowledged.
    pub async fn proved(&self, event_id: u64) -> Answer<SaleHandle> {
        let replica = self.leading_replica(event_id)?;
        replica
            .prove()
            .await
            .map_err(|failure| self.read_failed(failure))?;
        Ok(replica)
    }

    pub async fn look<T: Send + 'static>(
        &self,
        replica: &SaleHandle,
        look: impl FnOnce(&Sale, u64) -> T + Send + 'static,
    ) -> Answer<T> {
        crate::erased::read_now(replica, look)
            .await
            .map_err(|failure| self.read_failed(failure))
    }

    /// Reads the sale at its leader.
    pub async fn report<T: Send + 'static>(
        &self,
        event_id: u64,
        look: impl FnOnce(&Sale, u64) -> T + Send + 'static,
    ) -> Answer<T> {
        self.look(&self.proved(event_id).await?, look).await
    }

    pub async fn seat_names(&self, replica: &SaleHandle) -> Answer<Arc<SeatMap>> {
        let layout = replica
            .layout()
            .await
            .map_err(|failure| self.read_failed(failure))?;
        let map = self.names.map(&layout);
        Ok(map.map_err(|fault| Problem::new(Reason::Internal, fault.to_string()))?)
    }
}
