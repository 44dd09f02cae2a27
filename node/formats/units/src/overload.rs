//! An adaptive limit on the requests in flight, which follows how long tasks wait in the runtime's run queue.
//!
//! A process that is short of CPU time keeps its requests waiting in sockets and in the run queue, where no request can
//! measure it. Its owner runs a *probe*: a task that sleeps for [`PROBE_EVERY`], and reports how late it ran. Waiting
//! for a disk, a leader or another server does not delay the probe, and so never lowers the limit.
//!
//! As in CoDel, only a *standing* delay counts: one that consecutive probes have seen. The limit then falls in
//! proportion to the delay, and it rises by small steps while the delay is short.

mod return_line;

use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicU64, AtomicUsize};
use std::time::{Duration, Instant};

pub use self::return_line::{ReturnLine, ReturnPace, scatter};

pub const PROBE_EVERY: Duration = Duration::from_millis(100);

/// About how often a request passes through the run queue before it is answered.
const PASSES: u32 = 10;
const UNLIMITED: usize = usize::MAX;
/// The limit is lifted when it has grown to this multiple of the requests in flight.
const LIFTED_AT: usize = 4;

/// The part of the limit that a kind of request may fill. Kinds with a smaller share are refused first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Share {
    pub percent: usize,
}

/// Any thread may ask it, but only one task may probe.
pub struct ConcurrencyLimit {
    floor: usize,
    slow: Duration,
    created: Instant,
    limit: AtomicUsize,
    /// When the pending probe counts as stalled, in microseconds since `created`.
    stalled_at_us: AtomicU64,
    /// The total delay of the latest probes that were all late.
    late_us: AtomicU64,
}

impl ConcurrencyLimit {
    /// Aims to keep a request's total wait below `slow`. With fewer than `floor` in flight, nothing is refused.
    pub fn new(floor: usize, slow: Duration, now: Instant) -> ConcurrencyLimit {
        ConcurrencyLimit {
            floor,
            slow,
            created: now,
            limit: AtomicUsize::new(UNLIMITED),
            stalled_at_us: AtomicU64::new(u64::MAX),
            late_us: AtomicU64::new(0),
        }
    }

    /// Returns whether one more request may start. The clock is read only above the floor.
    #[inline]
    pub fn admits(&self, share: Share, in_flight: usize, now: impl FnOnce() -> Instant) -> bool {
        if in_flight < self.floor {
            return true;
        }
        // A sudden crowd holds up the probe too, and must not be admitted whole before the probe can report it.
        let is_stalled = self.micros(now()) >= self.stalled_at_us.load(Relaxed);
        let limit = if is_stalled { self.floor } else { self.limit.load(Relaxed) };
        in_flight < limit.saturating_mul(share.percent) / 100
    }

    /// Announces that the probe should run at `due`.
    pub fn expect_probe(&self, due: Instant) {
        self.stalled_at_us.store(self.micros(due + self.slow / 2), Relaxed);
    }

    /// Adjusts the limit after the probe ran `delay` late. Returns whether the delay is a standing one.
    pub fn record_probe(&self, delay: Duration, in_flight: usize) -> bool {
        let (target, limit) = (self.slow / PASSES, self.limit.load(Relaxed));
        let late_us = if delay > target { self.late_us.load(Relaxed) + delay.as_micros() as u64 } else { 0 };
        let is_standing = late_us > 0 && Duration::from_micros(late_us) >= self.slow / 2;
        let limit = if is_standing && in_flight >= self.floor {
            // Starting from the requests in flight keeps the limit from falling again before they have finished.
            let fitting = in_flight as f64 * target.div_duration_f64(delay).max(0.5);
            limit.min(fitting as usize).max(self.floor)
        } else if late_us > 0 {
            limit
        } else if limit / LIFTED_AT > in_flight.max(self.floor) {
            UNLIMITED
        } else {
            limit + limit.div_ceil(16)
        };
        self.limit.store(limit, Relaxed);
        self.late_us.store(late_us, Relaxed);
        self.stalled_at_us.store(u64::MAX, Relaxed);
        is_standing
    }

    fn micros(&self, at: Instant) -> u64 {
        at.saturating_duration_since(self.created).as_micros() as u64
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const WHOLE: Share = Share { percent: 100 };

    fn ms(millis: u64) -> Duration {
        Duration::from_millis(millis)
    }

    fn fresh() -> (ConcurrencyLimit, Instant) {
        let now = Instant::now();
        (ConcurrencyLimit::new(64, ms(1_000), now), now)
    }

    #[test]
    fn few_requests_or_brief_delays_are_never_limited() {
        let (limit, now) = fresh();
        for _ in 0..100 {
            assert!(limit.record_probe(ms(3_000), 63));
        }
        assert!(limit.admits(WHOLE, 100_000, || now), "a slow machine");
        for delay in [1, 400].repeat(50) {
            assert!(!limit.record_probe(ms(delay), 50_000));
            assert!(limit.admits(WHOLE, 100_000, || now), "a fast machine at its peak");
        }
    }

    #[test]
    fn stalled_probe_limits_a_crowd_before_it_reports() {
        let (limit, now) = fresh();
        limit.expect_probe(now);
        assert!(limit.admits(WHOLE, 600, || now + ms(499)));
        let admits = |percent, in_flight| limit.admits(Share { percent }, in_flight, || now + ms(500));
        assert_eq!([admits(50, 63), admits(100, 64), admits(200, 127), admits(200, 128)], [true, false, true, false]);
    }

    #[test]
    fn limit_settles_at_the_target_delay_and_is_lifted_afterwards() {
        let (limit, now) = fresh();
        // Each request in flight adds 0.2 ms to the run queue, so 500 fit the target. Ten times as many are offered.
        for probe in 0..200 {
            let in_flight = (0..5_000).find(|count| !limit.admits(WHOLE, *count, || now)).unwrap_or(5_000);
            assert!(probe < 10 || (450..600).contains(&in_flight), "{in_flight} at probe {probe}");
            limit.record_probe(Duration::from_micros(200 * in_flight as u64), in_flight);
        }
        limit.record_probe(ms(1), 10);
        assert!(limit.admits(WHOLE, 100_000, || now));
    }
}
