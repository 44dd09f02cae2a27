//! Keeps reads from waiting for a group that the cluster knows to be down.
//!
//! Such a group is still asked, but once and briefly, because it may have recovered since the last poll.

use std::time::Duration;

use onsale_core::ids::SaleId;
use onsale_map::GroupId;
use tokio::time::timeout;

use crate::routing::Router;

/// How long a group that is down gets to reach its majority. Each step of a page may spend it.
pub const PATIENCE: Duration = Duration::from_millis(100);

fn is_down(router: &dyn Router, group: GroupId) -> bool {
    router.cluster().is_some_and(|cluster| cluster.is_down(group))
}

/// Returns whether the group of an event or an organiser is down.
pub(crate) fn is_actor_down(router: &dyn Router, actor: SaleId) -> bool {
    let group = router.cluster().and_then(|cluster| cluster.map().actor(actor.0).map(|entry| entry.group));
    group.is_some_and(|group| is_down(router, group))
}

/// Awaits a read barrier, and returns its log index if it succeeds. A leader that has lost its majority still waits
/// for it, so this does not if the group is down.
pub(crate) async fn prove<E>(
    router: &dyn Router,
    group: GroupId,
    barrier: impl Future<Output = Result<u64, E>>,
) -> Option<u64> {
    if is_down(router, group) { timeout(PATIENCE, barrier).await.ok()?.ok() } else { barrier.await.ok() }
}
