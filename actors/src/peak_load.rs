//! Detects a *rush*: a period in which this node's sales change so fast that background work should wait.
//!
//! Indexing and buyer statistics pause during a rush. Their input waits in the feed, up to its capacity.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use tokio::time::{Duration, Instant};

/// The rate at which a rush begins: some 20,000 purchases a second.
const CHANGES_PER_S: u128 = 80_000;
/// The shortest time over which a rate is computed. Over no time, a single change would exceed any rate.
const WINDOW_MIN: Duration = Duration::from_millis(100);
/// A rush ends after this long below the threshold.
const COOLDOWN: Duration = Duration::from_secs(1);
/// The maximum length of a rush. A load that lasts longer is treated as normal.
const DURATION_MAX: Duration = Duration::from_secs(60);
/// The quiet time after which `DURATION_MAX` starts counting again, so that bursts cannot starve background work.
const RESET_AFTER: Duration = Duration::from_secs(10);

/// A shared handle to a node's rush state.
#[derive(Clone, Default)]
pub struct PeakLoad(Arc<Shared>);

#[derive(Default)]
struct Shared {
    changes: AtomicU64,
    is_on: AtomicBool,
}

impl PeakLoad {
    pub fn is_on(&self) -> bool {
        self.0.is_on.load(Ordering::Relaxed)
    }

    pub(crate) fn record_changes(&self, changes: usize) {
        self.0.changes.fetch_add(changes as u64, Ordering::Relaxed);
    }
}

/// Starts and ends rushes, based on the number of changes between two samples.
pub(crate) struct PeakLoadDetector {
    rush: PeakLoad,
    sampled_at: Instant,
    /// The times of the current rush's first and last samples above the threshold.
    period: Option<(Instant, Instant)>,
}

impl PeakLoadDetector {
    pub(crate) fn new(rush: PeakLoad, now: Instant) -> PeakLoadDetector {
        PeakLoadDetector { rush, sampled_at: now, period: None }
    }

    pub(crate) fn sample(&mut self, now: Instant) -> bool {
        let changes = u128::from(self.rush.0.changes.swap(0, Ordering::Relaxed));
        let elapsed = now - std::mem::replace(&mut self.sampled_at, now);
        if changes * 1000 > CHANGES_PER_S * elapsed.max(WINDOW_MIN).as_millis() {
            self.period = Some((self.period.map_or(now, |(first, _)| first), now));
        }
        self.period = self.period.filter(|(_, last)| now - *last < RESET_AFTER);
        let is_on = self.period.is_some_and(|(first, last)| now - first < DURATION_MAX && now - last < COOLDOWN);
        self.rush.0.is_on.store(is_on, Ordering::Relaxed);
        is_on
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn few_changes_at_startup_do_not_start_a_rush() {
        for micros in [0, 900, 2_000] {
            let (rush, now) = (PeakLoad::default(), Instant::now());
            let mut detector = PeakLoadDetector::new(rush.clone(), now);
            rush.record_changes(500);
            assert!(!detector.sample(now + Duration::from_micros(micros)));
        }
    }

    #[test]
    fn rush_ends_after_cooldown_or_one_minute() {
        let (rush, mut now) = (PeakLoad::default(), Instant::now());
        let mut detector = PeakLoadDetector::new(rush.clone(), now);
        // Runs for `tenths` of a second with `changes` in each, and returns whether there is a rush. The threshold is
        // 8,000.
        let mut is_rush_after = |tenths: u32, changes: usize| {
            for _ in 0..tenths {
                now += Duration::from_millis(100);
                rush.record_changes(changes);
                detector.sample(now);
            }
            rush.is_on()
        };
        assert!(!is_rush_after(50, 7_000));
        assert!(is_rush_after(1, 9_000));
        assert!(is_rush_after(9, 0));
        assert!(!is_rush_after(1, 0));
        // Ten quiet seconds in total reset the limit, so the next rush lasts a full minute.
        assert!(!is_rush_after(90, 0));
        assert!(is_rush_after(600, 9_000));
        assert!(!is_rush_after(1, 9_000));
        assert!(!is_rush_after(20, 0));
        assert!(!is_rush_after(1, 9_000), "a short pause does not reset the limit");
        assert!(!is_rush_after(100, 0));
        assert!(is_rush_after(1, 9_000));
    }
}
