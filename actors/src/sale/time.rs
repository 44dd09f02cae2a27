//! The time with which a leader stamps a sale's batches. It is the node's clock, unless that is behind the log.
//!
//! If time stood still until the clock caught up, no hold would expire. So it advances from the last timestamp,
//! slightly slower than the monotonic clock, until the node's clock overtakes it.

use tokio::time::Instant;

/// How much slower time advances while the node's clock is behind.
const SLOWER_BY_PERCENT: u64 = 1;

pub(super) struct SaleTime {
    /// The latest timestamp read from the log or put on a batch.
    last_ms: u64,
    updated_at: Instant,
}

impl SaleTime {
    pub fn new(now_ms: u64) -> SaleTime {
        SaleTime { last_ms: now_ms, updated_at: Instant::now() }
    }

    pub fn last_ms(&self) -> u64 {
        self.last_ms
    }

    pub fn now_ms(&self, clock_ms: u64) -> u64 {
        if clock_ms >= self.last_ms {
            return clock_ms;
        }
        let elapsed_ms = u64::try_from(self.updated_at.elapsed().as_millis()).unwrap_or(u64::MAX);
        let counted_ms = elapsed_ms.saturating_sub(elapsed_ms.saturating_mul(SLOWER_BY_PERCENT) / 100);
        self.last_ms.saturating_add(counted_ms)
    }

    /// Returns the next batch's timestamp. Timestamps never decrease.
    pub fn stamp(&mut self, clock_ms: u64) -> u64 {
        let now_ms = self.now_ms(clock_ms);
        self.advance_to(now_ms);
        now_ms
    }

    /// Records a timestamp from the log.
    pub fn advance_to(&mut self, at_ms: u64) {
        if at_ms > self.last_ms {
            *self = SaleTime::new(at_ms);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn time_advances_from_the_log_while_the_clock_is_behind() {
        let mut time = SaleTime::new(0);
        assert_eq!(time.stamp(7_200_000), 7_200_000);
        // Another leader, two hours behind.
        tokio::time::advance(Duration::from_secs(10)).await;
        assert_eq!(time.now_ms(10_000), 7_209_900);
        assert_eq!(time.stamp(10_000), 7_209_900);
        // A stamp from the log that is ahead of that.
        time.advance_to(7_300_000);
        tokio::time::advance(Duration::from_secs(1)).await;
        assert_eq!(time.stamp(11_000), 7_300_990);
        assert_eq!(time.stamp(7_400_000), 7_400_000);
    }
}
