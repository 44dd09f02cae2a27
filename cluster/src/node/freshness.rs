//! Reports whether a local replica is up to date, so that streams which it feeds can end when it is not.

use onsale_map::GroupId;
use tokio::time::{Duration, Instant, sleep};

use super::Cluster;

/// A replica is stale after the longer of these two, which outlasts an election with a split vote.
const STALE_AFTER: Duration = Duration::from_secs(10);
const STALE_AFTER_ELECTIONS: u32 = 6;
const CHECK_EVERY: Duration = Duration::from_secs(1);

impl Cluster {
    /// Returns when the local replica was last known to have everything that its group had committed.
    pub fn current_at(&self, group: GroupId) -> Option<Instant> {
        Some(self.inner.replicas.get(group)?.freshness().current_at())
    }

    /// Returns whether this node has a replica of the group that has been cut off, far behind or without a leader for
    /// longer than an election takes.
    pub fn is_stale(&self, group: GroupId) -> bool {
        let limit = STALE_AFTER.max(self.inner.config.election_max() * STALE_AFTER_ELECTIONS);
        self.current_at(group).is_some_and(|at| at.elapsed() > limit)
            && self.inner.leader(group) != Some(self.node_id())
    }

    pub async fn until_stale(self, group: GroupId) {
        while !self.is_stale(group) {
            sleep(CHECK_EVERY).await;
        }
    }
}
