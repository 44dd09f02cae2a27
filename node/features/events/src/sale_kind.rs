//! Copies a sale's kind to the cluster map, from which the lists of events are made.

use futures::future::BoxFuture;
use onsale_api::call::Answer;
use onsale_api::sale_kind::{listed, to_log};
use onsale_core::ids::SaleId;
use onsale_engine::archive::ArchiveSummary;
use onsale_log::v1::SetSaleKind;
use onsale_log::v1::map_change::Change;
use onsale_map::level;

use crate::EventAdmin;

impl EventAdmin {
    /// Lists a sale under the kind that it has now. Call it after a command that sets the kind.
    pub(crate) fn list_kind(&self, event_id: SaleId) -> BoxFuture<'_, Answer<()>> {
        Box::pin(async move {
            if self.node.map().log_level() < level::SALE_KINDS {
                return Ok(());
            }
            let kind = self.node.query(event_id, |sale, _| sale.kind()).await?;
            if kind != listed(&self.node.event_entry(event_id)?) {
                let set = SetSaleKind { sale_id: event_id.0, kind: to_log(kind).into() };
                self.node.change_map(Change::SetSaleKind(set)).await?;
            }
            Ok(())
        })
    }

    /// Repairs the map after an upgrade, a restore or an interrupted request. It loads an archived sale only if the map
    /// is wrong about it.
    pub fn sync_kind(&self, event_id: SaleId) -> BoxFuture<'_, Answer<()>> {
        Box::pin(async move {
            let replica = self.node.replica(event_id)?;
            let local = replica.read_or_cached(|sale, _| sale.kind(), |note: &ArchiveSummary| Some(note.kind));
            let local = local.await.map_err(|failure| self.node.read_failed(failure))?;
            if local == listed(&self.node.event_entry(event_id)?) { Ok(()) } else { self.list_kind(event_id).await }
        })
    }
}
