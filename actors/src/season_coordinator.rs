//! The season ticket coordinator of a sale. On the leader, it runs two-phase commit rounds with the other events, and
//! reports returned parts to the event that holds their payment.
//!
//! Pending work is derived from the sale (`domain::season`), so the next leader continues. Each step is its own task,
//! and rounds take turns, so an event that does not respond delays only the rounds that include it.
//!
//! A season ticket has one *part*, an order, in each of its events. A *round* buys or cancels all parts together.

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

#[doc(hidden)] // Former names, kept for compatibility.
pub use self::SaleClient as Events;

/// A client for the leader of any sale, on this node or another.
#[async_trait]
pub trait SaleClient: Send + Sync {
    /// Sends a command and returns its answer within a few seconds.
    async fn ask(&self, event: SaleId, command: &Service) -> StepReply;
}

/// Set once, when the node has started.
pub(crate) type SaleClientSlot = Arc<OnceLock<Arc<dyn SaleClient>>>;

const POLL_INTERVAL: Duration = Duration::from_millis(5);
/// The delay after a step that made no progress.
const BACK_OFF: Duration = Duration::from_millis(250);
/// The maximum number of concurrent steps.
const STEPS_MAX: usize = 256;

/// Sends a step's commands to all its events concurrently, and records the conclusion in the coordinating event.
/// Returns whether that succeeded.
pub async fn take_step(events: &dyn SaleClient, step: &SeasonStep, now_ms: u64) -> bool {
    let requests = step.asks.iter();
    let replies = join_all(requests.map(|(event, command)| events.ask(*event, command))).await;
    match step.conclude(&replies, now_ms) {
        Some(conclusion) => events.ask(step.home, &conclusion).await == StepReply::Done,
        None => false,
    }
}

/// Runs until the sale has no pending step, or this replica no longer leads it.
pub(crate) async fn run(sale: SaleHandle, events: SaleClientSlot) {
    let mut tasks: BTreeMap<OrderId, JoinHandle<()>> = BTreeMap::new();
    // Each scan resumes after the order that was started last, so that none starves.
    let mut last = OrderId(0);
    while let Some(events) = events.get() {
        tasks.retain(|_, task| !task.is_finished());
        let busy: Vec<OrderId> = tasks.keys().copied().collect();
        let read = sale.read_as_leader(move |sale, now_ms| {
            let due = sale.seasons_due(last);
            let ready = due.filter(|order| busy.binary_search(order).is_err());
            let steps = ready.filter_map(|order| sale.next_season_step(order));
            let steps: Vec<SeasonStep> = steps.take(STEPS_MAX - busy.len()).collect();
            (sale.has_seasons_due(), steps, now_ms)
        });
        // Continue only while this replica leads (`Some`) and has work pending (`true`).
        let Ok(Some((true, steps, now_ms))) = read.await else {
            break;
        };
        for step in steps {
            last = step.order;
            let events = Arc::clone(events);
            let task = tokio::spawn(async move {
                if !take_step(&*events, &step, now_ms).await {
                    sleep(BACK_OFF).await;
                }
            });
            tasks.insert(last, task);
        }
        sleep(POLL_INTERVAL).await;
    }
    tasks.values().for_each(JoinHandle::abort);
    sale.shared.leader_tasks.mark_stopped(LeaderTask::Seasons);
}
