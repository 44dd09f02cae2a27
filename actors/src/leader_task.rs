//! The background tasks of a sale's leader. Each starts when this replica leads and the sale needs it, and stops itself
//! when either condition ends.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use domain::Sale;
use ractor::{ActorCell, SpawnErr};

use crate::sale::{SaleContext, SaleHandle};
use crate::{admission, import_worker, outbox_worker, payment_worker, season_coordinator};

const LOG_TARGET: &str = "actors::duty";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u32)]
pub(crate) enum LeaderTask {
    /// Lets visitors into a sale with a waiting room.
    Admission = 1,
    /// Does what is due at payment providers.
    Payments = 2,
    /// Sweeps orders and delivers post.
    Errands = 4,
    /// Takes season tickets through their other events.
    Seasons = 8,
    /// Applies or aborts an import.
    Imports = 16,
}

impl LeaderTask {
    const ALL: [LeaderTask; 5] = [
        LeaderTask::Admission,
        LeaderTask::Payments,
        LeaderTask::Errands,
        LeaderTask::Seasons,
        LeaderTask::Imports,
    ];

    fn is_called_for(self, sale: &Sale) -> bool {
        match self {
            LeaderTask::Admission => sale.room().is_some(),
            LeaderTask::Payments => sale.has_payments_due(),
            LeaderTask::Errands => sale.has_errands(),
            LeaderTask::Seasons => sale.has_seasons_due(),
            LeaderTask::Imports => sale.desk().imports.current.is_some(),
        }
    }

    async fn begin(
        self,
        sale: SaleHandle,
        around: &SaleContext,
        supervisor: ActorCell,
    ) -> Result<(), SpawnErr> {
        let (clock, metrics) = (Arc::clone(&around.clock), Arc::clone(&around.metrics));
        match self {
            LeaderTask::Admission => {
                let (halt, providers) = (around.halt.clone(), Arc::clone(&around.providers));
                admission::spawn(sale, clock, metrics, halt, providers, supervisor).await
            }
            LeaderTask::Errands => {
                tokio::spawn(outbox_worker::run(sale, Arc::clone(&around.post)));
                Ok(())
            }
            LeaderTask::Payments => {
                tokio::spawn(payment_worker::run(sale, Arc::clone(&around.providers)));
                Ok(())
            }
            LeaderTask::Imports => {
                tokio::spawn(import_worker::run(sale, Arc::clone(&around.events)));
                Ok(())
            }
            LeaderTask::Seasons => {
                tokio::spawn(season_coordinator::run(sale, Arc::clone(&around.events)));
                Ok(())
            }
        }
    }
}

/// The duties that a sale calls for on this replica, and those that have their actor. One bit each.
#[derive(Default)]
pub(crate) struct LeaderTasks {
    called_for: AtomicU32,
    done: AtomicU32,
}

impl LeaderTasks {
    /// Says what the sale calls for now; `None`: this replica does not lead.
    pub fn call_for(&self, led: Option<&Sale>) {
        let called_for = led.map_or(0, |sale| {
            let called_for = LeaderTask::ALL
                .iter()
                .filter(|task| task.is_called_for(sale));
            called_for.fold(0, |bits, task| bits | *task as u32)
        });
        if self.called_for.load(Ordering::Relaxed) != called_for {
            self.called_for.store(called_for, Ordering::Release);
        }
    }

    /// Begins what is called for and has no actor yet.
    pub async fn begin(sale: &SaleHandle, around: &SaleContext, supervisor: &ActorCell) {
        let leader_tasks = &sale.shared.leader_tasks;
        let called_for = leader_tasks.called_for.load(Ordering::Acquire);
        for task in LeaderTask::ALL {
            let bit = task as u32;
            if called_for & bit == 0 || leader_tasks.done.fetch_or(bit, Ordering::AcqRel) & bit != 0
            {
                continue;
            }
            let begun = task.begin(sale.clone(), around, supervisor.clone()).await;
            if let Err(error) = begun {
                tracing::error!(target: LOG_TARGET, sale = sale.id().0, duty = ?task, %error, "cannot start a leader task");
                leader_tasks.end(task);
            }
        }
    }

    pub fn are_called_for(&self) -> bool {
        self.called_for.load(Ordering::Acquire) != 0
    }

    /// Returns whether a duty waits for its actor.
    pub fn wait(&self) -> bool {
        let called_for = self.called_for.load(Ordering::Acquire);
        called_for & !self.done.load(Ordering::Acquire) != 0
    }

    /// The duty's actor has ended; another one may begin.
    pub fn end(&self, task: LeaderTask) {
        self.done.fetch_and(!(task as u32), Ordering::Release);
    }
}
