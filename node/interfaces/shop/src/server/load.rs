//! Refuses requests while this instance is short of CPU time, so that buyers who hold seats can still pay.
//!
//! Browsing is refused first, and then new holds. Checkouts, orders, tickets, queues and files never are.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicU64, AtomicUsize};
use std::time::Duration;

use onsale_units::overload::{ConcurrencyLimit, PROBE_EVERY, Share};
use tokio::time::{Instant, sleep, sleep_until};

use crate::routes::{Kind, Route};

/// With fewer requests in progress, none is refused.
pub(super) const REQUESTS_MIN: usize = 128;
const SLOW: Duration = Duration::from_secs(1);
/// Refusals cost CPU time too. Refused buyers are therefore told to return one after another: at this part of the rate
/// of admitted requests, and at least at the minimum.
const RETURNS_PERCENT: u64 = 15;
const RETURNS_PER_S_MIN: u64 = 50;
const RETURN_MS_MAX: u64 = 30_000;
/// How much of that wait passes before the answer, which slows those who reload at once.
const PAUSE_MS_MAX: u64 = 3_000;
/// The line of refused buyers is forgotten after this many probes without a refusal.
const CALM_PROBES: u64 = 20;

pub(super) struct Load {
    pub limit: ConcurrencyLimit,
    in_progress: AtomicUsize,
    /// The requests since the last probe, and their recent peak rate.
    admitted: AtomicU64,
    admitted_per_s: AtomicU64,
    /// How long it takes until all refused buyers have returned.
    line_us: AtomicU64,
    calm_probes: AtomicU64,
}

/// Counts a request as in progress until it is dropped.
pub(super) struct InProgress<'a>(&'a Load);

impl Load {
    pub fn new() -> Load {
        let limit = ConcurrencyLimit::new(REQUESTS_MIN, SLOW, Instant::now().into_std());
        Load {
            limit,
            in_progress: AtomicUsize::new(0),
            admitted: AtomicU64::new(0),
            admitted_per_s: AtomicU64::new(0),
            line_us: AtomicU64::new(0),
            calm_probes: AtomicU64::new(0),
        }
    }

    pub fn admits(&self, route: &Route) -> bool {
        let now = || Instant::now().into_std();
        share(route).is_none_or(|share| self.limit.admits(share, self.in_progress.load(Relaxed), now))
    }

    /// Delays a refusal, and returns how much longer its buyer should wait.
    pub async fn hold_back(&self) -> Duration {
        let wait = self.join_line();
        let pause = wait.min(Duration::from_millis(PAUSE_MS_MAX));
        sleep(pause).await;
        wait - pause
    }

    fn join_line(&self) -> Duration {
        self.calm_probes.store(0, Relaxed);
        let per_s = (self.admitted_per_s.load(Relaxed) * RETURNS_PERCENT / 100).max(RETURNS_PER_S_MIN);
        let wait_us = self.line_us.fetch_add(1_000_000 / per_s, Relaxed);
        Duration::from_micros(wait_us.min(RETURN_MS_MAX * 1_000))
    }

    fn advance_line(&self, elapsed: Duration) {
        let elapsed_us = elapsed.as_micros() as u64;
        let per_s = self.admitted.swap(0, Relaxed) * 1_000_000 / elapsed_us;
        self.admitted_per_s.store(per_s.max(self.admitted_per_s.load(Relaxed) * 15 / 16), Relaxed);
        let is_calm = self.calm_probes.fetch_add(1, Relaxed) >= CALM_PROBES;
        let line_us = self.line_us.load(Relaxed);
        let left_us = if is_calm { 0 } else { line_us.min(RETURN_MS_MAX * 1_000).saturating_sub(elapsed_us) };
        self.line_us.fetch_sub(line_us - left_us, Relaxed);
    }

    pub fn begin(&self) -> InProgress<'_> {
        self.admitted.fetch_add(1, Relaxed);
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
            self.advance_line(PROBE_EVERY + delay);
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
    async fn refused_buyers_wait_longer_in_a_crowd_and_not_after_it() {
        let load = Load::new();
        assert_eq!([(); 3].map(|()| load.join_line().as_millis()), [0, 20, 40]);
        assert_eq!((0..5_000).map(|_| load.join_line()).max(), Some(Duration::from_secs(30)));
        load.advance_line(Duration::from_secs(1));
        let began = Instant::now();
        assert_eq!(load.hold_back().await, Duration::from_secs(26));
        assert!(began.elapsed() >= Duration::from_secs(3));
        (0..21).for_each(|_| load.advance_line(PROBE_EVERY));
        assert_eq!(load.join_line(), Duration::ZERO);
    }
}
