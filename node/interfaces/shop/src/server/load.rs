//! Refuses requests while this instance is short of CPU time, so that buyers who hold seats can still pay.
//!
//! Browsing is refused first, and then new holds. Checkouts, orders, tickets, queues and files never are.

use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use onsale_units::overload::{ConcurrencyLimit, PROBE_EVERY, ReturnLine, ReturnPace, Share};
use tokio::time::{Instant, sleep, sleep_until};

use crate::routes::{Kind, Route};

/// With fewer requests in progress, none is refused.
pub(super) const REQUESTS_MIN: usize = 128;
const SLOW: Duration = Duration::from_secs(1);
const RETURNS: ReturnPace = ReturnPace { percent: 15, per_s_min: 50, wait_max: Duration::from_secs(30) };
/// How much of a refused buyer's wait passes before the answer, which slows those who reload at once.
const PAUSE_MAX: Duration = Duration::from_secs(3);

pub(super) struct Load {
    pub limit: ConcurrencyLimit,
    in_progress: AtomicUsize,
    returns: ReturnLine,
}

/// Counts a request as in progress until it is dropped.
pub(super) struct InProgress<'a>(&'a Load);

impl Load {
    pub fn new() -> Load {
        let now = Instant::now().into_std();
        let limit = ConcurrencyLimit::new(REQUESTS_MIN, SLOW, now);
        Load { limit, in_progress: AtomicUsize::new(0), returns: ReturnLine::new(RETURNS, now) }
    }

    pub fn admits(&self, route: &Route) -> bool {
        let now = || Instant::now().into_std();
        share(route).is_none_or(|share| self.limit.admits(share, self.in_progress.load(Relaxed), now))
    }

    /// Delays a refusal, and returns how much longer its buyer should wait.
    pub async fn hold_back(&self) -> Duration {
        let wait = self.returns.reserve(Instant::now().into_std());
        let pause = wait.min(PAUSE_MAX);
        sleep(pause).await;
        wait - pause
    }

    pub fn begin(&self) -> InProgress<'_> {
        self.returns.observe_admitted();
        self.in_progress.fetch_add(1, Relaxed);
        InProgress(self)
    }

    /// Measures the delay of the run queue, until it is dropped.
    pub async fn probe(self: Arc<Self>) {
        loop {
            let due = Instant::now() + PROBE_EVERY;
            self.limit.expect_probe(due.into_std());
            sleep_until(due).await;
            // A timer may wake its task ahead of the others.
            tokio::task::yield_now().await;
            let delay = due.elapsed();
            self.limit.record_probe(delay, self.in_progress.load(Relaxed));
            self.returns.record_probe(PROBE_EVERY + delay);
        }
    }
}

impl Drop for InProgress<'_> {
    fn drop(&mut self) {
        self.0.in_progress.fetch_sub(1, Relaxed);
    }
}

/// Returns a route's share of the limit, or `None` if it is never refused.
fn share(route: &Route) -> Option<Share> {
    match route.pattern {
        // A join or a queue's state costs less than a refusal.
        "/e/{event}/queue" | "/e/{event}/queue/join" | "/e/{event}/room.json" => None,
        pattern if matches!(pattern, "/" | "/search") || pattern.starts_with("/e/") => {
            Some(Share { percent: if route.kind == Kind::Post { 100 } else { 75 } })
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_the_start_of_a_long_wait_passes_before_the_answer() {
        let (load, began) = (Load::new(), Instant::now());
        assert_eq!(load.hold_back().await, Duration::ZERO);
        while load.returns.reserve(began.into_std()) < 2 * PAUSE_MAX {}
        let left = load.hold_back().await;
        assert!((PAUSE_MAX..RETURNS.wait_max - PAUSE_MAX).contains(&left), "{left:?}");
        assert!((PAUSE_MAX..2 * PAUSE_MAX).contains(&began.elapsed()));
    }
}
