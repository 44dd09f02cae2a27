//! Gives refused callers spaced times to return, because refusing them again and again costs CPU time too.

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

/// The times already given out are forgotten after this many probes without a refusal.
const CALM_PROBES: u64 = 20;

/// How fast refused callers return.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReturnPace {
    /// Their rate, as a part of the rate of admitted requests.
    pub percent: u64,
    /// Their rate when few requests are admitted.
    pub per_s_min: u64,
    /// Once the line is this long, further callers are scattered over its second half.
    pub wait_max: Duration,
}

/// Any thread may ask it, but only one task may probe.
pub struct ReturnLine {
    pace: ReturnPace,
    created: Instant,
    /// The requests since the last probe, and their recent peak rate.
    admitted: AtomicU64,
    admitted_per_s: AtomicU64,
    /// The next free time, in microseconds since `created`.
    next_us: AtomicU64,
    /// Counts the callers that found the line full.
    overflowed: AtomicU64,
    calm_probes: AtomicU64,
}

impl ReturnLine {
    pub fn new(pace: ReturnPace, now: Instant) -> ReturnLine {
        ReturnLine {
            pace,
            created: now,
            admitted: AtomicU64::new(0),
            admitted_per_s: AtomicU64::new(0),
            next_us: AtomicU64::new(0),
            overflowed: AtomicU64::new(0),
            calm_probes: AtomicU64::new(0),
        }
    }

    #[inline]
    pub fn observe_admitted(&self) {
        self.admitted.fetch_add(1, Relaxed);
    }

    /// Takes the next free time to return, and returns the wait until then, in whole milliseconds.
    pub fn reserve(&self, now: Instant) -> Duration {
        self.calm_probes.store(0, Relaxed);
        let per_s = (self.admitted_per_s.load(Relaxed) * self.pace.percent / 100).max(self.pace.per_s_min);
        let now_us = now.saturating_duration_since(self.created).as_micros() as u64;
        let wait_ms = self.next_us.fetch_max(now_us, Relaxed).saturating_sub(now_us) / 1_000;
        let max_ms = self.pace.wait_max.as_millis() as u64;
        if wait_ms >= max_ms {
            return Duration::from_millis(max_ms - scatter(self.overflowed.fetch_add(1, Relaxed), max_ms / 2));
        }
        self.next_us.fetch_add(1_000_000 / per_s.max(1), Relaxed);
        Duration::from_millis(wait_ms)
    }

    /// Records a probe that ran `elapsed` after the previous one.
    pub fn record_probe(&self, elapsed: Duration) {
        let per_s = self.admitted.swap(0, Relaxed) * 1_000_000 / (elapsed.as_micros() as u64).max(1);
        self.admitted_per_s.store(per_s.max(self.admitted_per_s.load(Relaxed) * 15 / 16), Relaxed);
        if self.calm_probes.fetch_add(1, Relaxed) >= CALM_PROBES {
            self.next_us.store(0, Relaxed);
        }
    }
}

/// Spreads consecutive numbers evenly below `range`. 37 and 64 are coprime, so they reach all 64 steps, far apart.
pub fn scatter(number: u64, range: u64) -> u64 {
    range * (number % 64 * 37 % 64) / 64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn returns_are_spaced_by_the_admitted_rate_bounded_and_forgotten() {
        let (now, period) = (Instant::now(), Duration::from_millis(100));
        let line = ReturnLine::new(ReturnPace { percent: 20, per_s_min: 100, wait_max: Duration::from_secs(30) }, now);
        let wait_ms = |at| line.reserve(at).as_millis();
        assert_eq!([now; 3].map(wait_ms), [0, 10, 20]);
        (0..500).for_each(|_| line.observe_admitted());
        line.record_probe(period);
        assert_eq!([now; 3].map(wait_ms), [30, 31, 32]);
        assert_eq!((0..40_000).map(|_| wait_ms(now)).max(), Some(30_000));
        assert_eq!((0..64).map(|_| wait_ms(now)).min(), Some(15_235), "a full line scatters its callers");
        assert_eq!(wait_ms(now + Duration::from_secs(1)), 29_000);
        (0..21).for_each(|_| line.record_probe(period));
        assert_eq!(wait_ms(now), 0);
    }
}
