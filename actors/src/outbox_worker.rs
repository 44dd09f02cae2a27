//! The outbox worker of a sale. On the leader, it delivers notifications and sweeps the orders of a cancelled or
//! postponed event.
//!
//! A *sweep* refunds or notifies the next batch of orders, and an `OutboxCursor` is a destination's progress through
//! the outbox. The sale stores the progress of both, so the next leader continues. Each destination has its own task,
//! so one that is down delays no other.

pub mod passes;

use std::collections::BTreeMap;
use std::sync::{Arc, MutexGuard, OnceLock};
use std::time::Duration;

use async_trait::async_trait;
use onsale_domain::command::Service;
use onsale_domain::orders::outbox::OutboxCursor;
use onsale_domain::orders::saved_passes::Wallet;
use onsale_units::lock;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep};

use crate::leader_task::LeaderTask;
pub use crate::payment_worker::{propose, propose_with_key};
use crate::sale::SaleHandle;

#[async_trait]
pub trait Destinations: Send + Sync {
    /// Delivers the messages that are due at a position. A long delivery stores its progress with `propose`, and is
    /// dropped when this replica stops leading.
    async fn deliver(&self, sale: &SaleHandle, from: OutboxCursor) -> DeliveryRound;
}

#[derive(Debug, Default)]
pub struct DeliveryRound {
    /// The commands that record what was delivered.
    pub records: Vec<Service>,
    /// Set if the destination failed, to the minimum retry delay that it requested.
    pub failed: Option<Duration>,
}

/// Set once, when the node has started.
pub(crate) type DestinationsSlot = Arc<OnceLock<Arc<dyn Destinations>>>;

const POLL_INTERVAL: Duration = Duration::from_millis(500);
const BACK_OFF_MAX: Duration = Duration::from_secs(300);

/// How long delivery pauses for a transfer of leadership. It resumes if the transfer fails.
const PAUSE: Duration = Duration::from_secs(3);

/// Tracks a sale's deliveries in flight, so that a transfer of leadership can wait for them.
#[derive(Default)]
pub(crate) struct Deliveries {
    /// Each delivery holds a clone.
    permits: Arc<()>,
    paused_until: Option<Instant>,
}

fn deliveries(sale: &SaleHandle) -> MutexGuard<'_, Deliveries> {
    lock(&sale.shared.leader_tasks.deliveries)
}

/// Allows new messages, unless leadership is about to move. Keep the result until they are recorded.
pub fn permit(sale: &SaleHandle) -> Option<Arc<()>> {
    let state = deliveries(sale);
    state.paused_until.is_none_or(|it| it <= Instant::now()).then(|| Arc::clone(&state.permits))
}

/// Refuses permits for a while, and waits until none is held.
pub(crate) async fn pause(sales: Vec<SaleHandle>) {
    for sale in &sales {
        deliveries(sale).paused_until = Some(Instant::now() + PAUSE);
    }
    let is_busy = |sale: &SaleHandle| Arc::strong_count(&deliveries(sale).permits) > 1;
    for sale in &sales {
        while is_busy(sale) {
            sleep(Duration::from_millis(10)).await;
        }
    }
}

/// Runs until the sale has nothing to deliver or sweep, or this replica no longer leads it.
pub(crate) async fn run(sale: SaleHandle, destinations: DestinationsSlot, updater: passes::UpdaterSlot) {
    let mut wallets: BTreeMap<Wallet, JoinHandle<()>> = BTreeMap::new();
    let mut tasks: BTreeMap<String, JoinHandle<()>> = BTreeMap::new();
    loop {
        let read = sale.read_as_leader(|sale, now_ms| {
            let due = Vec::from_iter(sale.pending_destinations().map(|it| it.destination.clone()));
            sale.has_background_work().then(|| (sale.is_sweep_due(now_ms), due, sale.has_due_passes()))
        });
        let Ok(Some(Some((is_sweep_due, names, has_due_passes)))) = read.await else {
            break;
        };
        tasks.retain(|_, task| !task.is_finished());
        if let Some(destinations) = destinations.get() {
            for name in names {
                let spawn = |name: &String| tokio::spawn(drain(sale.clone(), Arc::clone(destinations), name.clone()));
                tasks.entry(name).or_insert_with_key(spawn);
            }
        }
        wallets.retain(|_, task| !task.is_finished());
        if let Some(updater) = updater.get().filter(|_| has_due_passes) {
            for wallet in [Wallet::Apple, Wallet::Google] {
                let spawn = || tokio::spawn(passes::drain(sale.clone(), Arc::clone(updater), wallet));
                wallets.entry(wallet).or_insert_with(spawn);
            }
        }
        // After a successful sweep, continue with the next batch at once.
        if !(is_sweep_due && propose(&sale, Service::SweepOrders.into()).await) {
            sleep(POLL_INTERVAL).await;
        }
    }
    tasks.values().chain(wallets.values()).for_each(JoinHandle::abort);
    sale.shared.leader_tasks.mark_stopped(LeaderTask::Outbox);
}

/// Delivers all pending notifications to one destination, retrying indefinitely with exponential backoff.
async fn drain(sale: SaleHandle, destinations: Arc<dyn Destinations>, name: String) {
    let mut back_off = POLL_INTERVAL;
    loop {
        let name = name.clone();
        let read = sale
            .read_as_leader(move |sale, _| sale.pending_destinations().find(|due| due.destination == name).cloned());
        let Ok(Some(Some(position))) = read.await else {
            return;
        };
        let DeliveryRound { records, mut failed } = destinations.deliver(&sale, position).await;
        for service in records {
            if !propose(&sale, service.into()).await {
                // Treat unrecorded progress as a failure, and retry after the usual backoff.
                failed.get_or_insert_default();
                break;
            }
            back_off = POLL_INTERVAL;
        }
        if let Some(retry_after) = failed {
            sleep(back_off.max(retry_after)).await;
            back_off = BACK_OFF_MAX.min(2 * back_off);
        } else {
            back_off = POLL_INTERVAL;
        }
    }
}
