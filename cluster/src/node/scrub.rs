//! Removes erased personal data from this node's files. The log starts a new segment, every group with entries in older
//! segments is snapshotted and purged, and the older segments and snapshots are deleted. One such *scrub* covers all
//! earlier erasures.
//!
//! Segments mix all groups, so all take part. A scrub is complete only when the directory listings confirm it.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use onsale_map::{GroupId, Indexes};
use tokio::time::{Instant, sleep};

use super::Node;

const WARN_EVERY: Duration = Duration::from_secs(120);
/// After this many attempts, a purge asks for a higher index, because openraft forgets one that it has postponed (see
/// `replica/purges.rs`).
const PURGE_ATTEMPTS_MAX: u32 = 20;
/// One erasure has several commands, in its events and then in their organisers. A scrub waits this long after the
/// first, or the others would have to wait for the next scrub.
const BATCH_DELAY: Duration = Duration::from_secs(3);

impl Node {
    pub(super) async fn scrub_loop(self: Arc<Self>) {
        let mut not_before = Instant::now();
        let batch_delay = BATCH_DELAY.min(Duration::from_millis(self.config.scrub_pause_ms));
        let mut first_seen = None;
        loop {
            sleep(self.gossip_period()).await;
            self.collect_erasures();
            let mut pending = self.erasures.prepare_scrub();
            pending.retain(|group, index| self.is_done_writing(*group, *index));
            if pending.is_empty()
                || first_seen.get_or_insert_with(Instant::now).elapsed() < batch_delay
                || Instant::now() < not_before
            {
                continue;
            }
            first_seen = None;
            let pause = match self.log.rotate().await {
                Ok(segment) => {
                    self.scrub(segment, &pending).await;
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

    pub(super) fn collect_erasures(&self) {
        for (group, replica) in self.replicas.all() {
            self.erasures.record(group, replica.last_erasure_index());
        }
    }

    /// Returns whether this node will never again write a group's entries up to `index`.
    fn is_done_writing(&self, group: GroupId, index: u64) -> bool {
        if let Some(replica) = self.replicas.get(group) {
            return replica.status().applied >= index;
        }
        let map = self.map();
        let is_placed_here = map.replicated_groups(self.config.node_id).any(|own| own == group);
        self.has_current_map() && !is_placed_here && !self.log.has_entries(group)
    }

    /// Removes the segments below `segment`, and the snapshots from before each group's `pending` erasure index.
    /// Retries until it succeeds, because starting over would use another segment while the old ones remain.
    async fn scrub(&self, segment: u64, pending: &Indexes) {
        let (mut raised_goals, mut warned_at) = (Indexes::new(), Instant::now());
        let mut attempts = BTreeMap::<GroupId, u32>::new();
        loop {
            // The groups that still have entries in the old segments, each with its last index there.
            let live = self.log.live_below(segment);
            let mut failure = None;
            for (group, replica) in self.replicas.all() {
                let (status, has_old_entries) = (replica.status(), live.contains_key(&group));
                let attempts = attempts.entry(group).or_default();
                if has_old_entries && *attempts >= PURGE_ATTEMPTS_MAX {
                    *attempts = 0;
                    raised_goals.insert(group, status.applied);
                }
                // The group's snapshot must cover its old entries, its erasure, and any goal that was raised above.
                let indexes = [&live, pending, &raised_goals].map(|indexes| indexes.get(&group));
                // The goal is at least 1, because a snapshot index of 0 means that there is no snapshot.
                let Some(goal) = indexes.into_iter().flatten().max().map(|goal| 1.max(*goal)) else {
                    continue;
                };
                let may_purge = self.purgeable(group, goal, status.applied) >= goal;
                // Take a snapshot first, and purge the log in a later iteration, once the snapshot covers the goal.
                if status.snapshot >= goal && has_old_entries && may_purge {
                    *attempts += 1;
                    failure = replica.purge(goal).await.err().or(failure);
                } else if status.snapshot < goal && status.applied >= goal {
                    failure = replica.take_snapshot().await.err().or(failure);
                }
            }
            if live.is_empty() {
                match self.try_finish_scrub(segment, pending).await {
                    Ok(true) => return,
                    Ok(false) => {}
                    Err(error) => failure = Some(error.to_string()),
                }
            }
            if warned_at.elapsed() > WARN_EVERY {
                warned_at = Instant::now();
                let groups = live.keys();
                tracing::warn!(?groups, failure, "erased data is still in this node's files");
            }
            sleep(self.gossip_period()).await;
        }
    }

    /// Records the scrub and returns `true` if the old files are gone.
    async fn try_finish_scrub(&self, segment: u64, pending: &Indexes) -> io::Result<bool> {
        let disk = Arc::clone(&self.components.log_disk);
        // Run on the snapshot thread, because disk calls block.
        let is_gone = self.snapshots.run(move |_| async move { crate::log::is_removed_below(&*disk, segment).await });
        let is_clean = is_gone.await? && self.snapshots.has_nothing_before(pending.clone()).await?;
        if is_clean {
            self.erasures.finish_scrub(pending.clone()).await?;
        }
        Ok(is_clean)
    }
}
