//! The season ticket coordinator of a sale. On the leader, it runs two-phase commit rounds with the other events, and
//! reports returned parts to the event that holds their payment.
//!
//! Pending work is derived from the sale (`domain::season`), so the next leader continues. Each step is its own task,
//! and rounds take turns, so an event that does not respond delays only the rounds that include it.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use async_trait::async_trait;
use domain::command::Service;
use domain::ids::{OrderId, SaleId};
use domain::season::{SeasonStep, StepReply};
use futures::future::join_all;
use tokio::task::JoinHandle;
use tokio::time::sleep;

use crate::leader_task::LeaderTask;
use crate::sale::SaleHandle;

/// The way to the leader of any sale, on this node or another.
#[async_trait]
pub trait Events: Send + Sync {
    /// Sends a command and returns its answer within a few seconds.
    async fn ask(&self, event: SaleId, command: &Service) -> StepReply;
}

/// Set once, when the node has started.
pub(crate) type Known = Arc<OnceLock<Arc<dyn Events>>>;

const LOOK_EVERY: Duration = Duration::from_millis(5);
/// The pause after a step that led nowhere.
const BACK_OFF: Duration = Duration::from_millis(250);
/// The most steps under way at once.
const STEPS_MAX: usize = 256;

/// Asks the errand's events at once, and records the conclusion in its own. Returns whether that was done.
pub async fn take_step(events: &dyn Events, errand: &SeasonStep, now_ms: u64) -> bool {
    let asks = errand.asks.iter();
    let heard = join_all(asks.map(|(event, command)| events.ask(*event, command))).await;
    match errand.conclude(&heard, now_ms) {
        Some(conclusion) => events.ask(errand.home, &conclusion).await == StepReply::Done,
        None => false,
    }
}

/// Runs until the sale has no errand, or this replica does not lead it.
pub(crate) async fn run(sale: SaleHandle, events: Known) {
    let mut steps: BTreeMap<OrderId, JoinHandle<()>> = BTreeMap::new();
    let mut last = OrderId(0);
    while let Some(events) = events.get() {
        steps.retain(|_, step| !step.is_finished());
        let busy: Vec<OrderId> = steps.keys().copied().collect();
        let look = sale.read_led(move |sale, now_ms| {
            let due = sale.seasons_due(last);
            let free = due.filter(|order| busy.binary_search(order).is_err());
            let errands = free.filter_map(|order| sale.season_errand(order));
            let errands: Vec<SeasonStep> = errands.take(STEPS_MAX - busy.len()).collect();
            (sale.has_seasons_due(), errands, now_ms)
        });
        let Ok(Some((true, errands, now_ms))) = look.await else {
            break;
        };
        for errand in errands {
            last = errand.order;
            let events = Arc::clone(events);
            let step = tokio::spawn(async move {
                if !take_step(&*events, &errand, now_ms).await {
                    sleep(BACK_OFF).await;
                }
            });
            steps.insert(last, step);
        }
        sleep(LOOK_EVERY).await;
    }
    steps.values().for_each(JoinHandle::abort);
    sale.shared.leader_tasks.end(LeaderTask::Seasons);
}
