//! The duties of a sale's leader beside deciding. Each runs on its own: it begins when this replica leads and the
//! sale calls for it, and stops by itself when either ends.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use domain::Sale;
use ractor::{ActorCell, SpawnErr};

use crate::sale::{SaleHandle, Surroundings};
use crate::{admission, broker, cashier, clerk};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u32)]
pub(crate) enum Duty {
    /// Lets visitors into a sale with a waiting room.
    Admission = 1,
    /// Does what is due at payment providers.
    Payments = 2,
    /// Sweeps orders and delivers post.
    Errands = 4,
    /// Takes season tickets through their other events.
    Seasons = 8,
}

impl Duty {
    const ALL: [Duty; 4] = [
        Duty::Admission,
        Duty::Payments,
        Duty::Errands,
        Duty::Seasons,
    ];

    fn is_called_for(self, sale: &Sale) -> bool {
        match self {
            Duty::Admission => sale.room().is_some(),
            Duty::Payments => sale.has_payments_due(),
            Duty::Errands => sale.has_errands(),
            Duty::Seasons => sale.has_seasons_due(),
        }
    }

    async fn begin(
        self,
        sale: SaleHandle,
        around: &Surroundings,
        supervisor: ActorCell,
    ) -> Result<(), SpawnErr> {
        let (clock, metrics) = (Arc::clone(&around.clock), Arc::clone(&around.metrics));
        match self {
            Duty::Admission => {
                admission::spawn(sale, clock, metrics, around.halt.clone(), supervisor).await
            }
            Duty::Errands => {
                tokio::spawn(clerk::run(sale, Arc::clone(&around.post)));
                Ok(())
            }
            Duty::Payments => cashier::spawn(sale, Arc::clone(&around.providers), supervisor).await,
            Duty::Seasons => {
                tokio::spawn(broker::run(sale, Arc::clone(&around.events)));
                Ok(())
            }
        }
    }
}

/// The duties that a sale calls for on this replica, and those that have their actor. One bit each.
#[derive(Default)]
pub(crate) struct Duties {
    called_for: AtomicU32,
    done: AtomicU32,
}

impl Duties {
    /// Says what the sale calls for now; `None`: this replica does not lead.
    pub fn call_for(&self, led: Option<&Sale>) {
        let called_for = led.map_or(0, |sale| {
            let called_for = Duty::ALL.iter().filter(|duty| duty.is_called_for(sale));
            called_for.fold(0, |bits, duty| bits | *duty as u32)
        });
        if self.called_for.load(Ordering::Relaxed) != called_for {
            self.called_for.store(called_for, Ordering::Release);
        }
    }

    /// Begins what is called for and has no actor yet.
    pub async fn begin(sale: &SaleHandle, around: &Surroundings, supervisor: &ActorCell) {
        let duties = &sale.shared.duties;
        let called_for = duties.called_for.load(Ordering::Acquire);
        for duty in Duty::ALL {
            let bit = duty as u32;
            if called_for & bit == 0 || duties.done.fetch_or(bit, Ordering::AcqRel) & bit != 0 {
                continue;
            }
            let begun = duty.begin(sale.clone(), around, supervisor.clone()).await;
            if let Err(error) = begun {
                tracing::error!(sale = sale.id().0, ?duty, %error, "a leader's duty does not begin");
                duties.end(duty);
            }
        }
    }

    /// Returns whether a duty waits for its actor.
    pub fn wait(&self) -> bool {
        let called_for = self.called_for.load(Ordering::Acquire);
        called_for & !self.done.load(Ordering::Acquire) != 0
    }

    /// The duty's actor has ended; another one may begin.
    pub fn end(&self, duty: Duty) {
        self.done.fetch_and(!(duty as u32), Ordering::Release);
    }
}
