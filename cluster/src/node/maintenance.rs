//! The log's watchdog and compaction. If a sync is stuck, the node first transfers its leaderships and then halts. A
//! group whose log has grown is snapshotted and purged.

use std::collections::BTreeSet;
use std::sync::Arc;

use onsale_map::GroupId;
use tokio::time::{Duration, Instant};

use super::{Node, ticker};

const COMPACT_EVERY: Duration = Duration::from_secs(1);

/// Measures how long a sync has been stuck, counting only the time in which this process was running. A process that
/// was suspended or starved of CPU must not blame the disk.
struct Watchdog {
    checked_at: Instant,
    stuck_for: Duration,
    /// The most that the interval between two checks can count.
    gap_max: Duration,
}

impl Watchdog {
    fn new(now: Instant, gap_max: Duration) -> Watchdog {
        Watchdog { checked_at: now, stuck_for: Duration::ZERO, gap_max }
    }

    /// Returns how long the sync has been stuck. `writing_for` is the age of the sync in progress, if any.
    fn check(&mut self, now: Instant, writing_for: Option<Duration>) -> Duration {
        let observed = (now - self.checked_at).min(self.gap_max);
        self.checked_at = now;
        // If the sync is younger than the total so far, it is a new one.
        self.stuck_for = match writing_for {
            Some(writing_for) => (self.stuck_for + observed).min(writing_for),
            None => Duration::ZERO,
        };
        self.stuck_for
    }
}

impl Node {
    pub(super) async fn maintenance_loop(self: Arc<Self>) {
        let mut tick = ticker(self.config.heartbeat() / 2);
        let mut compacted_at = Instant::now();
        // How long the sync had been stuck at the last attempt to transfer leaderships.
        let mut last_transfer_at: Option<Duration> = None;
        let mut watchdog = Watchdog::new(Instant::now(), self.config.heartbeat());
        loop {
            tick.tick().await;
            let stuck_for = watchdog.check(Instant::now(), self.log.write_elapsed());
            self.log.metrics().set_write_elapsed(stuck_for);
            if stuck_for > self.config.sync_timeout() {
                // With a stuck disk, a leader must not continue, and a follower is useless.
                let reason = "a log fsync is stuck: check the disk";
                return self.components.halt.halt(reason);
            }
            let is_slow = stuck_for > self.config.election_min() / 2;
            // Retry a failed transfer, because the successor may have lagged only briefly.
            let is_due = last_transfer_at.is_none_or(|at| stuck_for >= at + self.config.election_max());
            if is_slow && is_due {
                last_transfer_at = Some(stuck_for);
                tracing::warn!(
                    hangs = ?stuck_for,
                    "a log fsync is stuck: transferring leadership to other nodes"
                );
                // Spawn a task, so that this loop keeps watching.
                let inner = self.clone();
                self.components.spawn(async move { inner.transfer_all().await });
            }
            if !is_slow {
                last_transfer_at = None;
            }
            if compacted_at.elapsed() >= COMPACT_EVERY {
                compacted_at = Instant::now();
                self.compact_log().await;
            }
        }
    }

    async fn compact_log(&self) {
        // A few old entries of an idle group can pin a whole segment. Compact such groups once the log is larger than
        // the busy groups need.
        let log_bytes = self.log.segments() as u64 * self.config.log.segment_bytes;
        let needed = 2 * (self.config.snapshot_after_bytes + self.config.log.segment_bytes);
        let pinning: BTreeSet<GroupId> = if log_bytes > needed {
            self.log.groups_pinning_oldest_segment().into_iter().map(|(group, _)| group).collect()
        } else {
            BTreeSet::new()
        };
        let snapshot_after = stagger(self.config.snapshot_after_bytes, self.config.node_id);
        for (group, replica) in self.replicas.all() {
            let status = replica.status();
            let has_grown = replica.bytes_since_snapshot() >= snapshot_after;
            let is_pinning = pinning.contains(&group);
            let has_current_snapshot = status.snapshot == status.applied;
            // An idle group that pins a segment also purges the entries that are kept for lagging followers.
            let retained = if is_pinning && has_current_snapshot { 0 } else { self.config.keep_entries };
            let upto = status.snapshot.saturating_sub(retained);
            let upto = self.purgeable(group, upto, status.applied);
            let mut result = Ok(());
            if status.purged < upto {
                result = replica.purge(upto).await;
            }
            if has_grown || (is_pinning && !has_current_snapshot) {
                result = result.and(replica.take_snapshot().await);
            }
            if let Err(reason) = result {
                tracing::warn!(group, why = reason, "cannot compact the log");
            }
        }
    }
}

/// Lowers the snapshot threshold by up to a third, depending on the node ID. Replicas receive the same entries, and
/// would otherwise all write their snapshots at once.
fn stagger(bytes: u64, node_id: u64) -> u64 {
    bytes - bytes / 9 * (node_id % 4)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn snapshot_thresholds_are_staggered_by_node_id() {
        let after: Vec<u64> = (1..=4).map(|node| stagger(900, node)).collect();
        assert_eq!(after, [800, 700, 600, 900]);
        assert_eq!(stagger(8, 3), 8, "a tiny threshold is unchanged");
    }

    const TICK_MS: u64 = 20;

    struct Fixture {
        watchdog: Watchdog,
        started: Instant,
    }

    impl Fixture {
        fn new() -> Fixture {
            let started = Instant::now();
            let watchdog = Watchdog::new(started, Duration::from_millis(2 * TICK_MS));
            Fixture { watchdog, started }
        }

        /// Checks, at `at_ms`, a sync that started at `since_ms`.
        fn check(&mut self, at_ms: u64, since_ms: Option<u64>) -> u64 {
            let writing_for = since_ms.map(|since_ms| Duration::from_millis(at_ms - since_ms));
            let now = self.started + Duration::from_millis(at_ms);
            self.watchdog.check(now, writing_for).as_millis() as u64
        }
    }

    #[test]
    fn stuck_sync_is_timed_from_its_start() {
        let mut fixture = Fixture::new();
        assert_eq!(fixture.check(TICK_MS, None), 0);
        assert_eq!(fixture.check(2 * TICK_MS, Some(25)), 15);
        for tick in 3..30 {
            let stuck_for = fixture.check(tick * TICK_MS, Some(25));
            assert_eq!(stuck_for, tick * TICK_MS - 25);
        }
        assert_eq!(fixture.check(30 * TICK_MS, Some(595)), 5, "a new sync");
    }

    #[test]
    fn time_in_suspension_does_not_count() {
        let mut fixture = Fixture::new();
        assert_eq!(fixture.check(TICK_MS, Some(10)), 10);
        let woke_ms = 4_000;
        assert!(fixture.check(woke_ms, Some(10)) <= 10 + 2 * TICK_MS);
        // If the disk really is stuck, that is counted from now on.
        for tick in 1..20 {
            let stuck_for = fixture.check(woke_ms + tick * TICK_MS, Some(10));
            assert!(stuck_for >= tick * TICK_MS, "{stuck_for}");
        }
    }
}
