//! Logs slow batches of partners' sessions, without the calls' content. Slow unary calls are logged by the gRPC layer.
//! The log is rate-limited, and reports how many lines it suppressed.

use std::sync::Mutex;
use std::time::Duration;

use onsale_core::ids::SaleId;
use onsale_units::lock;
use tokio::time::Instant;

use crate::throttle::Throttle;

const LINES_PER_SECOND: u32 = 10;

pub struct SlowBatches {
    /// Zero disables the log.
    limit: Duration,
    throttle: Mutex<Throttle>,
}

/// A batch, or the part of one that was answered together.
pub struct SlowBatch {
    pub event: SaleId,
    pub calls: u32,
    pub attempt: u32,
    pub took: Duration,
    pub trace_id: Option<u128>,
}

impl SlowBatches {
    pub fn new(limit: Duration) -> SlowBatches {
        SlowBatches { limit, throttle: Mutex::new(Throttle::new(Instant::now())) }
    }

    pub fn is_slow(&self, took: Duration) -> bool {
        took > self.limit && !self.limit.is_zero()
    }

    pub fn log(&self, batch: SlowBatch) {
        let Some(left_out) = lock(&self.throttle).try_acquire(LINES_PER_SECOND, Instant::now()) else {
            return;
        };
        tracing::warn!(
            event = batch.event.0,
            calls = batch.calls,
            attempt = batch.attempt,
            took_ms = batch.took.as_millis() as u64,
            trace_id = batch.trace_id.map(|id| format!("{id:032x}")),
            left_out,
            "slow calls of a session"
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn batch_is_slow_only_beyond_a_nonzero_limit() {
        let limit = Duration::from_millis(1000);
        let slow = SlowBatches::new(limit);
        assert!(!slow.is_slow(limit));
        assert!(slow.is_slow(limit + Duration::from_millis(1)));
        let never = SlowBatches::new(Duration::ZERO);
        assert!(!never.is_slow(Duration::from_secs(600)));
    }
}
