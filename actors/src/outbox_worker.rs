//! The outbox worker of a sale. On the leader, it delivers notifications and sweeps the orders of a cancelled or
//! postponed event.
//!
//! The sale stores the progress of both, so the next leader continues. Each destination has its own task, so one that
//! is down delays no other.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use async_trait::async_trait;
use domain::after_sale::Position;
use domain::command::{Command, Service};
use tokio::task::JoinHandle;
use tokio::time::sleep;

use crate::leader_task::LeaderTask;
pub use crate::payment_worker::record_with_key;
use crate::sale::SaleHandle;

/// The destinations that a node is configured with.
#[async_trait]
pub trait Destinations: Send + Sync {
    /// Delivers the messages that are due at a position. A long delivery stores its progress with `record`, and is
    /// dropped when this replica stops leading.
    async fn deliver(&self, sale: &SaleHandle, from: Position) -> Round;
}

#[derive(Debug, Default)]
pub struct Round {
    /// The commands that record what was delivered.
    pub records: Vec<Service>,
    /// Set if the destination failed: the least time that it asked to be left alone.
    pub failed: Option<Duration>,
}

/// Told once, when the node has started.
pub(crate) type Known = Arc<OnceLock<Arc<dyn Destinations>>>;

const LOOK_EVERY: Duration = Duration::from_millis(500);
const BACK_OFF_MAX: Duration = Duration::from_secs(300);

/// Proposes a command as the sale's leader, and returns whether it was decided.
pub async fn record(sale: &SaleHandle, command: Command<'static>) -> bool {
    crate::payment_worker::record(sale, command).await
}

/// Runs until the sale has no errands, or this replica does not lead it.
pub(crate) async fn run(sale: SaleHandle, post: Known) {
    let mut lanes: BTreeMap<String, JoinHandle<()>> = BTreeMap::new();
    loop {
        let look = sale.read_led(|sale, now_ms| {
            let due = sale.post_due().map(|position| position.destination.clone());
            (
                sale.has_errands(),
                sale.is_sweep_due(now_ms),
                due.collect::<Vec<_>>(),
            )
        });
        let Ok(Some((true, is_sweep_due, destinations))) = look.await else {
            break;
        };
        lanes.retain(|_, lane| !lane.is_finished());
        if let Some(post) = post.get() {
            for name in destinations {
                let begin = |name: &String| {
                    tokio::spawn(follow(sale.clone(), Arc::clone(post), name.clone()))
                };
                lanes.entry(name).or_insert_with_key(begin);
            }
        }
        if !(is_sweep_due && record(&sale, Service::SweepOrders.into()).await) {
            sleep(LOOK_EVERY).await;
        }
    }
    lanes.values().for_each(JoinHandle::abort);
    sale.shared.leader_tasks.end(LeaderTask::Errands);
}

/// Takes one destination through all news. It waits twice as long after each failure, and never gives up.
async fn follow(sale: SaleHandle, post: Arc<dyn Destinations>, name: String) {
    let mut back_off = LOOK_EVERY;
    loop {
        let name = name.clone();
        let look = sale
            .read_led(move |sale, _| sale.post_due().find(|due| due.destination == name).cloned());
        let Ok(Some(Some(position))) = look.await else {
            return;
        };
        let Round {
            records,
            mut failed,
        } = post.deliver(&sale, position).await;
        for service in records {
            if !record(&sale, service.into()).await {
                failed.get_or_insert_default();
                break;
            }
            back_off = LOOK_EVERY;
        }
        if let Some(asked) = failed {
            sleep(back_off.max(asked)).await;
            back_off = BACK_OFF_MAX.min(2 * back_off);
        } else {
            back_off = LOOK_EVERY;
        }
    }
}
