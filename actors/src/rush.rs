//! Recognises a rush: a time in which this node's sales change so fast that all other work should wait.
//!
//! The index and the learning of buyers' habits ask. Their changes wait in the feed meanwhile, as far as it has room.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use tokio::time::{Duration, Instant};

/// The rate at which a rush begins: some 20,000 purchases a second.
const CHANGES_PER_S: u128 = 80_000;
/// The shortest time over which a rate is computed. Over no time, a single change would exceed any rate.
const WINDOW_MIN: Duration = Duration::from_millis(100);
/// The calm that ends a rush.
const CALM: Duration = Duration::from_secs(1);
/// The longest that other work waits. A load that lasts longer is the node's ordinary one.
const LONGEST: Duration = Duration::from_secs(60);

/// The calm after which `LONGEST` counts from the start again, so that bursts cannot starve other work.
const RESPITE: Duration = Duration::from_secs(10);

/// The state of one node. Cheap to clone.
#[derive(Clone, Default)]
pub struct Rush(Arc<Shared>);

#[derive(Default)]
struct Shared {
    changes: AtomicU64,
    is_on: AtomicBool,
}

impl Rush {
    pub fn is_on(&self) -> bool {
        self.0.is_on.load(Ordering::Relaxed)
    }

    pub(crate) fn count(&self, changes: usize) {
        self.0.changes.fetch_add(changes as u64, Ordering::Relaxed);
    }
}

/// Begins and ends rushes by what was counted between two looks.
pub(crate) struct Lookout {
    rush: Rush,
    looked: Instant,
    /// The first and the last look that found the present rush.
    seen: Option<(Instant, Instant)>,
}

impl Lookout {
    pub(crate) fn new(rush: Rush, now: Instant) -> Lookout {
        Lookout {
            rush,
            looked: now,
            seen: None,
        }
    }

    /// Returns whether there is a rush now.
    pub(crate) fn look(&mut self, now: Instant) -> bool {
        let changes = u128::from(self.rush.0.changes.swap(0, Ordering::Relaxed));
        let passed = now - std::mem::replace(&mut self.looked, now);
        if changes * 1000 > CHANGES_PER_S * passed.max(WINDOW_MIN).as_millis() {
            self.seen = Some((self.seen.map_or(now, |(first, _)| first), now));
        }
        self.seen = self.seen.filter(|(_, last)| now - *last < RESPITE);
        let is_on = self
            .seen
            .is_some_and(|(first, last)| now - first < LONGEST && now - last < CALM);
        self.rush.0.is_on.store(is_on, Ordering::Relaxed);
        is_on
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_few_changes_at_startup_are_no_rush() {
        for micros in [0, 900, 2_000] {
            let (rush, now) = (Rush::default(), Instant::now());
            let mut lookout = Lookout::new(rush.clone(), now);
            rush.count(500);
            assert!(!lookout.look(now + Duration::from_micros(micros)));
        }
    }

    #[test]
    fn a_rush_ends_with_calm_or_after_a_minute() {
        let (rush, mut now) = (Rush::default(), Instant::now());
        let mut lookout = Lookout::new(rush.clone(), now);
        let mut after = |tenths: u32, changes: usize| {
            for _ in 0..tenths {
                now += Duration::from_millis(100);
                rush.count(changes);
                lookout.look(now);
            }
            rush.is_on()
        };
        assert!(!after(50, 7_000));
        assert!(after(1, 9_000));
        assert!(after(9, 0));
        assert!(!after(1, 0));
        assert!(!after(90, 0));
        assert!(after(600, 9_000));
        assert!(!after(1, 9_000));
        assert!(!after(20, 0));
        assert!(!after(1, 9_000), "a short calm is no respite");
        assert!(!after(100, 0));
        assert!(after(1, 9_000));
    }
}
