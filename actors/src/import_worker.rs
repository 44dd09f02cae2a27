//! Brings a sale's import to its end, on the leader: applies the decision, or obtains one if the importing node is gone.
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
use crate::season_coordinator::{Events, Known};

const LOOK_EVERY: Duration = Duration::from_millis(20);
/// The pause after a step that led nowhere.
const BACK_OFF: Duration = Duration::from_secs(1);

/// Takes a step that is due, and returns whether the import has advanced.
pub async fn take_step(events: &dyn Events, import: &Import, mut step: Step) -> bool {
    let id = import.id;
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
pub(crate) async fn run(sale: SaleHandle, events: Known) {
    while let Some(events) = events.get() {
        let look = sale.read_led(|sale, now_ms| {
            let import = sale.desk().imports.current.as_ref()?;
            Some((
                Import {
                    batches: Vec::new(),
                    ..*import
                },
                import.step_due(now_ms),
            ))
        });
        let Ok(Some(Some((import, step)))) = look.await else {
            break;
        };
        let Some(step) = step else {
            sleep(LOOK_EVERY).await;
            continue;
        };
        if !take_step(&**events, &import, step).await {
            sleep(BACK_OFF).await;
        }
    }
    sale.shared.leader_tasks.end(LeaderTask::Imports);
}
