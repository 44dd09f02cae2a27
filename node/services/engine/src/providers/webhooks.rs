//! Counts an account's webhooks, and warns of rejected ones. Sales work without webhooks, which hides a wrong secret.

use std::fmt::Display;
use std::sync::{MutexGuard, PoisonError};
use std::time::Duration;

use tokio::time::Instant;

use super::Provider;

const LOG_TARGET: &str = "onsale::providers";

/// Anyone can send a webhook, so the warning is rate-limited for each account.
const WARN_EVERY: Duration = Duration::from_secs(60);

/// The webhooks that this node has received for one account.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct WebhookCounts {
    pub accepted: u64,
    pub rejected: u64,
}

#[derive(Default)]
pub(super) struct Webhooks {
    counts: WebhookCounts,
    exported: WebhookCounts,
    warned: Option<Instant>,
}

impl Provider {
    pub fn webhooks(&self) -> WebhookCounts {
        self.lock_webhooks().counts
    }

    pub fn note_accepted_webhook(&self) {
        self.lock_webhooks().counts.accepted += 1;
    }

    pub fn note_rejected_webhook(&self, reason: &dyn Display) {
        let mut webhooks = self.lock_webhooks();
        webhooks.counts.rejected += 1;
        if webhooks.warned.is_none_or(|at| at.elapsed() >= WARN_EVERY) {
            webhooks.warned = Some(Instant::now());
            let WebhookCounts { accepted, rejected } = webhooks.counts;
            tracing::warn!(
                target: LOG_TARGET,
                provider = self.name.as_str(), why = %reason, accepted, rejected,
                "a payment webhook was rejected, so disputes and refunds may go unnoticed. Check \
                 the account's webhook secret, keys and permissions, and this node's clock"
            );
        }
    }

    /// Returns the counts since the last call.
    pub(super) fn take_webhooks(&self) -> WebhookCounts {
        let mut webhooks = self.lock_webhooks();
        let now = webhooks.counts;
        let before = std::mem::replace(&mut webhooks.exported, now);
        WebhookCounts {
            accepted: now.accepted - before.accepted,
            rejected: now.rejected - before.rejected,
        }
    }

    fn lock_webhooks(&self) -> MutexGuard<'_, Webhooks> {
        self.webhooks.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
