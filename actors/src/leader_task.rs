//! The background tasks of a sale's leader. Each starts when this replica leads and the sale needs it, and stops itself
//! when either condition ends.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use futures::FutureExt as _;
use onsale_domain::Sale;
use ractor::{ActorCell, SpawnErr};

use crate::sale::{SaleContext, SaleHandle};
use crate::{admission, outbox_worker, payment_worker, relay, series_worker};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u32)]
pub(crate) enum LeaderTask {
    /// Admits visitors from the waiting room.
    Admission = 1,
    /// Makes pending requests to payment providers.
    Payments = 2,
    /// Runs bulk operations on orders and delivers notifications.
    Outbox = 4,
    /// Delivers messages to other actors.
    Relay = 8,
    /// Carries out the updates from a series.
    Series = 16,
}

impl LeaderTask {
    const ALL: [LeaderTask; 5] =
        [LeaderTask::Admission, LeaderTask::Payments, LeaderTask::Outbox, LeaderTask::Relay, LeaderTask::Series];

    fn is_needed(self, sale: &Sale) -> bool {
        match self {
            LeaderTask::Admission => sale.room().is_some(),
            LeaderTask::Payments => sale.has_payments_due(),
            LeaderTask::Outbox => sale.has_background_work(),
            LeaderTask::Relay => relay::is_needed(sale),
            LeaderTask::Series => sale.next_series_update().is_some(),
        }
    }

    async fn spawn(self, sale: SaleHandle, context: &SaleContext, supervisor: ActorCell) -> Result<(), SpawnErr> {
        let work = match self {
            LeaderTask::Admission => {
                let (clock, metrics) = (Arc::clone(&context.clock), Arc::clone(&context.metrics));
                let (halt, providers) = (context.halt_switch.clone(), Arc::clone(&context.providers));
                return admission::spawn(sale, clock, metrics, halt, providers, supervisor).await;
            }
            LeaderTask::Outbox => {
                outbox_worker::run(sale, Arc::clone(&context.destinations), Arc::clone(&context.pass_updater)).boxed()
            }
            LeaderTask::Payments => payment_worker::run(sale, Arc::clone(&context.providers)).boxed(),
            LeaderTask::Series => series_worker::run(sale, Arc::clone(&context.series_editor)).boxed(),
            LeaderTask::Relay => relay::run(sale, Arc::clone(&context.events)).boxed(),
        };
        tokio::spawn(work);
        Ok(())
    }
}

/// Bit sets of the tasks that a sale needs on this replica, and of those that are running.
#[derive(Default)]
pub(crate) struct LeaderTasks {
    needed: AtomicU32,
    running: AtomicU32,
    pub deliveries: std::sync::Mutex<outbox_worker::Deliveries>,
}

impl LeaderTasks {
    /// Recomputes which tasks are needed. `sale` is `None` if this replica is not the leader.
    pub(crate) fn update_needed(&self, sale: Option<&Sale>) {
        let needed = sale.map_or(0, |sale| {
            let needed = LeaderTask::ALL.iter().filter(|task| task.is_needed(sale));
            needed.fold(0, |bits, task| bits | *task as u32)
        });
        if self.needed.load(Ordering::Relaxed) != needed {
            self.needed.store(needed, Ordering::Release);
        }
    }

    pub(crate) async fn spawn_missing(sale: &SaleHandle, context: &SaleContext, supervisor: &ActorCell) {
        let leader_tasks = &sale.shared.leader_tasks;
        let needed = leader_tasks.needed.load(Ordering::Acquire);
        for task in LeaderTask::ALL {
            let bit = task as u32;
            // Setting the running bit claims the task, so that it is spawned only once.
            if needed & bit == 0 || leader_tasks.running.fetch_or(bit, Ordering::AcqRel) & bit != 0 {
                continue;
            }
            let result = task.spawn(sale.clone(), context, supervisor.clone()).await;
            if let Err(error) = result {
                tracing::error!(sale = sale.id().0, ?task, %error, "cannot start a leader task");
                leader_tasks.mark_stopped(task);
            }
        }
    }

    pub(crate) fn any_needed(&self) -> bool {
        self.needed.load(Ordering::Acquire) != 0
    }

    /// Returns whether a needed task is not running.
    pub(crate) fn any_missing(&self) -> bool {
        let needed = self.needed.load(Ordering::Acquire);
        needed & !self.running.load(Ordering::Acquire) != 0
    }

    /// Records that a task has stopped, so that it can be spawned again.
    pub(crate) fn mark_stopped(&self, task: LeaderTask) {
        self.running.fetch_and(!(task as u32), Ordering::Release);
    }
}
