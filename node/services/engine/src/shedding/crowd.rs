//! Protects a node from a crowd of unary callers, whose calls wait in sockets and in the run queue, where the limit on
//! commands in flight does not see them.
//!
//! A growing part of new calls is refused when the run queue would take too much of their caller's timeout. Refusals
//! cost CPU time too, so each refused caller gets its own time to return, and those times are spaced out.

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use onsale_units::overload::{ReturnLine, ReturnPace, scatter};
use tokio::time::Instant;

/// Fewer connections are no crowd, however slow the machine is.
const CONNECTIONS_MIN: u64 = 128;
/// The delay of the run queue, as a part of the caller's timeout, at which refusals begin. A call passes through the
/// queue about ten times. At twice this delay, every call is refused.
const DELAY_PER_MILLE: u64 = 70;
const RETURNS: ReturnPace = ReturnPace { percent: 8, per_s_min: 30, wait_max: Duration::from_secs(30) };

/// Any thread may ask it, but only one task may probe. Times are in microseconds since `created`.
pub struct Crowd {
    created: Instant,
    open: AtomicU64,
    /// Recently closed connections. Callers that time out wait in the kernel's backlog with their next one.
    closed: AtomicU64,
    probe_due_us: AtomicU64,
    last_delay_us: AtomicU64,
    /// The shorter delay of the last two probes.
    standing_us: AtomicU64,
    /// Counts the calls that might be refused for the delay.
    draws: AtomicU64,
    returns: ReturnLine,
}

impl Crowd {
    pub(super) fn new(now: Instant) -> Crowd {
        Crowd {
            created: now,
            open: AtomicU64::new(0),
            closed: AtomicU64::new(0),
            probe_due_us: AtomicU64::new(u64::MAX),
            last_delay_us: AtomicU64::new(0),
            standing_us: AtomicU64::new(0),
            draws: AtomicU64::new(0),
            returns: ReturnLine::new(RETURNS, now.into_std()),
        }
    }

    pub fn observe_connect(&self) {
        self.open.fetch_add(1, Relaxed);
    }

    pub fn observe_disconnect(&self) {
        self.open.fetch_sub(1, Relaxed);
        self.closed.fetch_add(1, Relaxed);
    }

    pub(super) fn observe_admitted(&self) {
        self.returns.observe_admitted();
    }

    /// Returns whether there are enough connections to overload a node.
    pub fn is_present(&self) -> bool {
        self.open.load(Relaxed) + self.closed.load(Relaxed) >= CONNECTIONS_MIN
    }

    /// Decides whether to refuse a call whose caller waits for `timeout`.
    pub(super) fn refuses(&self, timeout: Duration, now: Instant) -> bool {
        // A sudden crowd holds up the probe too.
        let overdue_us = self.micros(now).saturating_sub(self.probe_due_us.load(Relaxed));
        let delay_us = self.standing_us.load(Relaxed).max(overdue_us / 2);
        let allowed_us = (timeout.as_millis() as u64 * DELAY_PER_MILLE).max(1);
        delay_us > allowed_us && scatter(self.draws.fetch_add(1, Relaxed), allowed_us) < delay_us - allowed_us
    }

    /// Takes the next free time to return, and returns the milliseconds until then.
    pub(super) fn reserve_return(&self, now: Instant) -> u32 {
        self.returns.reserve(now.into_std()).as_millis() as u32
    }

    pub(super) fn expect_probe(&self, due: Instant) {
        self.probe_due_us.store(self.micros(due), Relaxed);
    }

    /// Records a probe that slept for `period`, and then ran `delay` late.
    pub(super) fn record_probe(&self, period: Duration, delay: Duration) {
        let delay_us = delay.as_micros() as u64;
        self.standing_us.store(self.last_delay_us.swap(delay_us, Relaxed).min(delay_us), Relaxed);
        self.probe_due_us.store(u64::MAX, Relaxed);
        self.closed.fetch_sub(self.closed.load(Relaxed).div_ceil(8), Relaxed);
        self.returns.record_probe(period + delay);
    }

    fn micros(&self, at: Instant) -> u64 {
        at.saturating_duration_since(self.created).as_micros() as u64
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PERIOD: Duration = Duration::from_millis(100);

    fn ms(millis: u64) -> Duration {
        Duration::from_millis(millis)
    }

    #[test]
    fn refusals_grow_with_a_standing_delay_and_follow_the_callers_timeout() {
        let now = Instant::now();
        let crowd = Crowd::new(now);
        let refused = |timeout_ms, at| (0..64).filter(|_| crowd.refuses(ms(timeout_ms), at)).count();
        crowd.record_probe(PERIOD, ms(105));
        assert_eq!(refused(1_000, now), 0, "one late probe");
        crowd.record_probe(PERIOD, ms(105));
        assert_eq!([500, 1_000, 2_000].map(|timeout_ms| refused(timeout_ms, now)), [64, 32, 0]);
        crowd.record_probe(PERIOD, ms(1));
        crowd.expect_probe(now);
        assert_eq!([now, now + ms(300)].map(|at| refused(1_000, at)), [0, 64], "the probe is held up");
    }

    #[test]
    fn closed_connections_count_for_a_short_while() {
        let crowd = Crowd::new(Instant::now());
        for _ in 0..128 {
            assert!(!crowd.is_present());
            crowd.observe_connect();
            crowd.observe_disconnect();
        }
        assert!(crowd.is_present());
        crowd.record_probe(PERIOD, ms(0));
        assert!(!crowd.is_present());
    }
}
