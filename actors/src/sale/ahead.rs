//! Refusing keys that were made ahead of time, before the log.
//!
//! A sale that forgets a key refuses all of that partner's keys up to its time, for nobody knows any
//! more which of them were carried out. One of the partner's servers with a fast clock would so have
//! keys of all others refused. `Sale::apply` lets keys be five minutes ahead, and must decide for ever
//! as it did; so the leader tells the fast server here, and the others are spared.

use domain::ids::{IdempotencyKey, PartnerId};

use super::owner::{Owner, State};

/// How far a key may be ahead of the clocks here. Told to partners in `sales.proto`.
const AHEAD_MAX_MS: u64 = 10_000;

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
        let now_ms = self.now_ms().max(self.around.clock.latest_ms());
        // Never back, so that a retry is let in while its first attempt is under way.
        self.keys_until_ms = self.keys_until_ms.max(now_ms.saturating_add(AHEAD_MAX_MS));
        let is_known = match &self.state {
            State::Live { sale, .. } => sale.remembers(partner, key),
            State::Frozen(_) | State::Archived(_) => false,
        };
        made_at_ms > self.keys_until_ms && !is_known
    }
}
