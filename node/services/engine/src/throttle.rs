//! A rate limiter for per-call log lines and traces. It allows a fixed number per second, and counts the rest.

use std::time::Duration;

use tokio::time::Instant;

#[derive(Debug)]
pub struct Throttle {
    window_start: Instant,
    allowed: u32,
    suppressed: u64,
}

impl Throttle {
    pub fn new(now: Instant) -> Throttle {
        Throttle { window_start: now, allowed: 0, suppressed: 0 }
    }

    /// Returns `None` if `limit` is reached. Otherwise returns and resets the number of items suppressed so far.
    pub fn try_acquire(&mut self, limit: u32, now: Instant) -> Option<u64> {
        self.admits(limit, now).then(|| self.take_suppressed())
    }

    /// Like [`Throttle::try_acquire`], but leaves the suppressed count to be taken later.
    pub fn admits(&mut self, limit: u32, now: Instant) -> bool {
        if now.duration_since(self.window_start) >= Duration::from_secs(1) {
            (self.window_start, self.allowed) = (now, 0);
        }
        let is_within = self.allowed < limit;
        if is_within {
            self.allowed += 1;
        } else {
            self.suppressed += 1;
        }
        is_within
    }

    /// Undoes one admission that was not used.
    pub(crate) fn give_back(&mut self) {
        self.allowed = self.allowed.saturating_sub(1);
    }

    pub fn take_suppressed(&mut self) -> u64 {
        std::mem::take(&mut self.suppressed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn items_over_the_limit_are_suppressed_and_counted() {
        let mut throttle = Throttle::new(Instant::now());
        let passed = (0..25).filter(|_| throttle.try_acquire(10, Instant::now()) == Some(0));
        assert_eq!(passed.count(), 10);
        tokio::time::advance(Duration::from_secs(1)).await;
        assert_eq!(throttle.try_acquire(10, Instant::now()), Some(15));
        assert_eq!(throttle.try_acquire(10, Instant::now()), Some(0));
    }
}
