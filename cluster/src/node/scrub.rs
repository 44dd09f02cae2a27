//! Scrubs this node's files after an erasure: the log begins a new segment, every group with entries in the older ones is
//! snapshotted and purged, and the older segments and snapshots are removed. One scrub serves all erasures before it.
//!
//! The log mixes all groups, so all take part. The scrub has ended only when the folders themselves show it.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::Inner;
use super::erasures::Indexes;
use crate::types::GroupId;

/// A scrub that does not end is logged this often.
const WARN_EVERY: Duration = Duration::from_secs(120);
/// After so many attempts a purge asks for more, because openraft forgets one that it put off (see `replica/purges.rs`).
const PURGES_TO_WIDEN: u32 = 20;

impl Inner {
    pub(super) async fn scrub_loop(self: Arc<Self>) {
        let mut not_before = Instant::now();
        loop {
            sleep(self.gossip_period()).await;
            self.note_erasures();
            let mut owed = self.erasures.owed();
            owed.retain(|group, index| self.is_past(*group, *index));
            if owed.is_empty() || Instant::now() < not_before {
                continue;
            }
            let pause = match self.log.turn().await {
                Ok(segment) => {
                    self.scrub(segment, &owed).await;
                    tracing::info!("erased data is scrubbed from this node's files");
                    Duration::from_millis(self.config.scrub_pause_ms)
                }
                Err(error) => {
                    tracing::warn!(%error, "erased data is still in this node's files");
                    self.gossip_period() * 10
                }
            };
            not_before = Instant::now() + pause;
        }
    }

    pub(super) fn note_erasures(&self) {
        for (group, replica) in self.replicas.all() {
            self.erasures.note(group, replica.erased());
        }
    }

    /// Returns whether no entry of a group up to an index will be written here any more.
    fn is_past(&self, group: GroupId, index: u64) -> bool {
        if let Some(replica) = self.replicas.get(group) {
            return replica.status().applied >= index;
        }
        let map = self.published.map();
        let is_placed_here = map.holds(self.config.node_id).any(|own| own == group);
        self.knows_the_map() && !is_placed_here && !self.log.holds(group)
    }

    /// Never gives up: each new beginning would take one more segment while the old ones cannot go.
    async fn scrub(&self, segment: u64, owed: &Indexes) {
        let (mut goals, mut warned) = (Indexes::new(), Instant::now());
        let mut asked = BTreeMap::<GroupId, u32>::new();
        loop {
            let live = self.log.live_below(segment);
            let mut failure = None;
            for (group, replica) in self.replicas.all() {
                let (status, is_live) = (replica.status(), live.contains_key(&group));
                let asked = asked.entry(group).or_default();
                if is_live && *asked >= PURGES_TO_WIDEN {
                    *asked = 0;
                    goals.insert(group, status.applied);
                }
                let indexes = [&live, owed, &goals].map(|indexes| indexes.get(&group));
                // The status says 0 where there is no snapshot.
                let Some(goal) = indexes.into_iter().flatten().max().map(|goal| 1.max(*goal))
                else {
                    continue;
                };
                let has_waited = self.purgeable(group, goal, status.applied) >= goal;
                if status.snapshot >= goal && is_live && has_waited {
                    *asked += 1;
                    failure = replica.purge(goal).await.err().or(failure);
                } else if status.snapshot < goal && status.applied >= goal {
                    failure = replica.take_snapshot().await.err().or(failure);
                }
            }
            if live.is_empty() {
                match self.finish(segment, owed).await {
                    Ok(true) => return,
                    Ok(false) => {}
                    Err(error) => failure = Some(error.to_string()),
                }
            }
            if warned.elapsed() > WARN_EVERY {
                warned = Instant::now();
                let groups = live.keys();
                tracing::warn!(
                    ?groups,
                    failure,
                    "erased data is still in this node's files"
                );
            }
            sleep(self.gossip_period()).await;
        }
    }

    /// Records the scrub if the folders show that it is done. Returns whether they do.
    async fn finish(&self, segment: u64, owed: &Indexes) -> io::Result<bool> {
        let disk = Arc::clone(&self.components.log_disk);
        // In the snapshots' lane, because a disk's calls block.
        let is_gone = self
            .snapshots
            .run(move |_| async move { crate::log::is_gone_below(&*disk, segment).await });
        let is_clean = is_gone.await? && self.snapshots.has_nothing_before(owed.clone()).await?;
        if is_clean {
            self.erasures.settle(owed.clone()).await?;
        }
        Ok(is_clean)
    }
}
