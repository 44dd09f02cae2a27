//! Reads a sale from this node's replica.

use std::sync::Arc;

use futures::future::BoxFuture;
use onsale_actors::SaleHandle;
use onsale_api::call::Answer;
use onsale_core::ids::SaleId;
use onsale_domain::Sale;
use onsale_proto::channel::v1::SeatMap;

use crate::LocalNode;
use crate::refusals::internal;
use crate::type_erased::{Read, Value, downcast, erase};

/// The most orders or tickets in one read, which blocks the sale's actor.
pub const PAGE_SIZE: u32 = 1_000;

impl LocalNode {
    /// Returns this node's replica after proving that it leads, so that it has every acknowledged change.
    pub fn fresh_replica(&self, event_id: SaleId) -> BoxFuture<'_, Answer<SaleHandle>> {
        Box::pin(async move {
            let replica = self.leading_replica(event_id)?;
            replica.read_barrier().await.map_err(|failure| self.read_failed(failure))?;
            Ok(replica)
        })
    }

    /// Runs a closure on a replica's actor, passing the sale and its current time. The replica may lag.
    pub async fn read<T: Send + 'static>(
        &self,
        replica: &SaleHandle,
        read: impl FnOnce(&Sale, u64) -> T + Send + 'static,
    ) -> Answer<T> {
        self.read_erased(replica, erase(read)).await.map(downcast)
    }

    fn read_erased<'a>(&'a self, replica: &'a SaleHandle, read: Read) -> BoxFuture<'a, Answer<Value>> {
        Box::pin(async move { replica.read_now(read).await.map_err(|failure| self.read_failed(failure)) })
    }

    /// Like [`LocalNode::read`], but at the event's leader, so that it sees every acknowledged change.
    pub async fn query<T: Send + 'static>(
        &self,
        event_id: SaleId,
        read: impl FnOnce(&Sale, u64) -> T + Send + 'static,
    ) -> Answer<T> {
        self.query_erased(event_id, erase(read)).await.map(downcast)
    }

    fn query_erased(&self, event_id: SaleId, read: Read) -> BoxFuture<'_, Answer<Value>> {
        Box::pin(async move { self.read_erased(&self.fresh_replica(event_id).await?, read).await })
    }

    pub fn seat_names<'a>(&'a self, replica: &'a SaleHandle) -> BoxFuture<'a, Answer<Arc<SeatMap>>> {
        Box::pin(async move {
            let layout = replica.layout().await.map_err(|failure| self.read_failed(failure))?;
            Ok(self.seat_name_cache.map(&layout).map_err(internal)?)
        })
    }
}
