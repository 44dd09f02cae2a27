//! Refusing keys that were made ahead of time, before the log.
//!
//! A sale that forgets a key refuses all of that partner's keys up to its time, for nobody knows any
//! more which of them were carried out. One of the partner's servers with a fast clock would so have
//! keys of all others refused. The leader therefore refuses the fast server's keys here. It goes by the wall clocks,
//! because log time lags behind them while the clock is provisional.

use domain::Feature;
use domain::ids::{IdempotencyKey, PartnerId};

use super::owner::{Owner, State};

/// How far a key may be ahead of the clocks here. Told to partners in `sales.proto`.
const AHEAD_MAX_MS: u64 = 10_000;
/// How far a key may be ahead of log time before `Feature::ProvisionalTime`. Documents always get this much.
pub(super) const AHEAD_OF_LOG_MAX_MS: u64 = 300_000;

impl Owner {
    /// Whether a call with this key is refused as one from the future. What was carried out is not: its
    /// retry gets the first answer.
    pub(super) fn is_ahead(&mut self, partner: PartnerId, key: IdempotencyKey) -> bool {
        let made_at_ms = key.made_at_ms();
        if made_at_ms <= self.keys_until_ms {
            return false;
        }
        // Whoever has the latest clock: after a power cut a wrong one may be half of those that are known, and
        // an honest server is not to be refused for it.
        let (clock, now_ms) = (&self.around.clock, self.now_ms());
        let until_ms = now_ms.max(clock.latest_ms()).saturating_add(AHEAD_MAX_MS);
        let near_ms = now_ms.saturating_add(AHEAD_OF_LOG_MAX_MS);
        if made_at_ms > near_ms && !Feature::ProvisionalTime.is_active_at(self.level.get()) {
            clock.hear_caller(made_at_ms);
        }
        // Never back, so that a retry is let in while its first attempt is under way. A wrong clock leaves no trace.
        self.keys_until_ms = self.keys_until_ms.max(until_ms.min(near_ms));
        let is_known = match &self.state {
            State::Live { sale, .. } => sale.remembers(partner, key),
            State::Frozen(_) | State::Archived(_) => false,
        };
        made_at_ms > until_ms && !is_known && !clock.may_be_slow()
    }
}
