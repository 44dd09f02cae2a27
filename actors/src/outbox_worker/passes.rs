//! Updates a sale's saved wallet passes. Each wallet has its own task, so it delays neither the other nor any email.

use std::sync::{Arc, OnceLock};

use futures::future::BoxFuture;
use onsale_core::ids::SaleId;
use onsale_domain::command::Service;
use onsale_domain::orders::saved_passes::Wallet;
use onsale_domain::tickets::passes::DuePass;
use tokio::time::sleep;

use super::{BACK_OFF_MAX, POLL_INTERVAL, propose};
use crate::sale::SaleHandle;

/// How long an update is retried. A pass that is still due would keep its event from being archived.
const RETRY_FOR_MS: u64 = 7 * 86_400_000;

pub trait PassUpdater: Send + Sync {
    /// Updates passes of one wallet, and returns the result for each, in order.
    fn update<'a>(&'a self, event: SaleId, wallet: Wallet, due: &'a [DuePass]) -> BoxFuture<'a, Vec<PassUpdate>>;
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PassUpdate {
    /// The wallet has accepted the update, or never will.
    Done,
    /// The wallet no longer has the pass.
    Gone,
    Retry,
}

pub(crate) type UpdaterSlot = Arc<OnceLock<Arc<dyn PassUpdater>>>;

/// Updates a wallet's passes until none is due, with exponential backoff while none succeeds.
pub(super) async fn drain(sale: SaleHandle, updater: Arc<dyn PassUpdater>, wallet: Wallet) {
    let mut back_off = POLL_INTERVAL;
    loop {
        let read = sale.read_as_leader(move |sale, now_ms| (sale.due_passes(wallet, now_ms), now_ms));
        let Ok(Some((due, now_ms))) = read.await else {
            return;
        };
        if due.is_empty() {
            return;
        }
        let results = updater.update(sale.id(), wallet, &due).await;
        let (mut updated, mut gone) = (Vec::new(), Vec::new());
        for (pass, result) in due.iter().zip(results) {
            let entry = (pass.id, pass.saved.changed_ms);
            match result {
                PassUpdate::Done => updated.push(entry),
                PassUpdate::Gone => gone.push(entry),
                PassUpdate::Retry if now_ms.saturating_sub(pass.saved.changed_ms) > RETRY_FOR_MS => {
                    tracing::warn!(sale = sale.id().0, ?wallet, "gave up updating a wallet pass after seven days");
                    updated.push(entry);
                }
                PassUpdate::Retry => {}
            }
        }
        let finished = updated.len() + gone.len();
        if finished > 0 && propose(&sale, Service::RecordPassUpdates { updated, gone }.into()).await {
            back_off = POLL_INTERVAL;
            if finished == due.len() {
                continue;
            }
        }
        sleep(back_off).await;
        back_off = BACK_OFF_MAX.min(2 * back_off);
    }
}
