//! Rejects idempotency keys whose timestamp is in the future, before they reach the log.
//!
//! When a sale evicts a key, it rejects all of that partner's keys up to the same timestamp, because it no longer knows
//! which of them were applied. One partner server with a fast clock could thus get the keys of all the others rejected,
//! so the leader rejects that server's keys here. It compares them with wall time, because log time lags while the
//! node's clock is provisional.

use onsale_core::ids::{IdempotencyKey, PartnerId};

use super::owner::{Owner, State};

/// How far a key may be ahead of the cluster's clocks. Documented in `sales.proto`.
const AHEAD_MAX_MS: u64 = 10_000;
/// How far the key of a document, or a cached limit, may be ahead of log time.
pub(super) const AHEAD_OF_LOG_MAX_MS: u64 = 300_000;

impl Owner {
    /// Returns whether to reject a key as too new. A key that was already applied passes, so that a retry gets the
    /// original answer.
    pub(super) fn is_future_key(&mut self, partner: PartnerId, key: IdempotencyKey) -> bool {
        let key_ms = key.made_at_ms();
        if key_ms <= self.keys_until_ms {
            return false;
        }
        // Use the latest clock of any node. After a power cut, half of the known clocks may be wrong, and that must not
        // lock out a partner whose clock is right.
        let (clock, now_ms) = (&self.context.clock, self.now_ms());
        let until_ms = now_ms.max(clock.latest_ms()).saturating_add(AHEAD_MAX_MS);
        let log_limit_ms = now_ms.saturating_add(AHEAD_OF_LOG_MAX_MS);
        // The cached limit never decreases, so a retry passes while its first attempt is in flight. It is capped by log
        // time, so a wrong clock has no lasting effect.
        self.keys_until_ms = self.keys_until_ms.max(until_ms.min(log_limit_ms));
        let is_known = match &self.state {
            State::Live { sale, .. } => sale.has_cached_outcome(partner, key),
            State::Frozen(_) | State::Archived(_) => false,
        };
        key_ms > until_ms && !is_known && !clock.may_be_slow()
    }
}
