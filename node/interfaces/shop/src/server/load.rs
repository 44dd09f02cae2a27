//! Refuses requests while this instance is short of CPU time, so that buyers who hold seats can still pay.
//!
//! Browsing is refused first, and then new holds. Checkouts, orders, tickets, queues and files never are.

use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use onsale_units::overload::{ConcurrencyLimit, PROBE_EVERY, Share};
use tokio::time::{Instant, sleep_until};

use crate::routes::{Kind, Route};

/// With fewer requests in progress, none is refused.
pub(super) const REQUESTS_MIN: usize = 128;
const SLOW: Duration = Duration::from_secs(1);

pub(super) struct Load {
    pub limit: ConcurrencyLimit,
    in_progress: AtomicUsize,
}

/// Counts a request as in progress until it is dropped.
pub(super) struct InProgress<'a>(&'a Load);

impl Load {
    pub fn new() -> Load {
        let limit = ConcurrencyLimit::new(REQUESTS_MIN, SLOW, Instant::now().into_std());
        Load { limit, in_progress: AtomicUsize::new(0) }
    }

    pub fn admits(&self, route: &Route) -> bool {
        let now = || Instant::now().into_std();
        share(route).is_none_or(|share| self.limit.admits(share, self.in_progress.load(Relaxed), now))
    }

    pub fn begin(&self) -> InProgress<'_> {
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
            self.limit.record_probe(due.elapsed(), self.in_progress.load(Relaxed));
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
