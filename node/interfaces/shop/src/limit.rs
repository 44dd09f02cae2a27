//! Rate limits of one instance, by the generic cell rate algorithm. Unlike `governor`'s, they have bounded memory and
//! can refund a cost.

use std::collections::HashMap;
use std::hash::{BuildHasher as _, RandomState};
use std::sync::Mutex;
use std::time::Duration;

use onsale_units::lock;
use tokio::time::Instant;

/// The number of keys that each limit remembers, in about 2 MB.
const KEYS_MAX: usize = 100_000;

/// Allows `count` at once, and refills evenly over `period`.
pub struct Limit {
    name: &'static str,
    count: u32,
    period: Duration,
}

impl Limit {
    pub const fn new(name: &'static str, count: u32, period: Duration) -> Limit {
        Limit { name, count, period }
    }
}

pub struct Limiter {
    factor: u32,
    started: Instant,
    hasher: RandomState,
    /// For each limit and key: when its allowance is full again, in microseconds since the start.
    tables: Mutex<HashMap<&'static str, HashMap<u64, i64>>>,
}

impl Limiter {
    /// `factor` multiplies every limit, and zero disables them.
    pub fn new(factor: u32) -> Limiter {
        Limiter { factor, started: Instant::now(), hasher: RandomState::new(), tables: Mutex::default() }
    }

    /// Takes `cost` from a key's allowance, or returns how long to wait. A negative cost is a refund.
    pub fn charge(&self, limit: &Limit, key: &[u8], cost: i64) -> Result<(), Duration> {
        if self.factor == 0 {
            return Ok(());
        }
        let now = self.started.elapsed().as_micros() as i64;
        let period = limit.period.as_micros() as i64;
        let interval = period / i64::from(limit.count.max(1)) / i64::from(self.factor);
        let key = self.hasher.hash_one(key);
        let mut tables = lock(&self.tables);
        let table = tables.entry(limit.name).or_default();
        let before = table.get(&key).map_or(now, |full_at| now.max(*full_at));
        let full_at = before.saturating_add(interval.saturating_mul(cost));
        if full_at > now + period {
            return Err(Duration::from_micros((full_at - now - period).min(period) as u64));
        }
        if table.len() >= KEYS_MAX {
            forget_lightest_half(table);
        }
        table.insert(key, full_at);
        Ok(())
    }
}

/// Forgets the half of the keys that have used the least of their allowance, so that a flood of new keys cannot reset a
/// heavy user.
fn forget_lightest_half(table: &mut HashMap<u64, i64>) {
    let mut times: Vec<i64> = table.values().copied().collect();
    let median = *times.select_nth_unstable(table.len() / 2).1;
    table.retain(|_, full_at| *full_at > median);
}

#[cfg(test)]
mod tests {
    use super::*;

    const THREE: Limit = Limit::new("three", 3, Duration::from_secs(60));

    #[tokio::test(start_paused = true)]
    async fn allowance_is_spent_refunded_and_refilled() {
        let limiter = Limiter::new(1);
        let charge = |cost| limiter.charge(&THREE, b"a", cost).map_err(|wait| wait.as_secs());
        assert_eq!([-9, 3, 1, -1, 1, 2].map(charge), [Ok(()), Ok(()), Err(20), Ok(()), Ok(()), Err(40)]);
        tokio::time::sleep(Duration::from_secs(40)).await;
        assert_eq!(charge(2), Ok(()));
        assert_eq!(Limiter::new(2).charge(&THREE, b"a", 6), Ok(()));
        assert_eq!(Limiter::new(0).charge(&THREE, b"a", 999), Ok(()));
    }

    #[tokio::test(start_paused = true)]
    async fn flood_of_keys_does_not_reset_a_spent_one() {
        let limiter = Limiter::new(1);
        limiter.charge(&THREE, b"a", 3).unwrap();
        for key in 0..=KEYS_MAX {
            limiter.charge(&THREE, &key.to_be_bytes(), 1).unwrap();
        }
        assert!(limiter.charge(&THREE, b"a", 1).is_err());
        assert!(limiter.tables.lock().unwrap()["three"].len() <= KEYS_MAX);
    }
}
