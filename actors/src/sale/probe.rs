//! Checks whether an idempotency key would be accepted, without writing a log entry.
//!
//! Health probes use this. A key contains its creation time, so it can be rejected as too old or too far in the future.

use onsale_core::ids::{IdempotencyKey, PartnerId};
use onsale_core::rejection::Rejection;

use super::handle::SaleHandle;
use super::owner::Owner;

impl SaleHandle {
    /// Returns why this replica would reject a new key. An archived sale is not loaded, and rejects none.
    pub async fn key_rejection(&self, partner: PartnerId, key: IdempotencyKey) -> Option<Rejection> {
        let check = move |owner: &mut Owner| {
            // Check the sale's own rules first, so that a probe's key never counts as evidence that an unconfirmed
            // clock is right.
            let now_ms = owner.now_ms();
            if let Some(rejection) = owner.live().ok()?.key_rejection(partner, key, now_ms) {
                return Some(rejection);
            }
            // `is_future_key` may raise the limit on key timestamps, so that a retry passes too. A probe has no retry,
            // so restore the limit.
            let limit_ms = owner.keys_until_ms;
            let is_future = owner.is_future_key(partner, key);
            owner.keys_until_ms = limit_ms;
            is_future.then_some(Rejection::KeyFromFuture)
        };
        self.inspect(check).await.ok()?
    }
}
