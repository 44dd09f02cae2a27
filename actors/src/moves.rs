//! Moves a sale to another group while it sells.
//!
//! ```text
//!   map      copying ─────────────────────────────── committed ──────────────── no move
//!   target            pieces of an image, of its tail ··· last ─── open
//!   source                                       fence ─────────────── discard
//!                                                  └──── pause ────┘
//! ```
//!
//! The change of the map to `committed` commits the move; one to `undone` in its place has the fence lifted. The leader of
//! the source takes a move up to there (`carry`). Everything else is done by whoever leads a group, from what the group has
//! and what the map says (`reconcile`), so it makes no difference who has crashed.

mod carry;
mod reconcile;
mod relist;
mod step;

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use async_trait::async_trait;
use cluster::map::Map;
use cluster::node::MapFailure;
use cluster::types::GroupId;
use domain::ids::SaleId;
use domain::{Sale, SaleImage};
use proto::cluster::v1::TakeStepResponse;
use proto::log::v1::map_change::Change;
use proto::log::v1::move_step::Step;
use proto::log::v1::{ExtendTrail, MoveStep};
use tokio::time::{sleep, timeout};

use crate::Sales;
#[doc(hidden)]
pub use crate::compat::in_moves::*;
pub use relist::RelistFailure;

/// The way to the cluster map and to the leader of any group.
#[async_trait]
pub trait ClusterAccess: Send + Sync {
    /// Returns this node's copy of the map, which may be behind.
    fn map(&self) -> Arc<Map>;

    /// Returns a map that has the change.
    async fn change_map(&self, change: Change) -> Result<Arc<Map>, MapFailure>;

    /// Calls `Sales::take_step` at the group's leader, once.
    async fn take_step(
        &self,
        group: GroupId,
        sale: SaleId,
        step: MoveStep,
    ) -> Option<TakeStepResponse>;

    /// Returns the most bytes of one proposal.
    fn entry_bytes_max(&self) -> usize;
}

/// Makes a sale's new state from the one at its fence, or says why the move is to be undone.
pub type Rewrite = Box<dyn FnOnce(&SaleImage) -> Result<Sale, String> + Send>;

/// A move that is committed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Moved {
    pub from: GroupId,
    /// From proposing the fence until the target decided; `None`: it has not said so yet.
    pub pause: Option<Duration>,
    pub copied_bytes: u64,
    /// Those of them that were sent in the pause.
    pub paused_bytes: u64,
}

#[derive(Debug, thiserror::Error)]
pub enum MoveFailure {
    #[error("there is no such event")]
    UnknownSale,
    #[error("this node does not lead the event's group")]
    NotLeader(GroupId),
    /// Nothing was begun.
    #[error("{0}")]
    Refused(String),
    /// The move was begun and will never be committed.
    #[error("the move was rolled back, and the event stays in its group: {0}")]
    Undone(String),
    #[error(transparent)]
    Map(MapFailure),
}

/// The moves of the groups that this node leads.
pub struct Mover {
    sales: Arc<Sales>,
    road: Arc<dyn ClusterAccess>,
    /// The copies that a task of this node is working on.
    busy: Mutex<BTreeSet<(GroupId, SaleId)>>,
}

/// The time for one answer of a group's leader. It may have to build a large sale first.
const STEP_LIMIT: Duration = Duration::from_secs(10);
/// The pause before a step is tried again.
const STEP_PAUSE: Duration = Duration::from_millis(20);

impl Mover {
    /// Looks after the moves of this node's groups until it is dropped.
    pub fn start(sales: Arc<Sales>, road: Arc<dyn ClusterAccess>) -> Arc<Mover> {
        let mover = Arc::new(Mover {
            sales,
            road,
            busy: Mutex::default(),
        });
        tokio::spawn(reconcile::look_out(Arc::downgrade(&mover)));
        mover
    }

    fn take_turn(self: &Arc<Self>, group: GroupId, sale: SaleId) -> Option<Turn> {
        let mut busy = self.busy.lock().unwrap_or_else(PoisonError::into_inner);
        busy.insert((group, sale)).then(|| Turn {
            mover: Arc::clone(self),
            group,
            sale,
        })
    }
}

/// The right of one task of this node to work on one group's copy of a sale.
struct Turn {
    mover: Arc<Mover>,
    group: GroupId,
    sale: SaleId,
}

impl Drop for Turn {
    fn drop(&mut self) {
        let busy = self.mover.busy.lock();
        let mut busy = busy.unwrap_or_else(PoisonError::into_inner);
        busy.remove(&(self.group, self.sale));
    }
}

impl Turn {
    /// Returns the map with everything that was committed before the call.
    async fn present_map(&self) -> Result<Arc<Map>, MapFailure> {
        let nothing = Change::ExtendTrail(ExtendTrail::default());
        self.mover.road.change_map(nothing).await
    }

    /// Takes a step in the own group, if this node leads it.
    async fn step_here(&self, number: u32, step: Step) -> Option<TakeStepResponse> {
        let step = MoveStep {
            number,
            step: Some(step),
        };
        self.mover
            .sales
            .take_step(self.group, self.sale, step)
            .await
    }

    /// Takes a step in another group. It is repeated until that answers, so the caller sets a limit.
    async fn step_at(&self, group: GroupId, number: u32, step: Step) -> TakeStepResponse {
        let step = MoveStep {
            number,
            step: Some(step),
        };
        loop {
            let taken = self.mover.road.take_step(group, self.sale, step.clone());
            match timeout(STEP_LIMIT, taken).await {
                Ok(Some(told)) => return told,
                Ok(None) | Err(_) => sleep(STEP_PAUSE).await,
            }
        }
    }
}
