//! Detects an account that cannot start payments. The circuit breaker misses this, since a rejected key is a response.

use std::sync::Mutex;
use std::time::Duration;

use onsale_payments::account::Failure;
use onsale_units::lock;
use tokio::time::Instant;

/// A single failure may be specific to its payment.
const FAILURES_MIN: u32 = 2;
/// A small venue may have no buyer for hours, which does not show that its account works again.
const FAILURE_TTL: Duration = Duration::from_secs(12 * 3_600);

/// The number of consecutive payments that could not be started, and the time of the last.
#[derive(Default)]
pub(super) struct FailedStarts(Mutex<Option<(u32, Instant)>>);

impl FailedStarts {
    pub(super) fn record(&self, failure: Option<&Failure>, now: Instant) {
        let mut streak = lock(&self.0);
        match failure {
            None => *streak = None,
            // A rate limit, or a payment that is already open, says nothing about the account's credentials.
            Some(Failure::Limited(_) | Failure::BegunElsewhere) => {}
            Some(_) => *streak = Some((streak.map_or(1, |(count, _)| count.saturating_add(1)), now)),
        }
    }

    pub(super) fn is_failing(&self, now: Instant) -> bool {
        lock(&self.0).is_some_and(|(count, at)| count >= FAILURES_MIN && now - at < FAILURE_TTL)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn account_fails_from_the_second_refusal_until_a_payment_starts() {
        let (starts, now) = (FailedStarts::default(), Instant::now());
        let expired = Failure::Blocked("the key has expired".into());
        starts.record(Some(&expired), now);
        starts.record(Some(&Failure::Limited(String::new())), now);
        assert!(!starts.is_failing(now));
        starts.record(Some(&expired), now);
        assert!(starts.is_failing(now) && !starts.is_failing(now + FAILURE_TTL));
        starts.record(None, now);
        assert!(!starts.is_failing(now));
    }
}
