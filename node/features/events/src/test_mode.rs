//! Takes an event out of test mode. The sale is the source of truth, and the cluster map is updated to match.

use futures::future::BoxFuture;
use onsale_admin::refusals::{conflict, internal};
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::checklist::LeftTestMode;
use onsale_api::operations::events::checklist::LeaveTestMode;
use onsale_auth::secret::random;
use onsale_core::ids::SaleId;
use onsale_domain::Sale;
use onsale_domain::command::Service;
use onsale_engine::archive::ArchiveSummary;
use onsale_log::v1::SetTestMode;
use onsale_log::v1::map_change::Change;
use onsale_units::message;

use crate::{EventAdmin, timed_key};

pub(crate) fn routes(routes: &mut Routes<'_, EventAdmin>) {
    routes.add(EventAdmin::end_test_mode);
}

/// Imported tickets may be real ones, which their holders would find invalid at the door.
fn has_imported_tickets(sale: &Sale) -> bool {
    sale.orders().any(|it| sale.is_imported(it.id) && sale.tickets(it.id).is_ok_and(|tickets| !tickets.is_empty()))
}

impl EventAdmin {
    async fn end_test_mode(&self, _: &Call, LeaveTestMode { event_id }: LeaveTestMode) -> Answer<LeftTestMode> {
        self.leave_test_mode(event_id).await
    }

    /// Deletes everything that was sold in test mode, and leaves the event off sale. A real event is left alone.
    pub(crate) async fn leave_test_mode(&self, event_id: SaleId) -> Answer<LeftTestMode> {
        self.require_created(event_id).await?;
        let _guard = self.node.event_locks.lock(event_id).await;
        let read = self.node.query(event_id, |sale, _| {
            let test_mode = sale.rules().test_mode;
            (test_mode, sale.has_used_room(), test_mode && has_imported_tickets(sale))
        });
        let (changed, has_used_room, loses_imports) = read.await?;
        if loses_imports {
            return Err(conflict(message!("setup.imports")));
        }
        let mut warnings = Vec::new();
        if changed {
            let failed = |_| internal("the operating system provides no randomness");
            // Each attempt has its own secret, so it needs its own key. The sale accepts only one.
            let secret = random().map_err(failed)?;
            let nonce = u64::from_le_bytes(random().map_err(failed)?);
            let key = timed_key(self.node.confirmed_ms(), nonce);
            self.node.run_service(event_id, key, Service::LeaveTestMode { secret }).await?;
            if has_used_room {
                warnings.push(message!("setup.room"));
            }
        }
        self.sync_test_mode(event_id).await?;
        Ok(LeftTestMode { changed, warnings })
    }

    /// Copies the sale's mode to the map. The caller holds the event's lock.
    pub fn sync_test_mode(&self, sale_id: SaleId) -> BoxFuture<'_, Answer<()>> {
        Box::pin(async move {
            let replica = self.node.replica(sale_id)?;
            let local =
                replica.read_or_cached(|sale, _| sale.rules().test_mode, |note: &ArchiveSummary| Some(note.test_mode));
            let local = local.await.map_err(|failure| self.node.read_failed(failure))?;
            if local != self.node.event_entry(sale_id)?.test_mode {
                // The local replica may be behind, so read again with a proof of leadership.
                let test_mode = self.node.query(sale_id, |sale, _| sale.rules().test_mode).await?;
                self.node.change_map(Change::SetTestMode(SetTestMode { sale_id: sale_id.0, test_mode })).await?;
            }
            Ok(())
        })
    }
}
