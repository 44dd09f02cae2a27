//! Logs slow calls with their method, status code, duration and trace ID, which lets callers find them in their own
//! records. A call's content is never logged. At most ten calls are logged per second, with a count of those omitted.

use std::sync::Mutex;
use std::time::Duration;

use onsale_engine::throttle::Throttle;
use onsale_units::lock;
use tokio::time::Instant;
use tonic::Code;

const LOG_TARGET: &str = "onsale::grpc::slow_calls";

const LOGS_PER_SECOND: u32 = 10;

pub struct SlowCalls {
    /// Zero disables the log.
    threshold: Duration,
    throttle: Mutex<Throttle>,
}

impl SlowCalls {
    pub fn new(threshold: Duration) -> SlowCalls {
        SlowCalls { threshold, throttle: Mutex::new(Throttle::new(Instant::now())) }
    }

    pub fn observe(&self, method: &str, code: Code, elapsed: Duration, trace_id: impl FnOnce() -> Option<u128>) {
        if self.threshold.is_zero() || elapsed <= self.threshold {
            return;
        }
        let mut throttle = lock(&self.throttle);
        let Some(left_out) = throttle.try_acquire(LOGS_PER_SECOND, Instant::now()) else {
            return;
        };
        drop(throttle);
        tracing::warn!(
            target: LOG_TARGET,
            method,
            ?code,
            took_ms = elapsed.as_millis() as u64,
            trace_id = trace_id().map(|id| format!("{id:032x}")),
            left_out,
            "slow call"
        );
    }
}
