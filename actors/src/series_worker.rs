//! The leader task that applies to an event the updates that it has received from its series.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use async_trait::async_trait;
use onsale_core::ids::SaleId;
use onsale_domain::administration::series::inbox::SeriesUpdate;
use onsale_domain::command::Service;
use tokio::time::sleep;

use crate::leader_task::LeaderTask;
use crate::outbox_worker::propose;
use crate::sale::SaleHandle;

#[async_trait]
pub trait SeriesEditor: Send + Sync {
    /// Carries out an update, which an earlier attempt may have begun. Returns a report that fits a command record, or
    /// `None` to be called again.
    async fn apply(&self, event: SaleId, update: SeriesUpdate) -> Option<Vec<u8>>;

    /// Returns whether an update changes nothing but the inherited details.
    fn only_inherits(&self, update: &SeriesUpdate) -> bool;
}

/// Set once, when the node has started.
pub(crate) type SeriesEditorSlot = Arc<OnceLock<Arc<dyn SeriesEditor>>>;

const BACK_OFF: Duration = Duration::from_millis(500);

/// Runs until no update waits, or this replica no longer leads the sale.
pub(crate) async fn run(sale: SaleHandle, editor: SeriesEditorSlot) {
    // An update of the inherited details needs the root group. If one fails, the next attempt lets a later edit, such
    // as a pause, overtake it.
    let mut may_overtake = false;
    loop {
        let classifier = editor.get().filter(|_| may_overtake).cloned();
        let read = sale.read_as_leader(move |sale, _| {
            classifier
                .and_then(|editor| sale.overtaking_series_update(|it| editor.only_inherits(it)))
                .or_else(|| sale.next_series_update())
                .map(|(number, update)| (number, update.clone()))
        });
        let Ok(Some(Some((number, update)))) = read.await else {
            break;
        };
        if let Some(editor) = editor.get()
            && let Some(report) = editor.apply(sale.id(), update).await
            && propose(&sale, Service::FinishSeriesUpdate { number, report }.into()).await
        {
            continue;
        }
        may_overtake = !may_overtake;
        sleep(BACK_OFF).await;
    }
    sale.shared.leader_tasks.mark_stopped(LeaderTask::Series);
}
