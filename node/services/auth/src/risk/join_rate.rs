//! The risk rule that counts an event's joins from each *source*, which is an IP address or a device.
//!
//! Above the limit, a visitor must solve a challenge. Far above it, they also join a slower priority class.

use std::sync::Mutex;
use std::time::Duration;

use onsale_core::ids::SaleId;
use onsale_units::lock;
use tokio::time::Instant;

use super::{GenerationalCache, Verdict, hardness_for};

/// Beyond this number, the least recently seen sources are evicted.
pub(super) const SOURCES_MAX: usize = 1 << 16;
const WINDOW: Duration = Duration::from_secs(60);
/// Two joins from one source within this interval look automated.
const BURST_GAP: Duration = Duration::from_millis(20);

pub(super) struct JoinRate {
    /// The joins per minute allowed without a challenge. 0 disables the rule.
    per_min: u32,
    /// The multiple of `per_min` at which visitors join the slow class. 0 means never.
    slow_beyond: u32,
    pub windows: Mutex<GenerationalCache<(SaleId, u128), Window>>,
}

pub(super) struct Window {
    start: Instant,
    last: Instant,
    joins: u32,
    bursts: u32,
}

impl JoinRate {
    pub fn new(per_min: u32, slow_beyond: u32) -> JoinRate {
        JoinRate { per_min, slow_beyond, windows: Mutex::new(GenerationalCache::new(SOURCES_MAX)) }
    }

    /// Counts and scores a join. One without a source is always allowed.
    pub fn score(&self, event: SaleId, source: Option<u128>, now: Instant) -> Verdict {
        let Some(source) = source.filter(|_| self.per_min > 0) else {
            return Verdict::Allow;
        };
        let joins = self.count((event, source), now);
        if joins <= self.per_min {
            return Verdict::Allow;
        }
        let times = joins / self.per_min;
        let hardness = hardness_for(times);
        if self.slow_beyond > 0 && times >= self.slow_beyond {
            Verdict::Demote { hardness }
        } else {
            Verdict::Challenge { hardness }
        }
    }

    /// Returns the source's joins in the current minute. Those that look automated count double.
    fn count(&self, key: (SaleId, u128), now: Instant) -> u32 {
        let mut table = lock(&self.windows);
        let window = table.touch(key, || Window { start: now, last: now, joins: 0, bursts: 0 });
        if now.duration_since(window.start) >= WINDOW {
            (window.start, window.joins, window.bursts) = (now, 0, 0);
        }
        if window.joins > 0 && now.duration_since(window.last) < BURST_GAP {
            window.bursts += 1;
        }
        window.joins += 1;
        window.last = now;
        window.joins + window.bursts
    }
}
