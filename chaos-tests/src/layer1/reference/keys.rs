//! The reference model of idempotency keys.
//!
//! The domain keeps keys in bounded ring buffers. A run is too short to fill them, so this model uses a plain map and
//! forgets keys only by age.

use std::collections::{BTreeMap, HashMap, VecDeque};

use onsale_core::outcome::Outcome;
use onsale_core::rejection::Rejection;

use crate::layer1::entry::Call;

const RETENTION_MS: u64 = 24 * 60 * 60 * 1000;
const AHEAD_MAX_MS: u64 = 5 * 60 * 1000;

/// With more commands than this, the domain's ring buffers could evict a key that this model still has.
pub(crate) const COMMANDS_MAX: usize = 60_000;

#[derive(Default)]
pub(super) struct Keys {
    /// The request hash and outcome, by partner and key.
    outcomes: HashMap<(u32, u128), (u64, Outcome)>,
    /// The start of its retention, the partner and the key of each successful call, oldest first.
    successes: VecDeque<(u64, u32, u128)>,
    /// The newest timestamp among each partner's forgotten keys. Unknown keys up to that time are rejected.
    watermarks: BTreeMap<u32, u64>,
}

/// Returns the time at which a key was created. As in a UUIDv7, it is in the top 48 bits.
fn key_time_ms(key: u128) -> u64 {
    (key >> 80) as u64
}

impl Keys {
    /// Returns the stored outcome of a retry, or the rejection of a bad key. Returns `None` for a new call.
    pub(crate) fn lookup(
        &mut self,
        call: &Call,
        now_ms: u64,
        accepts_old_key: bool,
        accepts_future_key: bool,
    ) -> Option<Outcome> {
        self.forget_old(now_ms);
        let reject = |rejection| Some(Outcome::Rejected(rejection));
        if call.key == 0 {
            return reject(Rejection::KeyMissing);
        }
        if let Some((hash, outcome)) = self.outcomes.get(&(call.partner, call.key)) {
            return if *hash == call.hash { Some(outcome.clone()) } else { reject(Rejection::KeyReused) };
        }
        if key_time_ms(call.key) > now_ms + AHEAD_MAX_MS && !accepts_future_key {
            return reject(Rejection::KeyFromFuture);
        }
        let watermark_ms = self.watermarks.get(&call.partner);
        if watermark_ms.is_some_and(|watermark_ms| key_time_ms(call.key) <= *watermark_ms) && !accepts_old_key {
            return reject(Rejection::KeyExpired);
        }
        None
    }

    pub fn record(&mut self, call: &Call, now_ms: u64, outcome: &Outcome) {
        self.outcomes.insert((call.partner, call.key), (call.hash, outcome.clone()));
        if matches!(outcome, Outcome::Done(_)) {
            // A key from the future is kept until its own time is old too.
            let made_at_ms = key_time_ms(call.key);
            let from_ms = if made_at_ms > now_ms + AHEAD_MAX_MS { made_at_ms } else { now_ms };
            self.successes.push_back((from_ms, call.partner, call.key));
        }
    }

    fn forget_old(&mut self, now_ms: u64) {
        while let Some((at_ms, partner, key)) = self.successes.front().copied()
            && at_ms + RETENTION_MS <= now_ms
        {
            self.successes.pop_front();
            self.outcomes.remove(&(partner, key));
            let watermark_ms = self.watermarks.entry(partner).or_default();
            *watermark_ms = (*watermark_ms).max(key_time_ms(key));
        }
    }
}
