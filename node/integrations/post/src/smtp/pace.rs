//! Learns how fast a server accepts messages. It does no I/O.
//!
//! A server with a rate limit alternates between accepting and refusing. What it accepts from the end of one run of
//! refusals to the end of the next is its rate. A single outage therefore slows nothing down.

use std::time::{Duration, Instant};

/// Fewer refusals in a row may be chance.
const REFUSALS_MIN: u32 = 3;
/// Runs of refusals that are further apart are unrelated, or due to a quota that pauses handle well enough.
const CYCLE_MAX: Duration = Duration::from_secs(300);
const INTERVAL_MAX: Duration = Duration::from_secs(10);
/// The sender's own pauses make the server look slower than it is.
const OPTIMISM: f64 = 0.9;
/// Without further refusals, the rate is 2 times as high after this time, and 512 times after three times as long.
const RECOVERY_S: f64 = 120.0;

#[derive(Default)]
pub struct Pace {
    refusals: u32,
    /// The end of the last run of refusals, and the number of messages accepted since.
    resumed_at: Option<Instant>,
    accepted: u32,
    measured_interval: Duration,
}

impl Pace {
    pub fn refuse(&mut self) {
        self.refusals = self.refusals.saturating_add(1);
    }

    pub fn accept(&mut self, now: Instant) {
        if std::mem::take(&mut self.refusals) >= REFUSALS_MIN {
            let cycle = self.resumed_at.replace(now).map(|at| now - at);
            let cycle = cycle.filter(|it| *it <= CYCLE_MAX).unwrap_or_default();
            self.measured_interval = INTERVAL_MAX.min(cycle / std::mem::take(&mut self.accepted).max(1));
        }
        self.accepted = self.accepted.saturating_add(1);
    }

    /// Returns the time to leave between messages.
    pub fn interval(&self, now: Instant) -> Duration {
        let age = self.resumed_at.map_or(0.0, |at| (now - at).as_secs_f64() / RECOVERY_S);
        self.measured_interval.mul_f64(OPTIMISM * (-age * age).exp2())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rate_settles_at_thirty_a_minute_and_recovers() {
        let (mut pace, start) = (Pace::default(), Instant::now());
        let (mut now, mut accepted, mut refused) = (start, [0; 20], [0; 20]);
        while let minute @ 0..20 = (now - start).as_secs() as usize / 60 {
            if accepted[minute] < 30 {
                accepted[minute] += 1;
                pace.accept(now);
            } else {
                refused[minute] += 1;
                pace.refuse();
            }
            now += pace.interval(now).max(Duration::from_millis(10));
        }
        assert_eq!(accepted, [30; 20]);
        assert!(refused[2..].iter().all(|count| *count < 10), "{refused:?}");
        assert!(pace.interval(now) > Duration::from_secs(1));
        assert!(pace.interval(now + CYCLE_MAX) < Duration::from_millis(10));
    }

    #[test]
    fn outage_and_scattered_refusals_do_not_lower_the_rate() {
        let (mut pace, mut now) = (Pace::default(), Instant::now());
        for refusals in [0, 100, 1, 2, 1] {
            (0..refusals).for_each(|_| pace.refuse());
            now += Duration::from_secs(30);
            pace.accept(now);
            assert_eq!(pace.interval(now), Duration::ZERO);
        }
    }
}
