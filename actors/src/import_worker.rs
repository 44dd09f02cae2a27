//! Completes the two-phase commit of an import on a sale's leader. It applies the decision, or asks the coordinating
//! event for it if the importing node has gone.
//!
//! Pending work is derived from the sale (`domain::import`), so the next leader continues.

use std::time::Duration;

use domain::command::Service;
use domain::import::{Import, Step};
use domain::rejection::Rejection;
use domain::season::StepReply;
use tokio::time::sleep;

use crate::leader_task::LeaderTask;
use crate::sale::SaleHandle;
use crate::season_coordinator::{SaleClient, SaleClientSlot};

const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// The delay after a step that made no progress.
const BACK_OFF: Duration = Duration::from_secs(1);

/// Takes a step that is due, and returns whether the import has advanced.
pub async fn take_step(events: &dyn SaleClient, import: &Import, mut step: Step) -> bool {
    let id = import.id;
    // `Check` asks the coordinating event (`home`) for the decision. If that event is `Gone`, the import is aborted.
    // Without a definite reply, the step is retried.
    if step == Step::Check {
        let is_committed = match events.ask(import.home, &Service::Import { id, step }).await {
            StepReply::Done => true,
            StepReply::Refused(Rejection::ImportAborted) | StepReply::Gone => false,
            StepReply::Refused(_) | StepReply::Nothing => return false,
        };
        step = Step::Decide { is_committed };
    }
    events
        .ask(import.event, &Service::Import { id, step })
        .await
        == StepReply::Done
}

/// Runs until the sale has no import, or this replica does not lead it.
pub(crate) async fn run(sale: SaleHandle, events: SaleClientSlot) {
    while let Some(events) = events.get() {
        let pending = sale.read_as_leader(|sale, now_ms| {
            let import = sale.after_sale_header().imports.current.as_ref()?;
            // Copy the import without its large batches, which the step does not need.
            let batches = Vec::new();
            Some((Import { batches, ..*import }, import.step_due(now_ms)))
        });
        let Ok(Some(Some((import, step)))) = pending.await else {
            break;
        };
        let Some(step) = step else {
            sleep(POLL_INTERVAL).await;
            continue;
        };
        if !take_step(&**events, &import, step).await {
            sleep(BACK_OFF).await;
        }
    }
    sale.shared.leader_tasks.mark_stopped(LeaderTask::Imports);
}
