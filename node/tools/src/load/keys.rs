//! Generates UUIDv7 IDs and idempotency keys from a seed and an injected wall clock.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use onsale_cluster::components::WallClock;
use onsale_units::lock;
use rand::rngs::StdRng;
use rand::{Rng as _, SeedableRng as _};
use tokio::time::Instant;

use super::call::Id;
use super::connect::MachineClock;

/// Generates increasing IDs. The wall clock is read once and then advanced by monotonic time, so that a clock jump
/// cannot produce keys that are rejected as expired or as from the future.
pub struct IdGenerator {
    rng: StdRng,
    start: Instant,
    start_ms: u64,
    now_ms: u64,
    count: u16,
}

impl IdGenerator {
    pub fn new(seed: u64, wall: &Arc<dyn WallClock>) -> IdGenerator {
        let start_ms = wall.now_ms();
        IdGenerator { rng: StdRng::seed_from_u64(seed), start: Instant::now(), start_ms, now_ms: start_ms, count: 0 }
    }

    /// Updates the timestamp of new IDs. Once per message is enough.
    pub fn tick(&mut self, now: Instant) {
        let elapsed: Duration = now.saturating_duration_since(self.start);
        let now_ms = self.start_ms + elapsed.as_millis() as u64;
        if now_ms > self.now_ms {
            self.now_ms = now_ms;
            self.count = 0;
        }
    }

    pub fn next_id(&mut self) -> Id {
        // A 12-bit counter orders the IDs within a millisecond. On overflow, advance the timestamp.
        if self.count == 0x0fff {
            self.now_ms += 1;
            self.count = 0;
        }
        self.count += 1;
        // 0x7000 is the UUID's version, and the top two bits of `low` are its variant.
        let high = self.now_ms << 16 | 0x7000 | u64::from(self.count);
        let low = self.rng.next_u64() >> 2 | 1 << 63;
        let mut id = [0; 16];
        id[..8].copy_from_slice(&high.to_be_bytes());
        id[8..].copy_from_slice(&low.to_be_bytes());
        id
    }
}

/// A generator that buyers share, and that updates its timestamp for each ID.
#[derive(Clone)]
pub struct SharedIds(Arc<Mutex<IdGenerator>>);

impl SharedIds {
    pub fn new(seed: u64) -> SharedIds {
        let wall: Arc<dyn WallClock> = Arc::new(MachineClock);
        IdGenerator::new(seed, &wall).into()
    }

    pub fn next_id(&self) -> Id {
        let mut generator = lock(&self.0);
        generator.tick(Instant::now());
        generator.next_id()
    }
}

impl From<IdGenerator> for SharedIds {
    fn from(generator: IdGenerator) -> SharedIds {
        SharedIds(Arc::new(Mutex::new(generator)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Fixed;
    impl WallClock for Fixed {
        fn now_ms(&self) -> u64 {
            1_700_000_000_000
        }
    }

    #[test]
    fn keys_are_increasing_deterministic_v7_uuids() {
        let wall: Arc<dyn WallClock> = Arc::new(Fixed);
        let generate = |seed| {
            let mut keys = IdGenerator::new(seed, &wall);
            (0..10_000).map(|_| keys.next_id()).collect::<Vec<_>>()
        };
        let keys = generate(1);
        assert!(keys.is_sorted() && keys.windows(2).all(|pair| pair[0] != pair[1]));
        let first = uuid::Uuid::from_bytes(keys[0]);
        assert_eq!(first.get_version_num(), 7);
        assert_eq!(first.get_variant(), uuid::Variant::RFC4122);
        assert_eq!(keys, generate(1));
        assert_ne!(keys, generate(2));
    }
}
