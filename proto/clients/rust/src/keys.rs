//! Generates idempotency keys, which are UUIDv7s, on the cluster's clock.

use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{SystemTime, UNIX_EPOCH};

use bytes::Bytes;
use rand::Rng as _;
use rand::rngs::StdRng;
use tokio::time::Instant;

use crate::lock;

/// The precision of the `date` header. A local clock that agrees within this much is more precise, and is kept.
const SECOND_MS: u64 = 1000;
/// The bits after the timestamp that order the keys of one millisecond.
const COUNTER_BITS: u32 = 12;

pub struct Keys {
    random: Mutex<StdRng>,
    /// The timestamp and the counter of the last key. Nodes store increasing IDs more cheaply.
    last: AtomicU64,
    start: Instant,
    /// The cluster's time at `start`.
    start_ms: AtomicU64,
    is_synchronised: AtomicBool,
}

impl Keys {
    pub fn new(random: StdRng, now_ms: u64) -> Keys {
        Keys {
            random: Mutex::new(random),
            last: 0.into(),
            start: Instant::now(),
            start_ms: now_ms.into(),
            is_synchronised: false.into(),
        }
    }

    pub fn generate(&self, now: Instant) -> Bytes {
        let first = self.time_ms(now) << COUNTER_BITS;
        let mut random = lock(&self.random);
        // The counter restarts each millisecond, and when the clock was corrected backwards.
        let next = self.last.load(Ordering::Relaxed) + 1;
        let sequence = if (first..first + (SECOND_MS << COUNTER_BITS)).contains(&next) { next } else { first };
        self.last.store(sequence, Ordering::Relaxed);
        // 0x7000 is the UUID's version, and the top two bits of `low` are its variant.
        let high = (sequence >> COUNTER_BITS) << 16 | 0x7000 | (sequence & 0xfff);
        let low = random.next_u64() >> 2 | 1 << 63;
        drop(random);
        Bytes::from_owner((u128::from(high) << 64 | u128::from(low)).to_be_bytes())
    }

    /// Returns a number from 0 to 1.
    pub fn jitter(&self) -> f64 {
        f64::from(lock(&self.random).next_u32()) / f64::from(u32::MAX)
    }

    /// Returns whether any node has responded yet.
    pub fn is_synchronised(&self) -> bool {
        self.is_synchronised.load(Ordering::Acquire)
    }

    /// Corrects the clock by the `date` header of a response that has just arrived.
    pub fn synchronise(&self, date: Option<&str>, sent: Instant) {
        if let Some(date) = date.and_then(|date| httpdate::parse_http_date(date).ok()) {
            let (date_ms, now) = (unix_ms(date), Instant::now());
            if self.time_ms(now) + SECOND_MS < date_ms || self.time_ms(sent) > date_ms + 2 * SECOND_MS {
                let start_ms = (date_ms + SECOND_MS).saturating_sub(self.elapsed_ms(now));
                self.start_ms.store(start_ms, Ordering::Relaxed);
            }
        }
        self.is_synchronised.store(true, Ordering::Release);
    }

    fn time_ms(&self, at: Instant) -> u64 {
        self.start_ms.load(Ordering::Relaxed) + self.elapsed_ms(at)
    }

    fn elapsed_ms(&self, at: Instant) -> u64 {
        at.saturating_duration_since(self.start).as_millis() as u64
    }
}

pub fn unix_ms(time: SystemTime) -> u64 {
    time.duration_since(UNIX_EPOCH).unwrap_or_default().as_millis() as u64
}
