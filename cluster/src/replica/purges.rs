//! Splits a log purge into several requests with increasing indexes.
//!
//! Openraft postpones a purge while the leader is sending those entries to a follower, and forgets it if the leader
//! steps down. It retries only when asked for a higher index, so the last few entries are reserved for later requests.

use std::sync::atomic::{AtomicU64, Ordering};

const RESERVED_ENTRIES: u64 = 3;

#[derive(Default)]
pub(super) struct Purges {
    requested: AtomicU64,
}

impl Purges {
    pub(crate) fn next_index(&self, upto: u64) -> u64 {
        let requested = self.requested.load(Ordering::Relaxed);
        let step = upto.saturating_sub(RESERVED_ENTRIES).max(requested + 1).min(upto);
        self.requested.store(step, Ordering::Relaxed);
        step
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_increase_until_they_reach_the_target() {
        let purges = Purges::default();
        let steps: Vec<u64> = (0..6).map(|_| purges.next_index(40)).collect();
        assert_eq!(steps, [37, 38, 39, 40, 40, 40]);
        assert_eq!(purges.next_index(41), 41);
        assert_eq!(purges.next_index(100), 97);
        assert_eq!(purges.next_index(2), 2, "a log that was replaced begins lower");
        assert_eq!(purges.next_index(6), 3);
    }
}
