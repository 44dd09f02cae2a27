//! Moves a sale to another Raft group while it keeps selling.
//!
//! The source sends the target an image of the sale, and then its *tail*: the commands applied since. Finally it
//! *fences* the sale, which stops its writes, and sends the rest. The moves of a sale are numbered from 1.
//!
//! ```text
//!   map      copying ─────────────────────────────── committed ──────────────── no move
//!   target            pieces of an image, of its tail ··· last ─── open
//!   source                                       fence ─────────────── discard
//!                                                  └──── pause ────┘
//! ```
//!
//! The move takes effect when the cluster map changes to `committed`. If it changes to `undone` instead, the fence is
//! lifted. The source's leader drives the move up to that point (`driver`). Each group's leader derives all other steps
//! from the group's state and the map (`reconcile`), so any node may crash at any time.

mod driver;
mod reconcile;
mod relist;
mod step;

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use onsale_cluster::node::MapFailure;
use onsale_core::ids::SaleId;
use onsale_domain::Sale;
use onsale_domain::sale::SaleImage;
use onsale_log::peer::v1::TakeStepResponse;
use onsale_log::v1::map_change::Change;
use onsale_log::v1::move_step::Step;
use onsale_log::v1::{ExtendTrail, MoveStep};
use onsale_map::{GroupId, Map};
use onsale_units::lock;
pub use relist::RelistFailure;
use tokio::time::{sleep, timeout};

use crate::Sales;

/// Access to the cluster map and to the leader of any group.
#[async_trait]
pub trait ClusterAccess: Send + Sync {
    /// Returns this node's copy of the map, which may be behind.
    fn map(&self) -> Arc<Map>;

    /// Commits a change, and returns a map that includes it.
    async fn change_map(&self, change: Change) -> Result<Arc<Map>, MapFailure>;

    /// Calls `Sales::take_step` at the group's leader, once.
    async fn take_step(&self, group: GroupId, sale: SaleId, step: MoveStep) -> Option<TakeStepResponse>;

    fn entry_bytes_max(&self) -> usize;
}

/// Builds a sale's new state from its state at the fence. An error rolls the move back.
pub type Rewrite = Box<dyn FnOnce(&SaleImage) -> Result<Sale, String> + Send>;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MoveStats {
    pub from: GroupId,
    /// The time from proposing the fence until the target accepted commands, or `None` if it has not confirmed that
    /// yet.
    pub pause: Option<Duration>,
    pub copied_bytes: u64,
    /// The part of `copied_bytes` that was sent during the pause.
    pub paused_bytes: u64,
}

#[derive(Debug, thiserror::Error)]
pub enum MoveFailure {
    #[error("there is no such event")]
    UnknownSale,
    #[error("this node does not lead the event's group")]
    NotLeader(GroupId),
    /// The move was not started.
    #[error("{0}")]
    Refused(String),
    /// The move was started but will never be committed.
    #[error("the move was rolled back, and the event stays in its group: {0}")]
    Undone(String),
    #[error(transparent)]
    Map(MapFailure),
}

/// Runs the moves of the groups that this node leads.
pub struct Mover {
    sales: Arc<Sales>,
    cluster: Arc<dyn ClusterAccess>,
    /// The copies that a task of this node is working on.
    busy: Mutex<BTreeSet<(GroupId, SaleId)>>,
}

/// How long to wait for a group's leader, which may have to rebuild a large sale first.
const STEP_TIMEOUT: Duration = Duration::from_secs(10);
const RETRY_DELAY: Duration = Duration::from_millis(20);

impl Mover {
    /// Starts reconciling the moves of this node's groups, until the `Mover` is dropped.
    pub fn start(sales: Arc<Sales>, cluster: Arc<dyn ClusterAccess>) -> Arc<Mover> {
        let mover = Arc::new(Mover { sales, cluster, busy: Mutex::default() });
        tokio::spawn(reconcile::run(Arc::downgrade(&mover)));
        mover
    }

    fn try_lock(self: &Arc<Self>, group: GroupId, sale: SaleId) -> Option<MoveGuard> {
        let mut busy = lock(&self.busy);
        busy.insert((group, sale)).then(|| MoveGuard { mover: Arc::clone(self), group, sale })
    }
}

/// Gives one task on this node exclusive access to one group's copy of a sale.
struct MoveGuard {
    mover: Arc<Mover>,
    group: GroupId,
    sale: SaleId,
}

impl Drop for MoveGuard {
    fn drop(&mut self) {
        lock(&self.mover.busy).remove(&(self.group, self.sale));
    }
}

impl MoveGuard {
    /// Returns the map with everything that was committed before the call.
    async fn latest_map(&self) -> Result<Arc<Map>, MapFailure> {
        // An empty addition to the audit log changes nothing, but is committed after all earlier changes.
        let no_op = Change::ExtendTrail(ExtendTrail::default());
        self.mover.cluster.change_map(no_op).await
    }

    /// Proposes a step in the guard's own group. Returns `None` unless this node leads it.
    async fn local_step(&self, number: u32, step: Step) -> Option<TakeStepResponse> {
        self.mover.sales.take_step(self.group, self.sale, MoveStep { number, step: Some(step) }).await
    }

    /// Proposes a step in another group. It retries until that group responds, so the caller must set a timeout.
    async fn remote_step(&self, group: GroupId, number: u32, step: Step) -> TakeStepResponse {
        let step = MoveStep { number, step: Some(step) };
        loop {
            let request = self.mover.cluster.take_step(group, self.sale, step.clone());
            match timeout(STEP_TIMEOUT, request).await {
                Ok(Some(response)) => return response,
                Ok(None) | Err(_) => sleep(RETRY_DELAY).await,
            }
        }
    }
}
